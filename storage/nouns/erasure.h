/* Erasing a user: everything in a namespace that has the same user_id, in bounded steps.
 *
 * Schedules, tasks, sessions and items go, in this order. What is written meanwhile may stay. The
 * record of the erasure says how far it is, and forgets the user when it is done. */
#ifndef HOLDFAST_STORAGE_ERASURE_H
#define HOLDFAST_STORAGE_ERASURE_H

#include "storage/state/execution.h"
#include "storage/state/expiry.h"
#include "storage/state/view.h"

/* When nothing that a node keeps by itself holds anything of the user any more; 0: not purged yet.
 * Remembered answers and marks of deleted sessions stay for a day, logs and journals for less
 * (LIMIT_LOG_AGE_MS); the rest is for upkeep. */
static inline uint64_t erasure_traces_until_ms(const struct erasure_row *row)
{
    return row->purged_at_ms == 0 ? 0 : row->purged_at_ms + LIMIT_IDEMPOTENCY_MS + 60000;
}

/* A number from 1 to ERASURE_HASHES - 1. It lets a restore rule out that it contains an erased
 * user. It is short on purpose: many ids share each value. Stored: never change it. */
#define ERASURE_HASHES 65536u
uint64_t erasure_hash_user(struct slice user_id);

/* The id of an erasure is its number as text. STATUS_NOT_FOUND. */
MUST_USE enum status view_erasure(struct view *view, uint64_t namespace_id, uint64_t id,
                                  struct erasure_row *row);
MUST_USE enum status erasure_read(struct txn *txn, uint64_t namespace_id, uint64_t id,
                                  struct erasure_row *row);

/* Call @cb for the erasures of a namespace until it returns false. Unlike a page of a list, it
 * needs no view and has no limit. Any thread. */
typedef bool (*erasure_row_cb)(void *data, const struct erasure_row *row);
MUST_USE enum status erasure_walk(struct txn *txn, uint64_t namespace_id, erasure_row_cb cb,
                                  void *data);

/* One page of them, in the same order; see view.h. */
MUST_USE enum status view_erasures(struct view *view, uint64_t namespace_id, enum list_order order,
                                   struct buffer *position, erasure_row_cb cb, void *data);

/* Write the imported @row, whose id is free. If it is unfinished, it begins anew. */
MUST_USE enum status erasure_import(struct execution *execution, struct erasure_row *row);

/* Upkeep; see noun.h. */
MUST_USE enum status erasure_purge(struct execution *execution, const struct purge *purge,
                                   uint32_t *budget, bool *done);
MUST_USE enum status erasure_forget(struct execution *execution, uint64_t namespace_id,
                                    struct slice id, uint32_t *budget);

#endif
