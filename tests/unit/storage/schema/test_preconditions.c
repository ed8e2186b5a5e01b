/* Preconditions: which documents meet them, and what the others are refused with. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/schema/preconditions.h"
#include "storage/schema/result.h"

static const struct condition any = {.kind = CONDITION_ANY};
static const struct condition five_or_six = {CONDITION_TAGS, 2, {5, 6}};

static enum outcome judge(const struct preconditions *preconditions, uint64_t revision,
                          uint64_t epoch, uint64_t *number)
{
    struct operation_result result = {0};
    bool holds = preconditions_hold(preconditions, revision, epoch, &result);

    assert_int_equal(holds, outcome_is_success(result.outcome));
    *number = result.number;
    return result.outcome;
}

static void assert_judged(struct preconditions preconditions, uint64_t revision,
                          enum outcome expected)
{
    uint64_t number;

    assert_int_equal(judge(&preconditions, revision, 0, &number), expected);
    assert_int_equal(number, expected == OUTCOME_PRECONDITION_FAILED ? revision : 0);
}

static void conditions_hold_for_what_they_name(void **state)
{
    const enum outcome failed = OUTCOME_PRECONDITION_FAILED;

    (void)state;
    assert_judged((struct preconditions){0}, 0, OUTCOME_OK);
    assert_judged((struct preconditions){0}, 5, OUTCOME_OK);
    assert_judged((struct preconditions){.if_match = any}, 0, failed);
    assert_judged((struct preconditions){.if_match = any}, 5, OUTCOME_OK);
    assert_judged((struct preconditions){.if_match = five_or_six}, 0, failed);
    assert_judged((struct preconditions){.if_match = five_or_six}, 6, OUTCOME_OK);
    assert_judged((struct preconditions){.if_match = five_or_six}, 7, failed);
    assert_judged((struct preconditions){.if_none_match = any}, 0, OUTCOME_OK);
    assert_judged((struct preconditions){.if_none_match = any}, 5, failed);
    assert_judged((struct preconditions){.if_none_match = five_or_six}, 5, failed);
    assert_judged((struct preconditions){.if_none_match = five_or_six}, 7, OUTCOME_OK);
    assert_judged((struct preconditions){.if_match = any, .if_none_match = five_or_six}, 7,
                  OUTCOME_OK);
    assert_judged((struct preconditions){.if_match = any, .if_none_match = five_or_six}, 6, failed);
}

static void another_epoch_is_fenced(void **state)
{
    struct preconditions preconditions = {.has_epoch = true, .epoch = 8};
    uint64_t number;

    (void)state;
    assert_int_equal(judge(&preconditions, 5, 8, &number), OUTCOME_OK);
    assert_int_equal(judge(&preconditions, 5, 9, &number), OUTCOME_FENCED);
    assert_int_equal(number, 9);
    assert_int_equal(judge(&preconditions, 5, 0, &number), OUTCOME_FENCED);
}

static void conditions_are_judged_before_the_epoch(void **state)
{
    struct preconditions preconditions = {.if_match = five_or_six, .has_epoch = true, .epoch = 8};
    uint64_t number;

    (void)state;
    assert_int_equal(judge(&preconditions, 7, 9, &number), OUTCOME_PRECONDITION_FAILED);
    assert_int_equal(number, 7);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(conditions_hold_for_what_they_name),
        cmocka_unit_test(another_epoch_is_fenced),
        cmocka_unit_test(conditions_are_judged_before_the_epoch),
    };

    return cmocka_run_group_tests_name("preconditions", tests, NULL, NULL);
}
