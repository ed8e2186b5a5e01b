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

    if (cron_parse(slice_of_string(text), slice_of_string("s"), &cron, &error) != STATUS_OK) {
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
        "",           "* * * *",      "* * * * * * * *", "60 * * * *", "* 24 * * *",
        "* * 0 * *",  "* * * 13 *",   "* * * * 8",       "5- * * * *", "*/0 * * * *",
        "1, * * * *", "a * * * *",    "* * * * mont",    "@every",     "@every 5",
        "@every 0s",  "@every 9000h", "@reboot",         "@daily 5",   "-1 * * * *",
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
        if (cron_parse(slice_of_string(bad[i]), slice_of_string("s"), &cron, &error) !=
            STATUS_INVALID) {
            fail_msg("\"%s\" was taken", bad[i]);
        }
    }
    cron = parse("0 0 31 2 *");
    assert_int_equal(cron_next(&cron, slice_of_string("UTC"), 0, &next_ms), STATUS_END);
    for (size_t i = 0; i < sizeof zones / sizeof *zones; i++) {
        assert_int_equal(cron_check_zone(slice_of_string(zones[i]), &(struct zone_names){0}, NULL),
                         STATUS_INVALID);
    }
    assert_int_equal(cron_next(&cron, slice_of_string("Mars"), 0, &next_ms), STATUS_NOT_FOUND);
}

static bool are_the_same(const struct cron *a, const struct cron *b)
{
    return a->every_ms == b->every_ms && a->seconds == b->seconds && a->minutes == b->minutes &&
           a->hours == b->hours && a->days == b->days && a->months == b->months &&
           a->weekdays == b->weekdays && a->has_years == b->has_years;
}

static void other_dialects_mean_the_same(void **state)
{
    static const char *const pairs[][2] = {
        {"0 9 * * sat-sun", "0 9 * * 6,0"},
        {"0 9 * * Fri-Mon", "0 9 * * 5-7,1"},
        {"0 9 * * MONDAY-friday", "0 9 ? * MON-fri"},
        {"0 9 * Sept tues,thurs", "0 9 * sep 2,4"},
        {"5 22-5/2 * nov-feb *", "5\t22,0-4/2  * 11,12,1,2 *"},
        {"50-10/10 0 30-2 * *", "0,10,50 0 1,2,30,31 * *"},
        {"/15 * * * *", "0/15 * * * *"},
        {"0 9 * * *\n", "0 9 * * *"},
        {"0 0 9 * * 1-5", "0 9 * * 1-5"},
        {"0 0 9 ? * MON-FRI", "0 9 * * 1-5"},
        {"0 0 9 ? * 2-6 *", "0 9 * * 1-5"},
        {"0 0/5 14 * * ?", "*/5 14 * * *"},
        {"0 12 * * ? *", "0 12 * * *"},
        {"cron(0 9 ? * 1,7 *)", "0 9 * * sat,sun"},
        {"H(7-7) 0 * * *", "7 0 * * *"},
        {"@every 1d", "@every 24h"},
        {"@every 1w", "@every 168h"},
        {"@every 366d", "@every 8784h"},
        {"@every 1.5h", "@every 1h30m"},
        {"@every 1H 30m", "@every 90m"},
        {"@every 2000ms", "@every 2s"},
        {"rate(5 minutes)", "@EVERY 300s"},
        {"cron(@daily)", "@Midnight"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
        struct cron extended = parse(pairs[i][0]);
        struct cron plain = parse(pairs[i][1]);

        if (!are_the_same(&extended, &plain)) {
            fail_msg("\"%s\" and \"%s\"", pairs[i][0], pairs[i][1]);
        }
    }
}

static void only_a_plain_interval_may_end_without_a_unit(void **state)
{
    static const char *const refused[] = {"@every 30",   "@every 1h 30",  "@every 1H30",
                                          "@every 1d12", "@every 1.5h30", "@every 1h30.5"};
    struct cron cron = parse("@every 1h30");

    (void)state;
    assert_true(cron.lacks_unit);
    assert_int_equal(cron.every_ms, 3600000);
    assert_false(parse("@every 1h30m").lacks_unit);
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++) {
        struct error error;

        assert_int_equal(
            cron_parse(slice_of_string(refused[i]), slice_of_string("s"), &cron, &error),
            STATUS_INVALID);
        assert_string_equal(error.text, CRON_UNIT_MISSING);
    }
}

static void days_may_depend_on_the_month(void **state)
{
    static const char *const cases[][2] = {
        {"0 0 L * *", "2026-01-31T00:00:00Z 2026-02-28T00:00:00Z"},
        {"0 0 l 2 *", "2026-02-28T00:00:00Z 2027-02-28T00:00:00Z 2028-02-29T00:00:00Z"},
        {"0 0 15,L-2 * *", "2026-01-15T00:00:00Z 2026-01-29T00:00:00Z 2026-02-15T00:00:00Z"},
        {"0 0 L-30 * *", "2026-03-01T00:00:00Z 2026-05-01T00:00:00Z"},
        {"0 0 LW 1,5,6 *", "2026-01-30T00:00:00Z 2026-05-29T00:00:00Z 2026-06-30T00:00:00Z"},
        {"0 0 15W 1,2,8 *", "2026-01-15T00:00:00Z 2026-02-16T00:00:00Z 2026-08-14T00:00:00Z"},
        {"0 0 1W 8 *", "2026-08-03T00:00:00Z"},
        {"0 0 31W 4,5 *", "2026-05-29T00:00:00Z"},
        {"0 0 * * 5L", "2026-01-30T00:00:00Z 2026-02-27T00:00:00Z"},
        {"0 0 0 ? * FRIL", "2026-01-30T00:00:00Z"},
        {"0 0 0 ? * 6L 2026", "2026-01-30T00:00:00Z"},
        {"0 0 * * 1#1,7#L", "2026-01-05T00:00:00Z 2026-01-25T00:00:00Z 2026-02-02T00:00:00Z"},
        {"0 0 * * mon#5", "2026-03-30T00:00:00Z"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        expect(cases[i][0], "UTC", "2026-01-01T00:00:00Z", cases[i][1]);
    }
}

static void seconds_and_years_count(void **state)
{
    struct cron cron = parse("*/20 * 3 * * * 2026");
    uint64_t next_ms;
    uint64_t run_ms;

    (void)state;
    expect("10/20 0 9 * * *", "Europe/Berlin", "2026-01-31T08:00:10Z",
           "2026-01-31T08:00:30Z 2026-01-31T08:00:50Z 2026-02-01T08:00:10Z");
    expect("* * * * * *", "UTC", "2026-01-31T23:59:58Z",
           "2026-01-31T23:59:59Z 2026-02-01T00:00:00Z 2026-02-01T00:00:01Z");
    expect("0 0 1 1 ? 2030,2199", "+05:30", "2026-01-01T00:00:00Z",
           "2029-12-31T18:30:00Z 2198-12-31T18:30:00Z");

    assert_int_equal(cron_catch_up(&cron, slice_of_string("UTC"), ms_of("2026-01-01T03:00:00Z"),
                                   ms_of("2026-02-15T03:30:25Z"), &run_ms, &next_ms),
                     STATUS_OK);
    assert_int_equal(run_ms, ms_of("2026-02-15T03:30:20Z"));
    assert_int_equal(next_ms, ms_of("2026-02-15T03:30:40Z"));
    assert_int_equal(cron_catch_up(&cron, slice_of_string("UTC"), ms_of("2026-12-01T03:00:00Z"),
                                   ms_of("2027-01-15T00:00:00Z"), &run_ms, &next_ms),
                     STATUS_END);
    assert_int_equal(run_ms, ms_of("2026-12-31T03:59:40Z"));
}

static void h_spreads_schedules_by_their_names(void **state)
{
    uint64_t minutes = 0;

    (void)state;
    for (uint8_t name = 0; name < 200; name++) {
        struct cron cron;

        assert_int_equal(
            cron_parse(slice_of_string("H/15 H(2-4) H * *"), slice_of(&name, 1), &cron, NULL),
            STATUS_OK);
        assert_int_equal(__builtin_popcountll(cron.minutes), 4);
        assert_true(cron.hours == 4 || cron.hours == 8 || cron.hours == 16);
        assert_int_equal(__builtin_popcount(cron.days), 1);
        assert_in_range(cron.days, 1u << 1, 1u << 28);
        minutes |= cron.minutes;
    }
    assert_int_equal(__builtin_popcountll(minutes), 60);
}

static void a_refusal_names_its_cause(void **state)
{
    static const char *const cases[][2] = {
        {"0 9 * *", "has 4 fields"},
        {"0 24 * * *", "the hour \"24\" in cron: it must be from 0 to 23"},
        {"0 9 * * Montag", "an English name"},
        {"0 9 * * * /bin/backup", "with 6 fields, seconds come first"},
        {"0 0 9 ? * 2", "1 is Sunday in Quartz"},
        {"0 9 ? * 0 *", "1 (Sunday) to 7"},
        {"0 0 9 13 * fri", "both a day of the month and a day of the week"},
        {"0 9 * * L", "L needs a day"},
        {"0 9 L-31 * *", "up to 30"},
        {"0 9 * * 1#6", "from 1 to 5"},
        {"0 9 * * ? 2200", "from 1970 to 2199"},
        {"0 9 * * ? 2030-2028", "ends before it begins"},
        {"0 9 * * 1\xe2\x80\x93"
         "5",
         "character 10 of cron is not printable ASCII"},
        {"0 9, * * *", "comma"},
        {"H(1-5 * * * *", "parenthesis"},
        {"@reboot", "@reboot is not supported"},
        {"@sometimes", "unknown macro"},
        {"@every 1M", "not a unit"},
        {"@every 1d12", "needs a unit"},
        {"@every 366d1s", "from 1s to 366d"},
        {"@every 999ms", "from 1s to 366d"},
        {"@every 1.5s", "whole number of seconds"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct error error = {0};
        struct cron cron;

        if (cron_parse(slice_of_string(cases[i][0]), slice_of_string("s"), &cron, &error) !=
                STATUS_INVALID ||
            strstr(error.text, cases[i][1]) == NULL) {
            fail_msg("%s: %s", cases[i][0], error.text);
        }
    }
}

static void surprising_expressions_get_warnings(void **state)
{
    static const char *const cases[][2] = {
        {"*/90 * * * *", "only once per hour"},
        {"0 */36 * * *", "only once per day"},
        {"0 0 */45 * *", "only once per month"},
        {"0 0 * * 1/14", "only once per week"},
        {"10-20/30 * * * *", "only once per hour"},
        {"*/45 * * * *", "not equal"},
        {"0 */5 * * *", "not equal"},
        {"@every 1h30", "the 30 at the end"},
        {"0 9 ? * 2 *", "1 is Sunday"},
        {"* /5 * * * *", "remove the space"},
        {"cron(0 3 * * * *)", "add the ?"},
        {"* */5 * * * *", "every second of each matching minute"},
        {"* 9 * * *", "every minute of each matching hour"},
        {"* 9 * * ? *", "every minute of each matching hour"},
        {"* * * * *", NULL},
        {"* * * * * *", NULL},
        {"* */1 * * *", NULL},
        {"0-59 9 * * *", NULL},
        {"0 * 9 * * *", NULL},
        {"*/60 */24 */2 */3 *", NULL},
        {"5/15 9-17/3 * * 1-5", NULL},
        {"0 9 ? * mon *", NULL},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct buffer lines = BUFFER_EMPTY;

        (void)parse(cases[i][0]);
        cron_find_warnings(slice_of_string(cases[i][0]), &lines);
        buffer_append_byte(&lines, 0);
        if (cases[i][1] == NULL ? lines.size > 1
                                : strstr((const char *)lines.data, cases[i][1]) == NULL) {
            fail_msg("%s: %s", cases[i][0], (const char *)lines.data);
        }
        buffer_close(&lines);
    }
}

static void shifted_fields_are_recognized(void **state)
{
    static const char *const shifted[] = {"* /5 * * * *", "0 * /2 * * *", "0 * /5 * * * *",
                                          "cron(0 3 * * * *)", "cron(0/15 * * * * *)"};
    static const char *const meant[] = {
        "30 /2 * * *",       "* /2 * * *",        "30 0 /2 * * *",
        "0 * */2 * * *",     "0 3 * * * *",       "cron(0 3 * * *)",
        "cron(0 3 * * ? *)", "cron(0 0 9 ? * *)", "cron(0 3 * * * 2030)"};

    (void)state;
    for (size_t i = 0; i < sizeof shifted / sizeof *shifted; i++) {
        assert_non_null(parse(shifted[i]).shift_reason);
    }
    for (size_t i = 0; i < sizeof meant / sizeof *meant; i++) {
        assert_null(parse(meant[i]).shift_reason);
    }
}

static void zones_may_have_any_case_or_be_offsets(void **state)
{
    static const char *const cases[][2] = {
        {"utc", "UTC"},       {"Z", "UTC"},        {"europe/BERLIN", "Europe/Berlin"},
        {"+0530", "+05:30"},  {"UTC-8", "-08:00"}, {"gmt+5:45", "+05:45"},
        {"+18:00", "+18:00"}, {"+18:01", NULL},    {"+01:60", NULL},
        {"+", NULL},          {"+:30", NULL},      {"PST", NULL},
        {"Right/UTC", NULL},  {"LOCALTIME", NULL},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct zone_names names = {0};

        assert_int_equal(cron_check_zone(slice_of_string(cases[i][0]), &names, NULL),
                         cases[i][1] == NULL ? STATUS_INVALID : STATUS_OK);
        assert_string_equal(names.spelled, cases[i][1] == NULL ? "" : cases[i][1]);
    }
    expect("0 9 * * *", "-08:00", "2026-01-01T00:00:00Z", "2026-01-01T17:00:00Z");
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
        cmocka_unit_test(other_dialects_mean_the_same),
        cmocka_unit_test(only_a_plain_interval_may_end_without_a_unit),
        cmocka_unit_test(days_may_depend_on_the_month),
        cmocka_unit_test(seconds_and_years_count),
        cmocka_unit_test(h_spreads_schedules_by_their_names),
        cmocka_unit_test(a_refusal_names_its_cause),
        cmocka_unit_test(surprising_expressions_get_warnings),
        cmocka_unit_test(shifted_fields_are_recognized),
        cmocka_unit_test(zones_may_have_any_case_or_be_offsets),
    };

    return cmocka_run_group_tests_name("cron", tests, NULL, NULL);
}
