#include "storage/nouns/fence.h"

#include "storage/nouns/session.h"
#include "storage/schema/old_levels.h"
#include "storage/tasks/epoch.h"
#include "storage/tasks/task.h"

/* Compare @epoch with that of the session @id. A missing session or an empty @id has epoch 0. */
static enum status check_session(struct execution *execution, struct slice id, uint64_t epoch,
                                 struct operation_result *result)
{
    const struct preconditions only_epoch = {.has_epoch = true, .epoch = epoch};
    struct session_object object;
    enum status status;

    if (id.size == 0) {
        (void)preconditions_hold(&only_epoch, 0, 0, result); /* The outcome is in @result. */
        return STATUS_OK;
    }
    status = session_load(execution, id, &object);
    if (status == STATUS_OK) {
        (void)session_meets(&object, &only_epoch, result); /* The outcome is in @result. */
    }
    return status;
}

/* Check the request's epoch against the session of every new task that has one. If no task has a
 * session, the epoch must be 0. */
static enum status check_new_tasks(struct execution *execution, const struct operation *operation,
                                   struct operation_result *result)
{
    const struct tasks_operation *given = &operation->tasks;
    uint64_t epoch = operation->preconditions.epoch;
    struct slice checked = slice_of(NULL, 0);
    enum status status = STATUS_OK;

    for (uint32_t i = 0; i < given->n_tasks && status == STATUS_OK; i++) {
        struct slice id = given->tasks[i].session_id;

        if (id.size > 0 && !slice_equals(id, checked)) {
            checked = id;
            status = check_session(execution, id, epoch, result);
        }
    }
    return checked.size > 0 ? status : check_session(execution, checked, epoch, result);
}

static enum status check_session_of_task(struct execution *execution,
                                         const struct operation *operation,
                                         struct operation_result *result)
{
    struct task_row row;
    enum status status = task_read(execution->txn, execution->ns.id, operation->task.id, &row);

    if (status != STATUS_OK) {
        /* If the task is missing, the operation itself reports that. */
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    return check_session(execution, row.session_id, operation->preconditions.epoch, result);
}

static bool names_task_epoch(enum operation_kind kind)
{
    return kind == OPERATION_TASK_PROGRESS || kind == OPERATION_TASK_COMPLETE ||
           kind == OPERATION_TASK_FAIL || kind == OPERATION_TASK_RELEASE;
}

enum status fence_check(struct execution *execution, const struct operation *operation,
                        struct operation_result *result)
{
    enum status status =
        epoch_check_task(execution->txn, execution->ns.id, execution->numbers_above,
                         &operation->preconditions, result);

    if (status != STATUS_OK || result->outcome == OUTCOME_FENCED ||
        !operation->preconditions.has_epoch || !operation_is_about_tasks(operation->kind) ||
        execution->feature_level < FEATURE_LEVEL_ALL_CONDITIONS) {
        return status;
    }
    return operation->kind == OPERATION_TASKS_CREATE
               ? check_new_tasks(execution, operation, result)
               : check_session_of_task(execution, operation, result);
}

/* The session id of an operation on a session or its events. */
static struct slice session_id_of(const struct operation *operation)
{
    if (operation->kind == OPERATION_EVENTS_APPEND) {
        return operation->append.session_id;
    }
    return operation->kind == OPERATION_EVENTS_DELETE ? operation->trim.session_id
                                                      : operation->session.id;
}

enum status fence_check_skipped(struct execution *execution, const struct operation *operation,
                                struct operation_result *result)
{
    const struct preconditions *given = &operation->preconditions;
    /* A session that was reported as missing is checked as having epoch 0, without reading it.
     * It may belong to another user, and its real epoch must not be revealed. */
    bool is_missing = result->outcome == OUTCOME_NOT_FOUND || result->outcome == OUTCOME_DELETED;

    if (names_task_epoch(operation->kind) && !(is_missing && operation->task.epoch == 0)) {
        const struct preconditions task = {.task_id = operation->task.id,
                                           .task_epoch = operation->task.epoch};

        return epoch_check_task(execution->txn, execution->ns.id, execution->numbers_above, &task,
                                result);
    }
    if (!given->has_epoch || (operation_is_about_tasks(operation->kind) && !is_missing)) {
        return STATUS_OK;
    }
    return check_session(execution, is_missing ? slice_of(NULL, 0) : session_id_of(operation),
                         given->epoch, result);
}
