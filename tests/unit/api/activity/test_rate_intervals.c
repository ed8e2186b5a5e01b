/* An hour of rates on each node, and their sum. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/activity/activity.h"

#define AT(interval) ((uint64_t)(interval)*RATE_INTERVAL_MS)

static struct rate_sum sum;

static void sum_up(const struct rate_history *history, unsigned limit)
{
    struct buffer report = BUFFER_EMPTY;

    rate_history_report(history, limit, &report);
    rate_sum_init(&sum, buffer_slice(&report), limit);
    assert_true(rate_sum_add(&sum, buffer_slice(&report)));
    buffer_close(&report);
}

static void a_bucket_includes_its_upper_bound(void **state)
{
    (void)state;
    for (unsigned i = 0; i < RATE_BOUNDS; i++) {
        uint64_t bound_ns = rate_bounds_ms[i] * UINT64_C(1000000);

        assert_int_equal(rate_bucket(bound_ns), RATE_FIRST_BUCKET + i);
        assert_int_equal(rate_bucket(bound_ns + 1), RATE_FIRST_BUCKET + i + 1);
    }
}

static void an_interval_is_shown_when_its_10_s_are_over(void **state)
{
    static struct rate_history history;

    (void)state;
    rate_history_interval(&history, AT(1000))->counts[RATE_READS]++;
    rate_history_interval(&history, AT(1000) + 9999)->counts[RATE_READS]++;
    sum_up(&history, RATE_INTERVALS);
    assert_int_equal(sum.n_intervals - sum.first, 0);
    rate_history_interval(&history, AT(1000) + 10000)->counts[RATE_READS]++;
    sum_up(&history, RATE_INTERVALS);

    assert_int_equal(sum.n_intervals - sum.first, 1);
    assert_int_equal(sum.intervals[sum.first].number, 1000);
    assert_int_equal(sum.intervals[sum.first].counts[RATE_READS], 2);
}

static void the_last_360_intervals_are_kept(void **state)
{
    static struct rate_history history;

    (void)state;
    for (unsigned i = 0; i <= 361; i++) {
        rate_history_interval(&history, AT(1000 + i))->counts[RATE_WRITES] = i;
    }
    sum_up(&history, RATE_INTERVALS);
    assert_int_equal(sum.n_intervals - sum.first, 360);
    assert_int_equal(sum.intervals[0].counts[RATE_WRITES], 1);
    assert_int_equal(sum.intervals[359].counts[RATE_WRITES], 360);

    sum_up(&history, 2);
    assert_int_equal(sum.n_intervals - sum.first, 2);
    assert_int_equal(sum.intervals[0].counts[RATE_WRITES], 359);
}

static void intervals_stay_in_order_when_the_time_jumps(void **state)
{
    static struct rate_history history;

    (void)state;
    rate_history_interval(&history, AT(1000))->counts[RATE_READS] = 1;
    rate_history_interval(&history, AT(9000))->counts[RATE_READS] = 2;
    rate_history_interval(&history, AT(1003))->counts[RATE_READS] = 3;
    sum_up(&history, RATE_INTERVALS);

    assert_int_equal(sum.n_intervals - sum.first, 3);
    assert_int_equal(sum.intervals[sum.first].counts[RATE_READS], 1);
    assert_int_equal(sum.intervals[sum.first + 1].counts[RATE_READS], 0);
}

static bool add(const struct rate_interval *interval, unsigned times, size_t cut_bytes)
{
    struct buffer report = BUFFER_EMPTY;
    bool is_added;

    for (unsigned i = 0; i < times; i++) {
        rate_interval_encode(interval, &report);
    }
    is_added = rate_sum_add(&sum, slice_of(report.data, report.size - cut_bytes));
    buffer_close(&report);
    return is_added;
}

/* The sum has the interval 7, and nothing in it. */
static void begin_sum(void)
{
    static struct rate_history history;

    (void)rate_history_interval(&history, AT(8));
    sum_up(&history, 1);
}

static void requests_are_added_and_tasks_are_those_of_the_leader(void **state)
{
    static const struct rate_interval intervals[] = {
        {7, {[RATE_READS] = 1, [RATE_TASKS_FAILED] = 90}, 2, false, "n2"},
        {7, {[RATE_READS] = 2, [RATE_TASKS_FAILED] = 5}, 2, true, "n2"},
        {7, {[RATE_READS] = 4, [RATE_TASKS_FAILED] = 70}, 1, true, "n3"},
        {7, {[RATE_READS] = 8, [RATE_TASKS_FAILED] = 80}, 3, false, ""},
    };

    (void)state;
    begin_sum();
    for (size_t i = 0; i < sizeof intervals / sizeof *intervals; i++) {
        assert_true(add(&intervals[i], 1, 0));
    }

    assert_int_equal(sum.intervals[0].counts[RATE_READS], 15);
    assert_int_equal(sum.intervals[0].counts[RATE_TASKS_FAILED], 5);
    assert_string_equal(sum.intervals[0].leader, "n2");
}

static void an_invalid_report_adds_nothing(void **state)
{
    static const struct rate_interval interval = {.number = 7, .counts = {[RATE_READS] = 1}};

    (void)state;
    begin_sum();
    assert_false(add(&interval, 0, 0));
    assert_false(add(&interval, 2, 1));
    assert_false(add(&interval, 362, 0));
    assert_int_equal(sum.intervals[0].counts[RATE_READS], 0);
    assert_true(add(&interval, 361, 0));
}

static void tasks_that_are_executed_again_after_a_start_are_not_counted(void **state)
{
    static struct node_status status = {.time_ms = AT(1000), .causes = NODE_CAUSE_BEHIND};
    const struct survey_question question = {.topic = TOPIC_RATES, .limit = 1};
    struct activity *activity = activity_new();
    struct buffer report = BUFFER_EMPTY;
    struct rate_interval interval;
    struct slice rest;

    (void)state;
    activity_count(activity_add_thread(activity), RATE_READS);
    activity_count(activity_add_thread(activity), RATE_READS);
    activity_sample(activity, &status, 100, 10, 1);
    status.causes = 0;
    activity_sample(activity, &status, 200, 20, 2);
    activity_sample(activity, &status, 203, 21, 3);
    activity_report(activity, &question, &report);

    rest = buffer_slice(&report);
    assert_true(rate_interval_next(&rest, &interval));
    assert_int_equal(interval.counts[RATE_READS], 2);
    assert_int_equal(interval.counts[RATE_TASKS_SUCCEEDED], 3);
    assert_int_equal(interval.counts[RATE_TASKS_FAILED], 1);
    buffer_close(&report);
    activity_free(activity);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_bucket_includes_its_upper_bound),
        cmocka_unit_test(an_interval_is_shown_when_its_10_s_are_over),
        cmocka_unit_test(the_last_360_intervals_are_kept),
        cmocka_unit_test(intervals_stay_in_order_when_the_time_jumps),
        cmocka_unit_test(requests_are_added_and_tasks_are_those_of_the_leader),
        cmocka_unit_test(an_invalid_report_adds_nothing),
        cmocka_unit_test(tasks_that_are_executed_again_after_a_start_are_not_counted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
