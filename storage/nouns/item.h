/* Items: a key and a JSON or binary value, with a revision and perhaps a time to live.
 *
 * operations.h declares what executes operations on them. An item that has expired is absent
 * for everything, although its record and its place in the counters remain until it is purged or
 * written over. */
#ifndef HOLDFAST_STORAGE_ITEM_H
#define HOLDFAST_STORAGE_ITEM_H

#include "storage/state/execution.h"
#include "storage/state/item_session.h"

/* Fill @session for the item with @key. Below FEATURE_LEVEL_SESSION_ITEMS, no item has one. */
MUST_USE enum status item_find_session(struct execution *execution, struct slice key,
                                       struct item_session *session);

/* False if the stored @row has expired, or is a leftover of a predecessor of @session. */
bool item_is_live(const struct execution *execution, const struct item_session *session,
                  const struct item_row *row);

/* What clients are told that an item takes. */
uint64_t item_bytes(const struct item_row *row);

/* Note, count and write @row with the times that it has. @old: what is stored under its key, or
 * NULL. */
MUST_USE enum status item_import(struct execution *execution, const struct item_row *old,
                                 const struct item_row *row);

/* Note, count and remove @row, which was read from the execution's transaction. */
MUST_USE enum status item_remove(struct execution *execution, const struct item_row *row);

/* It has expired: note, count and remove it. *@budget as in noun.h, here and below. */
MUST_USE enum status item_expire(struct execution *execution, uint64_t namespace_id,
                                 struct slice key, uint32_t *budget);
/* Its namespace is deleted. STATUS_NOT_FOUND. */
MUST_USE enum status item_abandon(struct execution *execution, uint64_t namespace_id,
                                  struct slice key, uint32_t *budget);

#endif
