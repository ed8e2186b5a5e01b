/* The record of a namespace's last import (storage/import), and what ends an import from outside:
 * an idle hour, an erasure, or the deletion of the namespace.
 *
 * A running import has an entry in the queue of what is due. Only the apply thread writes. Statuses
 * are those of store.h. */
#ifndef HOLDFAST_STORAGE_IMPORT_PROGRESS_H
#define HOLDFAST_STORAGE_IMPORT_PROGRESS_H

#include "storage/schema/import/rows.h"
#include "storage/state/execution.h"

/* @row borrows from @txn. STATUS_NOT_FOUND: the namespace has had no import. Any thread. */
MUST_USE enum status import_read(struct txn *txn, uint64_t namespace_id, struct import_row *row);

/* Write @row with the entry's time over @was, which is NULL if there is no record. Leaves the
 * encoded row in execution->row. */
MUST_USE enum status import_save(struct execution *execution, uint64_t namespace_id,
                                 const struct import_row *was, struct import_row *row);

/* Queue the events of @row that have no session for purging, and forget them. Saves nothing. */
MUST_USE enum status import_drop_log(struct txn *txn, struct import_row *row);

/* If an import of the namespace is running, end it with the status @why. Uses execution->row. */
MUST_USE enum status import_discard(struct execution *execution, uint64_t namespace_id,
                                    enum import_status why);

/* Upkeep; see noun.h. An import has no name. */
MUST_USE enum status import_expire(struct execution *execution, uint64_t namespace_id,
                                   struct slice name, uint32_t *budget);
MUST_USE enum status import_abandon(struct execution *execution, uint64_t namespace_id,
                                    struct slice name, uint32_t *budget);

#endif
