/* Schedules that are due together and interrupt thousands of tasks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "storage/schema/keys.h"
#include "storage/schema/old_levels.h"
#include "storage/state/change.h"
#include "tests/lib/storage/state.h"
#include "tests/lib/storage/task_fixture.h"

/* Of one change to a task whose id, agent and user have the longest names. */
#define CHANGE_BYTES (10u + 3u * (4u + LIMIT_ID_BYTES))
#define TAKEN        25u /* By each worker. */

struct name {
    char text[LIMIT_ID_BYTES + 1];
};

/* An id of the greatest length. */
static struct slice long_name(struct name *name, unsigned number)
{
    (void)snprintf(name->text, sizeof name->text, "%0*u", (int)LIMIT_ID_BYTES, number);
    return slice_of_string(name->text);
}

static void raise_level(struct state_fixture *f, uint8_t level)
{
    const struct operation operation = {.kind = OPERATION_FEATURE_RAISE, .feature_level = level};

    assert_int_equal(state_operate(f, &operation).first.outcome, OUTCOME_OK);
}

static struct new_task long_task(struct slice id, struct slice owner, struct slice lane)
{
    struct new_task task = task_new("");

    task.id = id;
    task.agent_id = owner;
    task.user_id = owner;
    task.lane = lane;
    task.parallel = LIMIT_LANE_PARALLEL;
    return task;
}

/* Create @n tasks that may all run at the same time. */
static void fill_lane(struct state_fixture *f, unsigned lane, unsigned n)
{
    struct new_task *tasks = calloc(n, sizeof *tasks);
    struct name *ids = calloc(n, sizeof *ids);
    const struct operation operation = {.kind = OPERATION_TASKS_CREATE,
                                        .tasks = {.n_tasks = n, .tasks = tasks}};
    struct name owner;
    struct name name;

    assert_non_null(tasks);
    assert_non_null(ids);
    for (unsigned i = 0; i < n; i++) {
        tasks[i] = long_task(long_name(&ids[i], lane * n + i), long_name(&owner, 0),
                             long_name(&name, lane));
    }
    assert_int_equal(state_operate(f, &operation).first.outcome, OUTCOME_CREATED);
    free(ids);
    free(tasks);
}

static size_t last_record_bytes(struct state_fixture *f)
{
    struct view *view = state_view(f);
    struct change_set set;

    assert_int_equal(change_read(view->txn, view->state->revision, &set), STATUS_OK);
    state_view_end(f);
    return set.changes.size;
}

/* A new worker takes TAKEN tasks. */
static void start_tasks(struct state_fixture *f, unsigned worker)
{
    struct name agent;
    struct name name;
    const struct operation registration = {.kind = OPERATION_INSTANCE_REGISTER,
                                           .instance = {.agent_id = long_name(&agent, 0),
                                                        .id = long_name(&name, worker),
                                                        .ttl_ms = TASK_LEASE_MS,
                                                        .metadata = slice_of_string("{}")}};
    struct operation poll = {.kind = OPERATION_POLL,
                             .poll = {.agent_id = registration.instance.agent_id,
                                      .instance_id = registration.instance.id,
                                      .take = TAKEN}};
    struct instance_row row;

    assert_int_equal(instance_row_decode(state_operate(f, &registration).first.row, &row),
                     STATUS_OK);
    poll.poll.epoch = row.epoch;
    assert_int_equal(state_operate(f, &poll).first.outcome, OUTCOME_OK);
}

static void put_interrupting_schedule(struct state_fixture *f, struct slice id, unsigned lane)
{
    struct operation operation = {.kind = OPERATION_SCHEDULE_PUT,
                                  .schedule = {.id = id, .cron = slice_of_string("* * * * *")}};
    struct buffer encoded = BUFFER_EMPTY;
    struct name owner;
    struct name name;
    struct new_task task = long_task(id, long_name(&owner, 0), long_name(&name, lane));

    task.when_busy = WHEN_BUSY_INTERRUPT;
    new_task_encode(&task, &encoded);
    operation.schedule.task = buffer_slice(&encoded);
    assert_int_equal(state_operate(f, &operation).first.outcome, OUTCOME_CREATED);
    buffer_close(&encoded);
}

static void schedules_that_interrupt_too_many_tasks_run_in_several_commands(void **state)
{
    /* To interrupt a running task makes two changes. */
    enum { LANES = LIMIT_RECORD_BYTES / (2 * LIMIT_LANE_PARALLEL * CHANGE_BYTES) + 1 };
    struct state_fixture *f = *state;
    struct schedule_run runs[LANES];
    char ids[LANES][16];
    const struct operation operation = {.kind = OPERATION_SCHEDULES_RUN,
                                        .runs = {.n_runs = LANES, .runs = runs}};

    raise_level(f, FEATURE_LEVEL_CHANGE_LIMIT);
    for (unsigned lane = 0; lane < LANES; lane++) {
        (void)snprintf(ids[lane], sizeof ids[lane], "s%u", lane);
        runs[lane] = (struct schedule_run){.namespace_id = state_default_id(f),
                                           .id = slice_of_string(ids[lane]),
                                           .run_ms = f->now_ms,
                                           .next_ms = f->now_ms + 60000};
        fill_lane(f, lane, LIMIT_LANE_PARALLEL);
        put_interrupting_schedule(f, runs[lane].id, lane);
    }
    for (unsigned worker = 0; worker < LANES * LIMIT_LANE_PARALLEL / TAKEN; worker++) {
        start_tasks(f, worker);
    }

    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(state_operate(f, &operation).first.outcome, OUTCOME_NO_CONTENT);
        assert_true(last_record_bytes(f) <= LIMIT_RECORD_BYTES);
    }

    assert_int_equal(state_count(f, KEY_TASK), LANES * (LIMIT_LANE_PARALLEL + 1));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, state_setup, state_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(schedules_that_interrupt_too_many_tasks_run_in_several_commands),
    };

    return cmocka_run_group_tests_name("schedule interrupts", tests, NULL, NULL);
}
