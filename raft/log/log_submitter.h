/* Runs two blocking operations of libraft's log outside the consensus thread.
 *
 * Writes: libraft submits non-blocking writes (RWF_NOWAIT). The kernel rejects one if the file's
 * timestamp must be updated, which happens once per clock tick (usually 4 ms). libraft then retries
 * on libuv's pool, which costs four more wake-ups. Updating the timestamp takes microseconds, but
 * may wait for the file system's journal, and the consensus thread would miss heartbeats while a
 * disk hangs. So a dedicated thread submits the first write of each tick, without RWF_NOWAIT.
 * libraft receives the completion events as usual.
 *
 * Closing: when a segment is full, libraft destroys its AIO context (io_destroy()), which takes
 * tens of milliseconds. Each such call runs on a new thread.
 *
 * libraft has no setting for either, but makes both calls through syscall(). This module defines
 * its own syscall(), which the dynamic linker prefers to the C library's. */
#ifndef HOLDFAST_RAFT_LOG_SUBMITTER_H
#define HOLDFAST_RAFT_LOG_SUBMITTER_H

/* Enable the offloading for all logs of this process. Further calls have no effect. */
void log_submitter_start(void);

#endif
