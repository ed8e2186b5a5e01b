#include "storage/nouns/ownership/session_items.h"

#include "base/core/check.h"
#include "base/core/mutation.h"
#include "storage/nouns/item.h"
#include "storage/schema/feature.h"
#include "storage/schema/keys.h"
#include "storage/schema/session_item_key.h"
#include "storage/state/item_record.h"
#include "storage/state/item_session.h"

/* An item costs one record of a step's budget, and one more for each PURGE_UNIT_BYTES. */
#define PURGE_UNIT_BYTES 8192U

/* Read the first item of the session @id whose key is not below @from. STATUS_END. */
static enum status seek_item(struct execution *execution, struct slice id, struct slice from,
                             struct item_row *row)
{
    for (unsigned form = 0; form < SESSION_ITEM_KEY_FORMS; form++) {
        uint8_t text[LIMIT_ITEM_KEY_BYTES];
        const struct slice prefix = session_item_key_prefix(form, id, text);
        const bool is_inside = slice_starts_with(from, prefix);

        if (!is_inside && slice_compare(from, prefix) > 0) {
            continue;
        }
        const struct key range = key_item(execution->ns.id, prefix);
        const struct key start = key_item(execution->ns.id, is_inside ? from : prefix);
        struct slice payload;
        struct slice found;
        enum status status =
            txn_seek(execution->txn, key_slice(&start), key_slice(&range), &found, &payload);

        if (status == STATUS_END) {
            continue;
        }
        if (status == STATUS_OK) {
            status = item_record_decode(found, payload, row);
        }
        if (status != STATUS_OK || slice_equals(session_item_key_owner(row->key), id)) {
            return status;
        }
    }
    return STATUS_END;
}

/* --- Queueing --- */

/* STATUS_END if the session has no items, or the cluster does not tie items to sessions yet. */
static enum status find_any_item(struct execution *execution, const struct session_row *session)
{
    struct item_row row;

    return execution->feature_level >= FEATURE_LEVEL_SESSION_ITEMS && execution->counters.items > 0
               ? seek_item(execution, session->id, slice_of(NULL, 0), &row)
               : STATUS_END;
}

/* An unfinished purge for the same session is replaced, and starts again at the lowest key. */
static enum status queue(struct execution *execution, const struct session_row *session,
                         uint64_t before_ms)
{
    uint8_t text[LIMIT_ITEM_KEY_BYTES];
    enum status status = find_any_item(execution, session);

    if (status != STATUS_OK) {
        return status == STATUS_END ? STATUS_OK : status;
    }
    return purge_add_items(execution->txn, session->object_id, execution->ns.id, before_ms,
                           session_item_key_prefix(0, session->id, text));
}

enum status session_items_end(struct execution *execution, const struct session_row *session)
{
    const bool has_expired = expiry_has_passed(session->expires_at_ms, execution->now_ms);

    if (MUTATION(items_outlive_session)) {
        return STATUS_OK;
    }
    /* The id of an expired session may be in use again in this millisecond. That of a deleted one
     * is not, and its last item may have been written in this millisecond. */
    return queue(execution, session, has_expired ? session->expires_at_ms : execution->now_ms + 1);
}

enum status session_items_transfer(struct execution *execution, const struct session_row *session)
{
    if (MUTATION(items_keep_former_user)) {
        return STATUS_OK;
    }
    return queue(execution, session, session->created_at_ms);
}

enum status session_items_keep(struct execution *execution, const struct session_row *was,
                               struct session_row *row)
{
    bool is_transferring;
    enum status status = find_any_item(execution, was);

    if (status != STATUS_OK) {
        return status == STATUS_END ? STATUS_OK : status;
    }
    if (row->created_at_ms > was->created_at_ms) {
        row->created_at_ms = was->created_at_ms;
    }
    status = purge_has_items(execution->txn, was->object_id, execution->ns.id, &is_transferring);
    if (status != STATUS_OK || (!is_transferring && slice_equals(was->user_id, row->user_id))) {
        return status;
    }
    return session_items_transfer(execution, row);
}

/* --- Purging --- */

/* Delete @item, or give it the user of its session. */
static enum status settle(struct execution *execution, const struct purge *purge,
                          const struct item_session *session, const struct item_row *item)
{
    struct item_row transferred = *item;

    /* The time alone would spare an item that was imported with an update time in the future. */
    if (item->updated_at_ms < purge->below_seq || !session->is_stored) {
        return item_remove(execution, item);
    }
    /* A session with another object id is a successor, which has not been transferred. */
    if (session->row.object_id != purge->id || slice_equals(session->row.user_id, item->user_id)) {
        return STATUS_OK;
    }
    /* The revision stays, so that a client that has read the item can still write it. */
    transferred.user_id = session->row.user_id;
    return item_import(execution, item, &transferred);
}

/* STATUS_END if no item is left; otherwise the purge is saved with its new position. */
static enum status settle_items(struct execution *execution, const struct purge *purge,
                                uint32_t *budget)
{
    struct item_session session = {};
    struct item_row item;
    uint8_t next[LIMIT_ITEM_KEY_BYTES + 1];
    enum status status =
        item_session_find(execution->txn, execution->ns.id, purge->position, &session);

    if (status != STATUS_OK || session.id.size == 0) {
        return status == STATUS_OK ? STATUS_CORRUPT : status;
    }
    status = seek_item(execution, session.id, purge->position, &item);
    while (status == STATUS_OK && *budget > 0) {
        const uint64_t cost = 1 + item.size_bytes / PURGE_UNIT_BYTES;
        const size_t size = item.key.size;

        *budget -= cost < *budget ? (uint32_t)cost : *budget;
        CHECK(size < sizeof next);
        memcpy(next, item.key.data, size);
        next[size] = 0; /* The smallest key after this one. */
        status = settle(execution, purge, &session, &item);
        if (status == STATUS_OK) {
            status = seek_item(execution, session.id, slice_of(next, size + 1), &item);
        }
    }
    return status == STATUS_OK ? purge_add_items(execution->txn, purge->id, execution->ns.id,
                                                 purge->below_seq, item.key)
                               : status;
}

enum status session_items_purge(struct execution *execution, const struct purge *purge,
                                uint32_t *budget, bool *done)
{
    enum status status = execution_enter_id(execution, purge->from_seq);

    if (status == STATUS_NOT_FOUND) {
        *done = true; /* The purge of the deleted namespace takes the items. */
        return STATUS_OK;
    }
    if (status == STATUS_OK) {
        status = settle_items(execution, purge, budget);
    }
    *done = status == STATUS_END;
    return status == STATUS_OK || *done ? execution_leave(execution) : status;
}
