/* Retry, cancel and purge of many tasks of an agent. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "storage/schema/feature.h"
#include "storage/tasks/task.h"
#include "tests/lib/storage/task_fixture.h"

static struct bulk_operation select_all(struct execution_fixture *f, enum bulk_action action,
                                        enum task_status status)
{
    return (struct bulk_operation){.agent_id = slice_of_string(TASK_AGENT),
                                   .action = action,
                                   .status = status,
                                   .max_revision = execution_revision(f)};
}

/* One step, which has to change @changed tasks. True: there is more. */
static bool step(struct execution_fixture *f, struct bulk_operation *bulk, uint64_t changed)
{
    const struct operation operation = {.kind = OPERATION_AGENT_BULK, .bulk = *bulk};
    struct bulk_row row;

    assert_int_equal(execution_run(f, &operation), OUTCOME_OK);
    assert_int_equal(bulk_row_decode(f->result.row, &row), STATUS_OK);
    assert_int_equal(row.changed, changed);
    bulk->from = row.next;
    tasks_check_records(f);
    return row.next != 0;
}

/* The tasks t@from and so on, as copies of @model. */
static void create_many(struct execution_fixture *f, struct new_task model, unsigned from,
                        unsigned n)
{
    struct new_task tasks[100];
    char ids[100][32];

    for (unsigned done = 0; done < n; done += 100) {
        unsigned part = n - done < 100 ? n - done : 100;

        for (unsigned i = 0; i < part; i++) {
            (void)snprintf(ids[i], sizeof ids[i], "t%u", from + done + i);
            tasks[i] = model;
            tasks[i].id = slice_of_string(ids[i]);
        }
        assert_int_equal(create_tasks(f, tasks, part), OUTCOME_CREATED);
    }
}

static void fail_for_good(struct execution_fixture *f, const char *id, const char *error_type)
{
    const struct operation operation = {.kind = OPERATION_TASK_FAIL,
                                        .task = {.id = slice_of_string(id),
                                                 .epoch = task_row_of(f, id).epoch,
                                                 .error_type = slice_of_string(error_type),
                                                 .is_final = true}};

    assert_int_equal(execution_run(f, &operation), OUTCOME_OK);
}

static void a_step_changes_at_most_1000_tasks(void **state)
{
    struct execution_fixture *f = *state;
    struct bulk_operation bulk;

    create_many(f, task_new(""), 0, 1000);
    bulk = select_all(f, BULK_CANCEL, TASK_QUEUED);
    assert_false(step(f, &bulk, 1000));

    create_many(f, task_new(""), 1000, 1);
    assert_int_equal(task_step(f, OPERATION_TASK_CANCEL, "t1000", 0), OUTCOME_OK);
    bulk = select_all(f, BULK_PURGE, TASK_CANCELLED);
    assert_true(step(f, &bulk, 1000));
    assert_false(step(f, &bulk, 1));
    assert_int_equal(execution_count(f, KEY_TASK), 0);
}

static void a_step_looks_at_no_more_than_5000_tasks(void **state)
{
    struct execution_fixture *f = *state;
    struct bulk_operation bulk;

    create_many(f, task_new(""), 0, 5000);
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "t4999", 0), OUTCOME_OK);
    bulk = select_all(f, BULK_PURGE, TASK_SUCCEEDED);
    assert_false(step(f, &bulk, 1));

    create_many(f, task_new(""), 4999, 2);
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "t5000", 0), OUTCOME_OK);
    bulk = select_all(f, BULK_PURGE, TASK_SUCCEEDED);
    assert_true(step(f, &bulk, 0));
    assert_false(step(f, &bulk, 1));
}

static void a_retry_selects_by_error_and_spares_newer_failures(void **state)
{
    struct execution_fixture *f = *state;
    struct bulk_operation bulk;

    create_many(f, task_new(""), 0, 4);
    fail_for_good(f, "t0", "other");
    fail_for_good(f, "t1", "");
    fail_for_good(f, "t2", "limit");
    bulk = select_all(f, BULK_RETRY, TASK_FAILED);
    fail_for_good(f, "t3", "limit");
    bulk.has_type = true;
    bulk.type = slice_of_string("limit");
    assert_false(step(f, &bulk, 1));
    assert_int_equal(task_row_of(f, "t2").status, TASK_QUEUED);
    fail_for_good(f, "t2", "limit");
    assert_false(step(f, &bulk, 0));

    bulk.type = slice_of(NULL, 0);
    assert_false(step(f, &bulk, 1));
    assert_int_equal(task_row_of(f, "t1").status, TASK_QUEUED);

    bulk.action = BULK_CANCEL; /* The retry is a newer change, too. */
    bulk.status = TASK_QUEUED;
    assert_false(step(f, &bulk, 0));
}

static void moving_up_in_a_lane_does_not_protect_a_task(void **state)
{
    struct execution_fixture *f = *state;
    struct bulk_operation bulk;

    create_many(f, task_in_lane("", "l"), 0, 1002);
    bulk = select_all(f, BULK_CANCEL, TASK_QUEUED);
    create_task(f, task_in_lane("newer", "l"));
    assert_true(step(f, &bulk, 1000));
    assert_true(task_row_of(f, "t1000").revision > bulk.max_revision);
    assert_false(step(f, &bulk, 2));
    assert_int_equal(task_row_of(f, "newer").place, PLACE_READY);
}

static void a_cancel_selects_by_type_and_leaves_running_tasks(void **state)
{
    struct execution_fixture *f = *state;
    struct new_task typed = task_new("");
    struct hands hands = {0};
    struct bulk_operation bulk;

    typed.type = slice_of_string("mail");
    create_many(f, typed, 0, 2);
    create_many(f, task_new(""), 2, 1);
    (void)worker_take(f, "i", worker_register(f, "i"), &hands, "t0");
    bulk = select_all(f, BULK_CANCEL, TASK_QUEUED);
    bulk.has_type = true;
    bulk.type = typed.type;
    assert_false(step(f, &bulk, 1));
    assert_int_equal(task_row_of(f, "t0").cancelled_at_ms, 0);
    assert_int_equal(task_row_of(f, "t1").status, TASK_CANCELLED);
}

static void a_part_is_purged_only_after_the_task_that_it_blocks_has_ended(void **state)
{
    struct execution_fixture *f = *state;
    struct new_task tasks[] = {task_new("sum"), task_new("part")};
    struct bulk_operation bulk;

    tasks[1].blocks = tasks[0].id;
    assert_int_equal(create_tasks(f, tasks, 2), OUTCOME_CREATED);
    fail_for_good(f, "part", "e");
    bulk = select_all(f, BULK_PURGE, TASK_FAILED);
    assert_false(step(f, &bulk, 0));
    assert_int_equal(task_step(f, OPERATION_TASK_COMPLETE, "sum", 0), OUTCOME_OK);
    assert_false(step(f, &bulk, 1));
    assert_int_equal(agent_counts_of(f).failed, 0);
    create_task(f, task_new("part"));
}

static int bulk_setup(void **state)
{
    int failed = execution_fixture_setup(state);

    if (!failed) {
        ((struct execution_fixture *)*state)->execution.feature_level = FEATURE_LEVEL;
    }
    return failed;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, bulk_setup, execution_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_step_changes_at_most_1000_tasks),
        TEST(a_step_looks_at_no_more_than_5000_tasks),
        TEST(a_retry_selects_by_error_and_spares_newer_failures),
        TEST(moving_up_in_a_lane_does_not_protect_a_task),
        TEST(a_cancel_selects_by_type_and_leaves_running_tasks),
        TEST(a_part_is_purged_only_after_the_task_that_it_blocks_has_ended),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
