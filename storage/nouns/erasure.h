/* Erasing a user: deletes everything in a namespace that has the user's id, in bounded steps.
 *
 * The order is schedules, tasks, sessions, items. A session takes along its items, and its tasks
 * that have no user. Data written during the erasure may survive. The erasure's record tracks the
 * progress, and drops the user id when the erasure finishes. */
#ifndef HOLDFAST_STORAGE_ERASURE_H
#define HOLDFAST_STORAGE_ERASURE_H

#include "storage/state/execution.h"
#include "storage/state/expiry.h"
#include "storage/state/view.h"

/* The time by which the nodes' state, logs and journals hold no trace of the user; 0 if the purge
 * has not finished. It is a day after the purge, because stored responses and session tombstones
 * are kept that long; logs and journals are kept for less (LIMIT_LOG_AGE_MS). The extra minute
 * gives maintenance time to remove the expired records. */
static inline uint64_t erasure_traces_until_ms(const struct erasure_row *row)
{
    return row->purged_at_ms == 0 ? 0 : row->purged_at_ms + LIMIT_IDEMPOTENCY_MS + 60000;
}

/* Hash a user id to a number from 1 to ERASURE_HASHES - 1. A finished erasure keeps only this
 * hash. If no user in a restored file has the same hash, the restore cannot undo the erasure. The
 * hash is deliberately short, so that it does not identify the user. It is stored: never change
 * it. */
#define ERASURE_HASHES 65536u
uint64_t erasure_hash_user(struct slice user_id);

/* Read the erasure @id, or return STATUS_NOT_FOUND. Its key holds the id as decimal text. */
MUST_USE enum status view_erasure(struct view *view, uint64_t namespace_id, uint64_t id,
                                  struct erasure_row *row);
MUST_USE enum status erasure_read(struct txn *txn, uint64_t namespace_id, uint64_t id,
                                  struct erasure_row *row);

/* Call @cb for each erasure of a namespace until it returns false. Unlike view_erasures(), this
 * needs no view and is not paginated. Callable from any thread. */
typedef bool (*erasure_row_cb)(void *data, const struct erasure_row *row);
MUST_USE enum status erasure_walk(struct txn *txn, uint64_t namespace_id, erasure_row_cb cb,
                                  void *data);

/* List one page of a namespace's erasures, in key order like erasure_walk(); see view.h. */
MUST_USE enum status view_erasures(struct view *view, uint64_t namespace_id, enum list_order order,
                                   struct buffer *position, erasure_row_cb cb, void *data);

/* Store the imported @row, whose id must be unused. An unfinished erasure is restarted. */
MUST_USE enum status erasure_import(struct execution *execution, struct erasure_row *row);

/* Maintenance callbacks; see noun.h. */
MUST_USE enum status erasure_purge(struct execution *execution, const struct purge *purge,
                                   uint32_t *budget, bool *done);
MUST_USE enum status erasure_forget(struct execution *execution, uint64_t namespace_id,
                                    struct slice id, uint32_t *budget);

#endif
