/* Time zones and the calendar, compared with the C library, which reads the same files. */
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/os/cron.h"
#include "base/os/zone.h"
#include "base/text/calendar.h"
#include "tests/lib/base/scratch.h"

#define HOUR_S    INT64_C(3600)
#define YEAR_2026 INT64_C(1767225600)
#define YEAR_2100 INT64_C(4102444800)

/* Where cron.c finds its zones; NULL: where it asks for. */
static const char *other_directory;

enum status __real_zone_open(const char *directory, struct slice name, struct zone *zone);
enum status __wrap_zone_open(const char *directory, struct slice name, struct zone *zone);
enum status __wrap_zone_open(const char *directory, struct slice name, struct zone *zone)
{
    return __real_zone_open(other_directory != NULL ? other_directory : directory, name, zone);
}

static void set_zone_of_library(const char *name)
{
    assert_int_equal(setenv("TZ", name, 1), 0);
    tzset();
}

static int64_t offset_by_library(int64_t time_s)
{
    time_t moment = time_s;
    struct tm parts;

    assert_non_null(localtime_r(&moment, &parts));
    return parts.tm_gmtoff;
}

static struct zone open_zone(const char *name)
{
    struct zone zone;

    assert_int_equal(zone_open(ZONE_DIRECTORY, slice_of_string(name), &zone), STATUS_OK);
    return zone;
}

static void the_calendar_is_that_of_the_library(void **state)
{
    (void)state;
    set_zone_of_library("UTC0");
    for (time_t moment = -YEAR_2100; moment < 4 * YEAR_2100; moment += CALENDAR_DAY_S - 7) {
        struct calendar_time time = calendar_split(moment);
        struct tm parts;

        assert_non_null(gmtime_r(&moment, &parts));
        assert_int_equal(time.year, parts.tm_year + 1900);
        assert_int_equal(time.month, parts.tm_mon + 1);
        assert_int_equal(time.day, parts.tm_mday);
        assert_int_equal(time.weekday, parts.tm_wday);
        assert_int_equal(calendar_month_start(time.year, time.month) +
                             (time.day - INT64_C(1)) * CALENDAR_DAY_S + time.hour * HOUR_S +
                             time.minute * INT64_C(60) + time.second,
                         moment);
    }
}

/* Each day, and each quarter of an hour and the second before it on the days with a change. */
static void compare_zone(const char *name)
{
    struct zone zone = open_zone(name);

    set_zone_of_library(name);
    for (int64_t day = 0; day < YEAR_2100; day += CALENDAR_DAY_S) {
        bool has_change = offset_by_library(day) != offset_by_library(day + CALENDAR_DAY_S);

        for (int64_t at = day; at <= day + (has_change ? CALENDAR_DAY_S : 0); at += HOUR_S / 4) {
            if (zone_offset(&zone, at) != offset_by_library(at) ||
                zone_offset(&zone, at - 1) != offset_by_library(at - 1)) {
                fail_msg("%s differs at %lld", name, (long long)at);
            }
        }
    }
    zone_close(&zone);
}

/* Among them: the south, half an hour of daylight saving time, a negative one, changes before 0:00
 * and after 24:00, and a skipped day. */
static void offsets_are_those_of_the_library(void **state)
{
    static const char *const names[] = {
        "Europe/Berlin", "Europe/Dublin",       "America/New_York", "America/Nuuk",
        "Asia/Gaza",     "America/Santiago",    "Asia/Jerusalem",   "Asia/Kathmandu",
        "Pacific/Apia",  "Australia/Lord_Howe", "Pacific/Chatham",  "Africa/Casablanca",
        "Etc/GMT-14",    "Antarctica/Troll",    "Africa/Cairo",     "UTC"};

    (void)state;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        compare_zone(names[i]);
    }
}

static void rules_may_count_the_days_of_the_year(void **state)
{
    static const char *const texts[] = {"AAA3BBB,J59/1:30,J60", "<+03>-3<+05>-5,59,300/-2"};
    struct zone_rule rule;

    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        assert_true(zone_rule_parse(slice_of_string(texts[i]), &rule));
        set_zone_of_library(texts[i]);
        for (int64_t at = YEAR_2026; at < YEAR_2026 + HOUR_S * 24 * 366 * 4; at += HOUR_S / 2) {
            assert_int_equal(zone_rule_offset(&rule, at), offset_by_library(at));
        }
    }
}

static void daylight_saving_time_may_last_all_year(void **state)
{
    struct zone_rule rule;

    (void)state;
    assert_true(zone_rule_parse(slice_of_string("EST5EDT,0/0,J365/25"), &rule));
    for (int64_t at = YEAR_2026 - 48 * HOUR_S; at < YEAR_2026 + 48 * HOUR_S; at += HOUR_S / 2) {
        assert_int_equal(zone_rule_offset(&rule, at), -4 * HOUR_S);
    }
}

static void damaged_files_and_rules_are_refused(void **state)
{
    static const char *const rules[] = {"",          "CET",           "CET-25",       "<+1",
                                        "CET-1CEST", "A1B,M13.1.0,0", "A1B,M1.6.0,0", "A1B,J0,1",
                                        "A1B,366,1", "A1B,0/168,1"};
    struct zone whole = open_zone("Europe/Berlin");
    struct zone_rule rule;
    struct zone zone;

    (void)state;
    for (size_t size = 0; size < whole.file.size; size++) {
        assert_false(zone_parse(slice_of(whole.file.data, size), &zone));
    }
    whole.file.data[whole.type_of - whole.file.data] = UINT8_MAX;
    assert_false(zone_parse(buffer_slice(&whole.file), &zone));
    zone_close(&whole);
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) {
        assert_false(zone_rule_parse(slice_of_string(rules[i]), &rule));
    }
}

/* --- As schedules use them --- */

static int setup_directory(void **state)
{
    static char directory[SCRATCH_BYTES];

    (void)state;
    scratch_directory(directory, "zones");
    other_directory = directory;
    return 0;
}

static int teardown_directory(void **state)
{
    (void)state;
    scratch_remove(other_directory);
    other_directory = NULL;
    return 0;
}

static void install(const char *name, const char *file)
{
    char path[2 * SCRATCH_BYTES];

    (void)snprintf(path, sizeof path, "%s/%s", other_directory, name);
    (void)unlink(path); /* It may not be there. */
    assert_int_equal(symlink(file, path), 0);
}

/* At which hour in UTC is it 9:00 in @zone? */
static uint64_t hour_of_nine(const char *zone)
{
    struct cron cron;
    uint64_t next_ms;

    assert_int_equal(cron_parse(slice_of_string("0 9 * * *"), slice_of_string("s"), &cron, NULL),
                     STATUS_OK);
    assert_int_equal(cron_next(&cron, slice_of_string(zone), 0, &next_ms), STATUS_OK);
    assert_int_equal(next_ms % (HOUR_S * 1000), 0);
    return next_ms / (HOUR_S * 1000);
}

static void an_update_of_a_zone_counts_at_once(void **state)
{
    (void)state;
    install("Here", ZONE_DIRECTORY "/Etc/GMT-1");
    assert_int_equal(hour_of_nine("Here"), 8);
    install("Here", ZONE_DIRECTORY "/Etc/GMT-2");
    assert_int_equal(hour_of_nine("Here"), 7);
}

static void zones_that_only_stored_schedules_have_keep_working(void **state)
{
    static const char *const names[] = {"right/Here", "localtime", "posixrules"};

    (void)state;
    install("Here", ZONE_DIRECTORY "/Etc/GMT-1");
    install("localtime", ZONE_DIRECTORY "/Etc/GMT-1");
    install("posixrules", ZONE_DIRECTORY "/Etc/GMT-1");
    assert_int_equal(cron_check_zone(slice_of_string("Here"), &(struct zone_names){0}, NULL),
                     STATUS_OK);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        assert_int_equal(cron_check_zone(slice_of_string(names[i]), &(struct zone_names){0}, NULL),
                         STATUS_INVALID);
        assert_int_equal(hour_of_nine(names[i]), 8);
    }
}

/* As on Debian 13 without the package tzdata-legacy. */
static void old_names_work_without_their_files(void **state)
{
    struct zone_names names;
    char path[PATH_MAX];
    FILE *index;

    (void)state;
    install("Here", ZONE_DIRECTORY "/Etc/GMT-1");
    (void)snprintf(path, sizeof path, "%s/tzdata.zi", other_directory);
    index = fopen(path, "w");
    assert_non_null(index);
    assert_true(fputs("# version\nZ Here 1 - X\nL Old Older\nL Here Old\nL Loop Pool\nL Pool Loop",
                      index) >= 0);
    assert_int_equal(fclose(index), 0);

    assert_int_equal(hour_of_nine("Old"), 8);
    assert_int_equal(cron_check_zone(slice_of_string("older"), &names, NULL), STATUS_OK);
    assert_string_equal(names.spelled, "Older");
    assert_int_equal(cron_check_zone(slice_of_string("Loop"), &names, NULL), STATUS_INVALID);
}

static void schedules_leave_the_zone_of_the_process_alone(void **state)
{
    (void)state;
    set_zone_of_library("AAA-5");
    assert_int_equal(hour_of_nine("Europe/Berlin"), 8);
    assert_string_equal(getenv("TZ"), "AAA-5");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_calendar_is_that_of_the_library),
        cmocka_unit_test(offsets_are_those_of_the_library),
        cmocka_unit_test(rules_may_count_the_days_of_the_year),
        cmocka_unit_test(daylight_saving_time_may_last_all_year),
        cmocka_unit_test(damaged_files_and_rules_are_refused),
        cmocka_unit_test_setup_teardown(old_names_work_without_their_files, setup_directory,
                                        teardown_directory),
        cmocka_unit_test_setup_teardown(an_update_of_a_zone_counts_at_once, setup_directory,
                                        teardown_directory),
        cmocka_unit_test_setup_teardown(zones_that_only_stored_schedules_have_keep_working,
                                        setup_directory, teardown_directory),
        cmocka_unit_test(schedules_leave_the_zone_of_the_process_alone),
    };

    return cmocka_run_group_tests_name("zone", tests, NULL, NULL);
}
