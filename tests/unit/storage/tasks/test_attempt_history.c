/* The attempts of a task that did not succeed: which are kept, and when they are removed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "storage/schema/old_levels.h"
#include "storage/tasks/agent.h"
#include "storage/tasks/attempts.h"
#include "tests/lib/storage/task_fixture.h"

struct history {
    unsigned n;
    struct attempt_row attempts[LIMIT_KEPT_ATTEMPTS + 1];
};

static struct history history_of(struct execution_fixture *f, const char *id)
{
    struct task_row row = task_row_of(f, id);
    struct history history = {0};
    struct slice walk;

    assert_int_equal(task_read_text(f->execution.txn, &row, TASK_ATTEMPTS, &walk), STATUS_OK);
    while (history.n <= LIMIT_KEPT_ATTEMPTS && attempts_next(&walk, &history.attempts[history.n])) {
        history.n++;
    }
    assert_int_equal(walk.size, 0);
    tasks_check_records(f);
    return history;
}

static void expect_only(struct execution_fixture *f, const char *error_type)
{
    struct history history = history_of(f, "t");

    assert_int_equal(history.n, 1);
    assert_true(slice_equals_string(history.attempts[0].error_type, error_type));
}

/* Create the task t, and give the epoch of the instance i. */
static uint64_t begin(struct execution_fixture *f, unsigned level, uint64_t max_attempts)
{
    struct new_task task = task_in_lane("t", "l");

    f->execution.feature_level = level;
    task.user_id = slice_of_string("u");
    task.max_attempts = max_attempts;
    task.backoff_ms = 0;
    task.timeout_ms = 60000;
    create_task(f, task);
    return worker_register(f, "i");
}

static uint64_t start(struct execution_fixture *f, uint64_t instance)
{
    struct hands hands = {0};

    return worker_take(f, "i", instance, &hands, "t");
}

static void fail_once(struct execution_fixture *f, uint64_t instance)
{
    const struct operation operation = {.kind = OPERATION_TASK_FAIL,
                                        .task = {.id = slice_of_string("t"),
                                                 .epoch = start(f, instance),
                                                 .error_type = slice_of_string("Broken"),
                                                 .error_message = slice_of_string("it broke")}};

    f->now_ms += 10;
    assert_int_equal(execution_run(f, &operation), OUTCOME_OK);
}

static void the_last_five_are_kept_also_after_a_success(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t instance = begin(f, FEATURE_LEVEL_ATTEMPT_HISTORY, 10);
    struct history history;

    for (unsigned i = 1; i <= 6; i++) {
        const struct attempt_row *last;

        fail_once(f, instance);
        history = history_of(f, "t");
        assert_int_equal(history.n, i < 5 ? i : 5);
        assert_int_equal(history.attempts[0].attempt, i <= 5 ? 1 : 2);
        last = &history.attempts[history.n - 1];
        assert_int_equal(last->attempt, i);
        assert_int_equal(last->started_at_ms, f->now_ms - 10);
        assert_int_equal(last->ended_at_ms, f->now_ms);
        assert_true(slice_equals_string(last->holder, "i"));
        assert_true(slice_equals_string(last->error_message, "it broke"));
    }
    assert_int_equal(agent_counts_of(f).last_failed_at_ms, 0);
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "t", start(f, instance)), OUTCOME_OK);
    assert_int_equal(history_of(f, "t").n, 5);

    task_wait_ms(f, task_row_of(f, "t").retention_ms);
    assert_int_equal(execution_count(f, KEY_TASK_TEXT), 0);
    tasks_check_records(f);
}

static void a_release_and_a_success_store_nothing(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t instance = begin(f, FEATURE_LEVEL_ATTEMPT_HISTORY, 1);

    assert_int_equal(task_step(f, OPERATION_TASK_RELEASE, "t", start(f, instance)), OUTCOME_OK);
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "t", start(f, instance)), OUTCOME_OK);
    assert_int_equal(f->result.row.data[0], 1); /* The row has its first version. */
    assert_int_equal(execution_count(f, KEY_TASK_TEXT), 1);
}

static void level_2_keeps_nothing(void **state)
{
    struct execution_fixture *f = *state;

    fail_once(f, begin(f, FEATURE_LEVEL_ATTEMPT_HISTORY - 1, 1));
    assert_int_equal(history_of(f, "t").n, 0);
    assert_int_equal(agent_counts_of(f).last_failed_at_ms, 0);
}

static void a_retry_keeps_the_history_and_the_time_of_the_failure(void **state)
{
    struct execution_fixture *f = *state;

    fail_once(f, begin(f, FEATURE_LEVEL_ATTEMPT_HISTORY, 1));
    f->now_ms++;
    assert_int_equal(task_step(f, OPERATION_TASK_RETRY, "t", 0), OUTCOME_OK);
    expect_only(f, "Broken");
    assert_int_equal(agent_counts_of(f).last_failed_at_ms, f->now_ms - 1);
}

static void a_timeout_is_kept(void **state)
{
    struct execution_fixture *f = *state;

    (void)start(f, begin(f, FEATURE_LEVEL_ATTEMPT_HISTORY, 3));
    task_wait_ms(f, 60000);
    expect_only(f, TASK_ERROR_TIMEOUT);
}

static void a_lost_worker_is_kept_until_it_returns(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t instance = begin(f, FEATURE_LEVEL_ATTEMPT_HISTORY, 3);
    struct hands hands = {0};
    uint64_t epoch = worker_take(f, "i", instance, &hands, "t");

    worker_end_lease(f, instance);
    task_wait_ms(f, 1);
    expect_only(f, TASK_ERROR_WORKER_LOST);
    (void)worker_take(f, "i", instance, &hands, NULL);
    assert_int_equal(history_of(f, "t").n, 0);

    worker_end_lease(f, instance);
    task_wait_ms(f, 1);
    assert_int_equal(task_step(f, OPERATION_TASK_FAIL, "t", epoch), OUTCOME_OK);
    expect_only(f, "");
}

static void a_successor_that_leaves_does_not_remove_the_loss(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t epoch;
    uint64_t instance;

    (void)start(f, begin(f, FEATURE_LEVEL_ATTEMPT_HISTORY, 3));
    instance = worker_register(f, "i");
    task_wait_ms(f, 1);
    epoch = start(f, instance);
    assert_int_equal(worker_leave(f, "i", instance), OUTCOME_NO_CONTENT);
    task_wait_ms(f, 1);
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "t", epoch), OUTCOME_OK);
    expect_only(f, TASK_ERROR_WORKER_LOST);
}

static void a_cancelled_attempt_does_not_get_an_earlier_error(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t instance = begin(f, FEATURE_LEVEL_ATTEMPT_HISTORY, 3);
    struct history history;

    fail_once(f, instance);
    (void)start(f, instance);
    assert_int_equal(task_step(f, OPERATION_TASK_CANCEL, "t", 0), OUTCOME_OK);
    task_wait_ms(f, 30000);
    history = history_of(f, "t");
    assert_int_equal(history.n, 2);
    assert_true(slice_equals_string(history.attempts[1].error_type, TASK_ERROR_CANCELLED));
    assert_int_equal(history.attempts[1].error_message.size, 0);
}

/* Cancel the running task t, let its worker end it with @error_type, and retry it. */
static enum task_status status_after_retry(struct execution_fixture *f, unsigned level,
                                           const char *error_type)
{
    const struct operation fail = {.kind = OPERATION_TASK_FAIL,
                                   .task = {.id = slice_of_string("t"),
                                            .epoch = start(f, begin(f, level, 3)),
                                            .error_type = slice_of_string(error_type)}};

    assert_int_equal(task_step(f, OPERATION_TASK_CANCEL, "t", 0), OUTCOME_OK);
    assert_int_equal(execution_run(f, &fail), OUTCOME_OK);
    assert_int_equal(task_step(f, OPERATION_TASK_RETRY, "t", 0), OUTCOME_OK);
    expect_only(f, error_type);
    return task_row_of(f, "t").status;
}

static void a_retry_leaves_a_task_that_has_committed_its_effects(void **state)
{
    assert_int_equal(
        status_after_retry(*state, FEATURE_LEVEL_EFFECTS_ONCE, TASK_ERROR_EFFECTS_KEPT),
        TASK_CANCELLED);
}

static void a_retry_restarts_a_cancelled_task_with_another_error(void **state)
{
    assert_int_equal(status_after_retry(*state, FEATURE_LEVEL_EFFECTS_ONCE, "Broken"), TASK_QUEUED);
}

static void level_7_restarts_a_task_that_has_committed_its_effects(void **state)
{
    assert_int_equal(
        status_after_retry(*state, FEATURE_LEVEL_EFFECTS_ONCE - 1, TASK_ERROR_EFFECTS_KEPT),
        TASK_QUEUED);
}

static void a_replaced_task_loses_the_errors_of_its_old_payload(void **state)
{
    struct execution_fixture *f = *state;
    struct new_task task = task_in_lane("new", "l");

    fail_once(f, begin(f, FEATURE_LEVEL_ATTEMPT_HISTORY, 1));
    assert_int_equal(task_step(f, OPERATION_TASK_RETRY, "t", 0), OUTCOME_OK);
    task.when_busy = WHEN_BUSY_REPLACE;
    assert_true(outcome_is_success(create_tasks(f, &task, 1)));
    assert_int_equal(history_of(f, "t").n, 0);
}

static void erasing_the_user_removes_them(void **state)
{
    struct execution_fixture *f = *state;
    const struct operation erase = {.kind = OPERATION_USER_ERASE,
                                    .erasure.user_id = slice_of_string("u")};

    fail_once(f, begin(f, FEATURE_LEVEL_ATTEMPT_HISTORY, 1));
    assert_true(outcome_is_success(execution_run(f, &erase)));
    task_wait_ms(f, 1);
    assert_int_equal(execution_count(f, KEY_TASK_TEXT), 0);
    tasks_check_records(f);
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, execution_fixture_setup, execution_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_last_five_are_kept_also_after_a_success),
        TEST(a_release_and_a_success_store_nothing),
        TEST(level_2_keeps_nothing),
        TEST(a_retry_keeps_the_history_and_the_time_of_the_failure),
        TEST(a_timeout_is_kept),
        TEST(a_lost_worker_is_kept_until_it_returns),
        TEST(a_successor_that_leaves_does_not_remove_the_loss),
        TEST(a_cancelled_attempt_does_not_get_an_earlier_error),
        TEST(a_retry_leaves_a_task_that_has_committed_its_effects),
        TEST(a_retry_restarts_a_cancelled_task_with_another_error),
        TEST(level_7_restarts_a_task_that_has_committed_its_effects),
        TEST(a_replaced_task_loses_the_errors_of_its_old_payload),
        TEST(erasing_the_user_removes_them),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
