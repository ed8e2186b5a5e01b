/* Rate-limits a thread's file writes, so that other writes do not queue behind them.
 *
 * On commit, LMDB writes all dirty pages, up to several hundred megabytes, and then syncs. Until
 * the sync ends, each small Raft log write would take up to 100 ms. So this module starts writeback
 * immediately, one chunk at a time, and sleeps after each chunk.
 *
 * LMDB has no such option, so this module defines its own pwrite() and writev(). The dynamic linker
 * binds LMDB's calls to them. They call the C library's functions, and then sleep if necessary. */
#ifndef HOLDFAST_STORAGE_PACED_WRITES_H
#define HOLDFAST_STORAGE_PACED_WRITES_H

#include <stdatomic.h>

/* Start or stop pacing the calling thread's writes. While *@is_urgent is true, chunks are larger
 * and there is no sleep between them. @is_urgent is borrowed until paced_writes_end(). */
void paced_writes_begin(const atomic_bool *is_urgent);
void paced_writes_end(void);

#endif
