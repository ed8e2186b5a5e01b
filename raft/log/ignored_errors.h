/* Stops the process after errors that libraft ignores (rule 5 in docs/internals/libraft.md).
 *
 * If libraft fails to truncate the log or to close a segment, it continues to append. An open
 * segment stores no indexes, so the next start would load the new entries after those that they
 * were meant to replace. libraft cannot be told to drop the writes that it has queued, so the
 * process exits immediately, with status 1. Trace messages are the only sign of these errors. */
#ifndef HOLDFAST_RAFT_IGNORED_ERRORS_H
#define HOLDFAST_RAFT_IGNORED_ERRORS_H

#include <stdatomic.h>

/* Per-log state. Zero it before use. */
struct ignored_errors {
    atomic_bool has_truncated;
};

/* Call with each trace message of libraft, on the thread that emits it. */
void ignored_errors_watch(struct ignored_errors *errors, const char *message);

#endif
