/* Does in other threads what the consensus thread would wait for when libraft uses the log.
 *
 * Writes: libraft asks for writes that never wait (RWF_NOWAIT). The kernel refuses such a write
 * when the file's time of change has to be set, which is so once in each tick of its clock, mostly
 * 4 ms. libraft then gives the write to libuv's pool, which costs four more wake-ups. Setting the
 * time takes microseconds, but it can wait for the file system's journal, and the consensus thread
 * must not: it would miss heartbeats while a disk hangs. So a thread of its own begins these
 * writes, and their ends are told to libraft as if it had begun them itself.
 *
 * Closing: when a file of the log is full, libraft ends its context for asynchronous writes
 * (io_destroy()), for which the kernel takes tens of milliseconds. Each end has a thread.
 *
 * libraft has no setting for either. So this module defines syscall() in the program, which the
 * dynamic linker prefers to the C library's, and through which libraft makes these calls. */
#ifndef HOLDFAST_RAFT_LOG_SUBMITTER_H
#define HOLDFAST_RAFT_LOG_SUBMITTER_H

/* From now on, for all logs of this process. It may be called again. */
void log_submitter_start(void);

#endif
