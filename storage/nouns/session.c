#include "storage/nouns/session.h"

#include "base/core/check.h"
#include "base/core/limits.h"
#include "storage/nouns/event.h"
#include "storage/nouns/operations.h"
#include "storage/nouns/ownership/session_items.h"
#include "storage/nouns/session_index.h"
#include "storage/schema/keys.h"
#include "storage/schema/old_levels.h"
#include "storage/state/expiry.h"
#include "storage/state/item_session.h"
#include "storage/state/merge.h"
#include "storage/state/metadata.h"
#include "storage/state/view.h"
#include "storage/tasks/owner.h"

/* A state of this size is "{}" and has no record. */
#define EMPTY_STATE_BYTES 2

static struct slice empty_object(void)
{
    return slice_of_string("{}");
}

/* --- Reading ---------------------------------------------------------------------------------- */

static enum status load_absent(struct execution *execution, struct slice id,
                               struct session_object *object)
{
    struct session_deletion deletion = {0};
    enum status status =
        tombstone_find(execution->txn, execution->ns.id, id, execution->now_ms, &deletion);

    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return status;
    }
    *object = (struct session_object){
        .presence = status == STATUS_OK ? SESSION_DELETED : SESSION_ABSENT, .deletion = deletion};
    return STATUS_OK;
}

/* Read a row into execution->scratch, where it survives the writes to come. */
static enum status load_row(struct execution *execution, uint64_t namespace_id, struct slice id,
                            struct session_row *row)
{
    struct key key = key_session(namespace_id, id);
    struct slice payload;
    enum status status = txn_get(execution->txn, key_slice(&key), &payload);

    if (status != STATUS_OK) {
        return status;
    }
    buffer_clear(&execution->scratch);
    buffer_append_slice(&execution->scratch, payload);
    return session_row_decode(buffer_slice(&execution->scratch), row);
}

enum status session_load(struct execution *execution, struct slice id,
                         struct session_object *object)
{
    enum status status = load_row(execution, execution->ns.id, id, &object->was);

    if (status == STATUS_NOT_FOUND) {
        return load_absent(execution, id, object);
    }
    if (status != STATUS_OK) {
        return status;
    }
    object->row = object->was;
    object->row.epoch = execution_current_epoch(execution, object->was.epoch);
    object->presence = expiry_has_passed(object->was.expires_at_ms, execution->now_ms)
                           ? SESSION_EXPIRED
                           : SESSION_PRESENT;
    return STATUS_OK;
}

/* The stored state of the session with @row, borrowed from the map. */
static enum status get_state(struct txn *txn, const struct session_row *row, struct slice *state)
{
    struct key key;

    if (row->state_bytes <= EMPTY_STATE_BYTES) {
        *state = empty_object();
        return STATUS_OK;
    }
    key = key_session_state(row->object_id);
    return txn_get(txn, key_slice(&key), state);
}

enum status view_session(struct view *view, uint64_t namespace_id, struct slice id,
                         struct session_row *row)
{
    struct session_deletion deletion;
    struct session_row found;
    enum status status = session_row_read(view->txn, namespace_id, id, &found);

    if (status == STATUS_NOT_FOUND) {
        status = tombstone_find(view->txn, namespace_id, id, view->state->time_ms, &deletion);
        return status == STATUS_OK ? STATUS_CLOSED : status;
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (view_has_expired(view, found.expires_at_ms)) {
        return STATUS_NOT_FOUND;
    }
    status = get_state(view->txn, &found, &found.state);
    if (status == STATUS_OK) {
        status = owner_check(view->txn, namespace_id, &found);
    }
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
    }
    *row = found;
    return STATUS_OK;
}

/* --- Changing a row --------------------------------------------------------------------------- */

void session_changed_log(struct execution *execution, struct session_row *row)
{
    row->updated_revision = execution->revision;
    row->updated_at_ms = execution->now_ms;
}

void session_changed_document(struct execution *execution, struct session_row *row)
{
    row->revision = execution->revision;
    session_changed_log(execution, row);
}

/* As a client that asks for exactly @ttl_ms gets it. */
static void set_ttl(struct execution *execution, struct session_row *row, uint64_t ttl_ms)
{
    row->ttl_ms = ttl_ms;
    row->expires_at_ms = ttl_ms == 0 ? 0 : execution->now_ms + ttl_ms;
}

/* A tenth more than asked for, so that the next renewals need not be written. */
static void set_generous_ttl(struct execution *execution, struct session_row *row, uint64_t ttl_ms)
{
    set_ttl(execution, row, ttl_ms);
    if (ttl_ms != 0) {
        row->expires_at_ms += ttl_ms / 10;
    }
}

static bool is_covered(const struct execution *execution, const struct session_row *row)
{
    return row->ttl_ms == 0 || row->expires_at_ms - execution->now_ms >= row->ttl_ms;
}

void session_slide(struct execution *execution, struct session_row *row)
{
    if (row->sliding && !is_covered(execution, row)) {
        set_generous_ttl(execution, row, row->ttl_ms);
    }
}

static struct slice text_or(const struct text_field *field, struct slice value)
{
    return field->kind == FIELD_SET ? field->value : value;
}

/* All fields, with their defaults for what is absent or null. An absent user_id is kept, so that
 * the user's erasure still finds the session. */
static void replace_fields(struct execution *execution, const struct session_fields *fields,
                           struct session_row *row)
{
    row->agent_id = text_or(&fields->agent_id, slice_of(NULL, 0));
    if (fields->user_id.kind != FIELD_ABSENT ||
        execution->feature_level < FEATURE_LEVEL_KEPT_USER) {
        row->user_id = text_or(&fields->user_id, slice_of(NULL, 0));
    }
    row->status = fields->status_kind == FIELD_SET ? fields->status : SESSION_ACTIVE;
    row->metadata = text_or(&fields->metadata, empty_object());
    row->state = text_or(&fields->state, empty_object());
    row->state_bytes = row->state.size;
    row->sliding = fields->sliding_kind == FIELD_SET ? fields->sliding : true;
    row->write_policy =
        fields->write_policy_kind == FIELD_SET ? fields->write_policy : WRITE_POLICY_ANY;
    set_ttl(execution, row, fields->ttl.kind == TTL_SET ? fields->ttl.ms : 0);
}

void session_make(struct execution *execution, struct slice id, const struct session_fields *fields,
                  struct session_object *object)
{
    object->row = (struct session_row){
        .id = id,
        .next_seq = 1,
        .created_at_ms = execution->now_ms,
    };
    replace_fields(execution, fields, &object->row);
    session_changed_document(execution, &object->row);
}

/* --- Writing ---------------------------------------------------------------------------------- */

uint64_t session_bytes(const struct session_row *row)
{
    return row->id.size + row->metadata.size + row->state_bytes + row->event_bytes;
}

/* Count @row in or out of the namespace. */
static void count(struct namespace_counters *counters, const struct session_row *row, bool in)
{
    uint64_t sign = in ? 1 : UINT64_MAX; /* Sums wrap around: adding the largest subtracts 1. */

    counters->sessions += sign;
    counters->sessions_by_status[row->status] += sign;
    counters->events += sign * row->event_count;
    counters->bytes += sign * session_bytes(row);
}

static enum status delete_if_there(struct txn *txn, const struct key *key)
{
    enum status status = txn_delete(txn, key_slice(key));

    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Take the session out of everything that names it; its events are purged later. */
static enum status remove_records(struct execution *execution, uint64_t namespace_id,
                                  const struct session_row *row)
{
    struct key key;
    enum status status;

    key = key_session(namespace_id, row->id);
    status = txn_delete(execution->txn, key_slice(&key));
    if (status != STATUS_OK) {
        return status;
    }
    key = key_session_state(row->object_id);
    status = delete_if_there(execution->txn, &key);
    if (status != STATUS_OK) {
        return status;
    }
    status = session_index_move(execution->txn, namespace_id, row, NULL);
    if (status != STATUS_OK) {
        return status;
    }
    status = expiry_set(execution->txn, DUE_SESSION, namespace_id, row->id, row->expires_at_ms, 0);
    if (status != STATUS_OK) {
        return status;
    }
    return event_abandon(execution->txn, row);
}

/* The namespace goes on without the session. */
static enum status remove_counted(struct execution *execution, const struct session_row *row)
{
    count(&execution->counters, row, false);
    return remove_records(execution, execution->ns.id, row);
}

/* The session ends, and its items with it. */
static enum status retire(struct execution *execution, const struct session_row *row)
{
    enum status status = session_items_end(execution, row);

    return status == STATUS_OK ? remove_counted(execution, row) : status;
}

static enum status write_state(struct execution *execution, const struct session_row *row)
{
    struct key key;

    key = key_session_state(row->object_id);
    if (row->state_bytes <= EMPTY_STATE_BYTES) {
        return delete_if_there(execution->txn, &key);
    }
    return txn_put(execution->txn, key_slice(&key), row->state);
}

static enum status write_row(struct execution *execution, const struct session_row *row)
{
    struct session_row stored = *row;
    struct key key;

    stored.state = slice_of(NULL, 0);
    buffer_clear(&execution->row);
    session_row_encode(&stored, &execution->row);
    key = key_session(execution->ns.id, row->id);
    return txn_put(execution->txn, key_slice(&key), buffer_slice(&execution->row));
}

static enum status write_indexes(struct execution *execution, struct session_object *object)
{
    const struct session_row *was = object->presence == SESSION_PRESENT ? &object->was : NULL;

    if (was != NULL && execution->feature_level >= FEATURE_LEVEL_STABLE_USER_INDEX) {
        enum status status =
            session_index_place(execution->txn, execution->ns.id, was, &object->row);

        if (status != STATUS_OK) {
            return status;
        }
    }
    return session_index_move(execution->txn, execution->ns.id, was, &object->row);
}

/* Before the first write of a session that is made. */
static enum status found(struct execution *execution, struct session_object *object)
{
    if (object->presence == SESSION_EXPIRED) {
        enum status status = retire(execution, &object->was);

        if (status != STATUS_OK) {
            return status;
        }
    }
    object->was = (struct session_row){0};
    object->row.object_id = txn_state(execution->txn)->next_object_id++;
    return STATUS_OK;
}

/* Count object->row in, and write it over object->was, which is counted out or zeroed. */
static enum status write_records(struct execution *execution, struct session_object *object,
                                 bool writes_state)
{
    struct session_row *was = &object->was;
    struct session_row *row = &object->row;
    enum status status;

    count(&execution->counters, row, true);
    if (writes_state) {
        status = write_state(execution, row);
        if (status != STATUS_OK) {
            return status;
        }
    }
    status = write_indexes(execution, object);
    if (status != STATUS_OK) {
        return status;
    }
    if (was->expires_at_ms != row->expires_at_ms) {
        status = expiry_set(execution->txn, DUE_SESSION, execution->ns.id, row->id,
                            was->expires_at_ms, row->expires_at_ms);
        if (status != STATUS_OK) {
            return status;
        }
    }
    return write_row(execution, row);
}

enum status session_save(struct execution *execution, struct session_object *object,
                         bool writes_state)
{
    enum status status = STATUS_OK;

    CHECK(object->presence != SESSION_DELETED);

    if (object->presence == SESSION_PRESENT) {
        count(&execution->counters, &object->was, false);
        if (!slice_equals(object->was.user_id, object->row.user_id)) {
            status = session_items_transfer(execution, &object->row);
        }
    } else {
        status = found(execution, object);
    }
    return status == STATUS_OK ? write_records(execution, object, writes_state) : status;
}

enum status session_import(struct execution *execution, struct session_object *object)
{
    enum status status = STATUS_OK;

    if (object->presence == SESSION_DELETED) {
        status = tombstone_remove(execution, object->row.id);
    } else if (object->presence == SESSION_EXPIRED) {
        status = retire(execution, &object->was);
    } else if (object->presence == SESSION_PRESENT) {
        status = session_items_keep(execution, &object->was, &object->row);
        status = status == STATUS_OK ? remove_counted(execution, &object->was) : status;
    }
    object->presence = SESSION_ABSENT;
    object->was = (struct session_row){0};
    return status == STATUS_OK ? write_records(execution, object, true) : status;
}

/* --- Operations ------------------------------------------------------------------------------- */

void session_refuse_absent(const struct session_object *object, struct operation_result *result)
{
    if (object->presence != SESSION_DELETED) {
        result->outcome = OUTCOME_NOT_FOUND;
        return;
    }
    result->outcome = OUTCOME_DELETED;
    result->number = object->deletion.at_ms;
    result->text = object->deletion.by;
}

bool session_meets(const struct session_object *object, const struct preconditions *preconditions,
                   struct operation_result *result)
{
    bool is_present = object->presence == SESSION_PRESENT;

    return preconditions_hold(preconditions, is_present ? object->row.revision : 0,
                              is_present ? object->row.epoch : 0, result);
}

bool session_may_write(const struct session_object *object,
                       const struct preconditions *preconditions, struct operation_result *result)
{
    if (object->presence == SESSION_PRESENT && object->was.write_policy == WRITE_POLICY_OWNER &&
        !preconditions->has_epoch) {
        result->outcome = OUTCOME_PRECONDITION_REQUIRED;
        return false;
    }
    return session_meets(object, preconditions, result);
}

bool session_admits_user(const struct execution *execution, const struct session_object *object,
                         const struct session_fields *fields, struct operation_result *result)
{
    if (execution->feature_level >= FEATURE_LEVEL_OWNER_CHECK &&
        object->presence == SESSION_PRESENT && object->was.user_id.size > 0 &&
        fields->user_id.kind == FIELD_SET &&
        !slice_equals(fields->user_id.value, object->was.user_id)) {
        result->outcome = OUTCOME_OWNER_DIFFERS;
        return false;
    }
    return true;
}

/* Load the session that @operation is about, which has to be there and to meet the preconditions.
 * False: nothing is to be done, as *@status or @result says. */
static bool load_for(struct execution *execution, const struct operation *operation,
                     struct session_object *object, struct operation_result *result,
                     enum status *status)
{
    *status = session_load(execution, operation->session.id, object);
    if (*status != STATUS_OK) {
        return false;
    }
    if (object->presence != SESSION_PRESENT) {
        session_refuse_absent(object, result);
        return false;
    }
    return session_may_write(object, &operation->preconditions, result);
}

static void note_session(struct execution *execution, enum change_action action,
                         const struct session_row *row)
{
    execution_note_change(execution, RESOURCE_SESSION, action, row->id, row->agent_id,
                          row->user_id);
}

/* Answer with the row that session_save() left in the execution, and with the owner of now. */
static enum status answer_row(struct execution *execution, enum outcome outcome,
                              const struct session_row *row, struct operation_result *result)
{
    struct buffer shown = BUFFER_EMPTY;
    struct session_row current;
    enum status status = STATUS_OK;

    if (row->owner.size > 0) {
        status = session_row_decode(buffer_slice(&execution->row), &current);
        if (status == STATUS_OK) {
            status = owner_check(execution->txn, execution->ns.id, &current);
        }
        if (status != STATUS_OK) {
            return status;
        }
        session_row_encode(&current, &shown);
        buffer_clear(&execution->row);
        buffer_append_slice(&execution->row, buffer_slice(&shown));
        buffer_close(&shown);
    }
    result->outcome = outcome;
    result->etag = row->revision;
    result->row_kind = ROW_SESSION;
    result->row = buffer_slice(&execution->row);
    return STATUS_OK;
}

enum status execute_session_put(struct execution *execution, const struct operation *operation,
                                struct operation_result *result)
{
    const struct session_operation *session = &operation->session;
    struct session_object object;
    bool is_new;
    enum status status = session_load(execution, session->id, &object);

    if (status != STATUS_OK) {
        return status;
    }
    if (object.presence == SESSION_DELETED) {
        session_refuse_absent(&object, result);
        return STATUS_OK;
    }
    /* The user is checked first: a caller may ignore or skip a failed If-None-Match, and would
     * then go on to use the other user's session. */
    if (!session_admits_user(execution, &object, &session->fields, result) ||
        !session_may_write(&object, &operation->preconditions, result)) {
        return STATUS_OK;
    }
    is_new = object.presence != SESSION_PRESENT;
    if (is_new) {
        session_make(execution, session->id, &session->fields, &object);
    } else {
        replace_fields(execution, &session->fields, &object.row);
        session_changed_document(execution, &object.row);
    }
    status = session_save(execution, &object, true);
    if (status != STATUS_OK) {
        return status;
    }
    note_session(execution, CHANGE_PUT, &object.row);
    return answer_row(execution, is_new ? OUTCOME_CREATED : OUTCOME_OK, &object.row, result);
}

static void refuse_field(enum outcome outcome, const char *field, struct operation_result *result)
{
    result->outcome = outcome;
    result->text = slice_of_string(field);
}

enum status session_merge_state(struct execution *execution, const struct session_object *object,
                                struct slice patch, const char *field, struct buffer *merged,
                                struct operation_result *result)
{
    struct slice state = object->row.state;
    enum status status;

    if (object->presence == SESSION_PRESENT) {
        status = get_state(execution->txn, &object->was, &state);
        if (status != STATUS_OK) {
            return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
        }
    }
    execution->work_bytes += state.size;
    status = patch.size > 0 && patch.data[0] == '{'
                 ? merge_patch(execution->txn, state, patch, merged)
                 : STATUS_INVALID;
    if (status == STATUS_INVALID) {
        refuse_field(OUTCOME_INVALID_FIELD, field, result);
        return STATUS_OK;
    }
    if (merged->size > LIMIT_STATE_BYTES) {
        refuse_field(OUTCOME_TOO_LARGE, field, result);
    }
    return status;
}

/* Merge or reset the two documents; the merged texts live in @metadata and @state. */
static enum status patch_documents(struct execution *execution, const struct session_fields *fields,
                                   struct session_object *object, struct buffer *metadata,
                                   struct buffer *state, struct operation_result *result)
{
    struct session_row *row = &object->row;
    enum status status = STATUS_OK;

    if (fields->metadata.kind == FIELD_NULL) {
        row->metadata = empty_object();
    } else if (fields->metadata.kind == FIELD_SET) {
        status = metadata_merge(execution, row->metadata, fields->metadata.value, metadata, result);
        row->metadata = buffer_slice(metadata);
    }
    if (status != STATUS_OK || !outcome_is_success(result->outcome)) {
        return status;
    }
    if (fields->state.kind == FIELD_NULL) {
        row->state = empty_object();
    } else if (fields->state.kind == FIELD_SET) {
        status =
            session_merge_state(execution, object, fields->state.value, "/state", state, result);
        if (status != STATUS_OK) {
            return status;
        }
        row->state = buffer_slice(state);
    }
    if (fields->state.kind != FIELD_ABSENT) {
        row->state_bytes = row->state.size;
    }
    return STATUS_OK;
}

/* The fields that are given replace, null resets, the others stay. */
static void patch_scalars(struct execution *execution, const struct session_fields *fields,
                          struct session_row *row)
{
    if (fields->agent_id.kind != FIELD_ABSENT) {
        row->agent_id = text_or(&fields->agent_id, slice_of(NULL, 0));
    }
    if (fields->user_id.kind != FIELD_ABSENT) {
        row->user_id = text_or(&fields->user_id, slice_of(NULL, 0));
    }
    if (fields->status_kind != FIELD_ABSENT) {
        row->status = fields->status_kind == FIELD_SET ? fields->status : SESSION_ACTIVE;
    }
    if (fields->sliding_kind != FIELD_ABSENT) {
        row->sliding = fields->sliding_kind == FIELD_SET ? fields->sliding : true;
    }
    if (fields->write_policy_kind != FIELD_ABSENT) {
        row->write_policy =
            fields->write_policy_kind == FIELD_SET ? fields->write_policy : WRITE_POLICY_ANY;
    }
    if (fields->ttl.kind != TTL_ABSENT) {
        set_ttl(execution, row, fields->ttl.kind == TTL_SET ? fields->ttl.ms : 0);
    } else if (row->sliding) {
        session_slide(execution, row);
    } else {
        set_ttl(execution, row, row->ttl_ms);
    }
}

static enum status save_patched(struct execution *execution, const struct session_fields *fields,
                                struct session_object *object, struct operation_result *result)
{
    enum status status;

    patch_scalars(execution, fields, &object->row);
    session_changed_document(execution, &object->row);
    status = session_save(execution, object, fields->state.kind != FIELD_ABSENT);
    if (status != STATUS_OK) {
        return status;
    }
    note_session(execution, CHANGE_PUT, &object->row);
    return answer_row(execution, OUTCOME_OK, &object->row, result);
}

enum status execute_session_patch(struct execution *execution, const struct operation *operation,
                                  struct operation_result *result)
{
    const struct session_fields *fields = &operation->session.fields;
    struct buffer metadata = BUFFER_EMPTY;
    struct buffer state = BUFFER_EMPTY;
    struct session_object object;
    enum status status;

    if (!load_for(execution, operation, &object, result, &status)) {
        return status;
    }
    status = patch_documents(execution, fields, &object, &metadata, &state, result);
    if (status == STATUS_OK && outcome_is_success(result->outcome)) {
        status = save_patched(execution, fields, &object, result);
    }
    buffer_close(&metadata);
    buffer_close(&state);
    return status;
}

static enum status delete_stored(struct execution *execution, const struct session_object *object,
                                 struct slice by)
{
    enum status status = retire(execution, &object->was);

    if (status == STATUS_OK && object->presence == SESSION_PRESENT) {
        status = tombstone_put(execution, object->was.id, object->was.user_id, by);
    }
    if (status == STATUS_OK) {
        note_session(execution, CHANGE_DELETE, &object->was);
    }
    return status;
}

enum status execute_session_delete(struct execution *execution, const struct operation *operation,
                                   struct operation_result *result)
{
    struct session_object object;
    enum status status;

    if (!load_for(execution, operation, &object, result, &status)) {
        return status;
    }
    result->outcome = OUTCOME_NO_CONTENT;
    return delete_stored(execution, &object, execution->caller);
}

enum status session_remove(struct execution *execution, struct slice id)
{
    struct session_object object;
    enum status status = session_load(execution, id, &object);

    if (status != STATUS_OK) {
        return status;
    }
    CHECK(object.presence == SESSION_PRESENT || object.presence == SESSION_EXPIRED);
    return delete_stored(execution, &object, slice_of_string("(erasure)"));
}

/* With If-Match exact and always written; else generous, and not written while it is covered. */
enum status execute_session_touch(struct execution *execution, const struct operation *operation,
                                  struct operation_result *result)
{
    const struct ttl *ttl = &operation->session.fields.ttl;
    struct session_object object;
    struct session_row *row = &object.row;
    uint64_t ttl_ms;
    enum status status;

    if (!load_for(execution, operation, &object, result, &status)) {
        return status;
    }
    ttl_ms = ttl->kind == TTL_SET ? ttl->ms : ttl->kind == TTL_CLEAR ? 0 : row->ttl_ms;
    result->outcome = OUTCOME_NO_CONTENT;
    result->etag = row->revision;
    if (operation->preconditions.if_match.kind != CONDITION_NONE) {
        set_ttl(execution, row, ttl_ms);
    } else if (ttl_ms == row->ttl_ms && is_covered(execution, row)) {
        return STATUS_OK;
    } else {
        set_generous_ttl(execution, row, ttl_ms);
    }
    status = session_save(execution, &object, false);
    if (status != STATUS_OK) {
        return status;
    }
    note_session(execution, CHANGE_TOUCH, row);
    return STATUS_OK;
}

enum status execute_session_check(struct execution *execution, const struct operation *operation,
                                  struct operation_result *result)
{
    struct session_object object;
    enum status status = session_load(execution, operation->session.id, &object);

    if (status != STATUS_OK) {
        return status;
    }
    if (object.presence == SESSION_DELETED) {
        session_refuse_absent(&object, result);
    } else if (session_meets(&object, &operation->preconditions, result)) {
        result->outcome = OUTCOME_NO_CONTENT;
    }
    return STATUS_OK;
}

/* --- Maintenance ------------------------------------------------------------------------------ */

static void spend(uint32_t *budget, uint32_t records)
{
    *budget -= records < *budget ? records : *budget;
}

enum status session_expire(struct execution *execution, uint64_t namespace_id, struct slice id,
                           uint32_t *budget)
{
    struct session_object object;
    enum status status;

    CHECK(namespace_id == execution->ns.id);

    status = session_load(execution, id, &object);
    if (status != STATUS_OK) {
        return status;
    }
    spend(budget, 1);
    if (object.presence != SESSION_EXPIRED) {
        return STATUS_OK; /* It was renewed, or is gone: the queue entry has outlived its reason. */
    }
    return delete_stored(execution, &object, slice_of(NULL, 0));
}

enum status session_forget(struct execution *execution, uint64_t namespace_id, struct slice id,
                           uint32_t *budget)
{
    struct key key = key_tombstone(namespace_id, id);
    struct session_deletion deletion;
    enum status status =
        tombstone_find(execution->txn, namespace_id, id, execution->now_ms, &deletion);

    spend(budget, 1);
    if (status != STATUS_NOT_FOUND) {
        return status; /* OK: it was deleted again since, and that one is not over. */
    }
    return delete_if_there(execution->txn, &key);
}

enum status session_abandon(struct execution *execution, uint64_t namespace_id, struct slice id,
                            uint32_t *budget)
{
    struct session_row row;
    enum status status = load_row(execution, namespace_id, id, &row);

    if (status != STATUS_OK) {
        return status;
    }
    spend(budget, 1);
    return remove_records(execution, namespace_id, &row); /* Its counters are gone already. */
}
