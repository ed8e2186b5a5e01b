/* JSON as text: what is taken, how it comes out, and that jansson thinks the same of it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/core/limits.h"
#include "storage/json/document.h"
#include "storage/json/jsontext.h"
#include "tests/lib/base/deadline.h"
#include "tests/lib/base/random_json.h"

static bool is_json(struct slice text)
{
    return jsontext_check(&text, NULL) == STATUS_OK;
}

/* The compact form of @text, which lives in @scratch or in @text. */
static struct slice compact(struct slice text, struct buffer *scratch)
{
    struct jsontext reader;
    struct slice value;
    struct error error;

    jsontext_begin(&reader, text);
    value = jsontext_take(&reader, scratch);
    if (jsontext_finish(&reader, &error) != STATUS_OK) {
        fail_msg("%.*s: %s", (int)text.size, (const char *)text.data, error.text);
    }
    return value;
}

static void assert_compact(const char *text, const char *expected)
{
    struct buffer scratch = BUFFER_EMPTY;
    struct slice value = compact(slice_of_string(text), &scratch);

    if (!slice_equals_string(value, expected)) {
        fail_msg("%s became %.*s, not %s", text, (int)value.size, (const char *)value.data,
                 expected);
    }
    buffer_close(&scratch);
}

static void assert_refused(const char *text, const char *reason)
{
    struct slice value = slice_of_string(text);
    struct error error;

    assert_int_equal(jsontext_check(&value, &error), STATUS_INVALID);
    if (strstr(error.text, reason) == NULL) {
        fail_msg("%s: \"%s\", and nothing of \"%s\"", text, error.text, reason);
    }
}

static void numbers_keep_their_digits(void **state)
{
    (void)state;
    assert_compact("100000000000000000000", "100000000000000000000");
    assert_compact("[ 9223372036854775808 , -1e400 ]", "[9223372036854775808,-1e400]");
    assert_compact("3.14159265358979323846264338327950288",
                   "3.14159265358979323846264338327950288");
    assert_compact("[1.10,1E+2,-0,0.0e-0]", "[1.10,1E+2,-0,0.0e-0]");
}

/* Strings are read several bytes at a time. */
static void any_byte_is_seen_at_any_place_of_a_string(void **state)
{
    uint8_t text[28];

    (void)state;
    for (size_t at = 1; at < sizeof text - 1; at++) {
        for (unsigned byte = 0; byte < 256; byte++) {
            bool is_ordinary = byte >= 0x20 && byte < 0x80 && byte != '"' && byte != '\\';

            memset(text, 'x', sizeof text);
            text[0] = text[sizeof text - 1] = '"';
            text[at] = (uint8_t)byte;
            assert_int_equal(is_json(slice_of(text, sizeof text)), is_ordinary);
        }
    }
    assert_refused("\"sixteen letters, and no end", "unterminated string");
}

/* JavaScript cuts strings between the two halves of an emoji, and writes the half as an escape. */
static void strings_keep_what_utf8_cannot_hold(void **state)
{
    (void)state;
    assert_compact("\"\\ud83d\"", "\"\\ud83d\"");
    assert_compact("\"\\uDE00\\uD83D\"", "\"\\ude00\\ud83d\"");
    assert_compact("{\"\\ud83d\":\"\\u0000\"}", "{\"\\ud83d\":\"\\u0000\"}");
    assert_compact("\"\\ud83dx\\ude00\"", "\"\\ud83dx\\ude00\"");
}

static void escapes_become_utf8_and_white_space_goes(void **state)
{
    (void)state;
    assert_compact("\"\\ud83d\\ude00 \\u00fc\\/\\u0041\"", "\"\xf0\x9f\x98\x80 \xc3\xbc/A\"");
    assert_compact("\"\\b\\f\\n\\r\\t\\\"\\\\\\u000a\"", "\"\\b\\f\\n\\r\\t\\\"\\\\\\n\"");
    assert_compact(" { \"a b\" : [ 1 , true , null ] ,\r\n\t\"\\\"\" : { } } ",
                   "{\"a b\":[1,true,null],\"\\\"\":{}}");
}

static void a_byte_order_mark_is_taken_off(void **state)
{
    struct slice text = slice_of_string("\xef\xbb\xbf [1] ");

    (void)state;
    assert_int_equal(jsontext_check(&text, NULL), STATUS_OK);
    assert_true(slice_equals_string(text, " [1] "));
    assert_refused("[\xef\xbb\xbf"
                   "1]",
                   "line 1, column 2");
}

static void a_refusal_names_the_place_and_the_reason(void **state)
{
    (void)state;
    assert_refused("", "line 1, column 1: unexpected end of input: expected a value");
    assert_refused("{\n\"\xc3\xbc\": nul}", "line 2, column 6: unknown literal");
    assert_refused("[NaN]", "NaN and Infinity are not valid JSON");
    assert_refused("{'a':1}", "expected a key in double quotes");
    assert_refused("'a'", "double quotes");
    assert_refused("\xff\xfe{", "UTF-16");
    assert_refused("\"\xfc\"", "column 2: invalid UTF-8");
    assert_refused("\"\xed\xa0\x80\"", "invalid UTF-8");
    assert_refused("\"a\nb\"", "control character");
    assert_refused("[1] x", "column 5: unexpected text after the value");
    assert_refused("{\"a\" 1}", "expected a colon");
    assert_refused("[1 2]", "expected a comma or ]");
    assert_refused("{\"a\":1,}", "expected a key in double quotes");
    assert_refused("[1,]", "expected a value");
    assert_refused("01", "must not have a leading zero");
    assert_refused("1.", "expected a digit");
    assert_refused("\"\\x\"", "unknown escape");
    assert_refused("\"\\u12g4\"", "four hexadecimal digits");
    assert_refused("\"abc", "unterminated string");
}

static void what_is_refused_has_no_compact_form(void **state)
{
    struct buffer scratch = BUFFER_EMPTY;
    struct jsontext reader;

    (void)state;
    jsontext_begin(&reader, slice_of_string("[ +"));
    assert_null(jsontext_take(&reader, &scratch).data);
    assert_int_equal(jsontext_finish(&reader, NULL), STATUS_INVALID);
    buffer_close(&scratch);
}

static void no_object_has_a_name_twice(void **state)
{
    struct buffer many = BUFFER_EMPTY;

    (void)state;
    assert_refused("{\"a\":1,\"b\":{\"a\":1},\"a\":2}",
                   "column 25: duplicate key in the object that ends here");
    assert_refused("[{\"ab\":1,\"a\\u0062\":2}]", "duplicate key");
    assert_true(is_json(slice_of_string("[{\"a\":{\"a\":1}},{\"a\":1}]")));
    for (unsigned i = 0; i < 1000; i++) {
        buffer_append_format(&many, "%s\"%u\":1", i == 0 ? "{" : ",", i);
    }
    buffer_append_string(&many, "}");
    assert_true(is_json(buffer_slice(&many)));
    many.size--;
    buffer_append_string(&many, ",\"500\":1}");
    assert_false(is_json(buffer_slice(&many)));
    buffer_close(&many);
}

static void it_takes_64_levels_and_not_one_more(void **state)
{
    char text[2 * (LIMIT_JSON_DEPTH + 1) + 1] = "";

    (void)state;
    memset(text, '[', LIMIT_JSON_DEPTH);
    memset(text + LIMIT_JSON_DEPTH, ']', LIMIT_JSON_DEPTH);
    assert_true(is_json(slice_of_string(text)));
    memset(text, '[', LIMIT_JSON_DEPTH + 1);
    memset(text + LIMIT_JSON_DEPTH + 1, ']', LIMIT_JSON_DEPTH + 1);
    assert_refused(text, "more than 64 levels deep");
}

/* --- Whole numbers --- */

static void a_whole_number_has_many_forms(void **state)
{
    static const struct {
        const char *text;
        int64_t number;
    } good[] = {
        {"0", 0},
        {"-0.0", 0},
        {"0e999999999999", 0},
        {"3600000.0", 3600000},
        {"3.6E6", 3600000},
        {"3.6e+06", 3600000},
        {"-12000e-3", -12},
        {"0.00012e5", 12},
        {"9007199254740993.0", 9007199254740993},
        {"9223372036854775807", INT64_MAX},
        {"-9.223372036854775808e18", INT64_MIN},
    };
    int64_t number;

    (void)state;
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        assert_true(jsontext_integer(slice_of_string(good[i].text), &number));
        assert_true(number == good[i].number);
    }
}

static void other_numbers_and_texts_are_not_whole(void **state)
{
    static const char *const bad[] = {
        "",
        "-",
        "1.5",
        "15e-1",
        "1e-400",
        "9223372036854775808",
        "1e19",
        "1e400",
        "1e99999999999",
        "01",
        "+1",
        " 1",
        "1 ",
        "1.",
        ".0",
        "0x1",
        "1e",
        "\"1\"",
        "18446744073709551616",
        "[1]",
    };
    int64_t number;

    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_false(jsontext_integer(slice_of_string(bad[i]), &number));
    }
}

/* --- The same as jansson --- */

/* Both forms of @text are the same to jansson. */
static void check_value(struct slice text, const json_t *value)
{
    struct buffer scratch = BUFFER_EMPTY;
    struct slice short_text = compact(text, &scratch);
    json_t *again;

    assert_int_equal(document_parse(short_text, &again, NULL), STATUS_OK);
    assert_true(json_equal(again, (json_t *)value));
    assert_true(short_text.size <= text.size);
    json_decref(again);
    buffer_close(&scratch);
}

static void what_jansson_reads_it_takes_and_keeps(void **state)
{
    uint64_t random = test_seed();
    unsigned n_read = 0;

    (void)state;
    for (unsigned i = 0; i < 50000; i++) {
        struct buffer text = BUFFER_EMPTY;
        json_t *value;

        random_json(&random, 3, &text);
        if (i % 2 == 1) { /* One byte is another one; but jansson passes over zeros. */
            text.data[random_next(&random) % text.size] = (uint8_t)(1 + random_next(&random) % 255);
        }
        if (document_parse(buffer_slice(&text), &value, NULL) == STATUS_OK) {
            n_read++;
            check_value(buffer_slice(&text), value);
            json_decref(value);
        } else {
            assert_true(i % 2 == 1);
        }
        buffer_close(&text);
    }
    assert_true(n_read >= 25000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(numbers_keep_their_digits),
        cmocka_unit_test(any_byte_is_seen_at_any_place_of_a_string),
        cmocka_unit_test(strings_keep_what_utf8_cannot_hold),
        cmocka_unit_test(escapes_become_utf8_and_white_space_goes),
        cmocka_unit_test(a_byte_order_mark_is_taken_off),
        cmocka_unit_test(a_refusal_names_the_place_and_the_reason),
        cmocka_unit_test(what_is_refused_has_no_compact_form),
        cmocka_unit_test(no_object_has_a_name_twice),
        cmocka_unit_test(it_takes_64_levels_and_not_one_more),
        cmocka_unit_test(a_whole_number_has_many_forms),
        cmocka_unit_test(other_numbers_and_texts_are_not_whole),
        cmocka_unit_test(what_jansson_reads_it_takes_and_keeps),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
