#include "tests/lib/raft/lease_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "raft/protocols/timekeeper.h"
#include "storage/schema/entry.h"
#include "storage/schema/tasks/result.h"
#include "storage/tasks/task_view.h"

#define AGENT   "a"
#define TERM    1u /* That of the state's entries. */
#define LOOK_MS 100u
#define TURN_MS 10u

static void start(struct lease_fixture *f)
{
    f->keeper = timekeeper_open(f->state->store);
    timekeeper_lead(f->keeper, TERM);
}

int lease_fixture_setup(void **state)
{
    struct lease_fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    f->state = state_new();
    start(f);
    *state = f;
    return 0;
}

int lease_fixture_teardown(void **state)
{
    struct lease_fixture *f = *state;

    timekeeper_close(f->keeper);
    state_free(f->state);
    free(f);
    return 0;
}

void lease_restart(struct lease_fixture *f)
{
    timekeeper_close(f->keeper);
    state_flush(f->state);
    state_reopen(f->state);
    start(f);
}

/* --- Time --- */

static void execute(struct lease_fixture *f, struct slice encoded)
{
    struct command command;

    assert_int_equal(command_decode(encoded, &command, NULL), STATUS_OK);
    if (command.operations[0].kind == OPERATION_LEASES_END) {
        f->n_ended += command.operations[0].leases.n_epochs;
        f->n_steps++;
    }
    (void)state_execute(f->state, &command);
    command_close(&command);
}

static void maintain(struct lease_fixture *f)
{
    uint64_t due_ms;

    assert_int_equal(machine_next_due(f->state->machine, &due_ms, NULL), STATUS_OK);
    if (due_ms <= f->state->now_ms) {
        (void)state_maintain(f->state, LIMIT_MAINTENANCE_RECORDS);
    }
}

/* What the consensus thread does. */
static void turn(struct lease_fixture *f)
{
    struct buffer command = BUFFER_EMPTY;

    if (timekeeper_take(f->keeper, f->state->now_ms, &command)) {
        execute(f, buffer_slice(&command));
    }
    buffer_close(&command);
}

void lease_pass(struct lease_fixture *f, uint64_t ms)
{
    uint64_t end_ms = f->state->now_ms + ms;

    while (f->state->now_ms < end_ms) {
        state_commit(f->state);
        timekeeper_set_time(f->keeper, f->state->now_ms, f->state->now_ms);
        timekeeper_look(f->keeper, f->state->now_ms);
        for (unsigned i = 0; i < LOOK_MS / TURN_MS && f->state->now_ms < end_ms; i++) {
            turn(f);
            f->state->now_ms += TURN_MS;
        }
        maintain(f);
    }
}

/* --- Workers --- */

struct lease_worker lease_register(struct lease_fixture *f, const char *id)
{
    const struct operation operation = {
        .kind = OPERATION_INSTANCE_REGISTER,
        .instance = {.agent_id = slice_of_string(AGENT),
                     .id = slice_of_string(id),
                     .ttl_ms = LEASE_MS,
                     .metadata = slice_of_string("{}")},
    };
    struct state_answer answer = state_operate(f->state, &operation);
    struct lease_worker worker = {.task = ""};
    struct instance_row row;

    assert_int_equal(answer.first.outcome, OUTCOME_CREATED);
    assert_int_equal(instance_row_decode(answer.first.row, &row), STATUS_OK);
    (void)snprintf(worker.id, sizeof worker.id, "%s", id); /* Fits. */
    worker.epoch = row.epoch;
    return worker;
}

static void hear(struct lease_worker *worker, const struct polled *polled)
{
    if (polled->kind != POLLED_TASK) {
        assert_true(slice_equals_string(polled->id, worker->task));
        worker->task[0] = '\0';
        return;
    }
    assert_string_equal(worker->task, ""); /* It takes one at a time. */
    assert_true(polled->id.size < sizeof worker->task);
    memcpy(worker->task, polled->id.data, polled->id.size);
    worker->task[polled->id.size] = '\0';
    worker->task_epoch = polled->row.epoch;
}

void lease_poll(struct lease_fixture *f, struct lease_worker *worker)
{
    const bool is_busy = worker->task[0] != '\0';
    struct held_task held = {.id = slice_of_string(worker->task), .epoch = worker->task_epoch};
    const struct operation operation = {
        .kind = OPERATION_POLL,
        .poll = {.agent_id = slice_of_string(AGENT),
                 .instance_id = slice_of_string(worker->id),
                 .epoch = worker->epoch,
                 .take = is_busy ? 0 : 1,
                 .n_held = is_busy ? 1 : 0,
                 .held = &held},
    };
    struct state_answer answer;
    struct polled polled;

    (void)timekeeper_renew(f->keeper, &worker->epoch, 1, f->state->now_ms);
    answer = state_operate(f->state, &operation);
    assert_int_equal(answer.first.outcome, OUTCOME_OK);
    while (polled_next(&answer.first.row, &polled)) {
        hear(worker, &polled);
    }
}

void lease_complete(struct lease_fixture *f, struct lease_worker *worker)
{
    const struct operation operation = {
        .kind = OPERATION_TASK_COMPLETE,
        .task = {.id = slice_of_string(worker->task), .epoch = worker->task_epoch}};

    assert_int_equal(state_operate(f->state, &operation).first.outcome, OUTCOME_OK);
    worker->task[0] = '\0';
}

/* --- Tasks --- */

void lease_create_task(struct lease_fixture *f, const char *id, uint64_t delay_ms)
{
    struct new_task task = {
        .id = slice_of_string(id),
        .agent_id = slice_of_string(AGENT),
        .parallel = 1,
        .delay_ms = delay_ms,
        .max_attempts = 3,
        .backoff_ms = 1000,
        .retention_ms = 24ull * 3600 * 1000,
    };
    const struct operation operation = {.kind = OPERATION_TASKS_CREATE,
                                        .tasks = {.n_tasks = 1, .tasks = &task}};

    assert_int_equal(state_operate(f->state, &operation).first.outcome, OUTCOME_CREATED);
}

struct task_row lease_task(struct lease_fixture *f, const char *id)
{
    uint64_t namespace_id = state_default_id(f->state);
    struct task_row row;

    assert_int_equal(view_task(state_view(f->state), namespace_id, slice_of_string(id), &row),
                     STATUS_OK);
    state_view_end(f->state);
    return row;
}
