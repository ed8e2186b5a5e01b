/* Tasks that lose their worker in their last attempt: which get another, and how they start. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "storage/schema/old_levels.h"
#include "storage/tasks/task.h"
#include "tests/lib/storage/task_fixture.h"

#define DELAY_MS 1000u

static int setup(void **state)
{
    int code = execution_fixture_setup(state);
    struct execution_fixture *f = *state;

    f->execution.feature_level = FEATURE_LEVEL_SUSPECTS;
    return code;
}

static void create(struct execution_fixture *f, const char *id, const char *lane,
                   uint64_t max_attempts)
{
    struct new_task task = task_in_lane(id, lane);

    task.max_attempts = max_attempts;
    task.backoff_ms = 0;
    create_task(f, task);
}

/* Poll for as many tasks as @hands can hold, and return how many were delivered. */
static uint32_t take_all(struct execution_fixture *f, const char *id, uint64_t instance,
                         struct hands *hands)
{
    struct polled_ids polled;

    assert_int_equal(worker_poll(f, id, instance, hands, 64 - hands->n, false, &polled),
                     OUTCOME_OK);
    return polled.n_tasks;
}

/* Let @n workers in turn take the ready tasks and die. */
static void crash(struct execution_fixture *f, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        struct hands hands = {0};
        uint64_t instance = worker_register(f, "lost");

        assert_true(take_all(f, "lost", instance, &hands) > 0);
        worker_end_lease(f, instance);
        task_wait_ms(f, 1);
    }
}

static void expect_row(struct execution_fixture *f, const char *id, enum task_status status,
                       uint64_t attempt)
{
    struct task_row row = task_row_of(f, id);

    assert_int_equal(row.status, status);
    assert_int_equal(row.attempt, attempt);
    tasks_check_records(f);
}

/* Store a task as suspects are queued, without the polls that would make it one. */
static void create_with_attempts(struct execution_fixture *f, const char *id, uint64_t attempt,
                                 uint64_t max_attempts)
{
    struct task_row was;
    struct task_row row;

    create(f, id, "", max_attempts);
    was = task_row_of(f, id);
    row = was;
    row.attempt = attempt;
    assert_int_equal(task_save(&f->execution, &was, &row), STATUS_OK);
}

static void a_loss_in_the_last_attempt_grants_one_more(void **state)
{
    struct execution_fixture *f = *state;

    create(f, "t", "", 2);
    crash(f, 2);
    expect_row(f, "t", TASK_QUEUED, 2);
    crash(f, 1);
    expect_row(f, "t", TASK_FAILED, 3);
}

static void level_7_grants_none(void **state)
{
    struct execution_fixture *f = *state;

    f->execution.feature_level = FEATURE_LEVEL_SUSPECTS - 1;
    create(f, "t", "", 2);
    crash(f, 2);
    expect_row(f, "t", TASK_FAILED, 2);
}

static void a_single_attempt_and_the_highest_limit_get_none(void **state)
{
    struct execution_fixture *f = *state;

    create(f, "single", "", 1);
    create_with_attempts(f, "highest", LIMIT_TASK_ATTEMPTS - 1, LIMIT_TASK_ATTEMPTS);
    create_with_attempts(f, "lower", LIMIT_TASK_ATTEMPTS - 2, LIMIT_TASK_ATTEMPTS - 1);
    crash(f, 1);
    expect_row(f, "single", TASK_FAILED, 1);
    expect_row(f, "highest", TASK_FAILED, LIMIT_TASK_ATTEMPTS);
    expect_row(f, "lower", TASK_QUEUED, LIMIT_TASK_ATTEMPTS - 1);
}

static void a_failure_in_the_last_attempt_grants_none(void **state)
{
    struct execution_fixture *f = *state;
    struct hands hands = {0};
    uint64_t epoch;

    create(f, "t", "", 2);
    crash(f, 1);
    epoch = worker_take(f, "i", worker_register(f, "i"), &hands, "t");
    assert_int_equal(task_step(f, OPERATION_TASK_FAIL, "t", epoch), OUTCOME_OK);
    expect_row(f, "t", TASK_FAILED, 2);
}

static void an_instance_holds_one_suspect_and_any_other_tasks(void **state)
{
    struct execution_fixture *f = *state;
    struct hands hands = {0};
    uint64_t instance = worker_register(f, "i");

    create(f, "first", "", 2);
    create(f, "second", "l", 2);
    create(f, "behind", "l", 2);
    crash(f, 2);
    create(f, "usual", "", 1);
    (void)worker_take(f, "i", instance, &hands, "first");
    (void)worker_take(f, "i", instance, &hands, "usual");
    task_wait_ms(f, DELAY_MS);
    assert_int_equal(take_all(f, "i", instance, &hands), 0);

    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "first", hands_epoch(&hands, "first")),
                     OUTCOME_OK);
    hands_drop(&hands, "first");
    task_wait_ms(f, DELAY_MS - 1);
    assert_int_equal(take_all(f, "i", instance, &hands), 0);
    task_wait_ms(f, 1);
    assert_int_equal(take_all(f, "i", instance, &hands), 1);
    expect_row(f, "second", TASK_RUNNING, 3);
    expect_row(f, "behind", TASK_QUEUED, 0);
}

static void a_released_suspect_stays_one(void **state)
{
    struct execution_fixture *f = *state;
    struct hands hands = {0};
    uint64_t instance = worker_register(f, "i");
    uint64_t epoch;

    create(f, "first", "", 2);
    create(f, "second", "", 2);
    crash(f, 2);
    epoch = worker_take(f, "i", instance, &hands, "first");
    task_wait_ms(f, 1);
    assert_int_equal(task_step(f, OPERATION_TASK_RELEASE, "first", epoch), OUTCOME_OK);
    hands_drop(&hands, "first");
    assert_int_equal(take_all(f, "i", instance, &hands), 1);
    expect_row(f, "first", TASK_QUEUED, 2);
}

static void level_7_starts_imported_tasks_without_attempts_together(void **state)
{
    struct execution_fixture *f = *state;
    struct hands hands = {0};

    f->execution.feature_level = FEATURE_LEVEL_SUSPECTS - 1;
    create_with_attempts(f, "first", 2, 2);
    create_with_attempts(f, "second", 2, 2);
    assert_int_equal(take_all(f, "i", worker_register(f, "i"), &hands), 2);
}

static void a_worker_that_returns_continues_all_its_suspects(void **state)
{
    struct execution_fixture *f = *state;
    struct hands hands = {0};
    uint64_t instance = worker_register(f, "i");

    create(f, "first", "", 2);
    create(f, "second", "", 2);
    crash(f, 1);
    assert_int_equal(take_all(f, "i", instance, &hands), 2);
    worker_end_lease(f, instance);
    task_wait_ms(f, 1);
    assert_int_equal(take_all(f, "i", instance, &hands), 0);
    expect_row(f, "first", TASK_RUNNING, 2);
    expect_row(f, "second", TASK_RUNNING, 2);
}

static void a_poll_postpones_a_limited_number(void **state)
{
    struct execution_fixture *f = *state;
    struct hands hands = {0};
    uint64_t instance = worker_register(f, "i");
    char id[16];

    for (unsigned i = 0; i < LIMIT_HELD_TASKS + 2; i++) {
        (void)snprintf(id, sizeof id, "t%u", i);
        create_with_attempts(f, id, 2, 2);
    }
    create(f, "usual", "", 2);
    assert_int_equal(take_all(f, "i", instance, &hands), 1);
    assert_int_equal(task_row_of(f, id).place, PLACE_READY);
    (void)worker_take(f, "i", instance, &hands, "usual");
    tasks_check_records(f);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, execution_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_loss_in_the_last_attempt_grants_one_more),
        TEST(level_7_grants_none),
        TEST(a_single_attempt_and_the_highest_limit_get_none),
        TEST(a_failure_in_the_last_attempt_grants_none),
        TEST(an_instance_holds_one_suspect_and_any_other_tasks),
        TEST(a_released_suspect_stays_one),
        TEST(level_7_starts_imported_tasks_without_attempts_together),
        TEST(a_worker_that_returns_continues_all_its_suspects),
        TEST(a_poll_postpones_a_limited_number),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
