/* A pool of threads that read pages of the state before another thread needs them.
 *
 * A page fault blocks all clients of an api thread, or all writers. The pool waits for the disk
 * instead, for several pages at a time. Jobs are hints: the real read follows in any case, and
 * reports any error. While the state fits in memory, no job is accepted and no thread is started.
 *
 * Any thread. */
#ifndef HOLDFAST_STORAGE_WARMER_H
#define HOLDFAST_STORAGE_WARMER_H

#include "base/core/queue.h"
#include "storage/state/view.h"

#define WARMER_THREADS   8u
#define WARMER_JOBS      256u       /* Waiting or running. */
#define WARMER_BYTES     (4u << 20) /* Of these jobs. */
#define WARMER_RECENT_MS 30000u     /* Pages are assumed to stay cached for this long. */

struct warmer;

/* Embedded in the caller's request. */
struct warmer_job {
    /* Read the records through @view. Skipped if the warmer closes, or cannot open a view. */
    void (*touch)(struct warmer_job *job, struct view *view);
    /* Called once afterwards, on the same thread. It may release the job. */
    void (*on_done)(struct warmer_job *job);
    size_t size_bytes; /* Of the memory that the job holds. */
    /* Private. */
    struct link link;
};

/* @store and @thread_name are borrowed. */
struct warmer *warmer_open(struct store *store, const char *thread_name);

/* Record a use of the data that @hash identifies. Returns whether it was also used within
 * WARMER_RECENT_MS before. The table has a fixed size, and may forget a use. */
bool warmer_note_use(struct warmer *warmer, uint64_t hash, uint64_t now_ms);

/* False: the job is not needed or the pool is full, and no callback runs. */
MUST_USE bool warmer_submit(struct warmer *warmer, struct warmer_job *job);

/* Returns when all jobs are done. Accepts NULL. */
void warmer_close(struct warmer *warmer);

#endif
