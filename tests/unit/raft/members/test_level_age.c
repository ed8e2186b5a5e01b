/* How long all members have known a feature level. */
#include "raft/members/level_age.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define DELAY_MS 1000u

static void the_delay_begins_when_the_last_member_knows_the_level(void **state)
{
    struct level_age age = {.is_new_cluster = false};

    (void)state;
    level_age_see(&age, 0, 100);
    assert_false(level_age_is_over(&age, 2, 0, 100));
    level_age_see(&age, 1, 200);
    level_age_see(&age, 2, 5000);
    level_age_see(&age, 0, 5500); /* One is away. */
    level_age_see(&age, 2, 5900);
    assert_false(level_age_is_over(&age, 2, DELAY_MS, 5999));
    assert_true(level_age_is_over(&age, 2, DELAY_MS, 6000));
    assert_false(level_age_is_over(&age, 3, DELAY_MS, 6000));
}

static void it_begins_anew_when_a_member_went_back(void **state)
{
    struct level_age age = {.is_new_cluster = false};

    (void)state;
    level_age_see(&age, 2, 0);
    level_age_see(&age, 1, 900);
    assert_false(level_age_is_over(&age, 2, DELAY_MS, 1000));
    level_age_see(&age, 2, 1500);
    assert_false(level_age_is_over(&age, 2, DELAY_MS, 2499));
    assert_true(level_age_is_over(&age, 2, DELAY_MS, 2500));
}

static void a_new_cluster_does_not_wait_for_what_its_first_members_know(void **state)
{
    struct level_age age = {.is_new_cluster = true};

    (void)state;
    level_age_see(&age, 0, 10);
    level_age_see(&age, 2, 20);
    assert_true(level_age_is_over(&age, 2, DELAY_MS, 20));
    level_age_see(&age, 3, 30);
    assert_false(level_age_is_over(&age, 3, DELAY_MS, 1029));
    assert_true(level_age_is_over(&age, 3, DELAY_MS, 1030));
}

static void a_saved_age_counts_once_all_members_are_known(void **state)
{
    struct level_age age = {.saved = {.level = 2, .age_ms = 400}};

    (void)state;
    level_age_see(&age, 0, 100);
    assert_int_equal(level_age_get(&age, 5000).age_ms, 400);
    assert_false(level_age_is_over(&age, 2, 400, 5000));
    level_age_see(&age, 2, 5000);
    assert_false(level_age_is_over(&age, 2, DELAY_MS, 5599));
    assert_true(level_age_is_over(&age, 2, DELAY_MS, 5600));
}

static void a_saved_age_counts_only_for_its_level(void **state)
{
    (void)state;
    for (unsigned level = 1; level <= 3; level += 2) {
        struct level_age age = {.saved = {.level = 2, .age_ms = DELAY_MS}};

        level_age_see(&age, level, 100);
        assert_false(level_age_is_over(&age, level, DELAY_MS, 1099));
        level_age_see(&age, 2, 2000);
        assert_int_equal(level_age_get(&age, 2050).age_ms, 50);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_delay_begins_when_the_last_member_knows_the_level),
        cmocka_unit_test(it_begins_anew_when_a_member_went_back),
        cmocka_unit_test(a_new_cluster_does_not_wait_for_what_its_first_members_know),
        cmocka_unit_test(a_saved_age_counts_once_all_members_are_known),
        cmocka_unit_test(a_saved_age_counts_only_for_its_level),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
