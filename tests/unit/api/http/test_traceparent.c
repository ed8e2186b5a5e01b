#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/http/traceparent.h"

#define TRACE  "4bf92f3577b34da6a3ce929d0e0e4736"
#define PARENT "00f067aa0ba902b7"
#define IDS    "-" TRACE "-" PARENT "-"

static void a_valid_header_gives_both_ids(void **state)
{
    static const char *const values[] = {"00" IDS "01", "00" IDS "00", "00" IDS "ff", "01" IDS "01",
                                         "fe" IDS "01-more-FIELDS"};

    (void)state;
    for (size_t i = 0; i < sizeof values / sizeof *values; i++) {
        struct traceparent trace = traceparent_parse(slice_of_string(values[i]));

        assert_string_equal(trace.trace_id, TRACE);
        assert_string_equal(trace.parent_id, PARENT);
    }
}

static void an_invalid_header_gives_none(void **state)
{
    static const char *const values[] = {
        "",
        ("00" IDS "0"),
        ("00" IDS "011"),
        ("00" IDS "01-more"),
        ("00" IDS "0g"),
        ("01" IDS "01more"),
        ("ff" IDS "01"),
        ("0A" IDS "01"),
        ("00" IDS "01,00" IDS "01"),
        ("01" IDS "01-more,01" IDS "01"),
        ("00_" TRACE "-" PARENT "-01"),
        ("00-4BF92F3577B34DA6A3CE929D0E0E4736-" PARENT "-01"),
        ("00-" TRACE "-00F067AA0BA902B7-01"),
        ("00-00000000000000000000000000000000-" PARENT "-01"),
        ("00-" TRACE "-0000000000000000-01"),
    };

    (void)state;
    for (size_t i = 0; i < sizeof values / sizeof *values; i++) {
        struct traceparent trace = traceparent_parse(slice_of_string(values[i]));

        assert_string_equal(trace.trace_id, "");
        assert_string_equal(trace.parent_id, "");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_valid_header_gives_both_ids),
        cmocka_unit_test(an_invalid_header_gives_none),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
