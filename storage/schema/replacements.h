/* Counts the members whose state was replaced because it was damaged. Such a member may have
 * written wrong rows to the PostgreSQL mirror, so the mirror copies all data again when the count
 * rises. The record is a u64, and is missing while the count is 0. */
#ifndef HOLDFAST_STORAGE_REPLACEMENTS_H
#define HOLDFAST_STORAGE_REPLACEMENTS_H

#include "storage/kv/store.h"

/* Read or increment the count. Errors are those of the store, but never STATUS_NOT_FOUND. */
MUST_USE enum status replacements_read(struct txn *txn, uint64_t *count);
MUST_USE enum status replacements_add(struct txn *txn);

#endif
