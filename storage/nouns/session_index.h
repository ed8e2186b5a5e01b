/* The indexes that lists of sessions walk.
 *
 * In the order of creation there is one per attribute (agent, user, status) and one of all. In the
 * order of update there is none by status: every append moves a session there, and the filter on
 * status is applied to the rows instead. An entry holds the session's id.
 *
 * The entries of a user lie at a random place in the tree, so moving one costs pages of its own.
 * Most updates are of the user's newest session and do not change the order. Its entry then nearly
 * always keeps its revision, which the row records. Only the apply thread. */
#ifndef HOLDFAST_STORAGE_SESSION_INDEX_H
#define HOLDFAST_STORAGE_SESSION_INDEX_H

#include "storage/schema/rows.h"
#include "storage/kv/store.h"

/* Set now->user_index_revision, for a stored session that changes from @was to @now. */
MUST_USE enum status session_index_place(struct txn *txn, uint64_t namespace_id,
                                         const struct session_row *was, struct session_row *now);

/* Make the entries say @now instead of @was; either may be NULL. Writes only what differs. */
MUST_USE enum status session_index_move(struct txn *txn, uint64_t namespace_id,
                                        const struct session_row *was,
                                        const struct session_row *now);

/* Read the entries that an update of @row moves, to bring them into memory. Any thread. */
void session_index_warm(struct txn *txn, uint64_t namespace_id, const struct session_row *row);

#endif
