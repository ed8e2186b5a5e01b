/* Text is refused, or is JSON: then its compact form is as well, and stays as it is. What jansson
 * reads is taken and keeps its value; and two texts merge to one that can be read again. */
#include "base/core/check.h"
#include "storage/json/document.h"
#include "storage/json/jsontext.h"
#include "storage/json/outline.h"
#include "storage/state/merge.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool take(struct slice text, struct buffer *compact)
{
    struct buffer scratch = BUFFER_EMPTY;
    struct jsontext reader;

    jsontext_begin(&reader, text);
    buffer_clear(compact);
    buffer_append_slice(compact, jsontext_take(&reader, &scratch));
    buffer_close(&scratch);
    return jsontext_finish(&reader, NULL) == STATUS_OK;
}

static void check_value(struct slice text, struct slice compact)
{
    json_t *value;
    json_t *again;
    int64_t integer;

    CHECK(outline_parse(text, NULL, &value, NULL) == STATUS_OK);
    json_decref(value);
    CHECK(outline_parse_all(text, NULL, &value, NULL) == STATUS_OK);
    json_decref(value);
    if (document_parse(text, &value, NULL) != STATUS_OK) {
        return;
    }
    if (json_is_integer(value)) {
        CHECK(jsontext_integer(compact, &integer));
        CHECK(integer == json_integer_value(value));
    }
    CHECK(document_parse(compact, &again, NULL) == STATUS_OK);
    CHECK(json_equal(value, again));
    json_decref(value);
    json_decref(again);
}

static void check_merge(struct slice target, struct slice patch)
{
    struct buffer merged = BUFFER_EMPTY;
    struct buffer again = BUFFER_EMPTY;

    if (merge_patch_text(target, patch, &merged) == STATUS_OK) {
        CHECK(take(buffer_slice(&merged), &again));
        CHECK(slice_equals(buffer_slice(&merged), buffer_slice(&again)));
    }
    buffer_close(&merged);
    buffer_close(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice text = slice_of(data, size);
    const uint8_t *end = size == 0 ? NULL : memchr(data, 0, size);
    struct buffer compact = BUFFER_EMPTY;
    struct buffer again = BUFFER_EMPTY;
    json_t *value;

    if (take(text, &compact)) {
        CHECK(take(buffer_slice(&compact), &again));
        CHECK(slice_equals(buffer_slice(&compact), buffer_slice(&again)));
        check_value(text, buffer_slice(&compact));
    } else if (end == NULL) { /* jansson passes over zeros. */
        CHECK(document_parse(text, &value, NULL) != STATUS_OK);
    }
    if (end != NULL) { /* Here the second text begins. */
        check_merge(slice_of(data, (size_t)(end - data)),
                    slice_from(text, (size_t)(end - data) + 1));
    }
    buffer_close(&compact);
    buffer_close(&again);
    return 0;
}
