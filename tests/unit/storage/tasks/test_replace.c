/* What a waiting task gets from the task that replaces it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/schema/old_levels.h"
#include "tests/lib/storage/task_fixture.h"

static struct new_task of_user(const char *id, const char *user)
{
    struct new_task task = task_in_lane(id, "l");

    task.when_busy = WHEN_BUSY_REPLACE;
    task.user_id = slice_of_string(user);
    task.session_id = slice_of_string(user);
    return task;
}

static void replace_with(struct execution_fixture *f, struct new_task task)
{
    assert_int_equal(create_tasks(f, &task, 1), OUTCOME_OK);
    tasks_check_records(f);
}

static void erase(struct execution_fixture *f, const char *user)
{
    const struct operation operation = {.kind = OPERATION_USER_ERASE,
                                        .erasure.user_id = slice_of_string(user)};

    assert_int_equal(execution_run(f, &operation), OUTCOME_ACCEPTED);
    execution_maintain_all(f);
}

static void the_payload_is_erased_with_the_user_who_sent_it(void **state)
{
    struct execution_fixture *f = *state;

    f->execution.feature_level = FEATURE_LEVEL_WHOLE_REPLACE;
    create_task(f, of_user("t", "ann"));
    replace_with(f, of_user("u", "bob"));

    erase(f, "ann");
    assert_int_equal(execution_count(f, KEY_TASK), 1);
    erase(f, "bob");
    assert_int_equal(execution_count(f, KEY_TASK), 0);
    tasks_check_records(f);
}

static void the_settings_go_with_the_payload(void **state)
{
    struct execution_fixture *f = *state;
    struct new_task task = of_user("u", "bob");
    struct hands hands = {0};
    struct task_row row;

    f->execution.feature_level = FEATURE_LEVEL_WHOLE_REPLACE;
    create_task(f, task_new("earlier"));
    create_task(f, of_user("t", ""));
    task.when_busy = WHEN_BUSY_INTERRUPT;
    task.priority = 1;
    task.max_attempts = 2;
    task.backoff_ms = 3;
    task.max_backoff_ms = 4;
    task.timeout_ms = 5;
    task.retention_ms = 6;
    replace_with(f, task);

    (void)worker_take(f, "i", worker_register(f, "i"), &hands, "t");
    row = task_row_of(f, "t");
    assert_true(slice_equals_string(row.session_id, "bob"));
    assert_int_equal(row.max_attempts, 2);
    assert_int_equal(row.backoff_ms, 3);
    assert_int_equal(row.max_backoff_ms, 4);
    assert_int_equal(row.timeout_ms, 5);
    assert_int_equal(row.retention_ms, 6);
}

static void nothing_stays_of_the_work_on_the_old_payload(void **state)
{
    struct execution_fixture *f = *state;
    uint64_t worker = worker_register(f, "i");
    struct operation progress = {
        .kind = OPERATION_TASK_PROGRESS,
        .task = {.id = slice_of_string("t"), .value = slice_of_string("1")}};
    struct hands hands = {0};

    f->execution.feature_level = FEATURE_LEVEL_WHOLE_REPLACE;
    create_task(f, of_user("t", "ann"));
    progress.task.epoch = worker_take(f, "i", worker, &hands, "t");
    assert_int_equal(execution_run(f, &progress), OUTCOME_OK);
    assert_int_equal(worker_leave(f, "i", worker), OUTCOME_NO_CONTENT);
    execution_maintain_all(f);
    replace_with(f, of_user("u", "bob"));

    assert_int_equal(task_row_of(f, "t").progress_bytes, 0);
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "t", progress.task.epoch),
                     OUTCOME_FENCED);
}

static void a_part_of_a_join_does_not_replace_another_task(void **state)
{
    struct execution_fixture *f = *state;
    struct new_task tasks[] = {task_new("sum"), of_user("part", "ann")};

    f->execution.feature_level = FEATURE_LEVEL_WHOLE_REPLACE;
    create_task(f, of_user("t", "ann"));
    tasks[1].blocks = slice_of_string("sum");
    assert_int_equal(create_tasks(f, tasks, 2), OUTCOME_CREATED);

    assert_int_equal(task_row_of(f, "sum").blocked_by, 1);
}

static void at_level_2_only_the_payload_is_replaced(void **state)
{
    struct execution_fixture *f = *state;

    f->execution.feature_level = 2;
    create_task(f, of_user("t", "ann"));
    replace_with(f, of_user("u", "bob"));

    assert_true(slice_equals_string(task_row_of(f, "t").user_id, "ann"));
}

/* Starts the task "t" and releases it; then sends another one to its lane. */
static enum outcome send_after_release(struct execution_fixture *f, enum when_busy when_busy)
{
    struct new_task task = of_user("u", "bob");
    struct hands hands = {0};
    uint64_t epoch;

    create_task(f, of_user("t", "ann"));
    epoch = worker_take(f, "i", worker_register(f, "i"), &hands, "t");
    assert_int_equal(task_step(f, OPERATION_TASK_RELEASE, "t", epoch), OUTCOME_OK);
    assert_int_equal(task_row_of(f, "t").attempt, 0);
    task.when_busy = when_busy;
    return create_tasks(f, &task, 1);
}

static void a_released_task_is_not_replaced(void **state)
{
    struct execution_fixture *f = *state;

    f->execution.feature_level = FEATURE_LEVEL_EVER_STARTED;
    assert_int_equal(send_after_release(f, WHEN_BUSY_REPLACE), OUTCOME_CREATED);
    assert_int_equal(task_row_of(f, "t").status, TASK_QUEUED);
    assert_true(slice_equals_string(task_row_of(f, "t").user_id, "ann"));
}

static void a_released_task_is_interrupted(void **state)
{
    struct execution_fixture *f = *state;

    f->execution.feature_level = FEATURE_LEVEL_EVER_STARTED;
    assert_int_equal(send_after_release(f, WHEN_BUSY_INTERRUPT), OUTCOME_CREATED);
    assert_int_equal(task_row_of(f, "t").status, TASK_CANCELLED);
    assert_int_equal(task_row_of(f, "u").place, PLACE_READY);
    tasks_check_records(f);
}

static void at_level_3_a_released_task_is_replaced(void **state)
{
    struct execution_fixture *f = *state;

    f->execution.feature_level = 3;
    assert_int_equal(send_after_release(f, WHEN_BUSY_INTERRUPT), OUTCOME_OK);
    assert_true(slice_equals_string(task_row_of(f, "t").user_id, "bob"));
}

static void a_finished_task_stays_for_followers_but_frees_its_id(void **state)
{
    struct execution_fixture *f = *state;
    struct new_task task = of_user("t", "ann");

    f->execution.feature_level = FEATURE_LEVEL_LAST_FRAME;
    task.retention_ms = 0;
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(create_tasks(f, &task, 1), OUTCOME_CREATED);
        assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "t", 0), OUTCOME_OK);
        task_wait_ms(f, 4999);
        assert_int_equal(task_row_of(f, "t").status, TASK_SUCCEEDED);
        tasks_check_records(f);
    }
    task_wait_ms(f, 1);
    assert_int_equal(execution_count(f, KEY_TASK), 0);
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, execution_fixture_setup, execution_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_payload_is_erased_with_the_user_who_sent_it),
        TEST(the_settings_go_with_the_payload),
        TEST(nothing_stays_of_the_work_on_the_old_payload),
        TEST(a_part_of_a_join_does_not_replace_another_task),
        TEST(a_released_task_is_not_replaced),
        TEST(a_released_task_is_interrupted),
        TEST(at_level_3_a_released_task_is_replaced),
        TEST(a_finished_task_stays_for_followers_but_frees_its_id),
        TEST(at_level_2_only_the_payload_is_replaced),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
