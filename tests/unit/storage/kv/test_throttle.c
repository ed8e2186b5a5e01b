/* The throttle: room lasts until the flush ends, and nobody is slowed down without need. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/kv/flush/throttle.h"

#define MS    1000000ull
#define ENTRY 0.002 /* Of the room. */

/* Execute entries, each of which takes a millisecond and the rest that it is given, while a flush
 * of
 * @takes_ms runs. Gives the room that was used when it ended. */
static double run(uint64_t takes_ms, uint64_t expected_ms, uint64_t *longest_ns)
{
    double used = 0;
    uint64_t now_ns = 0;

    *longest_ns = 0;
    while (now_ns < takes_ms * MS && used < 1) {
        uint64_t rest_ns;

        used += ENTRY;
        rest_ns = throttle_rest_ns(ENTRY, used, MS, now_ns, expected_ms * MS);
        *longest_ns = rest_ns > *longest_ns ? rest_ns : *longest_ns;
        now_ns += MS + rest_ns;
    }
    return used;
}

static void a_flush_that_keeps_up_slows_nobody_down(void **state)
{
    uint64_t longest_ns;

    (void)state;
    assert_true(run(240, 240, &longest_ns) < 0.5);
    assert_int_equal(longest_ns, 0);
}

static void room_lasts_until_a_slow_flush_ends(void **state)
{
    uint64_t longest_ns;

    (void)state;
    assert_true(run(4000, 4000, &longest_ns) < 1);
    assert_true(longest_ns > 0 && longest_ns < 50 * MS);
}

static void room_lasts_if_a_flush_is_slower_than_the_one_before(void **state)
{
    uint64_t longest_ns;

    (void)state;
    assert_true(run(2000, 1000, &longest_ns) < 1);
    assert_true(longest_ns <= 100 * MS);
}

/* Spread evenly, the room would give each entry 10 ms. */
static void rests_stay_even_if_a_flush_is_a_little_late(void **state)
{
    uint64_t longest_ns;

    (void)state;
    assert_true(run(5000, 4000, &longest_ns) < 1);
    assert_in_range(longest_ns, 10 * MS, 50 * MS);
}

static void the_first_flush_is_waited_for_as_well(void **state)
{
    uint64_t longest_ns;

    (void)state;
    assert_true(run(1000, 0, &longest_ns) < 1);
}

/* The room that is left takes 200 entries, and is to last for one more second. */
static void entries_that_come_slowly_enough_need_no_rest(void **state)
{
    (void)state;
    assert_int_equal(throttle_rest_ns(ENTRY, 0.6, 6 * MS, 1000 * MS, 1400 * MS), 0);
    assert_in_range(throttle_rest_ns(ENTRY, 0.6, 3 * MS, 1000 * MS, 1400 * MS), 2 * MS - 1, 2 * MS);
}

static void no_rest_is_longer_than_a_tenth_of_a_second(void **state)
{
    (void)state;
    assert_int_equal(throttle_rest_ns(0.5, 0.99, MS, 60000 * MS, 600000 * MS), 100 * MS);
    assert_int_equal(throttle_rest_ns(0.5, 1.5, MS, 60000 * MS, 0), 100 * MS);
}

static void a_flush_waits_longer_the_more_it_writes(void **state)
{
    (void)state;
    assert_int_equal(throttle_flush_delay_ms(0), 8000);
    assert_int_equal(throttle_flush_delay_ms(2000), 8000);
    assert_int_equal(throttle_flush_delay_ms(2001), 8004);
    assert_int_equal(throttle_flush_delay_ms(14999), 59996);
    assert_int_equal(throttle_flush_delay_ms(15001), 60000);
}

static void a_checkpoint_waits_only_for_a_large_flush(void **state)
{
    (void)state;
    assert_int_equal(throttle_checkpoint_delay_ms(0), 0);
    assert_int_equal(throttle_checkpoint_delay_ms(7999), 7999);
    assert_int_equal(throttle_checkpoint_delay_ms(8001), 8000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_flush_that_keeps_up_slows_nobody_down),
        cmocka_unit_test(room_lasts_until_a_slow_flush_ends),
        cmocka_unit_test(room_lasts_if_a_flush_is_slower_than_the_one_before),
        cmocka_unit_test(rests_stay_even_if_a_flush_is_a_little_late),
        cmocka_unit_test(the_first_flush_is_waited_for_as_well),
        cmocka_unit_test(entries_that_come_slowly_enough_need_no_rest),
        cmocka_unit_test(no_rest_is_longer_than_a_tenth_of_a_second),
        cmocka_unit_test(a_flush_waits_longer_the_more_it_writes),
        cmocka_unit_test(a_checkpoint_waits_only_for_a_large_flush),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
