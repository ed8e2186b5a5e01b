/* How attempts end: the wait before the next one, the error that is left, and what is counted. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/schema/old_levels.h"
#include "storage/tasks/task_view.h"
#include "tests/lib/storage/task_fixture.h"

#define HOUR_MS 3600000ull
#define DAY_MS  (24 * HOUR_MS)

/* Take the task "t", fail it, and wait for its next attempt. Returns how long that took. */
static uint64_t fail_and_wait(struct execution_fixture *f, uint64_t epoch)
{
    struct hands hands = {0};
    uint64_t wait_ms;

    assert_int_equal(
        task_step(f, OPERATION_TASK_FAIL, "t", worker_take(f, "i", epoch, &hands, "t")),
        OUTCOME_OK);
    wait_ms = task_row_of(f, "t").run_at_ms - f->now_ms;
    task_wait_ms(f, wait_ms);
    return wait_ms;
}

/* Returns the epoch of a worker for the new task "t". */
static uint64_t begin_with_backoff(struct execution_fixture *f, unsigned level, uint64_t first_ms,
                                   uint64_t longest_ms)
{
    struct new_task task = task_new("t");

    f->execution.feature_level = level;
    task.max_attempts = 10;
    task.backoff_ms = first_ms;
    task.max_backoff_ms = longest_ms;
    create_task(f, task);
    return worker_register(f, "i");
}

static void a_backoff_of_a_day_waits_a_day(void **state)
{
    uint64_t epoch = begin_with_backoff(*state, FEATURE_LEVEL_LONG_BACKOFF, DAY_MS, 0);

    assert_int_equal(fail_and_wait(*state, epoch), DAY_MS);
    assert_int_equal(fail_and_wait(*state, epoch), DAY_MS);
}

static void at_level_2_no_backoff_is_longer_than_an_hour(void **state)
{
    uint64_t epoch = begin_with_backoff(*state, 2, HOUR_MS + 1, 0);

    assert_int_equal(fail_and_wait(*state, epoch), HOUR_MS);
}

static void by_default_a_backoff_doubles_up_to_an_hour(void **state)
{
    uint64_t epoch = begin_with_backoff(*state, FEATURE_LEVEL_LONG_BACKOFF, HOUR_MS / 2 + 1, 0);

    assert_int_equal(fail_and_wait(*state, epoch), HOUR_MS / 2 + 1);
    assert_int_equal(fail_and_wait(*state, epoch), HOUR_MS);
}

static void a_backoff_doubles_up_to_the_limit_of_its_task(void **state)
{
    uint64_t epoch = begin_with_backoff(*state, FEATURE_LEVEL_LONG_BACKOFF, HOUR_MS, 3 * HOUR_MS);

    assert_int_equal(fail_and_wait(*state, epoch), HOUR_MS);
    assert_int_equal(fail_and_wait(*state, epoch), 2 * HOUR_MS);
    assert_int_equal(fail_and_wait(*state, epoch), 3 * HOUR_MS);
}

/* Each of three tasks ends in its own way. Then one starts over, and another expires. */
static void end_three_and_keep_one(struct execution_fixture *f, unsigned level)
{
    struct new_task tasks[] = {task_new("failed"), task_new("retried"), task_new("expired")};

    f->execution.feature_level = level;
    tasks[0].max_attempts = 0;
    tasks[2].retention_ms = 1;
    assert_int_equal(create_tasks(f, tasks, 3), OUTCOME_CREATED);
    assert_int_equal(task_step(f, OPERATION_TASK_FAIL, "failed", 0), OUTCOME_OK);
    assert_int_equal(task_step(f, OPERATION_TASK_CANCEL, "retried", 0), OUTCOME_OK);
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "expired", 0), OUTCOME_OK);
    assert_int_equal(task_step(f, OPERATION_TASK_RETRY, "retried", 0), OUTCOME_OK);
    task_wait_ms(f, 1);
}

static void expect_ended(struct agent_counts counts, uint64_t succeeded, uint64_t failed,
                         uint64_t cancelled)
{
    assert_int_equal(counts.succeeded, succeeded);
    assert_int_equal(counts.failed, failed);
    assert_int_equal(counts.cancelled, cancelled);
}

static void an_agent_counts_the_ended_tasks_that_are_stored(void **state)
{
    end_three_and_keep_one(*state, FEATURE_LEVEL_AGENT_COUNTS);

    expect_ended(agent_counts_of(*state), 0, 1, 0);
}

static void counts_that_grew_at_level_2_are_corrected(void **state)
{
    struct execution_fixture *f = *state;
    struct agent_counts counts;
    struct agent_row row;

    end_three_and_keep_one(f, 2);
    assert_int_equal(
        view_agent(&f->view, FIXTURE_NAMESPACE_ID, slice_of_string(TASK_AGENT), &row, &counts),
        STATUS_OK);
    expect_ended(counts, 1, 1, 1);
    assert_int_equal(view_exact_counts(&f->view, FIXTURE_NAMESPACE_ID, &row, &counts), STATUS_OK);
    expect_ended(counts, 0, 1, 0);

    f->execution.feature_level = FEATURE_LEVEL_AGENT_COUNTS;
    assert_int_equal(task_step(f, OPERATION_TASK_RETRY, "failed", 0), OUTCOME_OK);
    expect_ended(agent_counts_of(f), 0, 0, 0);
}

static void count_loss(void *data, struct slice ns, const struct task_row *task)
{
    assert_true(slice_equals_string(ns, "default"));
    assert_true(slice_equals_string(task->holder, "i"));
    ++*(unsigned *)data;
}

/* Returns the epoch of the worker "i", which has the task "t" in @hands. */
static uint64_t begin_running(struct execution_fixture *f, unsigned level, struct hands *hands)
{
    uint64_t epoch = begin_with_backoff(f, level, 0, 0);

    (void)worker_take(f, "i", epoch, hands, "t");
    return epoch;
}

static void expect_error(struct execution_fixture *f, const char *type, const char *message_start)
{
    struct task_row row;

    execution_maintain_all(f);
    row = task_row_of(f, "t");
    assert_true(slice_equals_string(row.error_type, type));
    assert_true(slice_starts_with(row.error_message, slice_of_string(message_start)));
}

static void a_lease_that_ends_leaves_an_error_until_the_worker_is_back(void **state)
{
    struct execution_fixture *f = *state;
    struct hands hands = {0};
    uint64_t epoch = begin_running(f, FEATURE_LEVEL_ATTEMPT_ERRORS, &hands);
    unsigned n_losses = 0;

    f->execution.on_worker_lost = count_loss;
    f->execution.on_worker_lost_data = &n_losses;
    worker_end_lease(f, epoch);
    expect_error(f, "worker-lost", "the worker did not poll");
    assert_int_equal(n_losses, 1);

    (void)worker_take(f, "i", epoch, &hands, NULL);
    expect_error(f, "", "");
}

static void a_restart_leaves_an_error_until_the_next_failure(void **state)
{
    struct hands hands = {0};
    uint64_t epoch;

    (void)begin_running(*state, FEATURE_LEVEL_ATTEMPT_ERRORS, &hands);
    epoch = worker_register(*state, "i");
    expect_error(*state, "worker-lost", "another process");

    (void)fail_and_wait(*state, epoch);
    expect_error(*state, "", "");
}

static void a_worker_that_leaves_is_not_lost(void **state)
{
    struct hands hands = {0};
    uint64_t epoch = begin_running(*state, FEATURE_LEVEL_ATTEMPT_ERRORS, &hands);

    assert_int_equal(worker_leave(*state, "i", epoch), OUTCOME_NO_CONTENT);
    expect_error(*state, "", "");
}

static void at_level_2_a_lost_worker_leaves_no_error(void **state)
{
    struct hands hands = {0};

    worker_end_lease(*state, begin_running(*state, 2, &hands));
    expect_error(*state, "", "");
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, execution_fixture_setup, execution_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_backoff_of_a_day_waits_a_day),
        TEST(at_level_2_no_backoff_is_longer_than_an_hour),
        TEST(by_default_a_backoff_doubles_up_to_an_hour),
        TEST(a_backoff_doubles_up_to_the_limit_of_its_task),
        TEST(an_agent_counts_the_ended_tasks_that_are_stored),
        TEST(counts_that_grew_at_level_2_are_corrected),
        TEST(a_lease_that_ends_leaves_an_error_until_the_worker_is_back),
        TEST(a_restart_leaves_an_error_until_the_next_failure),
        TEST(a_worker_that_leaves_is_not_lost),
        TEST(at_level_2_a_lost_worker_leaves_no_error),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
