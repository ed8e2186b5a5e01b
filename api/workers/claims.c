/* Session ownership: the handlers with which an instance claims a session and releases it. */
#include "api/dispatch/write.h"
#include "api/input/params.h"
#include "api/workers/handlers.h"
#include "api/workers/worker_fields.h"

static enum status begin(struct input *input, enum operation_kind kind, struct operation *operation,
                         const json_t **object)
{
    static const char *const no_parameters[] = {NULL};
    enum status status = input_allow(input, no_parameters);

    operation->kind = kind;
    if (status == STATUS_OK) {
        status = param_session_id(input, &operation->claim.session_id);
    }
    if (status == STATUS_OK) {
        status = param_conditions(input, &operation->preconditions);
    }
    return status == STATUS_OK ? input_object(input, false, NULL, object) : status;
}

static enum status claim_operation(struct input *input, struct operation *operation)
{
    const json_t *object;
    enum status status = begin(input, OPERATION_SESSION_CLAIM, operation, &object);

    return status == STATUS_OK ? worker_fields_claim(input, object, &operation->claim) : status;
}

static enum status release_operation(struct input *input, struct operation *operation)
{
    const json_t *object;
    enum status status = begin(input, OPERATION_SESSION_RELEASE, operation, &object);

    return status == STATUS_OK ? worker_fields_unclaim(input, object, &operation->claim) : status;
}

void session_claim(struct request *request)
{
    write_request(request, claim_operation, WRITE_ANSWER_ROW);
}

void session_release(struct request *request)
{
    write_request(request, release_operation, WRITE_ANSWER_ROW);
}
