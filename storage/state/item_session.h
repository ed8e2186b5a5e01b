/* Finds the session to which an item belongs (schema/session_item_key.h).
 *
 * The id of an expired session can be used again before its items are purged. An item that was last
 * written before its session was created is therefore a leftover of an earlier session, and counts
 * as absent. Callable from any thread. */
#ifndef HOLDFAST_STORAGE_ITEM_SESSION_H
#define HOLDFAST_STORAGE_ITEM_SESSION_H

#include "storage/kv/store.h"
#include "storage/schema/rows.h"

/* Zero it before its first use. Reusing it for the next item saves a read if the session is the
 * same, which is allowed as long as the transaction writes no session. */
struct item_session {
    struct slice id; /* Empty if the item belongs to no session. Borrows from the item's key. */
    bool is_stored;  /* The session has a row, although it may have expired. */
    struct session_row row; /* Borrows from the transaction. */
};

/* Read the row of the session @id, even an expired one, without its state. STATUS_NOT_FOUND. */
MUST_USE enum status session_row_read(struct txn *txn, uint64_t namespace_id, struct slice id,
                                      struct session_row *row);

/* Fill @session for the item with @key, whatever the feature level. */
MUST_USE enum status item_session_find(struct txn *txn, uint64_t namespace_id, struct slice key,
                                       struct item_session *session);

/* True if the item's key names a session that does not exist at @now_ms. */
bool item_session_is_missing(const struct item_session *session, uint64_t now_ms);

bool item_session_is_leftover(const struct item_session *session, const struct item_row *item);

/* The update time for an item that is written at @time_ms: one that does not make it a leftover.
 * It differs from @time_ms only if the session was imported with a later creation time. */
uint64_t item_session_write_time(const struct item_session *session, uint64_t time_ms);

/* For readers: fill @session for @item, and set *@is_hidden if @item is a leftover and the state
 * has FEATURE_LEVEL_SESSION_ITEMS. */
MUST_USE enum status item_session_check(struct txn *txn, uint64_t namespace_id,
                                        const struct item_row *item, struct item_session *session,
                                        bool *is_hidden);

#endif
