/* The header "traceparent": a value is accepted exactly if it has the form of W3C Trace Context,
 * and then its IDs are returned. */
#include <regex.h>
#include <string.h>

#include "api/http/traceparent.h"
#include "base/core/buffer.h"
#include "base/core/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define IDS  "-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}"
#define FORM "^(00" IDS "|(0[1-9a-f]|[1-9a-e][0-9a-f]|f[0-9a-e])" IDS "(-[^,]*)?)$"

#define TRACE_AT      3
#define TRACE_DIGITS  32
#define PARENT_AT     36
#define PARENT_DIGITS 16

static bool is_valid(const uint8_t *data, size_t size)
{
    static regex_t form;
    static bool is_compiled;
    struct buffer copy = BUFFER_EMPTY;
    const char *text;
    bool matches;

    if (!is_compiled) {
        CHECK(regcomp(&form, FORM, REG_EXTENDED | REG_NOSUB) == 0);
        is_compiled = true;
    }
    for (size_t i = 0; i < size; i++) {
        buffer_append_byte(&copy, data[i] == 0 ? '?' : data[i]);
    }
    buffer_append_byte(&copy, 0);
    text = (const char *)copy.data;
    matches = regexec(&form, text, 0, NULL, 0) == 0 &&
              strspn(text + TRACE_AT, "0") < TRACE_DIGITS &&
              strspn(text + PARENT_AT, "0") < PARENT_DIGITS;
    buffer_close(&copy);
    return matches;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct traceparent trace = traceparent_parse(slice_of(data, size));

    if (is_valid(data, size)) {
        CHECK(slice_equals_string(slice_of(data + TRACE_AT, TRACE_DIGITS), trace.trace_id));
        CHECK(slice_equals_string(slice_of(data + PARENT_AT, PARENT_DIGITS), trace.parent_id));
    } else {
        CHECK(trace.trace_id[0] == '\0' && trace.parent_id[0] == '\0');
    }
    return 0;
}
