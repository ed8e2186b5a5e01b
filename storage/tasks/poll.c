/* Executes a worker's poll:
 *
 * 1. If the instance's lease had ended and no other process took its name, revive the instance.
 * 2. Complete the tasks that the poll reports as done.
 * 3. For each task that the poll reports as running, let the worker continue or have it stop.
 * 4. Redeliver assigned tasks that the poll omits: the response that delivered them was lost.
 * 5. Assign new tasks from the agent's queue, as many as the instance can take. At most one of
 *    the instance's tasks is a suspect (lifecycle.h); the others are postponed.
 *
 * The result is a list of struct polled (storage/schema/tasks/result.h). */
#include "base/core/check.h"
#include "storage/schema/old_levels.h"
#include "storage/schema/tasks/result.h"
#include "storage/tasks/agent.h"
#include "storage/tasks/held.h"
#include "storage/tasks/instance.h"
#include "storage/tasks/lifecycle.h"
#include "storage/tasks/operations.h"

/* How long a suspect waits if the instance that could take it already holds one. */
#define SUSPECT_DELAY_MS 1000u

struct poll {
    struct execution *execution;
    const struct poll_operation *given;
    struct agent_row agent;
    struct instance_row instance;
    struct buffer *list; /* The result: execution->row. */
    uint32_t n_tasks;    /* Number of POLLED_TASK entries in @list. */
    size_t bytes;        /* Total size of the payloads and progress in @list. */
    bool is_full;        /* The size limit left some redeliveries for the next poll. */
    bool has_suspect;    /* The instance is known to hold a suspect. */
};

/* --- Building the result --- */

/* True if the task fits within LIMIT_POLL_BYTES. The first task always fits. */
static bool fits(const struct poll *poll, const struct task_row *row)
{
    return poll->n_tasks == 0 ||
           poll->bytes + row->payload_bytes + row->progress_bytes <= LIMIT_POLL_BYTES;
}

static enum status add_task(struct poll *poll, const struct task_row *row)
{
    struct txn *txn = poll->execution->txn;
    struct polled polled = {.kind = POLLED_TASK, .id = row->id, .row = *row};
    enum status status = task_read_text(txn, row, TASK_PAYLOAD, &polled.payload);

    if (status == STATUS_OK) {
        status = task_read_text(txn, row, TASK_PROGRESS, &polled.progress);
    }
    if (status == STATUS_OK) {
        polled_add(poll->list, &polled);
        poll->n_tasks++;
        poll->bytes += polled.payload.size + polled.progress.size;
    }
    return status;
}

/* --- Completed tasks --- */

static enum status complete_one(struct poll *poll, const struct task_operation *done)
{
    struct execution *execution = poll->execution;
    struct operation_result result = {.outcome = OUTCOME_NOT_FOUND};
    struct task_row row;
    enum status status = task_read(execution->txn, execution->ns.id, done->id, &row);

    if (status == STATUS_OK) {
        result.outcome = OUTCOME_OK;
        status = lifecycle_complete(execution, done, &row, &result);
    }
    if (result.outcome != OUTCOME_OK) {
        polled_add(poll->list, &(struct polled){.kind = POLLED_GONE, .id = done->id});
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* --- Held tasks --- */

/* Set *@may to whether the instance can hold @row within LIMIT_HELD_TASKS. Count its held list
 * (held.h), because the poll request may omit tasks that are already assigned to the instance. */
static enum status may_hold(const struct poll *poll, const struct task_row *row, bool *may)
{
    struct held_tasks held;
    struct slice id;
    uint32_t n = 0;
    enum status status;

    *may = true;
    if (poll->execution->feature_level < FEATURE_LEVEL_LIMITED_ADOPTION ||
        (row->status == TASK_RUNNING && row->holder_epoch == poll->instance.epoch)) {
        return STATUS_OK;
    }
    status = held_read_latest(poll->execution, poll->instance.epoch, &held);
    while (status == STATUS_OK && held_next(&held.ids, &id)) {
        n++;
    }
    *may = n < LIMIT_HELD_TASKS;
    return status;
}

static enum status keep_one(struct poll *poll, const struct held_task *held)
{
    struct execution *execution = poll->execution;
    struct polled stop = {.kind = POLLED_GONE, .id = held->id};
    struct task_row row;
    enum status status = task_read(execution->txn, execution->ns.id, held->id, &row);
    bool is_current;

    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return status;
    }
    is_current = status == STATUS_OK && row.epoch == held->epoch &&
                 execution_current_epoch(execution, row.epoch) != 0 && task_is_unfinished(&row) &&
                 row.holder.size > 0;
    if (is_current && row.cancelled_at_ms != 0) {
        stop.kind = POLLED_CANCELLED;
    } else if (is_current) {
        status = may_hold(poll, &row, &is_current);
        if (status != STATUS_OK) {
            return status;
        }
    }
    if (!is_current || row.cancelled_at_ms != 0) {
        polled_add(poll->list, &stop);
        return STATUS_OK;
    }
    return lifecycle_hold(execution, poll->instance.id, poll->instance.epoch, &row);
}

/* Redeliver the tasks that are assigned to the instance, but missing from the poll. */
static enum status give_again(struct poll *poll)
{
    struct txn *txn = poll->execution->txn;
    struct held_tasks held;
    struct task_row row;
    struct slice id;
    uint32_t next = 0;
    enum status status = held_read_latest(poll->execution, poll->instance.epoch, &held);

    while (status == STATUS_OK && held_next(&held.ids, &id)) {
        if (held_find(poll->given, id, &next) != NULL) {
            continue;
        }
        status = task_read(txn, poll->execution->ns.id, id, &row);
        if (status != STATUS_OK || row.cancelled_at_ms != 0) {
            continue;
        }
        if (poll->execution->feature_level >= FEATURE_LEVEL_LIMITED_REPEAT && !fits(poll, &row)) {
            poll->is_full = true;
            break;
        }
        status = add_task(poll, &row);
    }
    return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
}

/* --- New tasks --- */

/* Compute how many new tasks the instance may get. Held and redelivered tasks reduce the room. */
static enum status find_room(const struct poll *poll, uint64_t *room)
{
    const struct poll_operation *given = poll->given;
    uint64_t has = (uint64_t)given->n_held + poll->n_tasks;
    struct agent_counts *counts;
    enum status status = agent_count(poll->execution, poll->agent.object_id, &counts);

    if (status != STATUS_OK) {
        return status;
    }
    *room = agent_room(&poll->agent, counts, poll->execution->now_ms);
    if (*room > given->take) {
        *room = given->take;
    }
    *room = *room > poll->n_tasks ? *room - poll->n_tasks : 0;
    if (has + *room > LIMIT_HELD_TASKS) {
        *room = has < LIMIT_HELD_TASKS ? LIMIT_HELD_TASKS - has : 0;
    }
    return STATUS_OK;
}

/* Set *@must if @row is a suspect, and the instance holds another. If @row need not wait, the
 * caller starts it. */
static enum status must_wait(struct poll *poll, const struct task_row *row, bool *must)
{
    struct execution *execution = poll->execution;
    struct held_tasks held;
    struct task_row other;
    struct slice id;
    enum status status;

    *must = false;
    if (!lifecycle_is_suspect(execution, row)) {
        return STATUS_OK;
    }
    *must = poll->has_suspect;
    poll->has_suspect = true;
    status = held_read_latest(execution, poll->instance.epoch, &held);
    while (status == STATUS_OK && !*must && held_next(&held.ids, &id)) {
        status = task_read(execution->txn, execution->ns.id, id, &other);
        *must = status == STATUS_OK && lifecycle_is_suspect(execution, &other);
    }
    return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
}

static enum status start(struct poll *poll, struct task_row *row)
{
    enum status status =
        lifecycle_start(poll->execution, poll->instance.id, poll->instance.epoch, row);

    if (status == STATUS_OK) {
        status = agent_count_start(poll->execution, &poll->agent);
    }
    return status == STATUS_OK ? add_task(poll, row) : status;
}

/* Postponed suspects use no room, so that they do not hold back the tasks behind them. Their own
 * limit bounds the work of one poll. */
static enum status take(struct poll *poll)
{
    struct execution *execution = poll->execution;
    struct key queue = key_prefix_of_id(KEY_TASK_READY, poll->agent.object_id);
    struct task_row row;
    struct slice found;
    struct slice id;
    uint64_t place_number = 0;
    uint64_t room = 0;
    uint32_t n_postponed = 0;
    bool is_postponed;
    enum status status = find_room(poll, &room);

    while (room > 0 && n_postponed < LIMIT_HELD_TASKS && status == STATUS_OK) {
        status = txn_first(execution->txn, key_slice(&queue), &found, &id);
        if (status == STATUS_END) {
            status = STATUS_OK;
            break;
        }
        if (status == STATUS_OK) {
            status = task_read(execution->txn, execution->ns.id, id, &row);
            status = status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
        }
        if (status != STATUS_OK || !fits(poll, &row)) {
            break;
        }
        place_number = row.place_number;
        status = must_wait(poll, &row, &is_postponed);
        if (status == STATUS_OK && is_postponed) {
            status = lifecycle_postpone(execution, &row, SUSPECT_DELAY_MS);
            n_postponed++;
        } else if (status == STATUS_OK) {
            status = start(poll, &row);
            room--;
        }
    }
    return status == STATUS_OK ? agent_note_first(execution, poll->agent.object_id, place_number)
                               : status;
}

/* --- Executing a worker's poll --- */

/* Read the polling instance. Returns false on an error in *@status, or with a rejection in
 * @result if the instance is not registered or another process has registered under its name. */
static bool find_instance(struct poll *poll, struct operation_result *result, enum status *status)
{
    struct execution *execution = poll->execution;
    const struct poll_operation *given = poll->given;
    uint64_t epoch;

    *status = agent_read(execution->txn, execution->ns.id, given->agent_id, &poll->agent);
    if (*status == STATUS_OK) {
        *status = instance_read(execution->txn, poll->agent.object_id, given->instance_id,
                                &poll->instance);
    }
    epoch = *status == STATUS_OK ? execution_current_epoch(execution, poll->instance.epoch) : 0;
    if (*status == STATUS_NOT_FOUND || (*status == STATUS_OK && epoch == 0)) {
        *status = STATUS_OK;
        result->outcome = OUTCOME_NOT_FOUND;
        return false;
    }
    if (*status == STATUS_OK && epoch != given->epoch) {
        result->outcome = OUTCOME_FENCED;
        result->number = epoch;
        return false;
    }
    return *status == STATUS_OK;
}

static enum status run(struct poll *poll)
{
    enum status status = STATUS_OK;

    if (poll->instance.forget_at_ms != 0) {
        status = instance_revive(poll->execution, poll->agent.object_id, &poll->instance);
    }
    buffer_clear(poll->list); /* instance_revive() leaves its encoded row in this buffer. */
    for (uint32_t i = 0; i < poll->given->n_done && status == STATUS_OK; i++) {
        status = complete_one(poll, &poll->given->done[i]);
    }
    for (uint32_t i = 0; i < poll->given->n_held && status == STATUS_OK; i++) {
        if (!held_is_completed(poll->given, poll->given->held[i].id)) {
            status = keep_one(poll, &poll->given->held[i]);
        }
    }
    /* If the quota on stored responses is exhausted, deliver no tasks. A poll that completes tasks
     * is accepted despite that quota, so its stored response must not grow by their payloads. */
    if (status != STATUS_OK || poll->execution->has_no_room_for_answer) {
        return status;
    }
    status = give_again(poll);
    return status == STATUS_OK && !poll->is_full ? take(poll) : status;
}

enum status execute_poll(struct execution *execution, const struct operation *operation,
                         struct operation_result *result)
{
    struct poll poll = {.execution = execution, .given = &operation->poll, .list = &execution->row};
    enum status status;

    if (!find_instance(&poll, result, &status)) {
        return status;
    }
    status = run(&poll);
    result->outcome = OUTCOME_OK;
    result->row_kind = ROW_POLLED;
    result->row = buffer_slice(&execution->row);
    return status;
}
