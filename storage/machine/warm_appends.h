/* Prefetches the sessions that a committed entry appends to, so that their page faults overlap
 * instead of occurring one by one on the apply thread. Callable from any thread. */
#ifndef HOLDFAST_STORAGE_WARM_APPENDS_H
#define HOLDFAST_STORAGE_WARM_APPENDS_H

#include "storage/machine/warmer.h"

/* Queue prefetching for @entry, the log entry at @index, which is copied. The prefetching is
 * skipped if the apply thread executes the entry first. */
void warm_appends(struct warmer *warmer, uint64_t index, struct slice entry);

#endif
