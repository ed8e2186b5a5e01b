/* Estimates of space, restore time and retention, and the warnings that follow from them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "storage/archive/archiver/archive_warnings.h"
#include "storage/archive/retention/forecast.h"

#define GB  1000000000ull
#define DAY RETENTION_DAY_MS

static struct catalog_full fulls[2];
static struct catalog_delta delta;

/* Of a state of 100 GB: a full backup on day 100, and 1 GB of steps after it. */
static struct catalog make_catalog(void)
{
    fulls[0] = (struct catalog_full){.index = 10,
                                     .revision = 10,
                                     .created_ms = 100 * DAY,
                                     .bytes = 49 * GB,
                                     .content_bytes = 60 * GB,
                                     .records = 100000000,
                                     .is_whole = true};
    delta = (struct catalog_delta){.first_index = 11, .bytes = GB};
    return (struct catalog){
        .fulls = fulls, .n_fulls = 1, .deltas = &delta, .n_deltas = 1, .last_revision = 30};
}

static void sizes_come_from_the_last_backup_if_there_is_one(void **state)
{
    const struct store_statistics store = {.used_bytes = 100 * GB};
    struct catalog catalog = make_catalog();

    (void)state;
    assert_int_equal(forecast_sizes(&catalog, &store).full_bytes, 50 * GB);
    assert_in_range(forecast_sizes(&catalog, &store).copy_bytes, 70 * GB, 75 * GB);
    catalog.n_fulls = 0;
    assert_int_equal(forecast_sizes(&catalog, &store).full_bytes, 100 * GB);
}

static void the_restore_time_follows_the_last_test_restore(void **state)
{
    struct catalog catalog = make_catalog();
    struct forecast_restore restore = forecast_restore(&catalog, 3 * GB, true);

    (void)state;
    assert_int_equal(restore.import_ms, 1200000);
    assert_int_equal(restore.replay_ms, 1200000);

    /* With half of the steps, in twice the typical time. */
    fulls[0].verified =
        (struct names_verification){.when_ms = 1, .revision = 20, .took_ms = 3600000};
    restore = forecast_restore(&catalog, 3 * GB, true);
    assert_int_equal(restore.import_ms + restore.replay_ms, 4800000);
}

static void a_tiny_test_restore_is_not_extrapolated(void **state)
{
    struct catalog catalog = make_catalog();

    (void)state;
    fulls[0].verified = (struct names_verification){.when_ms = 1, .revision = 10, .took_ms = 8000};
    fulls[0].content_bytes = GB / 10;
    assert_int_equal(forecast_restore(&catalog, 0, false).import_ms, 8000);
    fulls[0].content_bytes--;
    assert_int_equal(forecast_restore(&catalog, 0, false).import_ms, 1999);
}

static uint64_t days_in(const struct catalog *catalog, uint64_t capacity_bytes)
{
    const struct forecast_plan plan = {.capacity_bytes = capacity_bytes,
                                       .full_bytes = 50 * GB,
                                       .full_ms = DAY,
                                       .wanted_ms = 30 * DAY,
                                       .now_ms = 100 * DAY + 1};

    return forecast_retention_ms(catalog, &plan) / DAY;
}

static void retention_is_forecast_on_the_first_day(void **state)
{
    struct catalog catalog = make_catalog();

    (void)state;
    assert_int_equal(days_in(&catalog, UINT64_MAX), 30);
    assert_int_equal(days_in(&catalog, 1581 * GB), 30);
    assert_int_equal(days_in(&catalog, 1579 * GB), 29);
    assert_int_equal(days_in(&catalog, 10 * GB), 0);
    fulls[0].is_pinned = true;
    assert_int_equal(days_in(&catalog, 1581 * GB), 29);
}

static void the_reach_begins_at_the_oldest_whole_backup_that_is_not_pinned(void **state)
{
    struct catalog catalog = make_catalog();

    (void)state;
    fulls[catalog.n_fulls++] = (struct catalog_full){.time_ms = 107 * DAY, .is_whole = true};
    assert_int_equal(forecast_reach_ms(&catalog, 110 * DAY), 3 * DAY);
    fulls[0].time_ms = 100 * DAY;
    assert_int_equal(forecast_reach_ms(&catalog, 110 * DAY), 10 * DAY);
    assert_int_equal(forecast_reach_ms(&catalog, 99 * DAY), 0);
    fulls[0].is_pinned = true;
    assert_int_equal(forecast_reach_ms(&catalog, 110 * DAY), 3 * DAY);
    fulls[1].is_whole = false;
    assert_int_equal(forecast_reach_ms(&catalog, 110 * DAY), 0);
}

static bool warns(enum archive_warning warning, const struct archiver_status statuses[2],
                  const char *words)
{
    char text[ARCHIVE_WARNING_BYTES];
    const bool applies = archive_warning_find(warning, statuses, 2, text);

    if (applies && strstr(text, words) == NULL) {
        fail_msg("\"%s\" lacks \"%s\"", text, words);
    }
    return applies;
}

static void each_warning_begins_one_past_its_target(void **state)
{
    struct archiver_status statuses[2] = {
        {.url = "small", .forecast = {.retention_target_ms = 30 * DAY, .is_capped = true}},
        {.url = "large",
         .restore_ms = 900000,
         .forecast = {.retention_ms = 30 * DAY,
                      .retention_target_ms = 30 * DAY,
                      .full_ms = DAY,
                      .reach_ms = 28 * DAY - 1,
                      .restore_target_ms = 900000}}};

    (void)state;
    for (unsigned i = 0; i < ARCHIVE_WARNINGS; i++) {
        assert_false(warns(i, statuses, ""));
    }
    statuses[1].restore_ms++;
    statuses[1].forecast.retention_ms--;
    statuses[1].forecast.repository_missing_bytes++;
    assert_true(warns(ARCHIVE_WARNING_RESTORE, statuses, "large would take about 16m"));
    assert_true(warns(ARCHIVE_WARNING_RETENTION, statuses,
                      "large has room for daily full backups of only 29 of the 30 days of "
                      "--archive-retention, and now reaches back 27 days: enlarge its disk"));
    statuses[1].forecast.full_ms = 7 * DAY;
    statuses[1].forecast.reach_ms = DAY;
    assert_true(warns(ARCHIVE_WARNING_RETENTION, statuses, "room for the full backups of only"));
    assert_true(warns(ARCHIVE_WARNING_RETENTION, statuses, "reaches back 1 day: "));
    assert_true(warns(ARCHIVE_WARNING_SPACE, statuses, "1 MiB on the repository's disk"));
    statuses[1].forecast.restore_target_ms = 0;
    assert_false(warns(ARCHIVE_WARNING_RESTORE, statuses, ""));
}

static void the_advised_command_quotes_the_url(void **state)
{
    const struct archiver_status statuses[2] = {{.url = "file:///ann's", .retention.until_ms = 1}};

    (void)state;
    assert_true(warns(ARCHIVE_WARNING_LOWERED, statuses, "prune 'file:///ann'\\''s' --cluster"));
}

static void by_default_an_archive_takes_as_much_as_it_leaves_free(void **state)
{
    const uint64_t gib = 1ull << 30;

    (void)state;
    assert_int_equal(forecast_auto_bytes(11 * gib, 69 * gib), 40 * gib);
    assert_int_equal(forecast_auto_bytes(40 * gib, 40 * gib - 2), 40 * gib - 1);
    assert_int_equal(forecast_auto_bytes(0, 20 * gib + 2), 10 * gib + 1);
    assert_int_equal(forecast_auto_bytes(gib, 0), 10 * gib);
    assert_true(forecast_auto_bytes(gib, UINT64_MAX) > UINT64_MAX / 2); /* Unknown free space. */
}

#define TEST(name) cmocka_unit_test(name)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(sizes_come_from_the_last_backup_if_there_is_one),
        TEST(the_restore_time_follows_the_last_test_restore),
        TEST(a_tiny_test_restore_is_not_extrapolated),
        TEST(retention_is_forecast_on_the_first_day),
        TEST(each_warning_begins_one_past_its_target),
        TEST(the_reach_begins_at_the_oldest_whole_backup_that_is_not_pinned),
        TEST(the_advised_command_quotes_the_url),
        TEST(by_default_an_archive_takes_as_much_as_it_leaves_free),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
