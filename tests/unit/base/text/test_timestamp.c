/* Moments in the forms that clients, people and their tools write. */
#include "base/text/timestamp.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

#define NINE 1896080400000ull /* 2030-01-31T09:00:00Z */

static void one_moment_has_many_forms(void **state)
{
    static const char *const texts[] = {
        "2030-01-31T09:00:00Z",
        "2030-01-31t09:00:00z",
        "2030-01-31T09:00:00.000Z",
        "2030-01-31T09:00:00.0009999Z",     /* Less than a millisecond after it. */
        "2030-01-31T09:00:00.000000+00:00", /* Python's isoformat() */
        "2030-01-31T10:00:00+01:00",        /* date -Is */
        "2030-01-31 14:30:00+05:30",        /* date --rfc-3339=seconds */
        "2030-01-31T01:00:00-0800",         /* strftime()'s %z */
        "2030-01-31 09:00:00.000+00",       /* PostgreSQL */
        "2030-02-01T00:00:00+15:00",
        "2030-01-31T08:59:60Z",
        "2030-01-31T09:00Z",
        "2030-01-31T10:00+01:00[Europe/Berlin]", /* Java, and JavaScript's Temporal */
        "2030-01-31T10:00:00,000000000+01:00",   /* date -Ins */
        "2030-01-31 10:00:00 +0100",             /* Ruby */
        "2030-01-31 09:00:00 UTC",
        "Thu, 31 Jan 2030 09:00:00 GMT",
        "Thu Jan 31 2030 10:00:00 GMT+0100 (Central European Standard Time)",
    };

    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        uint64_t ms = 0;

        print_message("%s\n", texts[i]);
        assert_true(timestamp_parse(texts[i], &ms));
        assert_int_equal(ms, NINE);
    }
}

static void milliseconds_count(void **state)
{
    uint64_t ms;

    (void)state;
    assert_true(timestamp_parse("2030-01-31T09:00:00.5Z", &ms));
    assert_int_equal(ms, NINE + 500);
    assert_true(timestamp_parse("2030-01-31T09:00:00.123456Z", &ms));
    assert_int_equal(ms, NINE + 123);
    assert_true(timestamp_parse("1970-01-01T00:00:00Z", &ms));
    assert_int_equal(ms, 0);
}

static void what_could_be_another_moment_is_refused(void **state)
{
    static const char *const texts[] = {
        "",
        "now",
        "1896080400",
        "2030-01-31",
        "2030-01-31T09:00", /* An HTML input, in a zone that only the browser knows. */
        "2030-01-31T09:00.5Z",
        "2030-01-31T09:00:Z",
        "2030-01-31T09:00:00[Europe/Berlin]",
        "Thu, 31 Jan 2030 09:00:00 CET",
        "2030-01-31T09:00:00", /* Where? */
        "2030-01-31T09:00:00 Z",
        "2030-01-31T09:00:00.Z",
        "2030-01-31T09:00:00+",
        "2030-01-31T09:00:00+1",
        "2030-01-31T09:00:00+01:",
        "2030-01-31T09:00:00+01:0",
        "2030-01-31T09:00:00+24:00",
        "2030-01-31T09:00:00+01:60",
        "2030-01-31T09:00:00+01:00x",
        "2030-01-31T09:00:00Zx",
        "2030-02-30T09:00:00Z",
        "2030-13-01T09:00:00Z",
        "2030-01-31T25:00:00Z",
        "31.01.2030 09:00:00Z",
        "1969-12-31T23:59:59Z",
    };

    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        uint64_t ms = 7;

        print_message("%s\n", texts[i]);
        assert_false(timestamp_parse(texts[i], &ms));
        assert_int_equal(ms, 7);
    }
}

static void a_moment_is_written_in_utc_with_milliseconds(void **state)
{
    char text[TIMESTAMP_BYTES];

    (void)state;
    timestamp_format(0, text);
    assert_string_equal(text, "1970-01-01T00:00:00.000Z");
    timestamp_format(1709251199007, text);
    assert_string_equal(text, "2024-02-29T23:59:59.007Z");
    timestamp_format(UINT64_MAX, text);
    assert_string_equal(text, "584556019-04-03T14:25:51.615Z");
}

/* With such a zone in TZ, timegm() is 27 s late. */
static void leap_seconds_of_the_local_zone_do_not_count(void **state)
{
    uint64_t ms;

    (void)state;
    assert_int_equal(setenv("TZ", "right/UTC", 1), 0);
    tzset();
    assert_true(timestamp_parse("2024-02-29T23:59:59.007Z", &ms));
    assert_int_equal(ms, 1709251199007);
    assert_int_equal(unsetenv("TZ"), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_moment_has_many_forms),
        cmocka_unit_test(milliseconds_count),
        cmocka_unit_test(what_could_be_another_moment_is_refused),
        cmocka_unit_test(a_moment_is_written_in_utc_with_milliseconds),
        cmocka_unit_test(leap_seconds_of_the_local_zone_do_not_count),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
