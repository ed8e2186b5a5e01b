/* Estimates for a chain: the size of its next full backup, the duration of a restore, and how many
 * days fit in the repository. Pure. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_FORECAST_H
#define HOLDFAST_STORAGE_ARCHIVE_FORECAST_H

#include "storage/archive/retention/retention.h"

struct forecast_sizes {
    uint64_t full_bytes; /* In the repository. */
    uint64_t copy_bytes; /* Of a restored state. */
};

/* From the newest full backup and what was written since; without one, the size of the state. */
struct forecast_sizes forecast_sizes(const struct catalog *catalog,
                                     const struct store_statistics *state);

struct forecast_restore {
    uint64_t import_ms; /* For the newest full backup, ... */
    uint64_t replay_ms; /* ... and for @replay_bytes of steps after it. */
};

/* Typical rates, corrected by the duration of the last test restore. @is_large: the state does not
 * fit in memory, which slows replay down. */
struct forecast_restore forecast_restore(const struct catalog *catalog, uint64_t replay_bytes,
                                         bool is_large);

/* The size that the steps after @from_index and up to @to_index have without compression. */
uint64_t forecast_replay_bytes(const struct catalog *catalog, uint64_t from_index,
                               uint64_t to_index);

struct forecast_plan {
    uint64_t capacity_bytes; /* Of the repository; UINT64_MAX: no limit is known. */
    uint64_t full_bytes;
    uint64_t full_ms;   /* The longest time between full backups. */
    uint64_t wanted_ms; /* The configured retention. */
    uint64_t now_ms;    /* The wall clock. */
};

/* How far back a restore will reach at the present rate of writes; at most wanted_ms. */
uint64_t forecast_retention_ms(const struct catalog *catalog, const struct forecast_plan *plan);

#endif
