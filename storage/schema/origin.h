/* The origin record, which exists if a restore or a recovery took the state over from another
 * cluster (rebase.h). Any thread. */
#ifndef HOLDFAST_STORAGE_ORIGIN_H
#define HOLDFAST_STORAGE_ORIGIN_H

#include "storage/kv/store.h"
#include "storage/schema/rows.h"

#define ORIGIN_STEPS_PER_S (1ull << 20)
/* The limit for origin_time_steps(). Leaves room for 2^50 further revisions below 2^53. */
#define ORIGIN_MOST_STEPS ((1ull << 53) - (1ull << 50))

/* Convert @time_ms to units of 2^-20 s since 1970. No cluster makes 2^20 changes per second, so
 * the result exceeds all revisions and event numbers issued earlier. Returns 0 if the result would
 * reach ORIGIN_MOST_STEPS, which happens only with a wrong clock. */
uint64_t origin_time_steps(uint64_t time_ms);

/* Read the origin record. @row is zeroed if the state was created by this cluster. */
MUST_USE enum status origin_read(struct txn *txn, struct origin_row *row);

/* Set *@epoch to 0 if it predates a restore, like execution_current_epoch(). */
MUST_USE enum status origin_current_epoch(struct txn *txn, uint64_t *epoch);

#endif
