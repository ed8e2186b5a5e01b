/* When a full backup is due. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/archive/archiver/full_due.h"

#define SECOND 1000u
#define DAY    (86400u * SECOND)

static const struct archiver_schedule schedule = {.full_ms = DAY, .restore_ms = 120 * SECOND};

static bool is_due(struct full_costs costs)
{
    return full_is_due(&schedule, &costs);
}

static void one_is_due_each_day(void **state)
{
    (void)state;
    assert_false(is_due((struct full_costs){.age_ms = DAY - 1}));
    assert_true(is_due((struct full_costs){.age_ms = DAY}));
    assert_true(is_due((struct full_costs){.age_ms = DAY, .making_ms = DAY}));
}

static void a_restore_does_not_take_too_long(void **state)
{
    struct full_costs costs = {.age_ms = 3600 * SECOND, .import_ms = 20 * SECOND};

    (void)state;
    costs.replay_ms = 100 * SECOND;
    assert_false(is_due(costs));
    costs.replay_ms++;
    assert_true(is_due(costs));
}

static void a_large_state_is_not_copied_again_and_again(void **state)
{
    struct full_costs costs = {
        .age_ms = 3600 * SECOND, .making_ms = 300 * SECOND, .import_ms = 300 * SECOND};

    (void)state;
    assert_false(is_due(costs)); /* Nothing was written since. */
    costs.replay_ms = 100 * SECOND;
    assert_false(is_due(costs));
    costs.replay_ms++;
    assert_true(is_due(costs));
    costs.age_ms = 1200 * SECOND - 1; /* Many writes in a short time. */
    assert_false(is_due(costs));
    costs.age_ms++;
    assert_true(is_due(costs));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_is_due_each_day),
        cmocka_unit_test(a_restore_does_not_take_too_long),
        cmocka_unit_test(a_large_state_is_not_copied_again_and_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
