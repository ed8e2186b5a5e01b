#include "tests/lib/storage/export_text.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <openssl/sha.h>

#include "storage/export/line.h"

#define SHOWN_BYTES 2000

struct slice export_text_next(struct slice *text)
{
    const uint8_t *end = text->size == 0 ? NULL : memchr(text->data, '\n', text->size);
    struct slice line = slice_of(text->data, end == NULL ? text->size : (size_t)(end - text->data));

    *text = slice_from(*text, line.size + (end == NULL ? 0 : 1));
    return line;
}

void export_text_check(struct slice text)
{
    struct export_line line = {.kind = EXPORT_LINE_HEADER};
    struct export_parser parser = {.n_used = 0};
    uint8_t sha256[EXPORT_SHA256_BYTES];
    struct export_refusal refusal;
    struct slice rest = text;
    size_t before = 0;
    uint64_t n = 0;

    for (; line.kind != EXPORT_LINE_END; n++) {
        struct slice one;

        before = text.size - rest.size;
        one = export_text_next(&rest);
        if (export_line_parse(&parser, one, &line, &refusal) != STATUS_OK) {
            fail_msg("%s: %s, in %.*s", refusal.field, refusal.detail,
                     one.size < SHOWN_BYTES ? (int)one.size : SHOWN_BYTES, (const char *)one.data);
        }
        assert_int_equal(line.kind == EXPORT_LINE_HEADER, n == 0);
    }
    assert_int_equal(rest.size, 0);
    assert_int_equal(line.end.lines, n - 1);
    assert_memory_equal(line.end.sha256, SHA256(text.data, before, sha256), sizeof sha256);
    export_parser_close(&parser);
}

static enum status append(void *data, struct slice bytes)
{
    buffer_append_slice(data, bytes);
    return STATUS_OK;
}

void export_text_make(struct state_fixture *f, struct export_options options, struct buffer *text)
{
    struct error error = {.text = ""};

    options.write = append;
    options.data = text;
    buffer_clear(text);
    if (export_namespace(state_view(f), &options, &error) != STATUS_OK) {
        fail_msg("%s", error.text);
    }
    state_view_end(f);
    export_text_check(buffer_slice(text));
    *buffer_reserve(text, 1) = 0;
}

unsigned export_text_count(struct slice text, const char *part)
{
    const uint8_t *found;
    unsigned n = 0;

    while ((found = memmem(text.data, text.size, part, strlen(part))) != NULL) {
        text = slice_from(text, (size_t)(found - text.data) + 1);
        n++;
    }
    return n;
}
