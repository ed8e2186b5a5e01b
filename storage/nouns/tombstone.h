/* A tombstone replaces a deleted session for a day. It prevents reuse of the id, except by an
 * import, and records who deleted the session. Any thread may read; only the apply thread writes.
 */
#ifndef HOLDFAST_STORAGE_TOMBSTONE_H
#define HOLDFAST_STORAGE_TOMBSTONE_H

#include "storage/schema/import/record.h"
#include "storage/state/execution.h"

/* When a session was deleted, and by whom. All zeros if the tombstone does not record the
 * session's user, as at feature levels before FEATURE_LEVEL_USER_PRIVACY. Every user can see such a
 * tombstone, so these details are withheld. */
struct session_deletion {
    uint64_t at_ms;
    struct slice by; /* The name of a token or an issuer, or "(erasure)"; empty if unknown. */
};

/* Decode a tombstone, even an expired one. @deleted borrows from @key and @payload. Errors:
 * STATUS_CORRUPT, STATUS_UNSUPPORTED. */
MUST_USE enum status tombstone_decode(struct slice key, struct slice payload,
                                      struct import_deleted_session *deleted);

/* Returns STATUS_OK if the session @id was deleted less than a day ago and belonged to @user_id,
 * and STATUS_NOT_FOUND otherwise. A tombstone that records no user, as at feature levels before
 * FEATURE_LEVEL_USER_PRIVACY, matches every user. */
MUST_USE enum status tombstone_find_own(struct txn *txn, uint64_t namespace_id, struct slice id,
                                        struct slice user_id, uint64_t now_ms);

/* Read when and by whom the session @id was deleted; @deletion borrows from @txn. Returns
 * STATUS_NOT_FOUND unless the session was deleted less than a day ago. */
MUST_USE enum status tombstone_find(struct txn *txn, uint64_t namespace_id, struct slice id,
                                    uint64_t now_ms, struct session_deletion *deletion);

/* Record that @by is now deleting the session @id of @user_id. Overwrites execution->row. */
MUST_USE enum status tombstone_put(struct execution *execution, struct slice id,
                                   struct slice user_id, struct slice by);

/* Like tombstone_put(), but takes all fields, including the time, from @deleted. Used by
 * imports. */
MUST_USE enum status tombstone_write(struct execution *execution,
                                     const struct import_deleted_session *deleted);

/* Remove the tombstone of a session that an import restores. tombstone_find() must have found
 * it. */
MUST_USE enum status tombstone_remove(struct execution *execution, struct slice id);

#endif
