/* The input is a query's vector, a filter and a stored value, on one line each. Whatever is valid
 * JSON gets a verdict. Every value equals itself, and two equal values have equal trees. */
#include <jansson.h>

#include "api/search/filter.h"
#include "api/search/vector.h"
#include "base/core/check.h"
#include "storage/json/jsontext.h"
#include "storage/json/jsonwalk.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static json_t *tree_of(struct slice text)
{
    return json_loadb((const char *)text.data, text.size,
                      JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL, NULL);
}

/* The trees hold doubles, which may confuse integers of 16 digits or more. */
static bool has_long_digits(struct slice text)
{
    size_t n = 0;

    for (size_t i = 0; i < text.size && n < 16; i++) {
        n = text.data[i] >= '0' && text.data[i] <= '9' ? n + 1 : 0;
    }
    return n == 16;
}

static void check_equality(struct slice operand, struct slice value)
{
    json_t *trees[2] = {tree_of(operand), tree_of(value)};
    struct buffer text = BUFFER_EMPTY;
    struct filter *filter;

    buffer_append_string(&text, "{\"$eq\":");
    buffer_append_slice(&text, operand);
    buffer_append_byte(&text, '}');
    if (filter_open(buffer_slice(&text), &filter, NULL) == STATUS_OK) {
        CHECK(filter_matches(filter, jsonwalk_start(operand)));
        if (trees[0] != NULL && trees[1] != NULL) {
            const bool matches = filter_matches(filter, jsonwalk_start(value));

            CHECK(matches == (json_equal(trees[0], trees[1]) == 1) ||
                  (!matches && (has_long_digits(operand) || has_long_digits(value))));
        }
        filter_close(filter);
    }
    buffer_close(&text);
    json_decref(trees[0]);
    json_decref(trees[1]);
}

static void check_score(struct slice vector, struct slice value)
{
    static struct vector_query query;
    struct buffer scratch = BUFFER_EMPTY;
    struct vector_score found;

    if (vector_read_query(jsonwalk_start(vector), &query)) {
        found = vector_score(&query, jsonwalk_start(vector), &scratch);
        CHECK(found.verdict == VECTOR_SCORED && found.score > 0.999);
        found = vector_score(&query,
                             jsonwalk_member(jsonwalk_start(value), slice_of_string("v"), &scratch),
                             &scratch);
        CHECK(found.verdict != VECTOR_SCORED || (found.score >= -1 && found.score <= 1));
    }
    buffer_close(&scratch);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice value = slice_of(data, size);
    struct slice vector = slice_take_until(&value, '\n');
    struct slice pattern = slice_take_until(&value, '\n');
    struct filter *filter;

    if (jsontext_check(&value, NULL) != STATUS_OK) {
        return 0;
    }
    if (jsontext_check(&vector, NULL) == STATUS_OK) {
        check_score(vector, value);
    }
    if (jsontext_check(&pattern, NULL) == STATUS_OK) {
        check_equality(pattern, value);
        if (filter_open(pattern, &filter, NULL) == STATUS_OK) {
            (void)filter_matches(filter, jsonwalk_start(value)); /* Either answer is possible. */
            filter_close(filter);
        }
    }
    return 0;
}
