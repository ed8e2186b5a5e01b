/* The origin record, which exists if a restore or a recovery took the state over from another
 * cluster (rebase.h). Callable from any thread. */
#ifndef HOLDFAST_STORAGE_ORIGIN_H
#define HOLDFAST_STORAGE_ORIGIN_H

#include "storage/kv/store.h"
#include "storage/schema/rows.h"

#define ORIGIN_STEPS_PER_S (1ull << 20)
/* Upper limit of origin_time_steps(). It leaves room for 2^50 further revisions before they
 * reach 2^53, above which JavaScript loses precision. */
#define ORIGIN_MOST_STEPS ((1ull << 53) - (1ull << 50))

/* Convert @time_ms to units of 2^-20 s since 1970. No cluster makes 2^20 changes per second, so
 * the result exceeds all revisions and event numbers issued earlier. Returns 0 if the result would
 * reach ORIGIN_MOST_STEPS, which happens only with a wrong clock. */
uint64_t origin_time_steps(uint64_t time_ms);

/* Read the origin record. @row is zeroed if the state was created by this cluster. */
MUST_USE enum status origin_read(struct txn *txn, struct origin_row *row);

/* Set *@epoch to 0 if it was issued before a restore, which invalidates all epochs. This is
 * execution_current_epoch() for callers that have only a transaction. */
MUST_USE enum status origin_current_epoch(struct txn *txn, uint64_t *epoch);

#endif
