/* The list of preferred zones, and the wait between handovers. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "raft/members/leader_zones.h"

#define MINUTE_MS 60000ull
#define DAY_MS    (1440 * MINUTE_MS)

static void whole_names_match_in_any_case(void **state)
{
    (void)state;
    assert_true(leader_zones_include("east-a, EAST-B", "east-b"));
    assert_false(leader_zones_include("east-a", "east"));
    assert_false(leader_zones_include("east", "east-a"));
    assert_false(leader_zones_include("a,,b,", ""));
}

static void each_attempt_doubles_the_wait_up_to_an_hour(void **state)
{
    static const unsigned minutes[] = {1, 2, 4, 8, 16, 32, 60, 60};
    struct leader_zones_backoff backoff = {0};
    uint64_t now_ms = 0;

    (void)state;
    for (size_t i = 0; i < sizeof minutes / sizeof minutes[0]; i++) {
        assert_int_equal(leader_zones_wait_ms(&backoff, now_ms), minutes[i] * MINUTE_MS);
        now_ms += minutes[i] * MINUTE_MS;
        leader_zones_attempted(&backoff, now_ms);
    }
}

static void a_day_without_an_attempt_resets_the_wait(void **state)
{
    struct leader_zones_backoff backoff = {0};

    (void)state;
    leader_zones_attempted(&backoff, 0);
    leader_zones_attempted(&backoff, 1);

    assert_int_equal(leader_zones_wait_ms(&backoff, DAY_MS), 4 * MINUTE_MS);
    assert_int_equal(leader_zones_wait_ms(&backoff, DAY_MS + 1), MINUTE_MS);
    leader_zones_attempted(&backoff, DAY_MS + 1);
    assert_int_equal(leader_zones_wait_ms(&backoff, DAY_MS + 1), 2 * MINUTE_MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(whole_names_match_in_any_case),
        cmocka_unit_test(each_attempt_doubles_the_wait_up_to_an_hour),
        cmocka_unit_test(a_day_without_an_attempt_resets_the_wait),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
