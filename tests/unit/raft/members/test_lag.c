/* Lag as a time, and the readiness of standbys. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "raft/members/lag.h"

static void lag_is_the_age_of_the_oldest_missing_entry(void **state)
{
    static struct lag_history history;

    (void)state;
    assert_int_equal(lag_after_ms(&history, 0, 500), 0);
    lag_record(&history, 10, 1000);
    lag_record(&history, 7, 2000);
    lag_record(&history, 20, 60000);

    assert_int_equal(lag_after_ms(&history, 0, 60100), 59100);
    assert_int_equal(lag_after_ms(&history, 9, 60100), 59100);
    assert_int_equal(lag_after_ms(&history, 10, 60100), 100);
    assert_int_equal(lag_after_ms(&history, 20, 60100), 0);
    assert_int_equal(lag_after_ms(&history, 21, 60100), 0);
}

static void a_long_history_stays_within_two_percent(void **state)
{
    static struct lag_history history;
    const uint64_t last = 1000000;

    (void)state;
    for (uint64_t index = 1; index <= last; index++) {
        lag_record(&history, index, 10 * index);
    }

    for (uint64_t index = 0; index < last; index++) {
        uint64_t true_ms = 10 * (last - index - 1);

        assert_in_range(lag_after_ms(&history, index, 10 * last), true_ms, true_ms + true_ms / 50);
    }
}

/* The worst case for thinning: the distance between marks is proportional to their age. */
static void a_century_fits_into_the_history(void **state)
{
    static struct lag_history history;
    const uint64_t end_ms = 100ull * 365 * 86400000;

    (void)state;
    for (uint64_t age_ms = end_ms; age_ms > 0; age_ms -= age_ms / 64 + 1) {
        lag_record(&history, history.index + 1, end_ms - age_ms);
    }
    for (unsigned i = 0; i <= LAG_MARKS; i++) {
        lag_record(&history, history.index + 1, end_ms);
    }

    assert_int_equal(lag_after_ms(&history, 0, end_ms), end_ms);
}

static bool lags(struct lag_readiness *readiness, uint64_t lag_ms, uint64_t silent_ms,
                 uint64_t now_ms)
{
    lag_judge(readiness, lag_ms, silent_ms, now_ms);
    return readiness->is_lagging;
}

static void a_standby_is_unready_from_five_seconds_until_below_one(void **state)
{
    struct lag_readiness readiness = {0};

    (void)state;
    assert_false(lags(&readiness, 4999, 0, 10000));
    assert_true(lags(&readiness, 5000, 0, 10001));
    assert_true(lags(&readiness, 1000, 0, 10002));
    assert_false(lags(&readiness, 999, 0, 10003));
}

static void a_small_lag_is_not_trusted_just_after_a_long_silence(void **state)
{
    struct lag_readiness readiness = {0};

    (void)state;
    assert_false(lags(&readiness, 0, 4999, 9999));
    assert_true(lags(&readiness, 0, 5000, 10000));
    assert_true(lags(&readiness, 0, 0, 11999));
    assert_false(lags(&readiness, 0, 0, 12000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lag_is_the_age_of_the_oldest_missing_entry),
        cmocka_unit_test(a_long_history_stays_within_two_percent),
        cmocka_unit_test(a_century_fits_into_the_history),
        cmocka_unit_test(a_standby_is_unready_from_five_seconds_until_below_one),
        cmocka_unit_test(a_small_lag_is_not_trusted_just_after_a_long_silence),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
