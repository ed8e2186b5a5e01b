/* Tasks that wait for others. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "storage/schema/old_levels.h"
#include "tests/lib/storage/task_fixture.h"

static void a_join_starts_once_after_all_that_it_waits_for(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t epoch = worker_register(f, "i");
    struct hands hands = {0};
    struct new_task tasks[51];
    char ids[51][8] = {"sum"};
    struct polled_ids polled;

    tasks[0] = task_new(ids[0]);
    for (unsigned i = 1; i < 51; i++) {
        (void)snprintf(ids[i], sizeof ids[i], "p%u", i);
        tasks[i] = task_new(ids[i]);
        tasks[i].blocks = slice_of_string("sum");
        tasks[i].max_attempts = 1;
    }
    assert_int_equal(create_tasks(f, tasks, 51), OUTCOME_CREATED);
    assert_int_equal(task_row_of(f, "sum").blocked_by, 50);
    assert_int_equal(worker_poll(f, "i", epoch, &hands, 32, false, &polled), OUTCOME_OK);
    assert_int_equal(worker_poll(f, "i", epoch, &hands, 32, false, &polled), OUTCOME_OK);
    assert_int_equal(hands.n, 50);

    assert_int_equal(task_step(f, OPERATION_TASK_FAIL, "p1", hands_epoch(&hands, "p1")),
                     OUTCOME_OK);
    assert_int_equal(task_step(f, OPERATION_TASK_RETRY, "p1", 0), OUTCOME_OK);
    assert_int_equal(task_step(f, OPERATION_TASK_CANCEL, "p1", 0), OUTCOME_OK);
    assert_int_equal(task_row_of(f, "sum").blocked_by, 49); /* It ended twice and counts once. */
    assert_int_equal(task_step(f, OPERATION_TASK_CANCEL, "p2", 0), OUTCOME_OK);
    for (unsigned i = 4; i < 51; i++) {
        assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, ids[i], hands_epoch(&hands, ids[i])),
                         OUTCOME_OK);
    }
    assert_int_equal(task_row_of(f, "sum").blocked_by, 2);
    worker_end_lease(f, epoch); /* p3 loses its worker, and p2 the one that was to wind it down. */
    execution_maintain_all(f);
    assert_int_equal(task_row_of(f, "p2").status, TASK_CANCELLED);
    assert_int_equal(task_row_of(f, "p3").status, TASK_FAILED);

    hands.n = 0;
    (void)worker_take(f, "i", epoch, &hands, "sum");
    assert_int_equal(task_step(f, OPERATION_TASK_RETRY, "p1", 0), OUTCOME_OK);
    (void)worker_take(f, "i", epoch, &hands, "p1");
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "p1", hands_epoch(&hands, "p1")),
                     OUTCOME_OK);
    hands_drop(&hands, "p1");
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "sum", hands_epoch(&hands, "sum")),
                     OUTCOME_OK);
    hands_drop(&hands, "sum");
    (void)worker_take(f, "i", epoch, &hands, NULL); /* It does not start again. */
}

static void what_may_have_started_cannot_be_blocked(void **state)
{
    struct execution_fixture *f = *state;
    struct new_task late = task_new("late");

    create_task(f, task_new("t"));
    late.blocks = slice_of_string("t");
    assert_int_equal(create_tasks(f, &late, 1), OUTCOME_BUSY);
}

/* The earlier one was cancelled and is forgotten, and what it waited for is not done yet. */
static void a_task_does_not_wait_for_what_an_earlier_one_of_its_name_waited_for(void **state)
{
    struct execution_fixture *f = *state;
    struct new_task tasks[] = {task_new("sum"), task_new("old")};

    tasks[0].retention_ms = 0;
    tasks[1].blocks = slice_of_string("sum");
    assert_int_equal(create_tasks(f, tasks, 2), OUTCOME_CREATED);
    assert_int_equal(task_step(f, OPERATION_TASK_CANCEL, "sum", 0), OUTCOME_OK);
    task_wait_ms(f, 1);
    tasks[1].id = slice_of_string("new");
    assert_int_equal(create_tasks(f, tasks, 2), OUTCOME_CREATED);

    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "old", 0), OUTCOME_OK);
    assert_int_equal(task_row_of(f, "sum").blocked_by, 1);
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "new", 0), OUTCOME_OK);
    assert_int_equal(task_row_of(f, "sum").place, PLACE_READY);
}

/* "sum" and its parts p0, p1, ..., which are kept for a second, all in @lane. */
static void create_join(struct execution_fixture *f, unsigned level, uint32_t n_parts,
                        const char *lane)
{
    struct new_task tasks[LIMIT_CREATED_TASKS] = {task_in_lane("sum", lane)};
    char ids[LIMIT_CREATED_TASKS][12];

    f->execution.feature_level = level;
    for (uint32_t i = 0; i < n_parts; i++) {
        (void)snprintf(ids[i], sizeof ids[i], "p%u", i);
        tasks[i + 1] = task_in_lane(ids[i], lane);
        tasks[i + 1].blocks = slice_of_string("sum");
        tasks[i + 1].retention_ms = 1000;
    }
    assert_int_equal(create_tasks(f, tasks, n_parts + 1), OUTCOME_CREATED);
}

static void step(struct execution_fixture *f, enum operation_kind kind, const char *id)
{
    assert_int_equal(task_step(f, kind, id, task_row_of(f, id).epoch), OUTCOME_OK);
    tasks_check_records(f);
}

static void parts_are_kept_until_the_blocked_task_has_ended(void **state)
{
    struct execution_fixture *f = *state;
    char id[12];

    create_join(f, FEATURE_LEVEL_KEPT_PARTS, 200, "");
    for (unsigned i = 0; i < 200; i++) {
        (void)snprintf(id, sizeof id, "p%u", i);
        assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, id, 0), OUTCOME_OK);
    }
    task_wait_ms(f, 1000);
    assert_int_equal(execution_count(f, KEY_TASK), 201);

    step(f, OPERATION_TASK_COMPLETE, "sum");
    f->now_ms++;
    (void)execution_maintain(f, 40);
    assert_in_range(execution_count(f, KEY_TASK), 190, 200);
    for (unsigned i = 0; i < 20; i++) {
        task_wait_ms(f, 1);
    }
    assert_int_equal(execution_count(f, KEY_TASK), 1);
    tasks_check_records(f);
}

static void parts_stay_if_the_blocked_task_starts_over_at_once(void **state)
{
    struct execution_fixture *f = *state;

    create_join(f, FEATURE_LEVEL_KEPT_PARTS, 1, "");
    step(f, OPERATION_TASK_CANCEL, "p0");
    task_wait_ms(f, 1000);
    for (unsigned i = 0; i < 2; i++) {
        step(f, OPERATION_TASK_CANCEL, "sum");
        step(f, OPERATION_TASK_RETRY, "sum");
    }
    task_wait_ms(f, 1);

    step(f, OPERATION_TASK_RETRY, "p0");
    assert_int_equal(task_row_of(f, "sum").blocked_by, 1);
}

static void a_retried_part_blocks_again_and_gets_the_lane(void **state)
{
    struct execution_fixture *f = *state;

    create_join(f, FEATURE_LEVEL_KEPT_PARTS, 1, "l");
    step(f, OPERATION_TASK_CANCEL, "p0");
    assert_int_equal(task_row_of(f, "sum").place, PLACE_READY);

    step(f, OPERATION_TASK_RETRY, "p0");
    assert_int_equal(task_row_of(f, "sum").place, PLACE_NONE);
    assert_int_equal(task_row_of(f, "p0").place, PLACE_READY);
    step(f, OPERATION_TASK_COMPLETE, "p0");
    assert_int_equal(task_row_of(f, "sum").place, PLACE_READY);
}

static void a_part_that_is_retried_before_its_sum_blocks_it(void **state)
{
    struct execution_fixture *f = *state;

    create_join(f, FEATURE_LEVEL_KEPT_PARTS, 1, "");
    step(f, OPERATION_TASK_CANCEL, "p0");
    step(f, OPERATION_TASK_CANCEL, "sum");

    step(f, OPERATION_TASK_RETRY, "p0");
    step(f, OPERATION_TASK_RETRY, "sum");
    assert_int_equal(task_row_of(f, "sum").place, PLACE_NONE);
}

static void at_level_2_parts_expire_and_block_once(void **state)
{
    struct execution_fixture *f = *state;

    create_join(f, 2, 2, "");
    step(f, OPERATION_TASK_COMPLETE, "p0");
    step(f, OPERATION_TASK_CANCEL, "p1");
    step(f, OPERATION_TASK_RETRY, "p1");
    task_wait_ms(f, 1000);

    assert_int_equal(task_row_of(f, "sum").blocked_by, 0);
    assert_int_equal(execution_count(f, KEY_TASK), 2);
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, execution_fixture_setup, execution_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_join_starts_once_after_all_that_it_waits_for),
        TEST(what_may_have_started_cannot_be_blocked),
        TEST(a_task_does_not_wait_for_what_an_earlier_one_of_its_name_waited_for),
        TEST(parts_are_kept_until_the_blocked_task_has_ended),
        TEST(parts_stay_if_the_blocked_task_starts_over_at_once),
        TEST(a_retried_part_blocks_again_and_gets_the_lane),
        TEST(a_part_that_is_retried_before_its_sum_blocks_it),
        TEST(at_level_2_parts_expire_and_block_once),
    };

    return cmocka_run_group_tests_name("joins", tests, NULL, NULL);
}
