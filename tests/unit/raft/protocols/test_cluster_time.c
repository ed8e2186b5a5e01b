/* The cluster's time under clocks that jump, drift and stop. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "raft/protocols/cluster_time.h"

#define HOUR_MS  (3600u * 1000)
#define WEEK_MS  CLUSTER_TIME_MOST_STEP_MS
#define EPOCH_MS INT64_C(1800000000000) /* Some wall time. */

/* At the monotonic time 0, two of three voters' clocks are so far ahead of EPOCH_MS. */
static void hear_two(struct cluster_time *time, int64_t a, int64_t b)
{
    uint64_t walls[] = {(uint64_t)(EPOCH_MS + a), (uint64_t)(EPOCH_MS + b)};

    cluster_time_hear_walls(time, walls, 2, 3, 0);
}

static struct cluster_time with_gap(int64_t gap_ms, bool is_running)
{
    struct cluster_time time;

    cluster_time_init(&time, EPOCH_MS - 50, 0);
    cluster_time_executed(&time, EPOCH_MS, is_running, 0);
    hear_two(&time, gap_ms, gap_ms);
    return time;
}

static int64_t majority_of(struct cluster_time *time)
{
    return (int64_t)cluster_time_majority(time, 0) - EPOCH_MS;
}

static void the_gap_decides(void **state)
{
    static const struct {
        int64_t gap_ms;
        bool is_running;
        uint64_t step_ms;
        uint64_t later_ms; /* How far it then goes in a second. */
    } rows[] = {
        {WEEK_MS + 1, true, 0, 1000},   {WEEK_MS + 1, false, 0, 1000},
        {WEEK_MS, true, WEEK_MS, 1000}, {WEEK_MS, false, WEEK_MS, 1000},
        {10001, true, 10001, 1000},     {10000, true, 0, 1100},
        {10000, false, 10000, 1000},    {30, true, 0, 1030},
        {-5000, false, 0, 900},         {-WEEK_MS, true, 0, 900},
        {-WEEK_MS - 1, true, 0, 1000},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct cluster_time time = with_gap(rows[i].gap_ms, rows[i].is_running);

        assert_int_equal(cluster_time_step(&time, 0, 0), rows[i].step_ms);
        assert_int_equal(cluster_time_offset(&time, 0), (int64_t)rows[i].step_ms - rows[i].gap_ms);
        for (uint64_t now_ms = 0; now_ms < 1000; now_ms += 7) {
            (void)cluster_time_now(&time, now_ms); /* Small steps must not lose the slew. */
        }
        assert_int_equal(cluster_time_now(&time, 1000),
                         EPOCH_MS + rows[i].step_ms + rows[i].later_ms);
    }
}

static void consent_allows_a_step_up_to_its_time(void **state)
{
    struct cluster_time time = with_gap(2 * WEEK_MS, false);

    (void)state;
    assert_int_equal(cluster_time_step(&time, EPOCH_MS + 2 * WEEK_MS - 1, 0), 0);
    assert_int_equal(cluster_time_step(&time, EPOCH_MS + 2 * WEEK_MS, 0), 2 * WEEK_MS);
}

static void only_a_step_starts_it_from_the_clocks(void **state)
{
    struct cluster_time time = with_gap(HOUR_MS, false);

    (void)state;
    assert_int_equal(cluster_time_now(&time, 0), EPOCH_MS);
    assert_int_equal(cluster_time_offset(&time, 0), 0);
    hear_two(&time, 500, HOUR_MS); /* What they showed before has left no trace. */
    assert_int_equal(cluster_time_step(&time, 0, 0), 500);
}

static void the_majority_clock_moves_only_as_far_as_needed(void **state)
{
    struct cluster_time time = with_gap(100, true);
    uint64_t walls[] = {EPOCH_MS + HOUR_MS, 0, EPOCH_MS + 700};

    (void)state;
    hear_two(&time, -(int64_t)HOUR_MS, 300);
    assert_int_equal(majority_of(&time), 100);
    hear_two(&time, HOUR_MS, 300);
    assert_int_equal(majority_of(&time), 300);
    hear_two(&time, -(int64_t)HOUR_MS, -200);
    assert_int_equal(majority_of(&time), -200);
    cluster_time_hear_walls(&time, walls, 3, 3, 0);
    assert_int_equal(majority_of(&time), 700);
}

/* Its own state may be days old. */
static void the_majority_clock_starts_at_the_time_of_the_running_cluster(void **state)
{
    struct cluster_time time = with_gap(0, false);

    (void)state;
    hear_two(&time, -EPOCH_MS, WEEK_MS);
    cluster_time_executed(&time, EPOCH_MS + WEEK_MS - 5, true, 0);
    assert_int_equal(majority_of(&time), WEEK_MS - 5);
}

static void clocks_before_2020_are_not_followed(void **state)
{
    const int64_t set_ms = CLUSTER_TIME_UNSET_MS - EPOCH_MS;
    struct cluster_time time = with_gap(set_ms - 1, true);

    (void)state;
    assert_int_equal(majority_of(&time), 0);
    cluster_time_init(&time, 0, 0);
    hear_two(&time, set_ms - 1, 0);
    assert_int_equal(cluster_time_step(&time, UINT64_MAX, 0), 0);
    assert_false(cluster_time_is_running(&time));
    hear_two(&time, set_ms, 0);
    assert_int_equal(cluster_time_step(&time, 0, 0), CLUSTER_TIME_UNSET_MS);
}

static void it_never_goes_back_whatever_is_heard(void **state)
{
    struct cluster_time time;
    uint64_t last = 0;
    uint64_t random = 88172645463325252u;

    (void)state;
    cluster_time_init(&time, EPOCH_MS, 0);
    for (uint64_t now_ms = 0; now_ms < 100000; now_ms += random % 13) {
        uint64_t walls[] = {random % (2 * EPOCH_MS), EPOCH_MS + random % HOUR_MS, EPOCH_MS};
        uint64_t stamp;

        random ^= random << 13;
        random ^= random >> 7;
        random ^= random << 17;
        if (random % 3 == 0) {
            cluster_time_hear_walls(&time, walls, 2 + random % 2, 3, now_ms);
        } else if (random % 5 == 0) {
            cluster_time_executed(&time, EPOCH_MS + random % HOUR_MS, true, now_ms);
        } else if (random % 7 == 0) {
            (void)cluster_time_step(&time, 0, now_ms);
        }
        stamp = cluster_time_now(&time, now_ms);
        assert_true(stamp >= last);
        last = stamp;
    }
}

static void a_time_on_the_clocks_gets_the_lead_that_will_remain(void **state)
{
    static const int64_t rows[][3] = {
        /* The wait, the lead, and what is added. */
        {50000, 10000, 0},        {50000, 10001, 5001},      {0, 60000, 0},
        {600000, 60000, 0},       {600010, 60000, 0},        {50000, -60000, 0},
        {50, WEEK_MS, WEEK_MS - 5}, {50, WEEK_MS + 1, WEEK_MS + 1},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const int64_t wall_ms = EPOCH_MS + rows[i][0];

        assert_int_equal(cluster_time_translate((uint64_t)wall_ms, EPOCH_MS, rows[i][1]),
                         wall_ms + rows[i][2]);
    }
}

static void a_clock_that_jumped_ahead_counts_as_before_for_a_while(void **state)
{
    struct clock_low clock = {.period = 0};

    (void)state;
    assert_true(clock_low_wall(&clock, 5) == 0);
    for (uint64_t now_ms = 0; now_ms < 3 * CLOCK_LOW_MS; now_ms += 100) {
        clock_low_hear(&clock, EPOCH_MS + now_ms, now_ms);
    }
    for (uint64_t now_ms = 3 * CLOCK_LOW_MS; now_ms < 4 * CLOCK_LOW_MS; now_ms += 100) {
        clock_low_hear(&clock, EPOCH_MS + now_ms + HOUR_MS, now_ms);
        assert_true(clock_low_wall(&clock, now_ms) == EPOCH_MS + now_ms);
    }
    clock_low_hear(&clock, EPOCH_MS + HOUR_MS, 4 * CLOCK_LOW_MS); /* Not for ever. */
    clock_low_hear(&clock, EPOCH_MS + HOUR_MS + 2000, 5 * CLOCK_LOW_MS + 1000);
    assert_true(clock_low_wall(&clock, 6 * CLOCK_LOW_MS) > EPOCH_MS + HOUR_MS - 5000);
}

static void a_clock_that_was_set_back_counts_at_once(void **state)
{
    struct clock_low clock = {.period = 0};

    (void)state;
    clock_low_hear(&clock, EPOCH_MS + HOUR_MS, 10);
    clock_low_hear(&clock, EPOCH_MS, 20);
    assert_true(clock_low_wall(&clock, 30) == EPOCH_MS + 10);
    clock_low_hear(&clock, EPOCH_MS + HOUR_MS, 10 * CLOCK_LOW_MS); /* After a long silence. */
    assert_true(clock_low_wall(&clock, 10 * CLOCK_LOW_MS) == EPOCH_MS + HOUR_MS);
}

/* One clock is wrong at each moment: first this one, then that one. */
static void readings_from_both_sides_of_a_change_are_not_compared(void **state)
{
    struct clock_low set_right = {.period = 0};
    struct clock_low jumped = {.period = 0};
    struct clock_low own = {.period = 0};
    const struct clock_low *clocks[] = {&set_right, &own, &jumped};

    (void)state;
    clock_low_hear(&set_right, EPOCH_MS + HOUR_MS, 100);
    clock_low_hear(&own, EPOCH_MS, 100);
    assert_int_equal(clock_low_comparable(clocks, 2), 2);

    clock_low_hear(&jumped, EPOCH_MS + HOUR_MS, 150); /* It was never heard when it was right. */
    clock_low_hear(&own, EPOCH_MS, 160);
    assert_int_equal(clock_low_comparable(clocks, 3), 2);
    assert_ptr_equal(clocks[0], &own);
    assert_ptr_equal(clocks[1], &jumped);

    clocks[0] = &set_right;
    clocks[1] = &own;
    clocks[2] = &jumped;
    clock_low_hear(&set_right, EPOCH_MS, 200);
    assert_int_equal(clock_low_comparable(clocks, 3), 3);

    /* After a long silence it is as if it were heard for the first time. */
    clock_low_hear(&own, EPOCH_MS, 200 + 10 * CLOCK_LOW_MS);
    assert_int_equal(clock_low_comparable(clocks, 3), 1);
    assert_ptr_equal(clocks[0], &own);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_gap_decides),
        cmocka_unit_test(consent_allows_a_step_up_to_its_time),
        cmocka_unit_test(only_a_step_starts_it_from_the_clocks),
        cmocka_unit_test(the_majority_clock_moves_only_as_far_as_needed),
        cmocka_unit_test(the_majority_clock_starts_at_the_time_of_the_running_cluster),
        cmocka_unit_test(clocks_before_2020_are_not_followed),
        cmocka_unit_test(it_never_goes_back_whatever_is_heard),
        cmocka_unit_test(a_time_on_the_clocks_gets_the_lead_that_will_remain),
        cmocka_unit_test(a_clock_that_jumped_ahead_counts_as_before_for_a_while),
        cmocka_unit_test(a_clock_that_was_set_back_counts_at_once),
        cmocka_unit_test(readings_from_both_sides_of_a_change_are_not_compared),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
