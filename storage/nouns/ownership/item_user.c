#include "storage/nouns/ownership/item_user.h"

#include "base/core/mutation.h"
#include "storage/schema/feature.h"
#include "storage/tasks/session_tasks.h"

enum status item_user_check(struct execution *execution, const struct operation *operation,
                            const struct item_session *session, const struct item_row *was,
                            const struct item_row *row, struct operation_result *result)
{
    bool is_allowed = false;
    enum status status = STATUS_OK;

    if (execution->feature_level < FEATURE_LEVEL_USER_RULES ||
        !users_differ(was->user_id, row->user_id) ||
        operation->preconditions.if_match.kind != CONDITION_NONE ||
        slice_equals(was->value, row->value)) {
        return STATUS_OK;
    }
    if (MUTATION(item_user_ignored)) {
        return STATUS_OK;
    }
    if (session->is_stored) {
        is_allowed = slice_equals(session->row.user_id, row->user_id);
        if (!is_allowed) {
            status = session_tasks_has_active(execution, session->id, row->user_id, &is_allowed);
        }
    }
    if (!is_allowed) {
        result->outcome = OUTCOME_OWNER_DIFFERS;
        result->number = OWNER_DIFFERS_ITEM;
    }
    return status;
}
