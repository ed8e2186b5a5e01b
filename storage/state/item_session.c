#include "storage/state/item_session.h"

#include "base/core/mutation.h"
#include "storage/schema/feature.h"
#include "storage/schema/keys.h"
#include "storage/schema/session_item_key.h"
#include "storage/state/expiry.h"

enum status session_row_read(struct txn *txn, uint64_t namespace_id, struct slice id,
                             struct session_row *row)
{
    struct key key = key_session(namespace_id, id);
    struct slice payload;
    enum status status = txn_get(txn, key_slice(&key), &payload);

    return status == STATUS_OK ? session_row_decode(payload, row) : status;
}

enum status item_session_find(struct txn *txn, uint64_t namespace_id, struct slice key,
                              struct item_session *session)
{
    enum status status;

    session->id = session_item_key_owner(key);
    if (session->is_stored && slice_equals(session->id, session->row.id)) {
        return STATUS_OK;
    }
    status = session->id.size > 0 ? session_row_read(txn, namespace_id, session->id, &session->row)
                                  : STATUS_NOT_FOUND;
    session->is_stored = status == STATUS_OK;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

bool item_session_is_missing(const struct item_session *session, uint64_t now_ms)
{
    return session->id.size > 0 &&
           (!session->is_stored || expiry_has_passed(session->row.expires_at_ms, now_ms));
}

bool item_session_is_leftover(const struct item_session *session, const struct item_row *item)
{
    if (MUTATION(session_inherits_items)) {
        return false;
    }
    return session->is_stored && item->updated_at_ms < session->row.created_at_ms;
}

uint64_t item_session_write_time(const struct item_session *session, uint64_t time_ms)
{
    return session->is_stored && session->row.created_at_ms > time_ms ? session->row.created_at_ms
                                                                      : time_ms;
}

enum status item_session_check(struct txn *txn, uint64_t namespace_id, const struct item_row *item,
                               struct item_session *session, bool *is_hidden)
{
    unsigned level = FEATURE_LEVEL_FIRST;
    enum status status = item_session_find(txn, namespace_id, item->key, session);

    if (status == STATUS_OK && item_session_is_leftover(session, item)) {
        status = feature_level_read(txn, &level);
    }
    *is_hidden = level >= FEATURE_LEVEL_SESSION_ITEMS;
    return status;
}
