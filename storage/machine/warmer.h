/* A thread pool that loads pages of the state into the cache before another thread needs them.
 *
 * A page fault blocks all clients of an api thread, or, on the apply thread, all writers. The pool
 * waits for the disk instead, for several pages in parallel. Jobs are only hints: the real read
 * always follows, and reports any error. While the state fits in memory, no job is accepted and no
 * thread is started.
 *
 * Thread-safe. */
#ifndef HOLDFAST_STORAGE_WARMER_H
#define HOLDFAST_STORAGE_WARMER_H

#include "base/core/queue.h"
#include "storage/state/view.h"

#define WARMER_THREADS   8u
#define WARMER_JOBS      256u       /* Maximum number of queued and running jobs. */
#define WARMER_BYTES     (4u << 20) /* Maximum memory held by those jobs. */
#define WARMER_RECENT_MS 30000u     /* Pages are assumed to stay cached for this long. */

struct warmer;

/* One prefetch job. The caller embeds it in its own struct. */
struct warmer_job {
    /* Read the records through @view. Skipped if the warmer closes, or cannot open a view. */
    void (*touch)(struct warmer_job *job, struct view *view);
    /* Called once after touch() has run or was skipped, on the same thread. May free the job. */
    void (*on_done)(struct warmer_job *job);
    size_t size_bytes; /* Memory held by the job. */
    /* Private. */
    struct link link;
};

/* @store and @thread_name are borrowed. */
struct warmer *warmer_open(struct store *store, const char *thread_name);

/* Record a use of the data that @hash identifies. Returns true if the previous use was at most
 * WARMER_RECENT_MS ago. The table has a fixed size, so a use may be forgotten. */
bool warmer_note_use(struct warmer *warmer, uint64_t hash, uint64_t now_ms);

/* Queue @job. Returns false, and runs no callback, if warming is not needed, or if the pool is
 * full, closing or unable to start a thread. */
MUST_USE bool warmer_submit(struct warmer *warmer, struct warmer_job *job);

/* Wait until all jobs are done, then free the warmer. Accepts NULL. */
void warmer_close(struct warmer *warmer);

#endif
