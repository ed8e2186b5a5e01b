#include "storage/tasks/epoch.h"

#include "storage/schema/tasks/result.h"
#include "storage/tasks/task.h"

/* Derive why a request is fenced from the last error of the failed or requeued task @row.
 * Returns @otherwise unless that error is a lost worker or a timeout. */
static enum fence_reason reason_of_error(const struct task_row *row, enum fence_reason otherwise)
{
    if (slice_equals_string(row->error_type, TASK_ERROR_WORKER_LOST) && row->holder.size > 0) {
        return FENCE_WORKER_LOST;
    }
    return slice_equals_string(row->error_type, TASK_ERROR_TIMEOUT) && row->attempt > 0
               ? FENCE_TIMEOUT
               : otherwise;
}

static enum fence_reason reason_of(const struct task_row *row, uint64_t given,
                                   uint64_t numbers_above)
{
    if (row == NULL) {
        return FENCE_NO_TASK;
    }
    if (given != 0 && given <= numbers_above) {
        return FENCE_RESTORED;
    }
    if (given > row->epoch) {
        return FENCE_UNKNOWN_EPOCH;
    }
    if (given != row->epoch && row->holder.size > 0) {
        return FENCE_TAKEN_OVER;
    }
    if (row->status == TASK_SUCCEEDED || row->status == TASK_CANCELLED) {
        return row->status == TASK_SUCCEEDED ? FENCE_SUCCEEDED : FENCE_CANCELLED;
    }
    return reason_of_error(row, row->status == TASK_FAILED ? FENCE_FAILED : FENCE_REQUEUED);
}

bool epoch_is_current(const struct task_row *row, uint64_t given, uint64_t numbers_above,
                      struct operation_result *result)
{
    uint64_t current = row != NULL && row->epoch > numbers_above ? row->epoch : 0;

    if (row != NULL && task_is_unfinished(row) && current == given) {
        return true;
    }
    result->outcome = OUTCOME_FENCED;
    result->number = current;
    result->text = slice_of_string(fence_reason_name(reason_of(row, given, numbers_above)));
    return false;
}

enum status epoch_check_task(struct txn *txn, uint64_t namespace_id, uint64_t numbers_above,
                             const struct preconditions *preconditions,
                             struct operation_result *result)
{
    struct task_row row;
    enum status status;

    if (preconditions->task_id.size == 0) {
        return STATUS_OK;
    }
    status = task_read(txn, namespace_id, preconditions->task_id, &row);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return status;
    }
    /* The outcome is reported in @result. */
    (void)epoch_is_current(status == STATUS_OK ? &row : NULL, preconditions->task_epoch,
                           numbers_above, result);
    return STATUS_OK;
}
