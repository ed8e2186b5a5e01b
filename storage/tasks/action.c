/* Operations on one task: complete, fail, release, progress, cancel and retry.
 *
 * A worker's request is checked against the task's epoch, not against the worker's lease. So a
 * worker whose lease has expired can still end its task, unless the epoch has changed since, for
 * example because another worker has taken the task. */
#include "storage/tasks/action.h"

#include "base/core/mutation.h"
#include "storage/schema/old_levels.h"
#include "storage/schema/tasks/result.h"
#include "storage/tasks/attempts.h"
#include "storage/tasks/epoch.h"
#include "storage/tasks/lifecycle.h"
#include "storage/tasks/operations.h"

bool action_find(struct execution *execution, const struct operation *operation,
                 struct task_row *row, struct operation_result *result, enum status *status)
{
    *status = task_read(execution->txn, execution->ns.id, operation->task.id, row);
    if (*status == STATUS_NOT_FOUND) {
        *status = STATUS_OK;
        result->outcome = OUTCOME_NOT_FOUND;
        return false;
    }
    return *status == STATUS_OK &&
           preconditions_match(&operation->preconditions, row->revision, result);
}

void action_answer(struct execution *execution, const struct task_row *row,
                   struct operation_result *result)
{
    buffer_clear(&execution->row);
    task_row_encode(row, &execution->row);
    result->outcome = OUTCOME_OK;
    result->row_kind = ROW_TASK;
    result->row = buffer_slice(&execution->row);
}

bool action_is_by_holder(const struct execution *execution, const struct task_operation *given,
                         const struct task_row *row, struct operation_result *result)
{
    if (!epoch_is_current(row, given->epoch, execution->numbers_above, result)) {
        return false;
    }
    /* Epoch 0 identifies no holder: after a restore, the epoch of every older task counts as 0. */
    if (row->holder.size > 0 && given->epoch != 0) {
        return true;
    }
    result->outcome = OUTCOME_FENCED;
    result->number = given->epoch;
    result->text = slice_of_string(fence_reason_name(FENCE_NO_HOLDER));
    return false;
}

/* True if @given has the current epoch of an unfinished task. Otherwise sets OUTCOME_FENCED. */
static bool is_current(const struct execution *execution, const struct task_operation *given,
                       const struct task_row *row, struct operation_result *result)
{
    if (MUTATION(task_epoch_ignored) && task_is_unfinished(row)) {
        return true;
    }
    if (row->steps > 0 && task_has_started(row)) {
        /* Only the holder of a started task with steps may complete, fail or release it, or report
         * progress. If another client ended the task, the remaining steps would be skipped. */
        return action_is_by_holder(execution, given, row, result);
    }
    return epoch_is_current(row, given->epoch, execution->numbers_above, result);
}

/* True if @given repeats the completion of a succeeded task, so that it succeeds without effect.
 * False inside a transaction: there the repeat must be rejected, or the transaction's other
 * operations would be applied twice. */
static bool is_repeated(const struct execution *execution, const struct task_operation *given,
                        const struct task_row *row)
{
    return !execution->in_transaction && row->status == TASK_SUCCEEDED &&
           execution_current_epoch(execution, row->epoch) == given->epoch;
}

enum status lifecycle_complete(struct execution *execution, const struct task_operation *given,
                               struct task_row *row, struct operation_result *result)
{
    struct task_row was = *row;
    enum status status;

    if (is_repeated(execution, given, row) || !is_current(execution, given, row, result)) {
        return STATUS_OK;
    }
    status = lifecycle_note_return(execution, row);
    if (status == STATUS_OK) {
        status = task_write_text(execution->txn, row, TASK_RESULT, given->value);
    }
    return status == STATUS_OK ? lifecycle_end(execution, TASK_SUCCEEDED, &was, row) : status;
}

enum status execute_task_complete(struct execution *execution, const struct operation *operation,
                                  struct operation_result *result)
{
    struct task_row row;
    enum status status;

    if (!action_find(execution, operation, &row, result, &status)) {
        return status;
    }
    status = lifecycle_complete(execution, &operation->task, &row, result);
    if (result->outcome != OUTCOME_FENCED) {
        action_answer(execution, &row, result);
    }
    return status;
}

static enum status give_back(struct execution *execution, const struct operation *operation,
                             const struct lifecycle_return *how, struct operation_result *result)
{
    const struct task_operation *given = &operation->task;
    struct task_row was;
    struct task_row row;
    enum status status;

    if (!action_find(execution, operation, &was, result, &status) ||
        !is_current(execution, &operation->task, &was, result)) {
        return status;
    }
    row = was;
    status = lifecycle_note_return(execution, &row);
    if (status != STATUS_OK) {
        return status;
    }
    if (given->error_type.size > 0 || given->error_message.size > 0 ||
        (how->is_counted && execution->feature_level >= FEATURE_LEVEL_ATTEMPT_ERRORS)) {
        row.error_type = given->error_type;
        row.error_message = given->error_message;
    }
    status = lifecycle_return(execution, how, &was, &row);
    /* Update the metric of tasks that wait for an outage to end. Ended tasks do not count. */
    if (row.status == TASK_QUEUED && slice_equals_string(row.error_type, TASK_ERROR_OUTAGE)) {
        execution->outage_waits++;
    }
    action_answer(execution, &row, result);
    return status;
}

enum status execute_task_fail(struct execution *execution, const struct operation *operation,
                              struct operation_result *result)
{
    const struct lifecycle_return how = {
        .is_counted = true,
        .is_final = operation->task.is_final,
        .has_delay = operation->task.has_delay,
        .delay_ms = operation->task.delay_ms,
    };

    return give_back(execution, operation, &how, result);
}

enum status execute_task_release(struct execution *execution, const struct operation *operation,
                                 struct operation_result *result)
{
    const struct lifecycle_return how = {.has_delay = operation->task.has_delay,
                                         .delay_ms = operation->task.delay_ms};

    return give_back(execution, operation, &how, result);
}

enum status execute_task_progress(struct execution *execution, const struct operation *operation,
                                  struct operation_result *result)
{
    struct task_row was;
    struct task_row row;
    enum status status;

    if (!action_find(execution, operation, &was, result, &status) ||
        !is_current(execution, &operation->task, &was, result)) {
        return status;
    }
    row = was;
    status = task_write_text(execution->txn, &row, TASK_PROGRESS, operation->task.value);
    if (status == STATUS_OK) {
        status = task_save(execution, &was, &row);
    }
    action_answer(execution, &row, result);
    return status;
}

enum status execute_task_cancel(struct execution *execution, const struct operation *operation,
                                struct operation_result *result)
{
    struct task_row row;
    enum status status;

    if (!action_find(execution, operation, &row, result, &status)) {
        return status;
    }
    status = lifecycle_cancel(execution, &row);
    action_answer(execution, &row, result);
    return status;
}

/* A task commits its effects at most once, so a cancelled task that has committed them is left
 * unchanged, like one that has succeeded. */
static enum status retry(struct execution *execution, struct task_row *row)
{
    bool has_committed = false;
    enum status status = STATUS_OK;

    if (execution->feature_level >= FEATURE_LEVEL_EFFECTS_ONCE && row->status == TASK_CANCELLED) {
        status = attempts_have_error(execution->txn, row, TASK_ERROR_EFFECTS_KEPT, &has_committed);
    }
    return status == STATUS_OK && !has_committed ? lifecycle_retry(execution, row) : status;
}

enum status execute_task_retry(struct execution *execution, const struct operation *operation,
                               struct operation_result *result)
{
    struct task_row row;
    enum status status;

    if (!action_find(execution, operation, &row, result, &status)) {
        return status;
    }
    if (row.status == TASK_FAILED || row.status == TASK_CANCELLED) {
        status = retry(execution, &row);
    } else if (row.status == TASK_QUEUED && operation->task.is_now) {
        status = lifecycle_make_due(execution, &row);
    }
    action_answer(execution, &row, result);
    return status;
}
