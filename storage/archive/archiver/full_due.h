/* When the next full backup is due: before a restore takes too long, and without copying a large
 * state again and again. Pure. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_FULL_DUE_H
#define HOLDFAST_STORAGE_ARCHIVE_FULL_DUE_H

#include "storage/archive/archiver/archiver.h"

/* The newest full, and what was archived since. */
struct full_costs {
    uint64_t age_ms;
    uint64_t making_ms; /* What making it takes, about. */
    uint64_t import_ms; /* What a restore takes for it, ... */
    uint64_t replay_ms; /* ... and for the deltas behind it. */
};

bool full_is_due(const struct archiver_schedule *schedule, const struct full_costs *costs);

#endif
