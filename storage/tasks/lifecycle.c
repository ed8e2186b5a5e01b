#include "storage/tasks/lifecycle.h"

#include "base/core/check.h"
#include "base/core/mutation.h"
#include "storage/schema/old_levels.h"
#include "storage/state/expiry.h"
#include "storage/tasks/attempts.h"
#include "storage/tasks/join.h"
#include "storage/tasks/steps/children.h"
#include "storage/tasks/steps/step.h"

/* Each priority level moves a task ahead in the ready queue as if it had waited this much
 * longer. */
#define PRIORITY_MS 3600000ull
/* Cap on the backoff if max_backoff_ms is not set. A larger backoff_ms raises the cap. */
#define MAX_BACKOFF_MS      3600000ull
#define CANCEL_MS           30000u
#define FAILED_RETENTION_MS (14ull * 24 * 3600 * 1000)

static uint64_t earlier(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static void end_suspension(struct task_row *row)
{
    row->suspended_on = slice_of(NULL, 0);
    row->waits_for_children = false;
}

static bool has_lost_parent(const struct task_row *row)
{
    return row->parent.size > 0 && slice_equals_string(row->error_type, TASK_ERROR_PARENT_ENDED);
}

static void set_parent_ended(struct task_row *row, bool has_ended)
{
    row->error_type = slice_of_string(has_ended ? TASK_ERROR_PARENT_ENDED : "");
    row->error_message = slice_of_string(has_ended ? "its parent task has ended" : "");
}

/* --- Queueing --- */

static void make_ready(struct execution *execution, struct task_row *row)
{
    uint64_t ahead = row->priority * PRIORITY_MS;

    row->place = PLACE_READY;
    row->place_number = execution->now_ms > ahead ? execution->now_ms - ahead : 0;
}

uint64_t lifecycle_ready_since_ms(const struct task_row *row)
{
    return row->place_number + row->priority * PRIORITY_MS;
}

void lifecycle_set_priority(struct task_row *row, uint64_t priority)
{
    if (row->place == PLACE_READY) {
        uint64_t since_ms = lifecycle_ready_since_ms(row);
        uint64_t ahead = priority * PRIORITY_MS;

        row->place_number = since_ms > ahead ? since_ms - ahead : 0;
    }
    row->priority = priority;
}

/* Advance row->place_number, taken from lane->next_number, if another task has already used it.
 * Below FEATURE_LEVEL_LANE_PLACES, a task that entered its lane twice took next_number without
 * incrementing it. That task may still be waiting, or have started and raised first_number. */
static enum status skip_used_number(struct execution *execution, const struct lane_row *lane,
                                    struct task_row *row)
{
    struct key key = key_lane_task(row->agent_object_id, row->lane, false, row->place_number);
    struct slice id;
    enum status status;

    if (row->place_number < lane->first_number) {
        row->place_number = lane->first_number;
        return STATUS_OK;
    }
    status = txn_get(execution->txn, key_slice(&key), &id);
    if (status == STATUS_OK) {
        row->place_number++;
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Make the task ready if its lane has a free slot and no waiting task; else append it to the
 * lane. */
static enum status enter_lane(struct execution *execution, struct task_row *row)
{
    struct lane_row lane;
    enum status status = lane_read(execution->txn, row->agent_object_id, row->lane, &lane);

    if (status == STATUS_NOT_FOUND) {
        lane = (struct lane_row){0};
    } else if (status != STATUS_OK) {
        return status;
    }
    if (MUTATION(lane_overfilled)) {
        lane.active = 0;
    }
    if (lane.waiting == 0 && lane.active < row->parallel) {
        row->is_active = true;
        make_ready(execution, row);
        return STATUS_OK;
    }
    row->place = PLACE_LANE;
    row->place_number = lane.next_number;
    return execution->feature_level >= FEATURE_LEVEL_LANE_PLACES
               ? skip_used_number(execution, &lane, row)
               : STATUS_OK;
}

/* True if the task already waits in its lane and keeps its position there. It loses the position
 * if it is now delayed or blocked. */
static bool keeps_place(const struct execution *execution, const struct task_row *row)
{
    return execution->feature_level >= FEATURE_LEVEL_LANE_PLACES && row->place == PLACE_LANE &&
           row->run_at_ms <= execution->now_ms && row->blocked_by == 0;
}

enum status lifecycle_wait(struct execution *execution, struct task_row *row)
{
    CHECK(row->status == TASK_QUEUED);
    if (row->run_at_ms <= execution->now_ms) {
        end_suspension(row);
    }
    if (keeps_place(execution, row)) {
        return STATUS_OK;
    }
    row->place = PLACE_NONE;
    row->place_number = 0;
    row->due_ms = 0;
    if (row->run_at_ms > execution->now_ms) {
        row->due_ms = row->run_at_ms;
        return STATUS_OK;
    }
    if (row->blocked_by > 0) {
        return STATUS_OK;
    }
    if (row->lane.size == 0 || row->is_active) {
        make_ready(execution, row);
        return STATUS_OK;
    }
    return enter_lane(execution, row);
}

enum status lifecycle_resume(struct execution *execution, struct task_row *row)
{
    uint64_t ahead = row->priority * PRIORITY_MS;
    enum status status = STATUS_OK;

    if (task_has_started(row) && row->lane.size > 0 && row->blocked_by == 0) {
        status = enter_lane(execution, row);
        row->place = PLACE_NONE;
    }
    if (status == STATUS_OK) {
        status = lifecycle_wait(execution, row);
    }
    if (row->place == PLACE_READY) {
        row->place_number = row->run_at_ms > ahead ? row->run_at_ms - ahead : 0;
    }
    return status;
}

/* Give the lane's free slots to the tasks that have waited longest. */
static enum status advance_lane(struct execution *execution, uint64_t agent, struct slice name)
{
    struct key waiting = key_lane_task_prefix(agent, name, false);
    struct task_row was;
    struct task_row row;
    struct lane_row lane;
    struct slice found;
    struct slice id;
    struct key first;
    enum status status;

    for (;;) {
        status = lane_read(execution->txn, agent, name, &lane);
        if (status != STATUS_OK || lane.waiting == 0) {
            return status == STATUS_NOT_FOUND ? STATUS_OK : status;
        }
        first = key_lane_task(agent, name, false, lane.first_number);
        status = txn_seek(execution->txn, key_slice(&first), key_slice(&waiting), &found, &id);
        if (status == STATUS_OK) {
            status = task_read(execution->txn, execution->ns.id, id, &was);
        }
        if (status != STATUS_OK) {
            return status == STATUS_END || status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
        }
        if (lane.active >= was.parallel) {
            return STATUS_OK;
        }
        row = was;
        row.is_active = true;
        make_ready(execution, &row);
        status = task_save(execution, &was, &row);
        if (status != STATUS_OK) {
            return status;
        }
    }
}

/* --- Running --- */

void lifecycle_end_epoch(const struct execution *execution, struct task_row *row)
{
    row->epoch = execution->revision;
    row->holder = slice_of(NULL, 0);
    row->holder_epoch = 0;
}

enum status lifecycle_note_return(struct execution *execution, struct task_row *row)
{
    if (execution->feature_level >= FEATURE_LEVEL_ATTEMPT_ERRORS && row->status == TASK_QUEUED &&
        row->holder.size > 0 && slice_equals_string(row->error_type, TASK_ERROR_WORKER_LOST)) {
        row->error_type = slice_of(NULL, 0);
        row->error_message = slice_of(NULL, 0);
        return attempts_resume(execution, row);
    }
    return STATUS_OK;
}

static void set_running(struct execution *execution, struct slice id, uint64_t epoch,
                        struct task_row *row)
{
    row->status = TASK_RUNNING;
    row->place = PLACE_NONE;
    row->place_number = 0;
    row->holder = id;
    row->holder_epoch = epoch;
    row->due_ms = row->timeout_ms == 0 ? 0 : row->started_at_ms + row->timeout_ms;
    if (row->due_ms != 0 && row->due_ms <= execution->now_ms) {
        /* A worker that was presumed lost may resume the task after its timeout has passed. Time
         * the task out in 1 ms. */
        row->due_ms = execution->now_ms + 1;
    }
}

enum status lifecycle_start(struct execution *execution, struct slice id, uint64_t epoch,
                            struct task_row *row)
{
    struct task_row was = *row;

    CHECK(row->place == PLACE_READY);
    row->attempt++;
    if (!MUTATION(task_epoch_stays) || row->epoch == 0) {
        row->epoch = execution->revision;
    }
    row->started_at_ms = execution->now_ms;
    set_running(execution, id, epoch, row);
    return task_save(execution, &was, row);
}

enum status lifecycle_hold(struct execution *execution, struct slice id, uint64_t epoch,
                           struct task_row *row)
{
    struct task_row was = *row;
    enum status status;

    if (row->status == TASK_RUNNING && row->holder_epoch == epoch) {
        return STATUS_OK;
    }
    status = lifecycle_note_return(execution, row);
    set_running(execution, id, epoch, row);
    return status == STATUS_OK ? task_save(execution, &was, row) : status;
}

/* --- Finishing --- */

/* Decrement blocked_by of the task that @ended blocks, and queue that task if it reaches 0. */
static enum status unblock(struct execution *execution, const struct task_row *ended)
{
    struct task_row was;
    struct task_row row;
    enum status status = join_read_blocked(execution, ended, &was);

    if (status != STATUS_OK || was.blocked_by == 0) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    row = was;
    row.blocked_by--;
    if (row.blocked_by == 0 && row.status == TASK_QUEUED) {
        status = lifecycle_wait(execution, &row);
        if (status != STATUS_OK) {
            return status;
        }
    }
    return task_save(execution, &was, &row);
}

uint64_t lifecycle_retention_ms(const struct task_row *row)
{
    return row->status == TASK_FAILED && row->retention_ms < FAILED_RETENTION_MS
               ? FAILED_RETENTION_MS
               : row->retention_ms;
}

/* Minimum retention of a task that has a session. The session's event streams read the task only
 * after they are notified of its end, so it must still exist then. */
#define FOLLOWED_MS 5000u

static uint64_t kept_ms(const struct execution *execution, const struct task_row *row)
{
    bool is_followed =
        execution->feature_level >= FEATURE_LEVEL_LAST_FRAME && row->session_id.size > 0;

    return is_followed && lifecycle_retention_ms(row) < FOLLOWED_MS ? FOLLOWED_MS
                                                                    : lifecycle_retention_ms(row);
}

bool lifecycle_is_only_followed(const struct execution *execution, const struct task_row *row)
{
    return !task_is_unfinished(row) && row->blocks.size + row->parent.size == 0 &&
           kept_ms(execution, row) > lifecycle_retention_ms(row) &&
           row->ended_at_ms + lifecycle_retention_ms(row) <= execution->now_ms;
}

enum status lifecycle_end(struct execution *execution, enum task_status end,
                          const struct task_row *was, struct task_row *row)
{
    enum status status;

    CHECK(task_is_unfinished(row));
    if (was->cancelled_at_ms != 0 && has_lost_parent(was)) {
        set_parent_ended(row, end == TASK_CANCELLED);
    }
    row->status = end;
    end_suspension(row);
    row->place = PLACE_NONE;
    row->place_number = 0;
    row->is_active = false;
    row->cancelled_at_ms = 0;
    row->ended_at_ms = execution->now_ms;
    row->due_ms = execution->now_ms + kept_ms(execution, row);
    row->was_ended = true;
    status = task_save(execution, was, row);
    if (status == STATUS_OK && row->lane.size > 0) {
        status = advance_lane(execution, row->agent_object_id, row->lane);
    }
    if (status == STATUS_OK && row->blocks.size > 0 && !was->was_ended) {
        status = unblock(execution, row);
    }
    if (status == STATUS_OK && execution->feature_level >= FEATURE_LEVEL_KEPT_PARTS) {
        status = join_release_parts(execution, row->id);
    }
    if (status == STATUS_OK) {
        status = children_note_end(execution, row);
    }
    return status == STATUS_OK && row->children > 0 ? children_release(execution, row) : status;
}

/* --- Requeueing, cancelling and retrying --- */

static uint64_t longest_backoff(const struct execution *execution, const struct task_row *row)
{
    if (row->max_backoff_ms != 0) {
        return row->max_backoff_ms;
    }
    return execution->feature_level >= FEATURE_LEVEL_LONG_BACKOFF &&
                   row->backoff_ms > MAX_BACKOFF_MS
               ? row->backoff_ms
               : MAX_BACKOFF_MS;
}

static uint64_t backoff(const struct execution *execution, const struct task_row *row)
{
    uint64_t longest_ms = longest_backoff(execution, row);
    uint64_t ms = row->backoff_ms;

    for (uint64_t i = 1; i < row->attempt && ms < longest_ms; i++) {
        ms *= 2;
    }
    return earlier(ms, longest_ms);
}

bool lifecycle_is_frozen(const struct execution *execution)
{
    return execution->ns.mode == NAMESPACE_READ_ONLY &&
           execution->feature_level >= FEATURE_LEVEL_READ_ONLY_REPAIR;
}

/* Add the attempt to the history if it counts toward max_attempts or ends in a cancellation. */
static enum status keep_attempt(struct execution *execution, const struct lifecycle_return *how,
                                struct task_row *row)
{
    if (how->is_counted) {
        return attempts_add(execution, row, row->error_type, row->error_message);
    }
    return row->cancelled_at_ms != 0
               ? attempts_add(execution, row, slice_of_string(TASK_ERROR_CANCELLED),
                              slice_of(NULL, 0))
               : STATUS_OK;
}

bool lifecycle_is_suspect(const struct execution *execution, const struct task_row *row)
{
    return execution->feature_level >= FEATURE_LEVEL_SUSPECTS &&
           row->attempt >= row->max_attempts + (row->status == TASK_RUNNING ? 1 : 0);
}

/* A task with a single attempt must not run twice, and no row may exceed LIMIT_TASK_ATTEMPTS. */
static bool has_attempt_left(const struct execution *execution, const struct lifecycle_return *how,
                             const struct task_row *row)
{
    bool gets_another = execution->feature_level >= FEATURE_LEVEL_SUSPECTS &&
                        how->can_be_continued && row->max_attempts > 1 &&
                        row->max_attempts < LIMIT_TASK_ATTEMPTS;

    return row->attempt < row->max_attempts + (gets_another ? 1 : 0);
}

enum status lifecycle_return(struct execution *execution, const struct lifecycle_return *how,
                             const struct task_row *was, struct task_row *row)
{
    uint64_t delay_ms = how->has_delay    ? how->delay_ms
                        : how->is_counted ? backoff(execution, row)
                                          : 0;
    enum status status = keep_attempt(execution, how, row);

    if (status != STATUS_OK) {
        return status;
    }
    if (row->cancelled_at_ms != 0) {
        return lifecycle_end(execution, TASK_CANCELLED, was, row);
    }
    if (how->is_final || (how->is_counted && !has_attempt_left(execution, how, row))) {
        return lifecycle_end(execution, TASK_FAILED, was, row);
    }
    if (!how->is_counted && row->attempt > 0) {
        row->attempt--;
    }
    if (!how->can_be_continued) {
        lifecycle_end_epoch(execution, row);
    }
    row->status = TASK_QUEUED;
    row->run_at_ms = execution->now_ms + delay_ms;
    status = lifecycle_wait(execution, row);
    return status == STATUS_OK ? task_save(execution, was, row) : status;
}

enum status lifecycle_postpone(struct execution *execution, struct task_row *row, uint64_t delay_ms)
{
    struct task_row was = *row;
    enum status status;

    CHECK(row->place == PLACE_READY);
    row->run_at_ms = execution->now_ms + delay_ms;
    status = lifecycle_wait(execution, row);
    return status == STATUS_OK ? task_save(execution, &was, row) : status;
}

static enum status cancel(struct execution *execution, const struct task_row *was,
                          struct task_row *row)
{
    if (row->status == TASK_QUEUED) {
        return lifecycle_end(execution, TASK_CANCELLED, was, row);
    }
    if (row->status != TASK_RUNNING || row->cancelled_at_ms != 0) {
        return STATUS_OK;
    }
    row->cancelled_at_ms = execution->now_ms;
    row->due_ms = execution->now_ms + CANCEL_MS;
    /* Notify watchers of the task, such as the waiting poll of its worker. */
    execution_note_change(execution, RESOURCE_TASK, CHANGE_TOUCH, row->id, row->agent_id,
                          row->user_id);
    return task_save(execution, was, row);
}

enum status lifecycle_cancel(struct execution *execution, struct task_row *row)
{
    struct task_row was = *row;

    return cancel(execution, &was, row);
}

enum status lifecycle_cancel_child(struct execution *execution, struct task_row *row)
{
    struct task_row was = *row;

    CHECK(task_is_active_child(row));
    set_parent_ended(row, true);
    return cancel(execution, &was, row);
}

/* Record a change of the instance that holds the task, so that its pending long poll returns. */
static void note_holder(struct execution *execution, const struct task_row *row)
{
    struct buffer name = BUFFER_EMPTY;

    buffer_append_slice(&name, row->agent_id);
    buffer_append_byte(&name, '/');
    buffer_append_slice(&name, row->holder);
    execution_note_change(execution, RESOURCE_INSTANCE, CHANGE_TOUCH, buffer_slice(&name),
                          row->agent_id, slice_of(NULL, 0));
    buffer_close(&name);
}

enum status lifecycle_erase(struct execution *execution, struct task_row *row)
{
    struct task_row was = *row;
    enum status status = STATUS_OK;

    if (row->status == TASK_RUNNING) {
        note_holder(execution, row);
    }
    if (task_is_unfinished(row)) {
        status = lifecycle_end(execution, TASK_CANCELLED, &was, row);
    }
    was = *row;
    return status == STATUS_OK ? task_save(execution, &was, NULL) : status;
}

/* Take a queued task out of the ready queue because another task blocks it again. Also free its
 * lane slot, which the blocking task may need in order to run. */
static enum status hold_back(struct execution *execution, const struct task_row *was,
                             struct task_row *row)
{
    enum status status;

    row->is_active = false;
    if (row->holder.size > 0) { /* A lost worker must not resume the task without a lane slot. */
        lifecycle_end_epoch(execution, row);
    }
    status = lifecycle_wait(execution, row);
    if (status == STATUS_OK) {
        status = task_save(execution, was, row);
    }
    return status == STATUS_OK && row->lane.size > 0
               ? advance_lane(execution, row->agent_object_id, row->lane)
               : status;
}

enum status lifecycle_block(struct execution *execution, struct task_row *part)
{
    struct task_row was;
    struct task_row row;
    enum status status = join_read_blocked(execution, part, &was);

    if (status != STATUS_OK || was.status == TASK_RUNNING || was.status == TASK_SUCCEEDED) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    part->was_ended = false;
    row = was;
    row.blocked_by++;
    return row.status == TASK_QUEUED ? hold_back(execution, &was, &row)
                                     : task_save(execution, &was, &row);
}

enum status lifecycle_retry(struct execution *execution, struct task_row *row)
{
    struct task_row was = *row;
    enum status status;

    CHECK(row->status == TASK_FAILED || row->status == TASK_CANCELLED);
    row->status = TASK_QUEUED;
    row->attempt = 0;
    lifecycle_end_epoch(execution, row);
    row->ended_at_ms = 0;
    row->run_at_ms = execution->now_ms;
    if (has_lost_parent(row)) {
        set_parent_ended(row, false);
    }
    status = execution->feature_level >= FEATURE_LEVEL_KEPT_PARTS ? lifecycle_block(execution, row)
                                                                  : STATUS_OK;
    if (status == STATUS_OK) {
        status = children_note_retry(execution, row);
    }
    if (status == STATUS_OK) {
        status = lifecycle_wait(execution, row);
    }
    return status == STATUS_OK ? task_save(execution, &was, row) : status;
}

enum status lifecycle_make_due(struct execution *execution, struct task_row *row)
{
    struct task_row was = *row;
    enum status status;

    CHECK(row->status == TASK_QUEUED);
    if (row->run_at_ms <= execution->now_ms) {
        return STATUS_OK;
    }
    row->run_at_ms = execution->now_ms;
    status = lifecycle_wait(execution, row);
    return status == STATUS_OK ? task_save(execution, &was, row) : status;
}

/* --- Timed transitions --- */

static enum status on_due(struct execution *execution, struct task_row *row)
{
    const struct lifecycle_return timed_out = {.is_counted = row->cancelled_at_ms == 0 &&
                                                             !lifecycle_is_frozen(execution)};
    struct task_row was = *row;
    enum status status;

    if (!task_is_unfinished(row)) {
        return join_remove_or_keep(execution, row);
    }
    if (row->status == TASK_QUEUED) {
        status = row->suspended_on.size > 0 ? step_time_out(execution, row, row->suspended_on)
                                            : STATUS_OK;
        if (status == STATUS_OK) {
            status = lifecycle_wait(execution, row);
        }
        return status == STATUS_OK ? task_save(execution, &was, row) : status;
    }
    if (timed_out.is_counted) {
        row->error_type = slice_of_string(TASK_ERROR_TIMEOUT);
        row->error_message = slice_of_string("the attempt took longer than timeout_ms");
    }
    return lifecycle_return(execution, &timed_out, &was, row);
}

enum status lifecycle_on_due(struct execution *execution, uint64_t namespace_id, struct slice id,
                             uint32_t *budget)
{
    struct task_row row;
    enum status status;

    CHECK(namespace_id == execution->ns.id);

    task_spend(budget);
    status = task_read(execution->txn, namespace_id, id, &row);
    if (status == STATUS_NOT_FOUND) {
        return STATUS_OK;
    }
    if (status != STATUS_OK || row.due_ms == 0 || row.due_ms > execution->now_ms) {
        return status; /* The read failed, or the entry in the due queue is stale. */
    }
    return on_due(execution, &row);
}
