/* Decides when the next full backup is due: early enough to keep restores short, but without
 * copying a large state too often. No I/O. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_FULL_DUE_H
#define HOLDFAST_STORAGE_ARCHIVE_FULL_DUE_H

#include "storage/archive/archiver/archiver.h"

/* The age and estimated costs of the newest full backup and the incremental backups after it. */
struct full_costs {
    uint64_t age_ms;
    uint64_t making_ms; /* Time to make a full backup. */
    uint64_t import_ms; /* Time for a restore to import the full backup. */
    uint64_t replay_ms; /* Time for a restore to replay the incremental backups after it. */
};

bool full_is_due(const struct archiver_schedule *schedule, const struct full_costs *costs);

#endif
