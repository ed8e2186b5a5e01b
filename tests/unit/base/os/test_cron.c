/* When schedules come: the fields, clock changes, and what was missed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "base/os/cron.h"
#include "base/os/zone.h"

static uint64_t ms_of(const char *text)
{
    struct tm parts = {0};

    assert_non_null(strptime(text, "%Y-%m-%dT%H:%M:%SZ", &parts));
    return (uint64_t)timegm(&parts) * 1000;
}

static struct cron parse(const char *text)
{
    struct error error;
    struct cron cron;

    if (cron_parse(slice_of_string(text), &cron, &error) != STATUS_OK) {
        fail_msg("%s: %s", text, error.text);
    }
    return cron;
}

/* The times that follow @after, which are separated by spaces. */
static void expect(const char *text, const char *zone, const char *after, const char *times)
{
    struct cron cron = parse(text);
    uint64_t time_ms = ms_of(after);

    for (const char *rest = times; rest != NULL; rest = strchr(rest, ' ')) {
        char shown[32];
        time_t seconds;

        rest += *rest == ' ' ? 1 : 0;
        assert_int_equal(cron_next(&cron, slice_of_string(zone), time_ms, &time_ms), STATUS_OK);
        seconds = (time_t)(time_ms / 1000);
        (void)strftime(shown, sizeof shown, "%Y-%m-%dT%H:%M:%SZ", gmtime(&seconds));
        if (strncmp(shown, rest, strlen(shown)) != 0) {
            fail_msg("%s in %s: %s instead of %.20s", text, zone, shown, rest);
        }
    }
}

static void fields_say_when(void **state)
{
    (void)state;
    expect("* * * * *", "UTC", "2026-01-31T23:59:30Z", "2026-02-01T00:00:00Z 2026-02-01T00:01:00Z");
    expect("*/20 8-9,22 * * *", "UTC", "2026-01-31T09:39:59Z",
           "2026-01-31T09:40:00Z 2026-01-31T22:00:00Z 2026-01-31T22:20:00Z");
    expect("50/5 0 * * *", "UTC", "2026-01-31T01:00:00Z",
           "2026-02-01T00:50:00Z 2026-02-01T00:55:00Z 2026-02-02T00:50:00Z");
    expect("0 9 * * MON-Fri", "UTC", "2026-01-30T09:00:00Z", "2026-02-02T09:00:00Z");
    expect(" 0\t9 * * 6-7 ", "UTC", "2026-01-30T09:00:00Z",
           "2026-01-31T09:00:00Z 2026-02-01T09:00:00Z 2026-02-07T09:00:00Z");
    expect("0 0 13 * fri", "UTC", "2026-02-01T00:00:00Z",
           "2026-02-06T00:00:00Z 2026-02-13T00:00:00Z 2026-02-20T00:00:00Z");
    expect("0 0 */10 * mon", "UTC", "2026-06-01T00:00:00Z", "2026-08-31T00:00:00Z");
    expect("0 0 29 feb *", "UTC", "2096-03-01T00:00:00Z", "2104-02-29T00:00:00Z");
    expect("@daily", "UTC", "2026-01-31T00:00:00Z", "2026-02-01T00:00:00Z");
    expect("@every 1m30s", "UTC", "2026-01-31T00:00:10Z",
           "2026-01-31T00:01:40Z 2026-01-31T00:03:10Z");
}

static void a_time_that_is_skipped_comes_after_the_jump(void **state)
{
    (void)state;
    expect("30 2 * * *", "Europe/Berlin", "2026-03-28T12:00:00Z",
           "2026-03-29T01:00:00Z 2026-03-30T00:30:00Z");
    expect("15,45 2 * * *", "America/New_York", "2026-03-07T12:00:00Z",
           "2026-03-08T07:00:00Z 2026-03-09T06:15:00Z");
    expect("30 0 * * *", "America/Santiago", "2026-09-05T12:00:00Z", /* At midnight. */
           "2026-09-06T04:00:00Z 2026-09-07T03:30:00Z");
}

static void a_time_that_is_repeated_comes_once(void **state)
{
    (void)state;
    expect("30 2 * * *", "Europe/Berlin", "2026-10-24T12:00:00Z",
           "2026-10-25T00:30:00Z 2026-10-26T01:30:00Z");
    expect("0 3 * * *", "Europe/Berlin", "2026-10-25T00:30:00Z", "2026-10-25T02:00:00Z");
    expect("45 1 * * *", "Australia/Lord_Howe", "2026-04-04T00:00:00Z", /* By half an hour. */
           "2026-04-04T14:45:00Z 2026-04-05T15:15:00Z");
}

static void each_hour_counts_if_all_do(void **state)
{
    (void)state;
    expect("30 * * * *", "Europe/Berlin", "2026-10-24T23:30:00Z",
           "2026-10-25T00:30:00Z 2026-10-25T01:30:00Z 2026-10-25T02:30:00Z");
    expect("0 */2 * * *", "Europe/Berlin", "2026-10-24T22:00:00Z",
           "2026-10-25T00:00:00Z 2026-10-25T01:00:00Z 2026-10-25T03:00:00Z");
    expect("30 * * * *", "Europe/Berlin", "2026-03-29T00:30:00Z",
           "2026-03-29T01:30:00Z 2026-03-29T02:30:00Z");
    expect("0 * 1 1 *", "Asia/Kolkata", "2026-06-01T00:00:00Z", "2026-12-31T18:30:00Z");
}

static void of_what_was_missed_the_last_one_is_made_up(void **state)
{
    static const struct {
        const char *cron;
        const char *due;
        const char *run;
        const char *next;
    } cases[] = {
        {"0 9 * * *", "2026-02-01T09:00:00Z", "2026-02-14T09:00:00Z", "2026-02-15T09:00:00Z"},
        {"* * * * *", "2016-02-01T09:00:00Z", "2026-02-15T08:30:00Z", "2026-02-15T08:31:00Z"},
        {"0 0 1 1 *", "2020-01-01T00:00:00Z", "2026-01-01T00:00:00Z", "2027-01-01T00:00:00Z"},
        {"0 0 29 2 *", "2016-02-29T00:00:00Z", "2024-02-29T00:00:00Z", "2028-02-29T00:00:00Z"},
        {"@every 4m", "2026-02-15T08:21:00Z", "2026-02-15T08:29:00Z", "2026-02-15T08:33:00Z"},
        {"30 8 * * *", "2026-02-15T08:30:00Z", "2026-02-15T08:30:00Z", "2026-02-16T08:30:00Z"},
    };
    uint64_t now_ms = ms_of("2026-02-15T08:30:40Z");

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct cron cron = parse(cases[i].cron);
        uint64_t next_ms;
        uint64_t run_ms;

        assert_int_equal(cron_catch_up(&cron, slice_of_string("UTC"), ms_of(cases[i].due), now_ms,
                                       &run_ms, &next_ms),
                         STATUS_OK);
        assert_int_equal(run_ms, ms_of(cases[i].run));
        assert_int_equal(next_ms, ms_of(cases[i].next));
    }
}

static void what_is_no_schedule_is_refused(void **state)
{
    static const char *const bad[] = {
        "",           "* * * *",      "* * * * * *",  "60 * * * *",  "* 24 * * *",
        "* * 0 * *",  "* * * 13 *",   "* * * * 8",    "5-1 * * * *", "*/0 * * * *",
        "1, * * * *", "a * * * *",    "* * * * mond", "@every",      "@every 5",
        "@every 0s",  "@every 9000h", "@reboot",      "@daily 5",    "-1 * * * *",
        "1;2 * * * *"};
    static const char *const zones[] = {"",
                                        "Europe",
                                        "Europe/Atlantis",
                                        "../UTC",
                                        "/etc/passwd",
                                        "Europe//Berlin",
                                        "Europe/Berlin\n",
                                        "EST;",
                                        "leapseconds"};
    struct error error;
    struct cron cron;
    uint64_t next_ms;

    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        if (cron_parse(slice_of_string(bad[i]), &cron, &error) != STATUS_INVALID) {
            fail_msg("\"%s\" was taken", bad[i]);
        }
    }
    cron = parse("0 0 31 2 *");
    assert_int_equal(cron_next(&cron, slice_of_string("UTC"), 0, &next_ms), STATUS_END);
    for (size_t i = 0; i < sizeof zones / sizeof *zones; i++) {
        assert_int_equal(cron_check_zone(slice_of_string(zones[i]), NULL), STATUS_INVALID);
    }
    assert_int_equal(cron_next(&cron, slice_of_string("Mars"), 0, &next_ms), STATUS_NOT_FOUND);
}

static unsigned n_offsets;

int32_t __real_zone_offset(const struct zone *zone, int64_t time_s);
int32_t __wrap_zone_offset(const struct zone *zone, int64_t time_s);

int32_t __wrap_zone_offset(const struct zone *zone, int64_t time_s)
{
    n_offsets++;
    return __real_zone_offset(zone, time_s);
}

/* The leader does this for many schedules at a time. */
static void a_time_that_is_far_or_never_comes_takes_few_steps(void **state)
{
    struct cron never = parse("0 * 31 2,4,6,9,11 *");
    uint64_t next_ms;

    (void)state;
    n_offsets = 0;
    assert_int_equal(cron_next(&never, slice_of_string("Europe/Berlin"), 0, &next_ms), STATUS_END);
    assert_int_equal(n_offsets, 0);

    expect("0 * 29 2 *", "Europe/Berlin", "2028-03-01T00:00:00Z", "2032-02-28T23:00:00Z");
    assert_in_range(n_offsets, 1, 1500);
    expect("0 0 30 2 1", "UTC", "2026-03-01T00:00:00Z", "2027-02-01T00:00:00Z"); /* Or Monday. */
    expect("0 * 1 1 *", "Pacific/Apia", "2011-12-01T00:00:00Z", "2011-12-31T10:00:00Z");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(fields_say_when),
        cmocka_unit_test(a_time_that_is_skipped_comes_after_the_jump),
        cmocka_unit_test(a_time_that_is_repeated_comes_once),
        cmocka_unit_test(each_hour_counts_if_all_do),
        cmocka_unit_test(of_what_was_missed_the_last_one_is_made_up),
        cmocka_unit_test(a_time_that_is_far_or_never_comes_takes_few_steps),
        cmocka_unit_test(what_is_no_schedule_is_refused),
    };

    return cmocka_run_group_tests_name("cron", tests, NULL, NULL);
}
