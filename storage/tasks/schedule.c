#include "storage/tasks/schedule.h"

#include "storage/schema/keys.h"
#include "storage/schema/old_levels.h"
#include "storage/state/change.h"
#include "storage/state/expiry.h"
#include "storage/tasks/lifecycle.h"
#include "storage/tasks/operations.h"
#include "storage/tasks/run_id.h"

#define UTC "UTC"

enum status schedule_read(struct txn *txn, uint64_t namespace_id, struct slice id,
                          struct schedule_row *row)
{
    struct key key = key_schedule(namespace_id, id);
    struct slice payload;
    enum status status = txn_get(txn, key_slice(&key), &payload);

    return status == STATUS_OK ? schedule_row_decode(payload, row) : status;
}

void schedule_resolve_lane(struct schedule_row *row, unsigned feature_level, struct buffer *encoded)
{
    struct new_task task;

    /* A corrupt task stays as it is, and is reported where it is used. */
    if (feature_level < FEATURE_LEVEL_SCHEDULE_LANES ||
        new_task_decode(row->task, &task) != STATUS_OK || task.session_id.size == 0 ||
        !slice_equals(task.lane, row->id)) {
        return;
    }
    task.lane = task.session_id;
    new_task_encode(&task, encoded);
    row->task = buffer_slice(encoded);
}

/* --- Writing --- */

static bool is_among_due(const struct schedule_row *row)
{
    return row != NULL && !row->is_paused && !row->is_parked;
}

static enum status move_due(struct execution *execution, const struct schedule_row *was,
                            const struct schedule_row *now)
{
    bool stood = is_among_due(was);
    bool stands = is_among_due(now);
    enum status status = STATUS_OK;

    if (stood && stands && was->next_at_ms == now->next_at_ms) {
        return STATUS_OK;
    }
    if (stood) {
        struct key key = key_schedule_due(was->next_at_ms, execution->ns.id, was->id);

        status = txn_delete(execution->txn, key_slice(&key));
    }
    if (status == STATUS_OK && stands) {
        struct key key = key_schedule_due(now->next_at_ms, execution->ns.id, now->id);

        status = txn_put(execution->txn, key_slice(&key), slice_of(NULL, 0));
    }
    return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
}

/* The size of a schedule, as counted toward the namespace's bytes. */
static uint64_t bytes_of(const struct schedule_row *row)
{
    return row->id.size + row->task.size;
}

static enum status save(struct execution *execution, const struct schedule_row *was,
                        const struct schedule_row *now, enum change_action action)
{
    struct key key = key_schedule(execution->ns.id, now->id);
    enum status status;

    execution->counters.bytes += bytes_of(now) - (was != NULL ? bytes_of(was) : 0);
    execution_note_change(execution, RESOURCE_SCHEDULE, action, now->id, slice_of(NULL, 0),
                          slice_of(NULL, 0));
    buffer_clear(&execution->row);
    schedule_row_encode(now, &execution->row);
    status = move_due(execution, was, now);
    return status == STATUS_OK
               ? txn_put(execution->txn, key_slice(&key), buffer_slice(&execution->row))
               : status;
}

/* --- Client operations --- */

/* Read the schedule and check the preconditions. Returns false with an error in *@status or a
 * rejection in @result. A missing schedule is rejected if @is_needed; otherwise @row is zeroed. */
static bool find_for(struct execution *execution, const struct operation *operation, bool is_needed,
                     struct schedule_row *row, struct operation_result *result, enum status *status)
{
    *status = schedule_read(execution->txn, execution->ns.id, operation->schedule.id, row);
    if (*status == STATUS_NOT_FOUND) {
        *status = STATUS_OK;
        *row = (struct schedule_row){0};
    }
    if (*status != STATUS_OK) {
        return false;
    }
    if (row->revision == 0 && is_needed) {
        result->outcome = OUTCOME_NOT_FOUND;
        return false;
    }
    return preconditions_hold(&operation->preconditions, row->revision, 0, result);
}

static bool has_same_timing(const struct schedule_row *a, const struct schedule_row *b)
{
    return slice_equals(a->cron, b->cron) && slice_equals(a->time_zone, b->time_zone) &&
           a->is_paused == b->is_paused;
}

/* Encode @row in execution->row as clients see it. */
static void encode_shown(struct execution *execution, struct schedule_row row)
{
    struct buffer task = BUFFER_EMPTY;

    schedule_resolve_lane(&row, execution->feature_level, &task);
    buffer_clear(&execution->row);
    schedule_row_encode(&row, &execution->row);
    buffer_close(&task);
}

/* Apply the fields set in @given to @row, and save the schedule. */
static enum status save_given(struct execution *execution, const struct schedule_operation *given,
                              const struct schedule_row *was, struct schedule_row *row,
                              struct operation_result *result)
{
    bool is_new = was->revision == 0;
    enum status status;

    row->cron = given->cron.size > 0 ? given->cron : row->cron;
    row->time_zone = given->time_zone.size > 0 ? given->time_zone : row->time_zone;
    row->task = given->task.size > 0 ? given->task : row->task;
    row->is_paused = given->has_paused ? given->is_paused : row->is_paused;
    if (is_new || !has_same_timing(was, row)) {
        row->next_at_ms = 0;
    }
    row->is_parked = false;
    row->revision = execution->revision;
    status = save(execution, is_new ? NULL : was, row, CHANGE_PUT);
    encode_shown(execution, *row);
    result->outcome = is_new ? OUTCOME_CREATED : OUTCOME_OK;
    result->etag = row->revision;
    result->row_kind = ROW_SCHEDULE;
    result->row = buffer_slice(&execution->row);
    return status;
}

enum status execute_schedule_put(struct execution *execution, const struct operation *operation,
                                 struct operation_result *result)
{
    struct schedule_row was;
    struct schedule_row row;
    enum status status;

    if (!find_for(execution, operation, false, &was, result, &status)) {
        return status;
    }
    row = (struct schedule_row){
        .id = operation->schedule.id,
        .time_zone = slice_of_string(UTC),
        .is_paused = was.is_paused && execution->feature_level >= FEATURE_LEVEL_KEPT_PAUSE,
        .next_at_ms = was.next_at_ms,
        .last_at_ms = was.last_at_ms,
        .created_at_ms = was.revision == 0 ? execution->now_ms : was.created_at_ms,
    };
    return save_given(execution, &operation->schedule, &was, &row, result);
}

enum status execute_schedule_patch(struct execution *execution, const struct operation *operation,
                                   struct operation_result *result)
{
    struct schedule_row was;
    struct schedule_row row;
    enum status status;

    if (!find_for(execution, operation, true, &was, result, &status)) {
        return status;
    }
    row = was;
    return save_given(execution, &operation->schedule, &was, &row, result);
}

static enum status remove_records(struct execution *execution, uint64_t namespace_id,
                                  const struct schedule_row *row)
{
    struct key key = key_schedule(namespace_id, row->id);
    struct key due = key_schedule_due(row->next_at_ms, namespace_id, row->id);
    enum status status =
        is_among_due(row) ? txn_delete(execution->txn, key_slice(&due)) : STATUS_OK;

    if (status == STATUS_OK) {
        status = txn_delete(execution->txn, key_slice(&key));
    }
    return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
}

enum status schedule_remove(struct execution *execution, const struct schedule_row *row)
{
    execution_note_change(execution, RESOURCE_SCHEDULE, CHANGE_DELETE, row->id, slice_of(NULL, 0),
                          slice_of(NULL, 0));
    execution->counters.bytes -= bytes_of(row);
    return remove_records(execution, execution->ns.id, row);
}

enum status execute_schedule_delete(struct execution *execution, const struct operation *operation,
                                    struct operation_result *result)
{
    struct schedule_row row;
    enum status status;

    if (!find_for(execution, operation, true, &row, result, &status)) {
        return status;
    }
    result->outcome = OUTCOME_NO_CONTENT;
    return schedule_remove(execution, &row);
}

enum status schedule_abandon(struct execution *execution, uint64_t namespace_id, struct slice id,
                             uint32_t *budget)
{
    struct schedule_row row;
    enum status status = schedule_read(execution->txn, namespace_id, id, &row);

    *budget -= *budget > 0 ? 1 : 0;
    return status == STATUS_OK ? remove_records(execution, namespace_id, &row) : status;
}

/* --- Imported schedules --- */

enum status schedule_add_parked(struct execution *execution, struct schedule_row *row)
{
    row->time_zone = row->time_zone.size > 0 ? row->time_zone : slice_of_string(UTC);
    row->is_parked = !row->is_paused;
    row->revision = execution->revision;
    return save(execution, NULL, row, CHANGE_PUT);
}

/* Clients cannot see is_parked, so this records no change and keeps the revision. */
static enum status unpark(struct execution *execution, const struct schedule_row *was)
{
    struct key key = key_schedule(execution->ns.id, was->id);
    struct schedule_row row = *was;
    enum status status;

    row.is_parked = false;
    buffer_clear(&execution->row);
    schedule_row_encode(&row, &execution->row);
    status = move_due(execution, was, &row);
    return status == STATUS_OK
               ? txn_put(execution->txn, key_slice(&key), buffer_slice(&execution->row))
               : status;
}

enum status schedule_unpark(struct execution *execution, uint64_t namespace_id, struct slice first,
                            uint32_t *budget)
{
    /* A schedule costs one extra unit of @budget per this many bytes. */
    const uint32_t record_bytes = 32u << 10;
    struct key prefix = key_prefix_of_id(KEY_SCHEDULE, namespace_id);
    struct key from = key_schedule(namespace_id, first);
    enum status status = execution_enter_id(execution, namespace_id);

    if (status == STATUS_NOT_FOUND) {
        return STATUS_OK; /* The namespace was deleted; its purge removes the schedules. */
    }
    while (status == STATUS_OK) {
        struct schedule_row row;
        struct slice payload;
        struct slice found;
        uint32_t cost;

        status = txn_seek(execution->txn, key_slice(&from), key_slice(&prefix), &found, &payload);
        status = status == STATUS_OK ? schedule_row_decode(payload, &row) : status;
        if (status != STATUS_OK) {
            break;
        }
        if (*budget == 0) {
            /* Schedule the remaining work for now_ms + 1. At now_ms, the new due-queue entry
             * could have the same key as the current one, which maintenance deletes next. */
            return expiry_set(execution->txn, DUE_PARKED, namespace_id, row.id, 0,
                              execution->now_ms + 1);
        }
        cost = 1 + (uint32_t)(payload.size / record_bytes);
        *budget -= cost < *budget ? cost : *budget;
        from = key_schedule(namespace_id, row.id);
        from.data[from.size++] = 0; /* The next possible key. */
        status = row.is_parked ? unpark(execution, &row) : STATUS_OK;
    }
    return status == STATUS_END ? STATUS_OK : status;
}

/* --- Running due schedules --- */

/* Create the task for the run at @run_ms. Its id contains that time, so a run that is proposed
 * repeatedly still creates only one task. */
static enum status create_task(struct execution *execution, struct schedule_row row,
                               uint64_t run_ms)
{
    struct buffer encoded = BUFFER_EMPTY;
    struct buffer id = BUFFER_EMPTY;
    struct new_task task;
    enum status status;

    schedule_resolve_lane(&row, execution->feature_level, &encoded);
    status = new_task_decode(row.task, &task);
    if (status == STATUS_OK) {
        run_id_append(&id, row.id, run_ms);
        task.id = buffer_slice(&id);
        status = lifecycle_create_scheduled(execution, &task);
    }
    buffer_close(&id);
    buffer_close(&encoded);
    return status;
}

/* True if @row still needs its next run time, and has changed since the revision in @seen, at which
 * the leader read it. The caller's comparison of next_at_ms misses this case: every change of the
 * timing resets next_at_ms to 0, so it is 0 both before and after a second change. */
static bool is_outdated(const struct execution *execution, const struct schedule_row *row,
                        const struct condition *seen)
{
    return execution->feature_level >= FEATURE_LEVEL_CURRENT_PLAN && row->next_at_ms == 0 &&
           seen->kind == CONDITION_TAGS && row->revision > seen->tags[0];
}

static enum status run(struct execution *execution, const struct schedule_run *run,
                       const struct condition *seen)
{
    struct schedule_row was;
    struct schedule_row row;
    enum status status = execution_enter_id(execution, run->namespace_id);

    if (status == STATUS_OK) {
        status = schedule_read(execution->txn, run->namespace_id, run->id, &was);
    }
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    if (!is_among_due(&was) || was.next_at_ms != run->was_ms ||
        is_outdated(execution, &was, seen)) {
        /* Skip the run: the schedule changed after the leader read it, or the run was already
         * executed. */
        return STATUS_OK;
    }
    row = was;
    row.next_at_ms = run->next_ms;
    row.last_at_ms = run->run_ms != 0 ? run->run_ms : was.last_at_ms;
    status = save(execution, &was, &row, CHANGE_TOUCH);
    return status == STATUS_OK && run->run_ms != 0 ? create_task(execution, row, run->run_ms)
                                                   : status;
}

enum status execute_schedules_run(struct execution *execution, const struct operation *operation,
                                  struct operation_result *result)
{
    enum status status = STATUS_OK;

    for (uint32_t i = 0; i < operation->runs.n_runs && status == STATUS_OK; i++) {
        if (change_set_is_half_full(execution)) {
            break; /* The other schedules are still due, so the leader proposes them again. */
        }
        status = run(execution, &operation->runs.runs[i], &operation->preconditions.if_match);
    }
    result->outcome = OUTCOME_NO_CONTENT;
    return status == STATUS_OK ? execution_leave(execution) : status;
}
