/* Measuring round trips, and what the roster derives from them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "raft/model/status.h"
#include "raft/protocols/roster.h"

#define FIRST_READ (UINT64_MAX - 5)
#define NOW_MS     UINT64_C(50000)

static void sample(struct round_trip *round_trip, unsigned ms, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        const uint64_t round = round_trip_probe(round_trip, FIRST_READ, NOW_MS);

        round_trip_answer(round_trip, FIRST_READ, round, NOW_MS + ms);
    }
}

static void expect_period(const struct round_trip *round_trip, unsigned ms)
{
    assert_false(round_trip_is_due(round_trip, NOW_MS + ms - 1));
    assert_true(round_trip_is_due(round_trip, NOW_MS + ms));
}

static void the_time_is_the_minimum_of_the_last_samples(void **state)
{
    struct round_trip round_trip = {0};

    (void)state;
    sample(&round_trip, 30, 1);
    sample(&round_trip, 80, ROUND_TRIP_SAMPLES - 1);
    assert_int_equal(round_trip.ms, 30);
    sample(&round_trip, 90, 1);
    assert_int_equal(round_trip.ms, 80);
}

static void probes_are_frequent_until_the_time_has_settled(void **state)
{
    struct round_trip round_trip = {0};

    (void)state;
    sample(&round_trip, 80, ROUND_TRIP_SAMPLES - 1);
    expect_period(&round_trip, ROUND_TRIP_FAST_PERIOD_MS);
    sample(&round_trip, 105, 1);
    expect_period(&round_trip, ROUND_TRIP_PERIOD_MS);
    sample(&round_trip, 106, 1);
    expect_period(&round_trip, ROUND_TRIP_FAST_PERIOD_MS);
}

static void reads_and_late_answers_are_not_samples(void **state)
{
    struct round_trip round_trip = {0};

    (void)state;
    round_trip_answer(&round_trip, FIRST_READ, FIRST_READ + NOW_MS, NOW_MS);
    sample(&round_trip, ROUND_TRIP_MAX_MS + 1, 1);
    assert_int_equal(round_trip.n_samples, 0);
    sample(&round_trip, ROUND_TRIP_MAX_MS, 1);
    assert_int_equal(round_trip.ms, ROUND_TRIP_MAX_MS);
}

static void the_timeout_is_five_round_trips_within_limits(void **state)
{
    (void)state;
    assert_int_equal(round_trip_timeout_ms(29, 150), 150);
    assert_int_equal(round_trip_timeout_ms(31, 150), 155);
    assert_int_equal(round_trip_timeout_ms(401, 150), ROUND_TRIP_MAX_TIMEOUT_MS);
    assert_int_equal(round_trip_timeout_ms(401, 3000), 3000);
}

static void only_far_members_get_batches_at_intervals(void **state)
{
    (void)state;
    assert_int_equal(round_trip_interval_ms(ROUND_TRIP_NEAR_MS), 0);
    assert_int_equal(round_trip_interval_ms(ROUND_TRIP_NEAR_MS + 1), 3);
    assert_int_equal(round_trip_interval_ms(80), 10);
}

/* Node 1 with voters at 150, 2, 80 and 70 ms, and a standby at 200 ms. */
static void fill(struct roster *roster)
{
    const unsigned ms[] = {150, 2, 80, 70, 200};
    const struct frame_status status = {0};
    struct seam_configuration configuration = {.n_members = 6};

    for (unsigned i = 0; i < 6; i++) {
        configuration.members[i].id = i + 1;
        configuration.members[i].role = i < 5 ? NODE_ROLE_VOTER : NODE_ROLE_STANDBY;
    }
    *roster = (struct roster){.self = 1};
    roster_configure(roster, &configuration, NOW_MS);
    for (unsigned id = 2; id <= 6; id++) {
        roster_link_up(roster, id);
        roster_hear(roster, id, &status, NOW_MS);
        sample(&roster_find(roster, id)->round_trip, ms[id - 2], 1);
    }
}

static void only_responding_voters_form_the_nearest_majority(void **state)
{
    struct roster roster;

    (void)state;
    fill(&roster);
    assert_int_equal(roster_farthest_voter_ms(&roster), 150);
    assert_int_equal(roster_majority_ms(&roster, NOW_MS), 70);
    roster_link_down(&roster, 3, NOW_MS);
    assert_int_equal(roster_majority_ms(&roster, NOW_MS), 80);
    assert_int_equal(roster_majority_ms(&roster, NOW_MS + ROSTER_FRESH_MS), 0);
}

static void arriving_bytes_keep_a_member_fresh_for_a_limited_time(void **state)
{
    const uint64_t limit_ms = NOW_MS + LIMIT_ARRIVAL_MS;
    struct roster roster;

    (void)state;
    fill(&roster);
    roster_hear_bytes(&roster, 2, limit_ms);
    roster_hear_bytes(&roster, 3, limit_ms + 1);
    assert_true(roster_is_fresh(roster_find(&roster, 2), ROSTER_FRESH_MS, limit_ms + 1));
    assert_false(roster_is_fresh(roster_find(&roster, 3), ROSTER_FRESH_MS, limit_ms + 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_time_is_the_minimum_of_the_last_samples),
        cmocka_unit_test(probes_are_frequent_until_the_time_has_settled),
        cmocka_unit_test(reads_and_late_answers_are_not_samples),
        cmocka_unit_test(the_timeout_is_five_round_trips_within_limits),
        cmocka_unit_test(only_far_members_get_batches_at_intervals),
        cmocka_unit_test(only_responding_voters_form_the_nearest_majority),
        cmocka_unit_test(arriving_bytes_keep_a_member_fresh_for_a_limited_time),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
