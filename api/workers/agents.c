/* Handlers that change agents and their instances. Polling for tasks is in poll_requests.c. */
#include "api/dispatch/write.h"
#include "api/input/params.h"
#include "api/workers/handlers.h"
#include "api/workers/worker_fields.h"

static const char *const no_parameters[] = {NULL};

/* --- Agents --- */

static enum status begin_agent(struct input *input, enum operation_kind kind,
                               struct operation *operation)
{
    operation->kind = kind;
    return worker_fields_agent_target(input, operation, &operation->agent.id);
}

static enum status agent_operation(struct input *input, enum operation_kind kind, bool needs_body,
                                   struct operation *operation)
{
    const json_t *object;
    enum status status = begin_agent(input, kind, operation);

    if (status == STATUS_OK) {
        status = input_object(input, !needs_body, worker_fields_outline, &object);
    }
    return status == STATUS_OK ? worker_fields_agent(input, object, &operation->agent) : status;
}

static enum status put_operation(struct input *input, struct operation *operation)
{
    return agent_operation(input, OPERATION_AGENT_PUT, false, operation);
}

static enum status patch_operation(struct input *input, struct operation *operation)
{
    return agent_operation(input, OPERATION_AGENT_PATCH, true, operation);
}

static enum status delete_operation(struct input *input, struct operation *operation)
{
    return begin_agent(input, OPERATION_AGENT_DELETE, operation);
}

void agent_put(struct request *request)
{
    write_request(request, put_operation, WRITE_ANSWER_ROW);
}

void agent_patch(struct request *request)
{
    write_request(request, patch_operation, WRITE_ANSWER_ROW);
}

void agent_delete(struct request *request)
{
    write_request(request, delete_operation, WRITE_ANSWER_ROW);
}

/* --- Instances --- */

static enum status begin_instance(struct input *input, enum operation_kind kind,
                                  const char *const *names, struct operation *operation)
{
    enum status status = input_allow(input, names);

    operation->kind = kind;
    if (status == STATUS_OK) {
        status = worker_fields_path_id(input, 0, &operation->instance.agent_id);
    }
    if (status == STATUS_OK) {
        status = param_conditions(input, &operation->preconditions);
    }
    return status == STATUS_OK ? worker_fields_path_id(input, 1, &operation->instance.id) : status;
}

static enum status register_operation(struct input *input, struct operation *operation)
{
    const json_t *object;
    enum status status =
        begin_instance(input, OPERATION_INSTANCE_REGISTER, no_parameters, operation);

    if (status == STATUS_OK) {
        status = input_object(input, true, worker_fields_outline, &object);
    }
    return status == STATUS_OK ? worker_fields_instance(input, object, &operation->instance)
                               : status;
}

static enum status leave_operation(struct input *input, struct operation *operation)
{
    static const char *const names[] = {"epoch", NULL};
    bool is_given = false;
    enum status status = begin_instance(input, OPERATION_INSTANCE_LEAVE, names, operation);

    if (status == STATUS_OK) {
        status = param_number(input, "epoch", 0, INT64_MAX, &operation->instance.epoch, &is_given);
    }
    if (status == STATUS_OK && !is_given) {
        return input_refuse(input, PROBLEM_INVALID_FIELD, "epoch",
                            "epoch is missing: send the epoch that the registration returned");
    }
    return status;
}

void instance_put(struct request *request)
{
    write_request(request, register_operation, WRITE_ANSWER_ROW);
}

void instance_delete(struct request *request)
{
    write_request(request, leave_operation, WRITE_ANSWER_ROW);
}
