/* Paces a thread's file writes, so that other requests do not queue behind them.
 *
 * On commit, LMDB writes all dirty pages, up to several hundred megabytes, and then syncs. A cloud
 * disk serves its queue in order, so every Raft log write and every page fault would wait for all
 * of them. This module hands the pages to the disk in slices of a few requests. It starts a slice
 * when the previous one is complete, and pauses in between.
 *
 * LMDB has no such option, so this module defines its own pwrite() and writev(). The dynamic linker
 * binds LMDB's calls to them. They call the C library's functions, and then wait if necessary. */
#ifndef HOLDFAST_STORAGE_PACED_WRITES_H
#define HOLDFAST_STORAGE_PACED_WRITES_H

#include <stdatomic.h>

#include "base/core/slice.h"

#define PACED_WRITES_URGENT 100u
/* Requests per slice: as many as a log write may find ahead of it in the disk's queue. */
#define PACED_WRITES_SLICE_REQUESTS 4u
/* Urgent writes need a longer queue, to keep a disk with a high latency busy. */
#define PACED_WRITES_URGENT_SLICE_REQUESTS 16u
/* The pauses shrink to nothing within this time, because a log checkpoint may be waiting. */
#define PACED_WRITES_PATIENCE_MS 10000u

/* Start pacing the calling thread's writes. The pauses shrink as *@haste_percent rises. From
 * PACED_WRITES_URGENT on there are none, and the slices are larger. @haste_percent is borrowed
 * until paced_writes_end(). */
void paced_writes_begin(const atomic_uint *haste_percent);
/* The same with small slices and no pauses, for a job that limits its own rate. */
void paced_writes_begin_job(void);
void paced_writes_end(void);

/* Show each write of the calling thread to @observe before it is made, whether it is paced or not.
 * NULL ends that. */
typedef void paced_writes_observer(void *data, int fd, uint64_t offset, struct slice bytes);
void paced_writes_observe(paced_writes_observer *observe, void *data);

#endif
