/* Documents with parts that stay text. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/json/outline.h"

static const struct outline row[] = {OUTLINE_TEXT("data"), {0}};
static const struct outline outline[] = {OUTLINE_ARRAY("rows", 2, row),
                                         OUTLINE_ARRAY("words", 2, NULL),
                                         OUTLINE_MAP("map", 1),
                                         OUTLINE_TEXT("state"),
                                         {0}};

static json_t *parse(const char *text)
{
    json_t *value = NULL;

    assert_int_equal(outline_parse_all(slice_of_string(text), outline, &value, NULL), STATUS_OK);
    return value;
}

static void assert_refused(const char *text, const char *reason)
{
    json_t *value = NULL;
    struct error error;

    assert_int_equal(outline_parse(slice_of_string(text), outline, &value, &error), STATUS_INVALID);
    assert_null(value);
    if (strstr(error.text, reason) == NULL) {
        fail_msg("%s: \"%s\", and nothing of \"%s\"", text, error.text, reason);
    }
}

static void what_is_in_the_outline_stays_text(void **state)
{
    json_t *value =
        parse("{\"rows\":[{\"n\":5,\"data\":{ \"x\" : 1e400 }}],\"st\\u0061te\":\"\\ud83d\","
              "\"data\":[1.0]}");
    const json_t *first = json_array_get(json_object_get(value, "rows"), 0);

    (void)state;
    assert_int_equal(json_integer_value(json_object_get(first, "n")), 5);
    assert_string_equal(json_string_value(json_object_get(first, "data")), "{\"x\":1e400}");
    assert_string_equal(json_string_value(json_object_get(value, "state")), "\"\\ud83d\"");
    assert_true(json_is_array(json_object_get(value, "data"))); /* It is none of a row. */
    json_decref(value);
}

static void it_is_written_as_it_was(void **state)
{
    static const char text[] =
        "{\"rows\":[{\"data\":1e400,\"n\":\"a\\nb\"},7],\"state\":{},\"e\":{}}";
    struct buffer written = BUFFER_EMPTY;
    json_t *value = parse(text);

    (void)state;
    outline_write(value, outline, &written);
    assert_true(slice_equals_string(buffer_slice(&written), text));
    json_decref(value);
    buffer_close(&written);
}

static void what_is_not_in_it_is_read(void **state)
{
    json_t *value =
        parse("{\"i\":[5.0,1E3,-0.5e1],\"r\":0.5,\"b\":[true,false,null],\"s\":\"\\u0061\"}");
    json_t *whole = json_pack("[i,i,i]", 5, 1000, -5);
    json_t *words = json_pack("[b,b,n]", 1, 0);

    (void)state;
    assert_true(json_equal(json_object_get(value, "i"), whole));
    assert_true(json_real_value(json_object_get(value, "r")) == 0.5);
    assert_true(json_equal(json_object_get(value, "b"), words));
    assert_string_equal(json_string_value(json_object_get(value, "s")), "a");
    json_decref(value);
    json_decref(whole);
    json_decref(words);
}

/* Who reads the field knows what it needs, and refuses them by its name. */
static void what_no_type_holds_is_left_to_the_reader(void **state)
{
    json_t *value = parse("{\"n\":[99999999999999999999,-1e400],\"s\":\"\\ud83d\"}");
    const json_t *numbers = json_object_get(value, "n");

    (void)state;
    assert_true(json_real_value(json_array_get(numbers, 0)) == 1e20);
    assert_true(json_real_value(json_array_get(numbers, 1)) < -1e300);
    assert_string_equal(json_string_value(json_object_get(value, "s")), "\xed\xa0\xbd");
    json_decref(value);
}

static void what_is_not_json_is_refused(void **state)
{
    (void)state;
    assert_refused("{\"rows\":[{\"n\":1,\"\\u006e\":2}]}", "duplicate key");
    assert_refused("{\"n\":{\"a\":1,\"a\":2}}", "duplicate key");
    assert_refused("{\"rows\":[{\"data\":{\"x\":}}]}", "line 1, column 23: expected a value");
    assert_refused("{\"n\":[1,{\"x\":}]}", "line 1, column 14: expected a value");
    assert_refused("{\"rows\":[1,]}", "expected a value");
    assert_refused("{} {}", "unexpected text after the value");
    assert_refused("", "unexpected end of input: expected a value");
}

static void assert_built(const char *text, const char *expected)
{
    struct buffer written = BUFFER_EMPTY;
    json_t *value = NULL;

    assert_int_equal(outline_parse(slice_of_string(text), outline, &value, NULL), STATUS_OK);
    outline_write(value, outline, &written);
    buffer_append_byte(&written, 0);
    assert_string_equal((const char *)written.data, expected);
    json_decref(value);
    buffer_close(&written);
}

static void one_member_more_than_allowed_is_built(void **state)
{
    (void)state;
    assert_built("{\"rows\":[{\"data\":[1],\"n\":1},2,3,4,5]}",
                 "{\"rows\":[{\"data\":[1],\"n\":1},2,3]}");
    assert_built("{\"map\":{\"a\":1,\"b\":2,\"c\":3}}", "{\"map\":{\"a\":1,\"b\":2}}");
    assert_refused("{\"rows\":[1,2,3,4,{\"a\":1,\"a\":2}]}", "duplicate key");
}

static void nothing_is_built_inside_of_what_is_unknown_or_mistyped(void **state)
{
    (void)state;
    assert_built("[1]", "[]");
    assert_built("{\"a\":[1],\"b\":{\"c\":1}}", "{\"a\":[],\"b\":{}}");
    assert_built("{\"rows\":{\"a\":1},\"map\":[1]}", "{\"rows\":{},\"map\":[]}");
    assert_built("{\"rows\":[[1],{\"n\":[1]}]}", "{\"rows\":[[],{\"n\":[]}]}");
    assert_built("{\"words\":[{\"a\":1}],\"map\":{\"a\":[1]}}",
                 "{\"words\":[{}],\"map\":{\"a\":[]}}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_in_the_outline_stays_text),
        cmocka_unit_test(it_is_written_as_it_was),
        cmocka_unit_test(what_is_not_in_it_is_read),
        cmocka_unit_test(what_no_type_holds_is_left_to_the_reader),
        cmocka_unit_test(what_is_not_json_is_refused),
        cmocka_unit_test(one_member_more_than_allowed_is_built),
        cmocka_unit_test(nothing_is_built_inside_of_what_is_unknown_or_mistyped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
