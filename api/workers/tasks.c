/* The handlers that create tasks or act on one task, such as complete, fail and cancel. */
#include "api/access/access.h"
#include "api/dispatch/write.h"
#include "api/input/params.h"
#include "api/thread/context.h"
#include "api/workers/handlers.h"
#include "api/workers/task_fields.h"
#include "base/text/grammar.h"

static const char *const no_parameters[] = {NULL};

/* The Session-Epoch header refers to the session that the task belongs to. */
static enum status take_conditions(struct input *input, struct operation *operation)
{
    enum status status = param_conditions(input, &operation->preconditions);

    return status == STATUS_OK ? param_session_epoch(input, &operation->preconditions) : status;
}

enum status tasks_create_operation(struct input *input, struct operation *operation)
{
    const json_t *object;
    enum status status = input_allow(input, no_parameters);

    operation->kind = OPERATION_TASKS_CREATE;
    if (status == STATUS_OK) {
        status = take_conditions(input, operation);
    }
    if (status == STATUS_OK) {
        status = input_object(input, false, task_fields_outline, &object);
    }
    return status == STATUS_OK ? task_fields_create(input, object, &operation->tasks) : status;
}

static enum status action_operation(struct input *input, enum operation_kind kind,
                                    struct operation *operation)
{
    const json_t *object;
    enum status status = input_allow(input, no_parameters);

    operation->kind = kind;
    if (status == STATUS_OK) {
        status = task_fields_path_id(input, &operation->task.id);
    }
    if (status == STATUS_OK) {
        status = take_conditions(input, operation);
    }
    if (status == STATUS_OK) {
        status = input_object(input, true, task_fields_outline, &object);
    }
    return status == STATUS_OK ? task_fields_action(input, object, kind, &operation->task) : status;
}

enum status task_progress_operation(struct input *input, struct operation *operation)
{
    return action_operation(input, OPERATION_TASK_PROGRESS, operation);
}

enum status task_complete_operation(struct input *input, struct operation *operation)
{
    return action_operation(input, OPERATION_TASK_COMPLETE, operation);
}

enum status task_fail_operation(struct input *input, struct operation *operation)
{
    return action_operation(input, OPERATION_TASK_FAIL, operation);
}

enum status task_release_operation(struct input *input, struct operation *operation)
{
    return action_operation(input, OPERATION_TASK_RELEASE, operation);
}

enum status task_cancel_operation(struct input *input, struct operation *operation)
{
    return action_operation(input, OPERATION_TASK_CANCEL, operation);
}

static enum status retry_operation(struct input *input, struct operation *operation)
{
    return action_operation(input, OPERATION_TASK_RETRY, operation);
}

enum status steps_create_operation(struct input *input, struct operation *operation)
{
    return action_operation(input, OPERATION_TASK_STEP, operation);
}

static enum status task_suspend_operation(struct input *input, struct operation *operation)
{
    return action_operation(input, OPERATION_TASK_SUSPEND, operation);
}

enum status task_signal_operation(struct input *input, struct operation *operation)
{
    return action_operation(input, OPERATION_TASK_SIGNAL, operation);
}

void tasks_create(struct request *request)
{
    write_request(request, tasks_create_operation, WRITE_ANSWER_ROW);
}

void task_progress(struct request *request)
{
    write_request(request, task_progress_operation, WRITE_ANSWER_ROW);
}

void task_complete(struct request *request)
{
    write_request(request, task_complete_operation, WRITE_ANSWER_ROW);
}

void task_fail(struct request *request)
{
    write_request(request, task_fail_operation, WRITE_ANSWER_ROW);
}

void task_release(struct request *request)
{
    write_request(request, task_release_operation, WRITE_ANSWER_ROW);
}

void task_cancel(struct request *request)
{
    write_request(request, task_cancel_operation, WRITE_ANSWER_ROW);
}

void task_retry(struct request *request)
{
    write_request(request, retry_operation, WRITE_ANSWER_ROW);
}

void steps_create(struct request *request)
{
    write_request(request, steps_create_operation, WRITE_ANSWER_ROW);
}

void task_suspend(struct request *request)
{
    write_request(request, task_suspend_operation, WRITE_ANSWER_ROW);
}

void task_signal(struct request *request)
{
    write_request(request, task_signal_operation, WRITE_ANSWER_ROW);
}
