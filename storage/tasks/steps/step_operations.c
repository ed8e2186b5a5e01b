/* The operations that store a step, suspend a task, and send a signal. Each does all its checks
 * before it writes: a transaction may continue after a rejected signal, without a rollback. */
#include "storage/tasks/action.h"
#include "storage/tasks/lifecycle.h"
#include "storage/tasks/operations.h"
#include "storage/tasks/steps/step.h"

static enum status refuse(struct operation_result *result, enum outcome outcome)
{
    result->outcome = outcome;
    return STATUS_OK;
}

static void answer_created(struct execution *execution, struct step_row step,
                           struct operation_result *result)
{
    step.value = slice_of(NULL, 0);
    buffer_clear(&execution->row);
    step_row_encode(&step, &execution->row);
    result->outcome = OUTCOME_CREATED;
    result->row_kind = ROW_STEP;
    result->row = buffer_slice(&execution->row);
}

static struct step_row ended_record(const struct execution *execution, enum step_kind kind,
                                    const struct task_operation *given)
{
    return (struct step_row){.kind = kind,
                             .status = STEP_DONE,
                             .name = given->name,
                             .value = given->value,
                             .created_at_ms = execution->now_ms,
                             .ended_at_ms = execution->now_ms};
}

/* Add @step, and reset the task's attempt number to 1. Thus max_attempts and the backoff count
 * only the attempts since the last new step or wait. */
static enum status add_progress(struct execution *execution, struct task_row *task,
                                struct step_row *step)
{
    if (task->attempt > 1) {
        task->attempt = 1;
    }
    return step_add(execution, task, step);
}

enum status execute_task_step(struct execution *execution, const struct operation *operation,
                              struct operation_result *result)
{
    const struct task_operation *given = &operation->task;
    struct step_row step = ended_record(execution, STEP_KIND_STEP, given);
    struct task_row was;
    struct task_row task;
    enum status status;

    if (!action_find(execution, operation, &was, result, &status) ||
        !action_is_by_holder(execution, given, &was, result)) {
        return status;
    }
    status = step_read(execution->txn, &was, STEP_KIND_STEP, given->name, &step);
    if (status != STATUS_NOT_FOUND) {
        execution->work_bytes += step.value.size;
        return status == STATUS_OK ? refuse(result, OUTCOME_STEP_EXISTS) : status;
    }
    if (given->has_error) {
        step.status = STEP_FAILED;
        step.error_type = given->error_type;
        step.error_message = given->error_message;
    }
    if (!step_fits(execution, &was, &step)) {
        return refuse(result, OUTCOME_STEPS_FULL);
    }
    task = was;
    status = add_progress(execution, &task, &step);
    answer_created(execution, step, result);
    return status == STATUS_OK ? task_save(execution, &was, &task) : status;
}

/* Release the task from its worker, and suspend it on @wait. If the wait has already ended, or
 * the awaited children have finished, the task becomes due immediately, so no wakeup is lost. */
static enum status release_for(struct execution *execution, const struct step_row *wait,
                               bool waits_for_children, const struct task_row *was,
                               struct task_row *task)
{
    struct lifecycle_return how = {.has_delay = true};
    enum status status = lifecycle_note_return(execution, task);

    if (status == STATUS_OK && step_is_overdue(wait, execution->now_ms)) {
        status = step_time_out(execution, task, wait->name);
    } else if (wait->status == STEP_WAITING && (!waits_for_children || task->children > 0)) {
        task->waits_for_children = waits_for_children;
        task->suspended_on = wait->name;
        how.delay_ms = wait->until_ms - execution->now_ms;
    }
    return status == STATUS_OK ? lifecycle_return(execution, &how, was, task) : status;
}

enum status execute_task_suspend(struct execution *execution, const struct operation *operation,
                                 struct operation_result *result)
{
    const struct task_operation *given = &operation->task;
    struct step_row wait = {.kind = STEP_KIND_WAIT,
                            .status = STEP_WAITING,
                            .name = given->name,
                            .until_ms = execution->now_ms + given->delay_ms,
                            .created_at_ms = execution->now_ms};
    struct task_row was;
    struct task_row task;
    enum status status;

    if (!action_find(execution, operation, &was, result, &status) ||
        !action_is_by_holder(execution, given, &was, result)) {
        return status;
    }
    task = was;
    status = step_read(execution->txn, &was, STEP_KIND_WAIT, given->name, &wait);
    if (status == STATUS_NOT_FOUND) {
        if (!step_fits(execution, &was, &wait)) {
            return refuse(result, OUTCOME_STEPS_FULL);
        }
        status = add_progress(execution, &task, &wait);
    }
    if (status == STATUS_OK) {
        status = release_for(execution, &wait, given->waits_for_children, &was, &task);
    }
    action_answer(execution, &task, result);
    return status;
}

/* Store the signal in @wait, or set a rejection in @result. */
static enum status store_signal(struct execution *execution, const struct task_operation *given,
                                struct task_row *task, struct step_row *wait,
                                struct operation_result *result)
{
    enum status status = step_read(execution->txn, task, STEP_KIND_WAIT, given->name, wait);

    if (status == STATUS_NOT_FOUND) {
        *wait = ended_record(execution, STEP_KIND_WAIT, given);
        return step_fits(execution, task, wait) ? step_add(execution, task, wait)
                                                : refuse(result, OUTCOME_STEPS_FULL);
    }
    if (status != STATUS_OK) {
        return status;
    }
    execution->work_bytes += wait->value.size;
    if (wait->status == STEP_DONE) {
        return refuse(result, OUTCOME_SIGNAL_EXISTS);
    }
    if (wait->status == STEP_TIMED_OUT || step_is_overdue(wait, execution->now_ms)) {
        return refuse(result, OUTCOME_WAIT_EXPIRED);
    }
    return step_signal(execution, task, wait, given->value);
}

enum status execute_task_signal(struct execution *execution, const struct operation *operation,
                                struct operation_result *result)
{
    struct step_row wait;
    struct task_row was;
    struct task_row task;
    enum status status;

    if (!action_find(execution, operation, &was, result, &status)) {
        return status;
    }
    if (!task_is_unfinished(&was)) {
        return refuse(result, OUTCOME_TASK_FINISHED);
    }
    task = was;
    status = store_signal(execution, &operation->task, &task, &wait, result);
    if (status != STATUS_OK || result_is_refusal(result)) {
        return status;
    }
    if (slice_equals(task.suspended_on, wait.name)) {
        task.run_at_ms = execution->now_ms;
        status = lifecycle_wait(execution, &task);
    }
    answer_created(execution, wait, result);
    return status == STATUS_OK ? task_save(execution, &was, &task) : status;
}
