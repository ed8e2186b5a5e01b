/* Where a state comes from that was another cluster's: after a restore or a recovery (rebase.h).
 * Any thread. */
#ifndef HOLDFAST_STORAGE_ORIGIN_H
#define HOLDFAST_STORAGE_ORIGIN_H

#include "storage/kv/store.h"
#include "storage/schema/rows.h"

/* All 0 if the state began with this cluster. */
MUST_USE enum status origin_read(struct txn *txn, struct origin_row *row);

/* Make @epoch what it counts for in this cluster, as execution_current_epoch() does. */
MUST_USE enum status origin_current_epoch(struct txn *txn, uint64_t *epoch);

#endif
