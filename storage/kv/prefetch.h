/* Prefetching for scans of a state file whose kernel read-ahead is disabled (read_ahead.h).
 *
 * A *run* is a series of accesses at ascending, nearby offsets, as in a restored file, or in the
 * pages that one flush added. The file is prefetched ahead of a run by about as much as the run has
 * read. So short or scattered reads prefetch no extra pages, and waste is proportional to the
 * useful work. Several runs are tracked, because an export alternates between indexes, sessions and
 * events.
 *
 * Each transaction object has its own struct prefetch and keeps it when renewed, because a scan may
 * span many cursors and short transactions. Initialize by zeroing. */
#ifndef HOLDFAST_STORAGE_PREFETCH_H
#define HOLDFAST_STORAGE_PREFETCH_H

#include "base/core/slice.h"

#define PREFETCH_RUNS 16u
/* Maximum prefetch distance ahead of a run: 2 ms in the queue of a cloud disk. */
#define PREFETCH_WINDOW_BYTES (256u << 10)
/* A scan evicts the store's pages from the page cache after reading this many record bytes. */
#define PREFETCH_DROP_BYTES (8u << 20)

struct store;

/* One run of accesses. All fields are in pages. */
struct prefetch_run {
    size_t next;      /* The page after the last one that was used. */
    size_t requested; /* The page after the last one that was prefetched. */
    size_t credit;    /* How far to prefetch: pages read, less a penalty for pages skipped. */
};

struct prefetch {
    /* Private. */
    struct prefetch_run runs[PREFETCH_RUNS]; /* The most recently used comes first. */
    /* Record bytes scanned since prefetch_drop_behind() last evicted pages from the page cache. */
    size_t walked_bytes;
};

/* Report that @bytes is about to be read in full, and prefetch accordingly. Does nothing if @bytes
 * is outside @store's file, or if kernel read-ahead is enabled. */
void prefetch_access(struct prefetch *prefetch, const struct store *store, struct slice bytes);

/* Like prefetch_access(), but prefetch exactly the pages of @bytes, even a single one. */
void prefetch_bytes(const struct store *store, struct slice bytes);

/* Report that a scan has read @size_bytes of records. After every PREFETCH_DROP_BYTES, evict the
 * store's pages from the page cache, except those that were prefetched and are still unread. */
void prefetch_drop_behind(struct prefetch *prefetch, const struct store *store, size_t size_bytes);

#endif
