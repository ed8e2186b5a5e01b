#include "storage/tasks/owner.h"

#include "storage/nouns/session.h"
#include "storage/schema/keys.h"
#include "storage/schema/origin.h"
#include "storage/tasks/agent.h"
#include "storage/tasks/instance.h"
#include "storage/tasks/task.h"

#define SEPARATOR '/' /* AGENT/INSTANCE; no id has it. */

/* STATUS_NOT_FOUND: it is not registered, or its lease has ended. */
static enum status find_alive(struct txn *txn, uint64_t namespace_id, struct slice agent_id,
                              struct slice id, struct instance_row *row)
{
    struct agent_row agent;
    enum status status = agent_read(txn, namespace_id, agent_id, &agent);

    if (status == STATUS_OK) {
        status = instance_read(txn, agent.object_id, id, row);
    }
    return status == STATUS_OK && row->forget_at_ms != 0 ? STATUS_NOT_FOUND : status;
}

static void remove_owner(struct session_row *row)
{
    row->owner = slice_of(NULL, 0);
    row->owner_epoch = 0;
    row->owner_address = slice_of(NULL, 0);
}

enum status owner_check(struct txn *txn, uint64_t namespace_id, struct session_row *row)
{
    const uint8_t *end;
    struct instance_row instance;
    size_t size;
    enum status status = origin_current_epoch(txn, &row->epoch);

    if (row->epoch == 0) {
        remove_owner(row); /* Nobody holds what he held before a restore. */
    }
    if (status != STATUS_OK || row->owner.size == 0) {
        return status;
    }
    end = memchr(row->owner.data, SEPARATOR, row->owner.size);
    if (end == NULL) {
        return STATUS_CORRUPT;
    }
    size = (size_t)(end - row->owner.data);
    status = find_alive(txn, namespace_id, slice_of(row->owner.data, size),
                        slice_from(row->owner, size + 1), &instance);
    if (status == STATUS_NOT_FOUND || (status == STATUS_OK && instance.epoch != row->owner_epoch)) {
        remove_owner(row);
        return STATUS_OK;
    }
    return status;
}

/* --- The operations --- */

/* The session, which has to be there. False: nothing is to be done, as *@status or @result says. */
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

/* Somebody else has it: HOLDER, a line feed, and its address. */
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
    buffer_append_byte(&owner, SEPARATOR);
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

    if (!find_session(execution, given, &object, result, &status)) {
        return status;
    }
    if (row->status == SESSION_CLOSED) {
        result->outcome = OUTCOME_SESSION_CLOSED;
        return STATUS_OK;
    }
    status =
        find_alive(execution->txn, execution->ns.id, given->agent_id, given->instance_id, &holder);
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

    if (!find_session(execution, given, &object, result, &status)) {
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
    remove_owner(row);
    status = session_save(execution, &object, false);
    execution_note_change(execution, RESOURCE_SESSION, CHANGE_TOUCH, row->id, row->agent_id,
                          row->user_id);
    return status;
}
