#include "storage/nouns/session_user.h"

#include "base/core/mutation.h"
#include "storage/nouns/session.h"

static bool makes_session(const struct operation *operation)
{
    return operation->kind == OPERATION_SESSION_PUT ||
           (operation->kind == OPERATION_EVENTS_APPEND && operation->append.has_create);
}

enum status session_user_check(struct execution *execution, const struct operation *operation,
                               struct operation_result *result)
{
    const struct preconditions *preconditions = &operation->preconditions;
    struct session_object object;
    enum status status;

    if (preconditions->session_id.size == 0) {
        return STATUS_OK;
    }
    status = session_load(execution, preconditions->session_id, &object);
    if (status != STATUS_OK || object.presence != SESSION_PRESENT ||
        slice_equals(object.row.user_id, preconditions->session_user)) {
        return status;
    }
    if (MUTATION(session_user_ignored)) {
        return STATUS_OK;
    }
    result->outcome = makes_session(operation) ? OUTCOME_FORBIDDEN : OUTCOME_NOT_FOUND;
    result->row_kind = operation->kind == OPERATION_SESSION_GET ? ROW_MISSING : ROW_NONE;
    return STATUS_OK;
}
