/* The record of a namespace's latest import (storage/import), and the external events that end an
 * import: an hour of inactivity, an erasure, or the deletion of the namespace.
 *
 * A running import has an entry in the expiry queue. Only the apply thread writes. For errors, see
 * store.h. */
#ifndef HOLDFAST_STORAGE_IMPORT_PROGRESS_H
#define HOLDFAST_STORAGE_IMPORT_PROGRESS_H

#include "storage/schema/import/rows.h"
#include "storage/state/execution.h"

/* Read the namespace's latest import; STATUS_NOT_FOUND if it never had one. @row borrows from @txn.
 * Callable from any thread. */
MUST_USE enum status import_read(struct txn *txn, uint64_t namespace_id, struct import_row *row);

/* Set row->updated_at_ms to the log entry's time, and store @row. @was is the previous row, or NULL
 * if there is none. Leaves the encoded row in execution->row. */
MUST_USE enum status import_save(struct execution *execution, uint64_t namespace_id,
                                 const struct import_row *was, struct import_row *row);

/* Discard the imported events whose session has not been stored: queue them for purging, and count
 * them as skipped in @row. Does not save @row. */
MUST_USE enum status import_drop_log(struct txn *txn, struct import_row *row);

/* If the namespace has a running import, end it with the status @why. Overwrites execution->row. */
MUST_USE enum status import_discard(struct execution *execution, uint64_t namespace_id,
                                    enum import_status why);

/* Maintenance callbacks; see noun.h. @name is unused. */
MUST_USE enum status import_expire(struct execution *execution, uint64_t namespace_id,
                                   struct slice name, uint32_t *budget);
MUST_USE enum status import_abandon(struct execution *execution, uint64_t namespace_id,
                                    struct slice name, uint32_t *budget);

#endif
