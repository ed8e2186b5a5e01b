/* Read-ahead for walks over a state file whose kernel read-ahead is off (read_ahead.h).
 *
 * A *run* is a series of accesses at ascending, nearby offsets, as in a restored file, or in the
 * pages that one flush added. The file is prefetched ahead of a run by about as much as the run has
 * used. So short reads and scattered pages prefetch nothing, and waste is proportional to the
 * useful work. Several runs are tracked, because an export alternates between indexes, sessions and
 * events.
 *
 * Each transaction object has its own struct prefetch, and keeps it when it is renewed: a walk may
 * consist of many cursors and short transactions. All zeros is the initial state. */
#ifndef HOLDFAST_STORAGE_PREFETCH_H
#define HOLDFAST_STORAGE_PREFETCH_H

#include "base/core/slice.h"

#define PREFETCH_RUNS         16u
#define PREFETCH_WINDOW_BYTES (2u << 20) /* The farthest that a run is prefetched. */
#define PREFETCH_DROP_BYTES   (8u << 20) /* Of records, between two drops of the cache. */

struct store;

/* In pages. */
struct prefetch_run {
    size_t next;      /* The page after the last one that was used. */
    size_t requested; /* The page after the last one that was prefetched. */
    size_t credit;    /* Pages used, less a penalty for those skipped. */
};

struct prefetch {
    /* Private. */
    struct prefetch_run runs[PREFETCH_RUNS]; /* The most recently used comes first. */
    size_t walked_bytes;                     /* Since the last drop. */
};

/* All of @bytes is about to be read. Does nothing if they are outside the file of @store, or if the
 * file fits in memory. */
void prefetch_access(struct prefetch *prefetch, const struct store *store, struct slice bytes);

/* As prefetch_access(), but only for @bytes themselves, and also for a single page. */
void prefetch_bytes(const struct store *store, struct slice bytes);

/* A walk has passed @size_bytes of records. After each PREFETCH_DROP_BYTES, drop all cached pages
 * of
 * @store except those prefetched for the walk. */
void prefetch_drop_behind(struct prefetch *prefetch, const struct store *store, size_t size_bytes);

#endif
