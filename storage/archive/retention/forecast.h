/* Estimates for a backup chain: the size of its next full backup, the duration of a restore, and
 * how many days of backups fit in the repository. No I/O. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_FORECAST_H
#define HOLDFAST_STORAGE_ARCHIVE_FORECAST_H

#include "storage/archive/retention/retention.h"

struct forecast_sizes {
    uint64_t full_bytes; /* Size of the next full backup in the repository. */
    uint64_t copy_bytes; /* Size of a restored state on disk. */
};

/* Estimate from the newest full backup and later writes. Without a backup, use the state's size. */
struct forecast_sizes forecast_sizes(const struct catalog *catalog,
                                     const struct store_statistics *state);

struct forecast_restore {
    uint64_t import_ms; /* Time to import the newest full backup. */
    uint64_t replay_ms; /* Time to replay the @replay_bytes of log entries after it. */
};

/* Estimate a restore's duration from typical rates, corrected by the last test restore's duration.
 * @is_large means that the state does not fit in memory, which slows replay down. */
struct forecast_restore forecast_restore(const struct catalog *catalog, uint64_t replay_bytes,
                                         bool is_large);

/* Estimate the uncompressed size of the log entries after @from_index and up to @to_index. */
uint64_t forecast_replay_bytes(const struct catalog *catalog, uint64_t from_index,
                               uint64_t to_index);

struct forecast_plan {
    uint64_t capacity_bytes; /* The repository's capacity; UINT64_MAX if no limit is known. */
    uint64_t full_bytes;
    uint64_t full_ms;   /* The longest time between full backups. */
    uint64_t wanted_ms; /* The configured retention. */
    uint64_t now_ms;    /* The current cluster time. */
};

/* Estimate the period for which all backups fit at the current write rate, without thinning. At
 * most plan->wanted_ms. */
uint64_t forecast_retention_ms(const struct catalog *catalog, const struct forecast_plan *plan);

/* How far back restores reach now: the age of the oldest whole full backup that is not pinned. */
uint64_t forecast_reach_ms(const struct catalog *catalog, uint64_t now_ms);

/* As a limit on a repository's size, this stands for forecast_auto_bytes(). */
#define FORECAST_AUTO_BYTES UINT64_MAX

/* The size up to which a repository of @used_bytes may grow, if its disk has @spare_bytes more: as
 * much as it then leaves free, and at least 10 GiB. Without a limit, it would fill the disk, and
 * then have to drop nearly all its history at once. */
uint64_t forecast_auto_bytes(uint64_t used_bytes, uint64_t spare_bytes);

#endif
