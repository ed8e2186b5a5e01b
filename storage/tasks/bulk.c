/* Bulk actions: retry, cancel or purge many tasks of an agent. One operation handles a bounded
 * batch: it walks an index of the agent's tasks in creation order, and returns where to continue.
 *
 * Tasks that changed after the client's max_revision are skipped. But the action itself changes
 * other tasks: cancelling the first task of a lane makes the next one ready. That task must not be
 * skipped, so task_save() keeps its previous revision in revision_before_bulk for the check. */
#include "storage/state/quota_check.h"
#include "storage/tasks/agent.h"
#include "storage/tasks/join.h"
#include "storage/tasks/lifecycle.h"
#include "storage/tasks/operations.h"

static bool is_selected(const struct bulk_operation *given, const struct task_row *row)
{
    struct slice type = given->action == BULK_CANCEL ? row->type : row->error_type;

    return row->status == given->status && task_own_revision(row) <= given->max_revision &&
           (!given->has_type || slice_equals(type, given->type));
}

/* Apply @action to the task and increment *@changed. A purge skips tasks that a parent or a
 * blocked task still needs (join.h). */
static enum status act(struct execution *execution, enum bulk_action action, struct task_row *row,
                       uint64_t *changed)
{
    bool is_needed;
    enum status status;

    if (action != BULK_PURGE) {
        ++*changed;
        return action == BULK_RETRY ? lifecycle_retry(execution, row)
                                    : lifecycle_cancel(execution, row);
    }
    status = join_is_needed(execution, row, &is_needed);
    if (status != STATUS_OK || is_needed) {
        return status;
    }
    ++*changed;
    return task_save(execution, row, NULL);
}

/* Read the first indexed task whose object id is at least @from. STATUS_END if there is none. */
static enum status find_next(struct execution *execution, const struct bulk_operation *given,
                             uint64_t from, struct task_row *row)
{
    /* Succeeded tasks have no status index, so scan all tasks of the agent. */
    unsigned index = given->status == TASK_SUCCEEDED
                         ? TASK_BY_AGENT
                         : TASK_BY_AGENT_STATUS + (unsigned)given->status;
    struct key prefix = key_task_index_prefix(execution->ns.id, index, given->agent_id);
    struct key first = key_task_index(execution->ns.id, index, given->agent_id, from);
    struct slice key;
    struct slice id;
    enum status status = txn_seek(execution->txn, key_slice(&first), key_slice(&prefix), &key, &id);

    if (status == STATUS_OK) {
        status = task_read(execution->txn, execution->ns.id, id, row);
    }
    return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
}

static uint64_t most_changes(const struct execution *execution, enum bulk_action action)
{
    uint64_t room = action == BULK_RETRY ? quota_room_for_tasks(execution) : UINT64_MAX;

    if (room == 0) {
        return 1; /* Retry one task anyway, so that the quota check rejects the request. */
    }
    return room < LIMIT_BULK_CHANGED_TASKS ? room : LIMIT_BULK_CHANGED_TASKS;
}

static enum status take_step(struct execution *execution, const struct bulk_operation *given,
                             struct bulk_row *step)
{
    uint64_t most = most_changes(execution, given->action);
    struct task_row row;
    enum status status = find_next(execution, given, given->from, &row);

    for (unsigned n = 0; status == STATUS_OK; n++) {
        if (n == LIMIT_BULK_EXAMINED_TASKS || step->changed == most) {
            step->next = row.object_id;
            break;
        }
        if (is_selected(given, &row)) {
            status = act(execution, given->action, &row, &step->changed);
        }
        if (status == STATUS_OK) {
            status = find_next(execution, given, row.object_id + 1, &row);
        }
    }
    return status == STATUS_END ? STATUS_OK : status;
}

/* Check that the agent exists and meets the preconditions. Returns false if the caller must
 * stop, with an error in *@status or a rejection in @result. */
static bool find_agent(struct execution *execution, const struct operation *operation,
                       struct slice id, struct operation_result *result, enum status *status)
{
    struct agent_row agent;

    *status = agent_read(execution->txn, execution->ns.id, id, &agent);
    if (*status == STATUS_NOT_FOUND) {
        *status = STATUS_OK;
        result->outcome = OUTCOME_NOT_FOUND;
        return false;
    }
    return *status == STATUS_OK && execution_matches(execution, operation, agent.revision, result);
}

enum status execute_agent_bulk(struct execution *execution, const struct operation *operation,
                               struct operation_result *result)
{
    const struct bulk_operation *given = &operation->bulk;
    struct bulk_row step = {.agent_id = given->agent_id,
                            .action = given->action,
                            .status = given->status,
                            .imported_revision = execution->ns.imported_revision};
    enum status status;

    if (given->from != 0 && given->imported_revision != step.imported_revision) {
        result->outcome = OUTCOME_OLD_CURSOR;
        return STATUS_OK;
    }
    if (!find_agent(execution, operation, given->agent_id, result, &status)) {
        return status;
    }
    execution->in_bulk = true;
    status = take_step(execution, given, &step);
    execution->in_bulk = false;
    buffer_clear(&execution->row);
    bulk_row_encode(&step, &execution->row);
    result->outcome = OUTCOME_OK;
    result->row_kind = ROW_BULK;
    result->row = buffer_slice(&execution->row);
    return status;
}

/* Retry a batch of failed tasks, without a filter or cursor. */
enum status execute_agent_retry(struct execution *execution, const struct operation *operation,
                                struct operation_result *result)
{
    const struct bulk_operation all = {.agent_id = operation->agent.id,
                                       .action = BULK_RETRY,
                                       .status = TASK_FAILED,
                                       .max_revision = UINT64_MAX};
    struct bulk_row step = {0};
    enum status status;

    if (!find_agent(execution, operation, all.agent_id, result, &status)) {
        return status;
    }
    status = take_step(execution, &all, &step);
    buffer_clear(&execution->row);
    retried_row_encode(&(struct retried_row){step.changed, step.next != 0}, &execution->row);
    result->outcome = OUTCOME_OK;
    result->row_kind = ROW_RETRIED;
    result->row = buffer_slice(&execution->row);
    return status;
}
