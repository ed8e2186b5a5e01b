#include "api/http/traceparent.h"

#include "api/http/http.h"

/* The header's format: version, trace-id, parent-id, trace-flags. Each x is a lower-case hex
 * digit. */
#define PATTERN   "xx-xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx-xxxxxxxxxxxxxxxx-xx"
#define SIZE      (sizeof PATTERN - 1)
#define TRACE_AT  3
#define PARENT_AT 36

static bool begins_with_pattern(struct slice value)
{
    if (value.size < SIZE) {
        return false;
    }
    for (size_t i = 0; i < SIZE; i++) {
        uint8_t c = value.data[i];
        bool is_digit = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');

        if (PATTERN[i] == '-' ? c != '-' : !is_digit) {
            return false;
        }
    }
    return true;
}

/* True if @value ends after the pattern, or has further fields, which versions after 00 allow. A
 * comma is invalid: it shows that a proxy has joined repeated headers. */
static bool has_valid_end(struct slice value)
{
    return value.size == SIZE || (memcmp(value.data, "00", 2) != 0 && value.data[SIZE] == '-' &&
                                  memchr(value.data, ',', value.size) == NULL);
}

static bool is_zero(const char *id)
{
    return id[strspn(id, "0")] == '\0';
}

struct traceparent traceparent_parse(struct slice value)
{
    const struct traceparent none = {"", ""};
    struct traceparent trace = none;

    if (!begins_with_pattern(value) || memcmp(value.data, "ff", 2) == 0 || !has_valid_end(value)) {
        return none;
    }
    memcpy(trace.trace_id, value.data + TRACE_AT, sizeof trace.trace_id - 1);
    memcpy(trace.parent_id, value.data + PARENT_AT, sizeof trace.parent_id - 1);
    return is_zero(trace.trace_id) || is_zero(trace.parent_id) ? none : trace;
}

struct traceparent traceparent_of(const struct request *request)
{
    unsigned position = 0;
    struct slice value;
    struct slice second;

    if (request->http == NULL ||
        !http_next_header(request->http, request->message, "traceparent", &position, &value) ||
        http_next_header(request->http, request->message, "traceparent", &position, &second)) {
        return (struct traceparent){"", ""};
    }
    return traceparent_parse(value);
}

void traceparent_add_fields(const struct traceparent *trace, struct log_fields *fields)
{
    log_fields_add_text(fields, "trace.id", slice_of_string(trace->trace_id));
    log_fields_add_text(fields, "span.id", slice_of_string(trace->parent_id));
}
