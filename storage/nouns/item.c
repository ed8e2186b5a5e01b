/* Every operation goes the same way: find what is stored, refuse (missing, precondition, kind,
 * size), work out the new row, then write. After the first write nothing may be read from the old
 * row any more, as it borrows from the map; so what is noted and encoded comes before. */
#include "storage/nouns/item.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/core/check.h"
#include "base/core/limits.h"
#include "base/core/mutation.h"
#include "storage/json/jsontext.h"
#include "storage/nouns/operations.h"
#include "storage/nouns/ownership/item_user.h"
#include "storage/schema/feature.h"
#include "storage/schema/keys.h"
#include "storage/schema/old_levels.h"
#include "storage/state/expiry.h"
#include "storage/state/item_record.h"
#include "storage/state/item_session.h"
#include "storage/state/merge.h"

struct found {
    bool is_stored;
    bool is_live; /* Stored, not expired, and not a leftover of an earlier session. */
    struct item_row row;
    struct item_session session;
};

enum status item_find_session(struct execution *execution, struct slice key,
                              struct item_session *session)
{
    session->id = slice_of(NULL, 0);
    session->is_stored = false;
    return execution->feature_level >= FEATURE_LEVEL_SESSION_ITEMS
               ? item_session_find(execution->txn, execution->ns.id, key, session)
               : STATUS_OK;
}

bool item_is_live(const struct execution *execution, const struct item_session *session,
                  const struct item_row *row)
{
    return !expiry_has_passed(row->expires_at_ms, execution->now_ms) &&
           !item_session_is_leftover(session, row);
}

static enum status find(struct execution *execution, struct slice key, struct found *found)
{
    enum status status = item_read(execution->txn, execution->ns.id, key, &found->row);

    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return status;
    }
    found->is_stored = status == STATUS_OK;
    execution->work_bytes += found->is_stored ? found->row.size_bytes : 0;
    status = item_find_session(execution, key, &found->session);
    found->is_live = found->is_stored && item_is_live(execution, &found->session, &found->row);
    return status;
}

uint64_t item_bytes(const struct item_row *row)
{
    return row->key.size + row->size_bytes;
}

static void uncount(struct execution *execution, const struct item_row *row)
{
    execution->counters.items--;
    execution->counters.bytes -= item_bytes(row);
}

static uint64_t revision_of(const struct found *found)
{
    return found->is_live ? found->row.revision : 0;
}

static bool lacks_session(const struct execution *execution, const struct operation *operation,
                          const struct found *found)
{
    if (MUTATION(item_needs_no_session)) {
        return false;
    }
    return item_session_is_missing(&found->session, execution->now_ms) &&
           (operation->kind == OPERATION_ITEM_PUT || operation->kind == OPERATION_ITEM_PATCH ||
            operation->kind == OPERATION_ITEM_ADD);
}

/* Find the item that @operation is about. False: nothing is to be done, as *@status or @result
 * says; the session that a new value needs is missing, the item is missing, though it has to be
 * there (@is_needed), or a precondition fails. */
static bool find_for(struct execution *execution, const struct operation *operation, bool is_needed,
                     struct found *found, struct operation_result *result, enum status *status)
{
    *status = find(execution, operation->item.key, found);
    if (*status != STATUS_OK) {
        return false;
    }
    if (lacks_session(execution, operation, found)) {
        result->outcome = OUTCOME_NOT_FOUND;
        result->text = found->session.id;
        return false;
    }
    if (!found->is_live && is_needed) {
        result->outcome = OUTCOME_NOT_FOUND;
        return false;
    }
    return preconditions_hold(&operation->preconditions, revision_of(found), 0, result);
}

/* --- Times to live --- */

static uint64_t expiry_of(const struct execution *execution, uint64_t ttl_ms)
{
    return ttl_ms == 0 ? 0 : execution->now_ms + ttl_ms;
}

/* The time to live that a PATCH or a touch asks for. */
static uint64_t renewed_ttl(const struct ttl *ttl, const struct item_row *row)
{
    switch (ttl->kind) {
    case TTL_SET:
        return ttl->ms;
    case TTL_CLEAR:
        return 0;
    case TTL_ABSENT:
        break;
    }
    return row->ttl_ms;
}

/* Does the last renewal, which gave a tenth more than asked for, still cover this one? */
static bool is_covered(const struct execution *execution, const struct item_row *row,
                       uint64_t ttl_ms)
{
    if (ttl_ms != row->ttl_ms) {
        return false;
    }
    return ttl_ms == 0 || row->expires_at_ms - execution->now_ms >= ttl_ms;
}

/* --- Writing --- */

/* Write @row over what was @found and count it. */
static enum status write(struct execution *execution, const struct found *found,
                         const struct item_row *row)
{
    uint64_t old_expires_at_ms = found->is_stored ? found->row.expires_at_ms : 0;
    struct key place = key_item(execution->ns.id, row->key);
    enum status status;

    if (found->is_stored) {
        uncount(execution, &found->row);
    }
    execution->counters.items++;
    execution->counters.bytes += item_bytes(row);
    buffer_clear(&execution->scratch);
    item_record_encode(row, execution->feature_level, &execution->scratch);
    execution->written_bytes += execution->scratch.size;
    execution->work_bytes += row->size_bytes;
    status = txn_put(execution->txn, key_slice(&place), buffer_slice(&execution->scratch));
    if (status != STATUS_OK) {
        return status;
    }
    /* row->key belongs to the command; nothing else of @row is used from here on. */
    return expiry_set(execution->txn, DUE_ITEM, execution->ns.id, row->key, old_expires_at_ms,
                      row->expires_at_ms);
}

/* Whatever an operation makes of an item must fit for all programs of the cluster. */
static size_t limit_of(const struct execution *execution)
{
    return execution->feature_level < FEATURE_LEVEL_LARGE_ITEMS ? FEATURE_FIRST_ITEM_BYTES
                                                                : LIMIT_ITEM_BYTES;
}

/* The document changed: check its user, note it, give its row as the result, write it. */
static enum status write_document(struct execution *execution, const struct operation *operation,
                                  const struct found *found, struct item_row *row, bool shows_value,
                                  struct operation_result *result)
{
    struct item_row listed;

    if (found->is_live) {
        enum status status =
            item_user_check(execution, operation, &found->session, &found->row, row, result);

        if (status != STATUS_OK || result_is_refusal(result)) {
            return status;
        }
    }
    row->revision = execution->revision;
    row->updated_at_ms = item_session_write_time(&found->session, execution->now_ms);
    if (MUTATION(state_depends_on_node)) {
        row->updated_at_ms += (uintptr_t)execution >> 12 & 7;
    }
    row->size_bytes = row->value.size;
    execution_note_change(execution, RESOURCE_ITEM, CHANGE_PUT, row->key, slice_of(NULL, 0),
                          row->user_id);
    listed = *row;
    if (!shows_value) {
        listed.value = slice_of(NULL, 0);
    }
    item_row_encode(&listed, &execution->row);
    result->outcome = found->is_live ? OUTCOME_OK : OUTCOME_CREATED;
    result->etag = row->revision;
    result->row_kind = ROW_ITEM;
    result->row = buffer_slice(&execution->row);
    return write(execution, found, row);
}

/* Take the record out of the state and out of the queue of what is due; notes and counts nothing.
 */
static enum status remove_record(struct txn *txn, uint64_t namespace_id, const struct item_row *row)
{
    struct key place = key_item(namespace_id, row->key);
    struct key due = key_due(row->expires_at_ms, DUE_ITEM, namespace_id, row->key);
    bool is_due = row->expires_at_ms != 0;
    enum status status = txn_delete(txn, key_slice(&place));

    if (status == STATUS_OK && is_due) {
        status = txn_delete(txn, key_slice(&due));
    }
    return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
}

enum status item_remove(struct execution *execution, const struct item_row *row)
{
    uncount(execution, row);
    execution_note_change(execution, RESOURCE_ITEM, CHANGE_DELETE, row->key, slice_of(NULL, 0),
                          row->user_id);
    return remove_record(execution->txn, execution->ns.id, row);
}

enum status item_import(struct execution *execution, const struct item_row *old,
                        const struct item_row *row)
{
    struct found found = {.is_stored = old != NULL};

    if (old != NULL) {
        found.row = *old;
    }
    execution_note_change(execution, RESOURCE_ITEM, CHANGE_PUT, row->key, slice_of(NULL, 0),
                          row->user_id);
    return write(execution, &found, row);
}

/* --- The operations --- */

enum status execute_item_put(struct execution *execution, const struct operation *operation,
                             struct operation_result *result)
{
    const struct item_operation *item = &operation->item;
    bool is_json = item->content == CONTENT_JSON;
    uint64_t ttl_ms = item->ttl.kind == TTL_SET ? item->ttl.ms : 0;
    struct item_row row = {
        .key = item->key,
        .content = item->content,
        .content_type = is_json ? slice_of_string(CONTENT_JSON_TYPE) : item->content_type,
        .ttl_ms = ttl_ms,
        .expires_at_ms = expiry_of(execution, ttl_ms),
        .value = item->value,
    };
    struct found found;
    enum status status;

    if (!find_for(execution, operation, false, &found, result, &status)) {
        return status;
    }
    if (item->value.size > LIMIT_ITEM_BYTES) {
        result->outcome = OUTCOME_TOO_LARGE;
        return STATUS_OK;
    }
    row.created_at_ms = found.is_live ? found.row.created_at_ms : execution->now_ms;
    if (item->user_id.kind == FIELD_SET) {
        row.user_id = item->user_id.value;
    } else if (item->user_id.kind == FIELD_ABSENT && found.is_live &&
               execution->feature_level >= FEATURE_LEVEL_KEPT_USER) {
        row.user_id = found.row.user_id; /* The user's erasure must still find the item. */
    }
    return write_document(execution, operation, &found, &row, false, result);
}

enum status execute_item_patch(struct execution *execution, const struct operation *operation,
                               struct operation_result *result)
{
    const struct item_operation *item = &operation->item;
    struct buffer text = BUFFER_EMPTY;
    struct item_row row;
    struct found found;
    enum status status;

    if (!find_for(execution, operation, true, &found, result, &status)) {
        return status;
    }
    if (found.row.content != CONTENT_JSON) {
        result->outcome = OUTCOME_NOT_JSON;
        return STATUS_OK;
    }
    status = merge_patch(execution->txn, found.row.value, item->value, &text);
    if (status == STATUS_INVALID) {
        result->outcome = OUTCOME_INVALID_FIELD;
        status = STATUS_OK;
    } else if (status == STATUS_OK && text.size > limit_of(execution)) {
        result->outcome = OUTCOME_TOO_LARGE;
    } else if (status == STATUS_OK) {
        row = found.row;
        row.key = item->key;
        row.value = buffer_slice(&text);
        row.ttl_ms = renewed_ttl(&item->ttl, &found.row);
        row.expires_at_ms = expiry_of(execution, row.ttl_ms);
        if (item->user_id.kind != FIELD_ABSENT) {
            row.user_id = item->user_id.kind == FIELD_SET ? item->user_id.value : slice_of(NULL, 0);
        }
        status = write_document(execution, operation, &found, &row, false, result);
    }
    buffer_close(&text);
    return status;
}

/* False: the JSON @text is no whole number of 64 bits. */
static bool read_number(struct slice text, int64_t *number)
{
    struct jsontext reader;

    jsontext_begin(&reader, text);
    text = jsontext_skip(&reader); /* Without the white space around it. */
    return jsontext_finish(&reader, NULL) == STATUS_OK && jsontext_integer(text, number);
}

/* An item that is missing counts as 0. */

enum status execute_item_add(struct execution *execution, const struct operation *operation,
                             struct operation_result *result)
{
    const struct item_operation *item = &operation->item;
    struct item_row row = {.created_at_ms = execution->now_ms};
    struct found found;
    int64_t number = 0;
    int64_t added;
    int64_t sum;
    char text[32];
    enum status status;

    if (!find_for(execution, operation, false, &found, result, &status)) {
        return status;
    }
    if (!read_number(item->value, &added)) {
        result->outcome = OUTCOME_INVALID_FIELD;
        return STATUS_OK;
    }
    if (found.is_live) {
        row = found.row;
        if (row.content != CONTENT_JSON || !read_number(row.value, &number)) {
            result->outcome = OUTCOME_NOT_JSON;
            return STATUS_OK;
        }
    }
    if (__builtin_add_overflow(number, added, &sum)) {
        result->outcome = OUTCOME_TOO_LARGE;
        return STATUS_OK;
    }
    (void)snprintf(text, sizeof text, "%" PRId64, sum); /* Fits. */
    row.key = item->key;
    row.content = CONTENT_JSON;
    row.content_type = slice_of_string(CONTENT_JSON_TYPE);
    row.value = slice_of_string(text);
    row.ttl_ms = renewed_ttl(&item->ttl, &row);
    row.expires_at_ms = expiry_of(execution, row.ttl_ms);
    if (item->user_id.kind == FIELD_SET) {
        row.user_id = item->user_id.value;
    }
    return write_document(execution, operation, &found, &row, true, result);
}

enum status execute_item_touch(struct execution *execution, const struct operation *operation,
                               struct operation_result *result)
{
    const struct item_operation *item = &operation->item;
    bool is_exact = operation->preconditions.if_match.kind != CONDITION_NONE;
    struct item_row row;
    struct found found;
    uint64_t ttl_ms;
    enum status status;

    if (!find_for(execution, operation, true, &found, result, &status)) {
        return status;
    }
    ttl_ms = renewed_ttl(&item->ttl, &found.row);
    result->outcome = OUTCOME_NO_CONTENT;
    result->etag = found.row.revision;
    if (!is_exact && is_covered(execution, &found.row, ttl_ms)) {
        return STATUS_OK;
    }
    row = found.row;
    row.key = item->key;
    row.ttl_ms = ttl_ms;
    row.expires_at_ms = expiry_of(execution, is_exact ? ttl_ms : ttl_ms + ttl_ms / 10);
    execution_note_change(execution, RESOURCE_ITEM, CHANGE_TOUCH, row.key, slice_of(NULL, 0),
                          row.user_id);
    return write(execution, &found, &row);
}

enum status execute_item_delete(struct execution *execution, const struct operation *operation,
                                struct operation_result *result)
{
    struct found found;
    enum status status;

    if (!find_for(execution, operation, true, &found, result, &status)) {
        return status;
    }
    result->outcome = OUTCOME_NO_CONTENT;
    return item_remove(execution, &found.row);
}

enum status execute_item_check(struct execution *execution, const struct operation *operation,
                               struct operation_result *result)
{
    struct found found;
    enum status status;

    if (find_for(execution, operation, false, &found, result, &status)) {
        result->outcome = OUTCOME_NO_CONTENT;
        result->etag = revision_of(&found);
    }
    return status;
}

/* --- A whole prefix --- */

/* The first stored item at or behind the prefix. STATUS_END. */
static enum status first_below(struct execution *execution, const struct key *prefix,
                               struct item_row *row)
{
    struct slice payload;
    struct slice found;
    enum status status = txn_first(execution->txn, key_slice(prefix), &found, &payload);

    return status == STATUS_OK ? item_record_decode(found, payload, row) : status;
}

/* Expired items are removed on the way, and count towards what one entry may touch. */
enum status execute_item_delete_prefix(struct execution *execution,
                                       const struct operation *operation,
                                       struct operation_result *result)
{
    struct key prefix = key_item(execution->ns.id, operation->item.key);
    struct prefix_deleted_row deleted = {0};
    struct item_session session;
    struct item_row row;
    uint64_t bytes = 0;
    uint32_t touched = 0;
    enum status status;

    while ((status = first_below(execution, &prefix, &row)) == STATUS_OK) {
        bytes += item_bytes(&row);
        deleted.more = touched == LIMIT_PREFIX_DELETE_ITEMS ||
                       (touched > 0 && bytes > LIMIT_PREFIX_DELETE_BYTES);
        if (deleted.more) {
            break;
        }
        touched++;
        status = item_find_session(execution, row.key, &session);
        if (status == STATUS_OK) {
            deleted.deleted += item_is_live(execution, &session, &row) ? 1 : 0;
            status = item_remove(execution, &row);
        }
        if (status != STATUS_OK) {
            return status;
        }
    }
    if (status != STATUS_OK && status != STATUS_END) {
        return status;
    }
    execution->took_revision = true; /* Also when there was nothing to delete. */
    prefix_deleted_row_encode(&deleted, &execution->row);
    result->outcome = OUTCOME_OK;
    result->row_kind = ROW_PREFIX_DELETED;
    result->row = buffer_slice(&execution->row);
    return STATUS_OK;
}

/* --- Maintenance --- */

enum status item_abandon(struct execution *execution, uint64_t namespace_id, struct slice key,
                         uint32_t *budget)
{
    struct item_row row;
    enum status status = item_read(execution->txn, namespace_id, key, &row);

    if (status != STATUS_OK) {
        return status;
    }
    *budget -= *budget > 0 ? 1 : 0;
    return remove_record(execution->txn, namespace_id, &row);
}

enum status item_expire(struct execution *execution, uint64_t namespace_id, struct slice key,
                        uint32_t *budget)
{
    struct found found;
    enum status status;

    CHECK(namespace_id == execution->ns.id);
    *budget -= *budget > 0 ? 1 : 0;
    status = find(execution, key, &found);
    if (status != STATUS_OK || !found.is_stored || found.is_live) {
        return status;
    }
    return item_remove(execution, &found.row);
}
