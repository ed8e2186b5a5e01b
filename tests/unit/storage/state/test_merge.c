/* Merge patches on text: as RFC 7396 says, and without touching a digit that is none of theirs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/core/limits.h"
#include "storage/json/document.h"
#include "storage/state/merge.h"
#include "tests/lib/base/deadline.h"
#include "tests/lib/base/random_json.h"
#include "tests/lib/storage/tree_merge.h"

static void assert_merged(const char *target, const char *patch, const char *expected)
{
    struct buffer merged = BUFFER_EMPTY;

    assert_int_equal(merge_patch_text(slice_of_string(target), slice_of_string(patch), &merged),
                     STATUS_OK);
    if (!slice_equals_string(buffer_slice(&merged), expected)) {
        fail_msg("%s and %s became %.*s, not %s", target, patch, (int)merged.size,
                 (const char *)merged.data, expected);
    }
    buffer_close(&merged);
}

static void it_follows_its_rfc(void **state)
{
    (void)state;
    assert_merged("{\"a\":\"b\"}", "{\"a\":\"c\"}", "{\"a\":\"c\"}");
    assert_merged("{\"a\":\"b\",\"b\":\"c\"}", "{\"a\":null}", "{\"b\":\"c\"}");
    assert_merged("{\"a\":{\"b\":\"c\"}}", "{\"a\":{\"b\":\"d\",\"c\":null}}",
                  "{\"a\":{\"b\":\"d\"}}");
    assert_merged("[1,2]", "{\"a\":\"b\",\"c\":null}", "{\"a\":\"b\"}");
    assert_merged("{\"e\":null}", "{\"a\":1}", "{\"e\":null,\"a\":1}");
    assert_merged("{}", "{\"a\":{\"bb\":{\"ccc\":null}}}", "{\"a\":{\"bb\":{}}}");
    assert_merged("{\"a\":\"foo\"}", "null", "null");
    assert_merged("{\"a\":\"null\"}", "{\"b\":[null]}", "{\"a\":\"null\",\"b\":[null]}");
}

static void numbers_and_halves_of_emojis_stay(void **state)
{
    (void)state;
    assert_merged("{\"n\": 100000000000000000000, \"m\" : 1.10}",
                  "{\"o\":1e400,\"s\":\"\\ud83d\",\"m\":2.50}",
                  "{\"n\":100000000000000000000,\"m\":2.50,\"o\":1e400,\"s\":\"\\ud83d\"}");
    assert_merged("{\"\\ud83d\":1,\"a\\u0000\":2}", "{\"\\uD83D\":3,\"a\\u0000\":null}",
                  "{\"\\ud83d\":3}");
}

/* However they are written. */
static void names_are_compared_by_their_meaning(void **state)
{
    (void)state;
    assert_merged("{\"ab\":1}", "{\"\\u0061b\":null}", "{}");
}

static void what_is_no_json_is_told_apart(void **state)
{
    struct buffer merged = BUFFER_EMPTY;
    struct slice good = slice_of_string("{}");
    struct slice bad = slice_of_string("{\"a\":{\"b\":1}");

    (void)state;
    assert_int_equal(merge_patch_text(bad, good, &merged), STATUS_CORRUPT);
    assert_int_equal(merge_patch_text(good, bad, &merged), STATUS_INVALID);
    assert_int_equal(merged.size, 0);
    buffer_close(&merged);
}

/* Of what jansson can read, both ways make the same. */
static void parsed_documents_merge_to_the_same(void **state)
{
    uint64_t random = test_seed();

    (void)state;
    for (unsigned i = 0; i < 10000; i++) {
        struct buffer texts[2] = {{0}};
        struct buffer merged = BUFFER_EMPTY;
        json_t *values[2];
        json_t *expected;
        json_t *found;

        for (unsigned k = 0; k < 2; k++) {
            random_json(&random, 3, &texts[k]);
            assert_int_equal(document_parse(buffer_slice(&texts[k]), &values[k], NULL), STATUS_OK);
        }
        assert_int_equal(
            merge_patch_text(buffer_slice(&texts[0]), buffer_slice(&texts[1]), &merged), STATUS_OK);
        assert_int_equal(document_parse(buffer_slice(&merged), &found, NULL), STATUS_OK);
        expected = document_merge(values[0], values[1]);
        assert_true(json_equal(expected, found));
        json_decref(expected);
        json_decref(found);
        for (unsigned k = 0; k < 2; k++) {
            json_decref(values[k]);
            buffer_close(&texts[k]);
        }
        buffer_close(&merged);
    }
}

/* An object whose names are spelled in several ways, so that some are there twice. */
static void append_random_object(uint64_t *random, unsigned depth, struct buffer *text)
{
    static const char *const names[] = {"a",
                                        "\\u0061",
                                        "b",
                                        "",
                                        "\\ud83d",
                                        "\\uD83D",
                                        "\xf0\x9f\x98\x80",
                                        "\\u0000",
                                        "\\ud83d\\ude00",
                                        "\\ude00",
                                        "/",
                                        "\\/",
                                        "\\n",
                                        "\\u000A",
                                        "\\\"",
                                        "a b",
                                        "\x7f",
                                        "c",
                                        "ab"};
    static const char *const values[] = {"null", " null ", "1.10E400", "\"\\uD83D\""};

    buffer_append_string(text, "{ ");
    for (uint64_t left = random_next(random) % 5; left > 0; left--) {
        uint64_t kind = random_next(random) % 4;

        buffer_append_format(
            text, "\"%s\"\t:", names[random_next(random) % (sizeof names / sizeof *names)]);
        if (kind < 2 && depth > 0) {
            append_random_object(random, depth - 1, text);
        } else if (kind == 2) {
            random_json(random, 2, text);
        } else {
            buffer_append_string(text, values[random_next(random) % 4]);
        }
        buffer_append_string(text, left > 1 ? ",\n" : "");
    }
    buffer_append_byte(text, '}');
}

static void texts_merge_to_the_same_bytes_as_trees(void **state)
{
    uint64_t random = test_seed();

    (void)state;
    for (unsigned i = 0; i < 50000; i++) {
        struct buffer texts[2] = {{0}};

        for (unsigned k = 0; k < 2; k++) {
            uint64_t kind = random_next(&random) % 16;

            buffer_append_string(&texts[k], kind == 0 ? "\xef\xbb\xbf" : "");
            (kind < 12 ? append_random_object : random_json)(&random, 3, &texts[k]);
            if (kind == 1) {
                texts[k].data[random_next(&random) % texts[k].size] = (uint8_t)random_next(&random);
            }
        }
        if (!tree_merge_agrees(buffer_slice(&texts[0]), buffer_slice(&texts[1]))) {
            fail_msg("%.*s and %.*s", (int)texts[0].size, (const char *)texts[0].data,
                     (int)texts[1].size, (const char *)texts[1].data);
        }
        buffer_close(&texts[0]);
        buffer_close(&texts[1]);
    }
}

/* @depth objects in each other. The innermost has the multiples of @step below @n as names. */
static struct buffer nested(unsigned depth, unsigned n, unsigned step, const char *value)
{
    struct buffer text = BUFFER_EMPTY;

    for (unsigned i = 1; i < depth; i++) {
        buffer_append_string(&text, "{\"a\":");
    }
    for (unsigned i = 0; i < n; i += step) {
        buffer_append_format(&text, "%c\"%x\":%s", i == 0 ? '{' : ',', i, value);
    }
    memset(buffer_extend(&text, depth), '}', depth);
    return text;
}

static void wide_and_deep_texts_merge_as_trees_do(void **state)
{
    (void)state;
    for (unsigned depth = LIMIT_JSON_DEPTH; depth <= LIMIT_JSON_DEPTH + 1; depth++) {
        struct buffer texts[] = {nested(depth, 60000, 2, "1"), nested(depth, 90000, 3, "null"),
                                 nested(LIMIT_JSON_DEPTH, 90000, 5, "\"\\u0061\"")};

        for (size_t i = 0; i < 9; i++) {
            assert_true(
                tree_merge_agrees(buffer_slice(&texts[i / 3]), buffer_slice(&texts[i % 3])));
        }
        for (size_t i = 0; i < 3; i++) {
            buffer_close(&texts[i]);
        }
    }
}

static void a_name_that_is_there_twice_is_found_among_any_number(void **state)
{
    struct buffer merged = BUFFER_EMPTY;

    (void)state;
    for (unsigned n = 1; n < 200000; n += n < 70 ? 1 : n) {
        struct buffer text = nested(1, n, 1, "0");

        assert_int_equal(merge_patch_text(buffer_slice(&text), slice_of_string("{}"), &merged),
                         STATUS_OK);
        text.size--;
        buffer_append_format(&text, ",\"%x\":0}", n / 2);
        assert_int_equal(merge_patch_text(buffer_slice(&text), slice_of_string("{}"), &merged),
                         STATUS_CORRUPT);
        buffer_close(&text);
    }
    buffer_close(&merged);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_follows_its_rfc),
        cmocka_unit_test(numbers_and_halves_of_emojis_stay),
        cmocka_unit_test(names_are_compared_by_their_meaning),
        cmocka_unit_test(what_is_no_json_is_told_apart),
        cmocka_unit_test(parsed_documents_merge_to_the_same),
        cmocka_unit_test(texts_merge_to_the_same_bytes_as_trees),
        cmocka_unit_test(wide_and_deep_texts_merge_as_trees_do),
        cmocka_unit_test(a_name_that_is_there_twice_is_found_among_any_number),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
