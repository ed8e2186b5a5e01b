/* Where a state comes from that was another cluster's: after a restore or a recovery (rebase.h).
 * Any thread. */
#ifndef HOLDFAST_STORAGE_ORIGIN_H
#define HOLDFAST_STORAGE_ORIGIN_H

#include "storage/kv/store.h"
#include "storage/schema/rows.h"

#define ORIGIN_STEPS_PER_S (1ull << 20)
#define ORIGIN_MOST_STEPS  ((1ull << 53) - (1ull << 50)) /* Leaves room for the changes to come. */

/* A time in steps of 2^-20 s since 1970. No cluster makes so many changes, so this is above all
 * revisions and event numbers that were given out earlier. 0 if it is not below ORIGIN_MOST_STEPS,
 * which only a wrong clock gives. */
uint64_t origin_time_steps(uint64_t time_ms);

/* All 0 if the state began with this cluster. */
MUST_USE enum status origin_read(struct txn *txn, struct origin_row *row);

/* Make @epoch what it counts for in this cluster, as execution_current_epoch() does. */
MUST_USE enum status origin_current_epoch(struct txn *txn, uint64_t *epoch);

#endif
