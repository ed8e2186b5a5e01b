/* Claiming and releasing a session. Ownership is defined in storage/tasks/owner.h. */
#include "storage/nouns/operations.h"
#include "storage/nouns/session.h"
#include "storage/tasks/owner.h"

/* Load the session, which must exist. Returns false after an error (in *@status) or a rejection
 * (in @result). */
static bool find_session(struct execution *execution, const struct claim_operation *given,
                         struct session_object *object, struct operation_result *result,
                         enum status *status)
{
    *status = session_load(execution, given->session_id, object);
    if (*status == STATUS_OK && object->presence != SESSION_PRESENT) {
        session_refuse_absent(object, result);
        return false;
    }
    return *status == STATUS_OK;
}

static void answer(struct execution *execution, uint64_t epoch, struct operation_result *result)
{
    const struct claimed_row row = {.epoch = epoch};

    buffer_clear(&execution->row);
    claimed_row_encode(&row, &execution->row);
    result->outcome = OUTCOME_OK;
    result->row_kind = ROW_CLAIMED;
    result->row = buffer_slice(&execution->row);
}

/* Reject the claim because another instance owns the session. The result's text is the owner, a
 * line feed, and the owner's address. */
static void refuse_owned(struct execution *execution, const struct session_row *row,
                         struct operation_result *result)
{
    buffer_clear(&execution->row);
    buffer_append_slice(&execution->row, row->owner);
    buffer_append_byte(&execution->row, '\n');
    buffer_append_slice(&execution->row, row->owner_address);
    result->outcome = OUTCOME_OWNED;
    result->number = row->epoch;
    result->text = buffer_slice(&execution->row);
}

static enum status take(struct execution *execution, const struct claim_operation *given,
                        const struct instance_row *holder, struct session_object *object,
                        struct operation_result *result)
{
    struct buffer owner = BUFFER_EMPTY;
    struct session_row *row = &object->row;
    enum status status;

    buffer_append_slice(&owner, given->agent_id);
    buffer_append_byte(&owner, OWNER_SEPARATOR);
    buffer_append_slice(&owner, given->instance_id);
    row->owner = buffer_slice(&owner);
    row->owner_epoch = holder->epoch;
    row->owner_address = holder->address;
    row->epoch = execution->revision;
    status = session_save(execution, object, false);
    execution_note_change(execution, RESOURCE_SESSION, CHANGE_TOUCH, row->id, row->agent_id,
                          row->user_id);
    buffer_close(&owner);
    answer(execution, row->epoch, result);
    return status;
}

enum status execute_session_claim(struct execution *execution, const struct operation *operation,
                                  struct operation_result *result)
{
    const struct claim_operation *given = &operation->claim;
    struct session_object object;
    struct session_row *row = &object.row;
    struct instance_row holder;
    bool is_owner;
    enum status status;

    if (!find_session(execution, given, &object, result, &status) ||
        !execution_matches(execution, operation, row->revision, result)) {
        return status;
    }
    if (row->status == SESSION_CLOSED) {
        result->outcome = OUTCOME_SESSION_CLOSED;
        return STATUS_OK;
    }
    status = owner_find_alive(execution->txn, execution->ns.id, given->agent_id, given->instance_id,
                              &holder);
    if (status == STATUS_NOT_FOUND ||
        (status == STATUS_OK &&
         execution_current_epoch(execution, holder.epoch) != given->holder_epoch)) {
        result->outcome = OUTCOME_LEASE_LOST;
        return STATUS_OK;
    }
    if (status == STATUS_OK) {
        status = owner_check(execution->txn, execution->ns.id, row);
    }
    if (status != STATUS_OK) {
        return status;
    }
    is_owner = row->owner.size > 0 && row->owner_epoch == holder.epoch;
    if (is_owner) {
        answer(execution, row->epoch, result);
        return STATUS_OK;
    }
    if (row->owner.size > 0 && !(given->has_takeover && given->takeover == row->epoch)) {
        refuse_owned(execution, row, result);
        return STATUS_OK;
    }
    return take(execution, given, &holder, &object, result);
}

enum status execute_session_release(struct execution *execution, const struct operation *operation,
                                    struct operation_result *result)
{
    const struct claim_operation *given = &operation->claim;
    struct session_object object;
    struct session_row *row = &object.row;
    enum status status;

    if (!find_session(execution, given, &object, result, &status) ||
        !execution_matches(execution, operation, row->revision, result)) {
        return status;
    }
    if (row->epoch != given->epoch) {
        result->outcome = OUTCOME_FENCED;
        result->number = row->epoch;
        return STATUS_OK;
    }
    result->outcome = OUTCOME_NO_CONTENT;
    if (row->owner.size == 0) {
        return STATUS_OK;
    }
    owner_remove(row);
    status = session_save(execution, &object, false);
    execution_note_change(execution, RESOURCE_SESSION, CHANGE_TOUCH, row->id, row->agent_id,
                          row->user_id);
    return status;
}
