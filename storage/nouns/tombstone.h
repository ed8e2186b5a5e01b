/* The record that replaces a deleted session for a day. It keeps the id from being used again, and
 * says who deleted the session. Any thread may read; only the apply thread writes. */
#ifndef HOLDFAST_STORAGE_TOMBSTONE_H
#define HOLDFAST_STORAGE_TOMBSTONE_H

#include "storage/schema/import/record.h"
#include "storage/state/execution.h"

/* When a session was deleted, and by whom. All zeros if that was below FEATURE_LEVEL_DELETED_BY:
 * such a session counts as every user's, so nothing more is told about it. */
struct session_deletion {
    uint64_t at_ms;
    struct slice by; /* A token, an issuer or "(erasure)"; empty: not known. */
};

/* The record with this key and payload, expired or not; borrows from both. STATUS_CORRUPT,
 * STATUS_UNSUPPORTED. */
MUST_USE enum status tombstone_decode(struct slice key, struct slice payload,
                                      struct import_deleted_session *deleted);

/* Was the session @id deleted less than a day ago, and did it belong to @user_id? One that was
 * deleted below FEATURE_LEVEL_USER_PRIVACY counts as everyone's. STATUS_NOT_FOUND: no. */
MUST_USE enum status tombstone_find_own(struct txn *txn, uint64_t namespace_id, struct slice id,
                                        struct slice user_id, uint64_t now_ms);

/* The deletion of the session @id less than a day ago; borrows from @txn. STATUS_NOT_FOUND. */
MUST_USE enum status tombstone_find(struct txn *txn, uint64_t namespace_id, struct slice id,
                                    uint64_t now_ms, struct session_deletion *deletion);

/* The session @id of @user_id is deleted now, by @by. Uses execution->row. */
MUST_USE enum status tombstone_put(struct execution *execution, struct slice id,
                                   struct slice user_id, struct slice by);

/* The same with a given time, for an import. */
MUST_USE enum status tombstone_write(struct execution *execution,
                                     const struct import_deleted_session *deleted);

/* An import brings the session @id back, which tombstone_find() has found. */
MUST_USE enum status tombstone_remove(struct execution *execution, struct slice id);

#endif
