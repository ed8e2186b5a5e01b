#include "storage/nouns/session_user.h"

#include "base/core/mutation.h"
#include "storage/nouns/session.h"
#include "storage/schema/old_levels.h"

static bool makes_session(const struct operation *operation)
{
    return operation->kind == OPERATION_SESSION_PUT ||
           (operation->kind == OPERATION_EVENTS_APPEND && operation->append.has_create);
}

static enum status is_of_other(struct execution *execution,
                               const struct preconditions *preconditions, bool *is_other)
{
    struct session_object object;
    enum status status = session_load(execution, preconditions->session_id, &object);

    if (status != STATUS_OK) {
        return status;
    }
    if (object.presence != SESSION_DELETED) {
        *is_other = object.presence == SESSION_PRESENT &&
                    !slice_equals(object.row.user_id, preconditions->session_user);
        return STATUS_OK;
    }
    status = tombstone_find_own(execution->txn, execution->ns.id, preconditions->session_id,
                                preconditions->session_user, execution->now_ms);
    *is_other = status == STATUS_NOT_FOUND;
    return *is_other ? STATUS_OK : status;
}

/* Respond as if the session did not exist, but forbid operations that would create it. */
static void hide(const struct execution *execution, const struct operation *operation,
                 struct operation_result *result)
{
    const struct session_object missing = {.presence = SESSION_ABSENT};

    if (operation->kind == OPERATION_SESSION_CHECK &&
        execution->feature_level >= FEATURE_LEVEL_USER_PRIVACY) {
        if (session_meets(&missing, &operation->preconditions, result)) {
            result->outcome = OUTCOME_NO_CONTENT;
        }
        return;
    }
    result->outcome = makes_session(operation) ? OUTCOME_FORBIDDEN : OUTCOME_NOT_FOUND;
    result->row_kind = operation->kind == OPERATION_SESSION_GET ? ROW_MISSING : ROW_NONE;
}

enum status session_user_check(struct execution *execution, const struct operation *operation,
                               struct operation_result *result)
{
    bool is_other = false;
    enum status status;

    if (operation->preconditions.session_id.size == 0) {
        return STATUS_OK;
    }
    status = is_of_other(execution, &operation->preconditions, &is_other);
    if (status != STATUS_OK || !is_other || MUTATION(session_user_ignored)) {
        return status;
    }
    hide(execution, operation, result);
    return STATUS_OK;
}
