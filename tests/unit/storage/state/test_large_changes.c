/* The changes of one command are one record of the state, which every snapshot has to hold. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/core/memory.h"
#include "storage/schema/old_levels.h"
#include "storage/snapshot/image_export.h"
#include "tests/lib/base/scratch.h"
#include "tests/lib/storage/state.h"
#include "tests/lib/storage/task_fixture.h"

/* A join makes 767 changes of 406 bytes, so the changes of 23 joins just fit into a record. */
#define MOST_JOINS 23u

/* The first task waits for all others. */
struct join {
    struct new_task tasks[LIMIT_CREATED_TASKS];
    char ids[LIMIT_CREATED_TASKS][LIMIT_ID_BYTES + 1];
};

static void fill_join(struct join *join, unsigned number, struct slice name)
{
    for (unsigned i = 0; i < LIMIT_CREATED_TASKS; i++) {
        struct new_task *task = &join->tasks[i];

        (void)snprintf(join->ids[i], sizeof join->ids[i], "%0*u", (int)LIMIT_ID_BYTES,
                       number * LIMIT_CREATED_TASKS + i);
        *task = task_new(join->ids[i]);
        task->agent_id = name;
        task->user_id = name;
        if (i > 0) {
            task->blocks = join->tasks[0].id;
        }
    }
}

/* Creates @n joins in one transaction, with ids of the greatest length. */
static enum outcome create_joins(struct state_fixture *f, uint8_t feature_level, unsigned n)
{
    const struct operation raise = {.kind = OPERATION_FEATURE_RAISE,
                                    .feature_level = feature_level};
    struct join *joins = memory_new_zeroed(n, sizeof *joins);
    struct operation *operations = memory_new_zeroed(n, sizeof *operations);
    const struct command command = {.ns = slice_of_string("default"),
                                    .is_transaction = true,
                                    .n_operations = n,
                                    .operations = operations};
    char name[LIMIT_ID_BYTES];
    enum outcome outcome;

    memset(name, 'n', sizeof name);
    for (unsigned i = 0; i < n; i++) {
        fill_join(&joins[i], i, slice_of(name, sizeof name));
        operations[i].kind = OPERATION_TASKS_CREATE;
        operations[i].tasks = (struct tasks_operation){LIMIT_CREATED_TASKS, joins[i].tasks};
    }
    (void)state_operate(f, &raise);
    outcome = state_execute(f, &command).first.outcome;
    free(operations);
    free(joins);
    return outcome;
}

static enum status write_snapshot(struct state_fixture *f)
{
    const struct image_export options = {.store = f->store,
                                         .cluster_id = "01234567-89ab-cdef-0123-456789abcdef",
                                         .fd = scratch_file()};
    struct image_totals totals;
    struct image_facts facts;
    enum status status;

    state_commit(f);
    status = image_export(&options, &facts, &totals, &f->error);
    assert_int_equal(close(options.fd), 0);
    return status;
}

static void the_largest_changes_fit_into_a_snapshot(void **state)
{
    assert_int_equal(create_joins(*state, FEATURE_LEVEL_CHANGE_LIMIT, MOST_JOINS), OUTCOME_CREATED);

    assert_int_equal(write_snapshot(*state), STATUS_OK);
}

static void a_command_with_larger_changes_is_refused(void **state)
{
    assert_int_equal(create_joins(*state, FEATURE_LEVEL_CHANGE_LIMIT, MOST_JOINS + 1),
                     OUTCOME_TOO_LARGE);

    assert_int_equal(state_count(*state, KEY_TASK), 0);
    assert_int_equal(write_snapshot(*state), STATUS_OK);
}

static void larger_changes_of_an_earlier_level_fail_snapshots_until_they_expire(void **state)
{
    struct state_fixture *f = *state;

    assert_int_equal(create_joins(f, FEATURE_LEVEL_CHANGE_LIMIT - 1, MOST_JOINS + 1),
                     OUTCOME_CREATED);
    assert_int_equal(write_snapshot(f), STATUS_TOO_LARGE);

    f->now_ms += 2 * LIMIT_CHANGES_MS;
    (void)state_maintain(f, LIMIT_MAINTENANCE_RECORDS);
    assert_int_equal(write_snapshot(f), STATUS_OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, state_setup, state_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_largest_changes_fit_into_a_snapshot),
        TEST(a_command_with_larger_changes_is_refused),
        TEST(larger_changes_of_an_earlier_level_fail_snapshots_until_they_expire),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
