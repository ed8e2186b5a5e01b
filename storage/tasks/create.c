/* Creates the tasks of a request atomically, in two passes:
 *
 * 1. Write each task without queueing it. If its id exists, the existing task is returned, unless
 *    it belongs to another agent or user. A task in another user's session is rejected. If its lane
 *    is busy, the new task may be rejected, or may replace the contents of a waiting task.
 * 2. Queue the tasks once all exist, so that a task blocked by later ones does not start. If no
 *    new task has "blocks", pass 1 queues them directly, which saves a write.
 *
 * If any task is rejected, the state machine rolls back all writes. */
#include "base/core/check.h"
#include "base/core/mutation.h"
#include "storage/schema/feature.h"
#include "storage/schema/old_levels.h"
#include "storage/schema/tasks/new_task.h"
#include "storage/schema/tasks/result.h"
#include "storage/state/expiry.h"
#include "storage/state/item_session.h"
#include "storage/tasks/agent.h"
#include "storage/tasks/lifecycle.h"
#include "storage/tasks/operations.h"
#include "storage/tasks/run_id.h"
#include "storage/tasks/session_tasks.h"
#include "storage/tasks/steps/children.h"

struct creation {
    struct execution *execution;
    struct operation_result *result;
    uint64_t first_object_id; /* Tasks created by this request have at least this object id. */
    uint32_t nth;             /* Index of the task being created. */
    uint32_t n_created;
    bool has_blockers; /* One of the new tasks blocks another. */
    bool is_scheduled; /* The task is a schedule's run. */
    /* The parent of the most recent consecutive new tasks, and their number. save_parent() adds
     * them to the parent's row in one write. */
    struct slice parent;
    uint32_t n_children;
};

static void refuse_busy(struct operation_result *result, struct slice id)
{
    result->outcome = OUTCOME_BUSY;
    result->text = id;
}

static uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static uint64_t first_time(const struct execution *execution, const struct new_task *given)
{
    return later(execution->now_ms + given->delay_ms, given->run_at_ms);
}

/* --- Applying when_busy to a lane that has unfinished tasks --- */

/* Set *@id to the lane's last active or last waiting task, depending on @is_active. Leaves *@id
 * unchanged if there is none. */
static enum status find_last(struct execution *execution, uint64_t agent, struct slice lane,
                             bool is_active, struct slice *id)
{
    struct key prefix = key_lane_task_prefix(agent, lane, is_active);
    struct key end = key_lane_task(agent, lane, is_active, UINT64_MAX);
    struct cursor *cursor;
    struct slice found;
    struct slice last;
    enum status status = cursor_open(execution->txn, &cursor);

    if (status != STATUS_OK) {
        return status;
    }
    status = cursor_seek_before(cursor, key_slice(&end), &found, &last);
    if (status == STATUS_OK && slice_starts_with(found, key_slice(&prefix))) {
        *id = last;
    }
    cursor_close(cursor);
    return status == STATUS_END ? STATUS_OK : status;
}

/* True if @row is not in @lane of @agent. This can happen with lane_row.newest, which is only a
 * task id: after that task is removed, an unrelated task may reuse the id. */
static bool is_elsewhere(const struct execution *execution, const struct task_row *row,
                         uint64_t agent, struct slice lane)
{
    return execution->feature_level >= FEATURE_LEVEL_LANE_NEWEST &&
           (row->agent_object_id != agent || !slice_equals(row->lane, lane));
}

/* Set *@newest to the id of the lane's newest unfinished task. On entry, it is lane_row.newest.
 * If that task has ended, use the lane's last waiting task, or else its last active one. This
 * fallback misses delayed or blocked tasks that are not active. */
static enum status find_newest(struct execution *execution, uint64_t agent, struct slice lane,
                               struct slice *newest)
{
    struct task_row row;
    enum status status = task_read(execution->txn, execution->ns.id, *newest, &row);

    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return status;
    }
    if (status == STATUS_OK && task_is_unfinished(&row) &&
        !is_elsewhere(execution, &row, agent, lane)) {
        return STATUS_OK;
    }
    status = find_last(execution, agent, lane, true, newest);
    return status == STATUS_OK ? find_last(execution, agent, lane, false, newest) : status;
}

/* True if when_busy treats @row as started, and so never replaces its payload. This includes a
 * task that has steps, signals or children, because the new payload would inherit them. */
static bool counts_as_started(const struct execution *execution, const struct task_row *row)
{
    return execution->feature_level >= FEATURE_LEVEL_EVER_STARTED
               ? task_has_started(row) || row->steps > 0 || row->is_parent
               : row->attempt > 0;
}

/* Cancel the tasks of @lane that have started. */
static enum status interrupt(struct execution *execution, uint64_t agent, struct slice lane)
{
    struct key prefix = key_lane_task_prefix(agent, lane, true);
    struct task_row rows[LIMIT_LANE_PARALLEL];
    struct cursor *cursor;
    struct slice found;
    struct slice id;
    unsigned n = 0;
    enum status status = cursor_open(execution->txn, &cursor);

    if (status != STATUS_OK) {
        return status;
    }
    status = cursor_seek(cursor, key_slice(&prefix), &found, &id);
    while (status == STATUS_OK && n < LIMIT_LANE_PARALLEL &&
           slice_starts_with(found, key_slice(&prefix))) {
        status = task_read(execution->txn, execution->ns.id, id, &rows[n]);
        if (status == STATUS_OK) {
            n += counts_as_started(execution, &rows[n]) ? 1 : 0;
            status = cursor_next(cursor, &found, &id);
        }
    }
    cursor_close(cursor);
    status = status == STATUS_END ? STATUS_OK : status;
    for (unsigned i = 0; i < n && status == STATUS_OK; i++) {
        /* @rows stay current: a cancellation may activate a waiting task, but @rows holds only
         * tasks that are already active. */
        status = lifecycle_cancel(execution, &rows[i]);
    }
    return status;
}

static bool mixes_users(const struct execution *execution, const struct task_row *row,
                        const struct new_task *given)
{
    if (MUTATION(replace_mixes_users)) {
        return false;
    }
    return execution->feature_level >= FEATURE_LEVEL_USER_RULES &&
           users_differ(row->user_id, given->user_id);
}

/* True if the new task @given may replace the contents of @row. If @given blocks a task, @row must
 * block the same one; otherwise that task would not wait for the work of @given. */
static bool can_stand_in(const struct execution *execution, const struct task_row *row,
                         const struct new_task *given)
{
    return row->status == TASK_QUEUED && !counts_as_started(execution, row) &&
           slice_equals(row->type, given->type) && !mixes_users(execution, row, given) &&
           (execution->feature_level < FEATURE_LEVEL_WHOLE_REPLACE || given->blocks.size == 0 ||
            slice_equals(row->blocks, given->blocks));
}

/* Overwrite @row with the settings of @given, and clear its error, progress and attempts. */
static enum status take_description(struct execution *execution, const struct new_task *given,
                                    struct task_row *row)
{
    enum status status;

    row->error_type = slice_of(NULL, 0);
    row->error_message = slice_of(NULL, 0);
    /* Must precede new_task_copy(), because it reads the old priority. */
    lifecycle_set_priority(row, given->priority);
    new_task_copy(given, TASK_IS_REPLACED, row);
    /* Change the epoch, so that the last holder cannot complete the task with a result for the
     * old payload. */
    if (row->holder.size > 0) {
        lifecycle_end_epoch(execution, row);
    }
    status = task_write_text(execution->txn, row, TASK_PROGRESS, slice_of(NULL, 0));
    return status == STATUS_OK
               ? task_write_text(execution->txn, row, TASK_ATTEMPTS, slice_of(NULL, 0))
               : status;
}

/* Set *@id to the task that @given may replace, or to an empty slice. On entry, it is the lane's
 * newest task. A schedule's run looks past that task, or two schedules in one lane would take turns
 * at being the newest, and their tasks would pile up. */
static enum status find_replaceable(const struct creation *creation, const struct new_task *given,
                                    struct slice *id)
{
    const struct execution *execution = creation->execution;

    if (execution->feature_level < FEATURE_LEVEL_SCHEDULE_LANES) {
        return STATUS_OK;
    }
    if (creation->is_scheduled) {
        return run_id_find_previous(execution->txn, execution->ns.id, given->id, id);
    }
    if (run_id_matches(*id)) {
        *id = slice_of(NULL, 0);
    }
    return STATUS_OK;
}

/* Replace the contents of the task @id with those of @given, if can_stand_in() allows. */
static enum status replace(struct execution *execution, uint64_t agent, struct slice id,
                           const struct new_task *given, bool *replaced)
{
    struct task_row was;
    struct task_row row;
    enum status status = task_read(execution->txn, execution->ns.id, id, &was);

    if (status == STATUS_NOT_FOUND) {
        return STATUS_OK;
    }
    *replaced = status == STATUS_OK && can_stand_in(execution, &was, given) &&
                !is_elsewhere(execution, &was, agent, given->lane);
    if (!*replaced) {
        return status;
    }
    row = was;
    status = task_write_text(execution->txn, &row, TASK_PAYLOAD, given->payload);
    if (status == STATUS_OK && execution->feature_level >= FEATURE_LEVEL_WHOLE_REPLACE) {
        status = take_description(execution, given, &row);
    }
    if (status == STATUS_OK && row.run_at_ms > execution->now_ms) {
        row.run_at_ms = first_time(execution, given);
        status = lifecycle_wait(execution, &row);
    }
    return status == STATUS_OK ? task_save(execution, &was, &row) : status;
}

/* Apply when_busy if the lane has unfinished tasks. May reject the new task, or set @stand_in to
 * the id of an existing task that has received its contents. */
static enum status meet_lane(struct creation *creation, uint64_t agent,
                             const struct new_task *given, struct slice *stand_in)
{
    struct execution *execution = creation->execution;
    bool replaced = false;
    struct lane_row lane;
    struct slice target;
    enum status status;

    if (given->lane.size == 0 || given->when_busy == WHEN_BUSY_QUEUE) {
        return STATUS_OK;
    }
    status = lane_read(execution->txn, agent, given->lane, &lane);
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    if (given->when_busy == WHEN_BUSY_INTERRUPT) {
        status = interrupt(execution, agent, given->lane);
    }
    if (status == STATUS_OK) {
        status = find_newest(execution, agent, given->lane, &lane.newest);
    }
    if (given->when_busy == WHEN_BUSY_REJECT) {
        refuse_busy(creation->result, lane.newest);
        return status;
    }
    target = lane.newest;
    if (status == STATUS_OK) {
        status = find_replaceable(creation, given, &target);
    }
    if (status == STATUS_OK && target.size > 0) {
        status = replace(execution, agent, target, given, &replaced);
    }
    *stand_in = replaced ? target : slice_of(NULL, 0);
    return status;
}

/* --- Creating one task --- */

static void refuse_unknown(struct creation *creation, const char *name)
{
    struct buffer *field = &creation->execution->row;

    buffer_clear(field);
    buffer_append_format(field, "/tasks/%u/%s", creation->nth, name);
    creation->result->outcome = OUTCOME_INVALID_FIELD;
    creation->result->text = buffer_slice(field);
}

/* Increment blocked_by of the task named in given->blocks. That task must have been created
 * earlier in this request or still be blocked; otherwise it may have started, and the request is
 * rejected. */
static enum status block(struct creation *creation, const struct new_task *given)
{
    struct execution *execution = creation->execution;
    struct task_row was;
    struct task_row row;
    enum status status;

    if (given->blocks.size == 0) {
        return STATUS_OK;
    }
    status = task_read(execution->txn, execution->ns.id, given->blocks, &was);
    if (status == STATUS_NOT_FOUND) {
        refuse_unknown(creation, "blocks");
        return STATUS_OK;
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (was.status != TASK_QUEUED ||
        (was.blocked_by == 0 && was.object_id < creation->first_object_id)) {
        refuse_busy(creation->result, given->blocks);
        creation->result->number = BUSY_BLOCKED;
        return STATUS_OK;
    }
    row = was;
    row.blocked_by++;
    return task_save(execution, &was, &row);
}

static enum status save_parent(struct creation *creation)
{
    struct execution *execution = creation->execution;
    struct task_row was;
    struct task_row row;
    enum status status;

    if (creation->n_children == 0) {
        return STATUS_OK;
    }
    status = task_read(execution->txn, execution->ns.id, creation->parent, &was);
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
    }
    row = was;
    for (; creation->n_children > 0; creation->n_children--) {
        children_count(&row, true);
    }
    return task_save(execution, &was, &row);
}

/* Count @given as a child in @creation. Rejects the request if the parent is missing or
 * finished. */
static enum status add_child(struct creation *creation, const struct new_task *given)
{
    struct execution *execution = creation->execution;
    struct task_row parent;
    enum status status;

    if (creation->n_children == 0) {
        status = task_read(execution->txn, execution->ns.id, given->parent, &parent);
        if (status == STATUS_NOT_FOUND) {
            refuse_unknown(creation, "parent");
            return STATUS_OK;
        }
        if (status != STATUS_OK) {
            return status;
        }
        if (!task_is_unfinished(&parent)) {
            creation->result->outcome = OUTCOME_TASK_FINISHED;
            return STATUS_OK;
        }
    }
    creation->parent = given->parent;
    creation->n_children++;
    return STATUS_OK;
}

static enum status make(struct creation *creation, const struct agent_row *agent,
                        const struct new_task *given)
{
    struct execution *execution = creation->execution;
    struct task_row row = {
        .object_id = txn_state(execution->txn)->next_object_id++,
        .agent_object_id = agent->object_id,
        .status = TASK_QUEUED,
        .run_at_ms = first_time(execution, given),
        .created_at_ms = execution->now_ms,
    };
    enum status status = task_write_text(execution->txn, &row, TASK_PAYLOAD, given->payload);

    new_task_copy(given, 0, &row);
    creation->n_created++;
    if (status == STATUS_OK && !creation->has_blockers) {
        status = lifecycle_wait(execution, &row);
    }
    return status == STATUS_OK ? task_save(execution, NULL, &row) : status;
}

/* True if @given cannot be a repetition of the task @known, which has the same id. Payloads are not
 * compared, because they often contain a time. */
static bool has_other_owner(const struct execution *execution, const struct task_row *known,
                            const struct new_task *given)
{
    return execution->feature_level >= FEATURE_LEVEL_OWNER_CHECK &&
           (!slice_equals(known->agent_id, given->agent_id) ||
            users_differ(known->user_id, given->user_id));
}

/* Reject @given if it names another user than its session has. A child, a schedule's run and a task
 * whose user has an active one in the session continue work that may be older than the session's
 * transfer, and are accepted. */
static enum status meet_session(struct creation *creation, const struct new_task *given)
{
    struct execution *execution = creation->execution;
    struct session_row session;
    bool has_active;
    enum status status;

    if (execution->feature_level < FEATURE_LEVEL_USER_RULES || given->session_id.size == 0 ||
        given->user_id.size == 0 || given->parent.size > 0 || creation->is_scheduled) {
        return STATUS_OK;
    }
    if (MUTATION(task_user_ignored)) {
        return STATUS_OK;
    }
    status = session_row_read(execution->txn, execution->ns.id, given->session_id, &session);
    if (status != STATUS_OK || !users_differ(session.user_id, given->user_id) ||
        expiry_has_passed(session.expires_at_ms, execution->now_ms)) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    status = session_tasks_has_active(execution, given->session_id, given->user_id, &has_active);
    if (status == STATUS_OK && !has_active) {
        creation->result->outcome = OUTCOME_OWNER_DIFFERS;
        creation->result->number = OWNER_DIFFERS_SESSION;
        creation->result->text = given->session_id;
    }
    return status;
}

/* Create one task, and set *@id to the id of the new, existing or replaced task. */
static enum status create(struct creation *creation, const struct new_task *given, struct slice *id)
{
    struct execution *execution = creation->execution;
    struct slice stand_in = slice_of(NULL, 0);
    struct agent_row agent;
    struct task_row known;
    enum status status = task_read(execution->txn, execution->ns.id, given->id, &known);

    *id = given->id;
    if (status == STATUS_OK && lifecycle_is_only_followed(execution, &known)) {
        /* The old task is past its retention, so its id can be reused. */
        status = task_save(execution, &known, NULL);
        status = status == STATUS_OK ? STATUS_NOT_FOUND : status;
    }
    if (status == STATUS_OK && has_other_owner(execution, &known, given)) {
        creation->result->outcome = OUTCOME_OWNER_DIFFERS;
        creation->result->text = given->id;
    }
    if (status != STATUS_NOT_FOUND) {
        return status;
    }
    status = meet_session(creation, given);
    if (status != STATUS_OK || result_is_refusal(creation->result)) {
        return status;
    }
    status = agent_ensure(execution, given->agent_id, &agent);
    if (status == STATUS_OK) {
        status = meet_lane(creation, agent.object_id, given, &stand_in);
    }
    if (status != STATUS_OK || result_is_refusal(creation->result)) {
        return status;
    }
    if (stand_in.size > 0) {
        *id = stand_in;
        return STATUS_OK;
    }
    status = given->parent.size > 0 ? add_child(creation, given) : block(creation, given);
    return status == STATUS_OK && !result_is_refusal(creation->result)
               ? make(creation, &agent, given)
               : status;
}

enum status lifecycle_create_scheduled(struct execution *execution, const struct new_task *given)
{
    /* The result is ignored: if the lane is busy or the id is taken, the task is not created. */
    struct operation_result refusal = {0};
    struct creation creation = {
        .execution = execution,
        .result = &refusal,
        .is_scheduled = true,
        .first_object_id = txn_state(execution->txn)->next_object_id,
    };
    struct slice id;

    return create(&creation, given, &id);
}

/* --- Executing a request to create tasks --- */

/* Pass 2: queue a new task if pass 1 did not. Appends the task, new or not, to the result. */
static enum status begin(const struct creation *creation, struct slice id)
{
    struct execution *execution = creation->execution;
    struct created_task created;
    struct task_row was;
    enum status status = task_read(execution->txn, execution->ns.id, id, &was);

    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
    }
    created.row = was;
    created.is_duplicate = was.object_id < creation->first_object_id;
    if (creation->has_blockers && !created.is_duplicate) {
        status = lifecycle_wait(execution, &created.row);
        if (status == STATUS_OK) {
            status = task_save(execution, &was, &created.row);
        }
    }
    created_add(&execution->row, &created);
    return status;
}

enum status execute_tasks_create(struct execution *execution, const struct operation *operation,
                                 struct operation_result *result)
{
    const struct tasks_operation *given = &operation->tasks;
    struct creation creation = {
        .execution = execution,
        .result = result,
        .first_object_id = txn_state(execution->txn)->next_object_id,
    };
    struct slice ids[LIMIT_CREATED_TASKS];
    enum status status = STATUS_OK;

    CHECK(given->n_tasks <= LIMIT_CREATED_TASKS);

    if (!preconditions_match(&operation->preconditions, 0, result)) {
        return STATUS_OK;
    }
    for (uint32_t i = 0; i < given->n_tasks; i++) {
        creation.has_blockers = creation.has_blockers || given->tasks[i].blocks.size > 0;
    }
    for (uint32_t i = 0; i < given->n_tasks && status == STATUS_OK; i++) {
        creation.nth = i;
        if (!slice_equals(given->tasks[i].parent, creation.parent)) {
            status = save_parent(&creation);
        }
        if (status == STATUS_OK) {
            status = create(&creation, &given->tasks[i], &ids[i]);
        }
        if (status == STATUS_OK && result_is_refusal(result)) {
            return STATUS_OK;
        }
    }
    if (status == STATUS_OK) {
        status = save_parent(&creation);
    }
    buffer_clear(&execution->row);
    for (uint32_t i = 0; i < given->n_tasks && status == STATUS_OK; i++) {
        status = begin(&creation, ids[i]);
    }
    result->outcome = creation.n_created > 0 ? OUTCOME_CREATED : OUTCOME_OK;
    result->row_kind = ROW_TASKS;
    result->row = buffer_slice(&execution->row);
    return status;
}
