/* Prepares a data directory for the start of its node: gathers the facts for plan.h, and carries
 * out the resulting action. README.md has the design.
 *
 * A process that finds damage only marks the directory and restarts itself. The damaged part is
 * moved aside at startup, in steps that can be repeated after a crash. The functions block on disk
 * I/O. */
#ifndef HOLDFAST_RAFT_REPAIR_H
#define HOLDFAST_RAFT_REPAIR_H

#include <stdint.h>

#include "raft/model/data_directory.h"

/* Free space that a repair needs for new log segments (raft/log/disk.c). Deleting the damaged data
 * cannot provide it, because the log is opened before that is allowed. */
#define REPAIR_FREE_BYTES (UINT64_C(96) << 20)

struct repair_options {
    const char *directory;
    const char *name;
    bool is_on;
    bool is_temporary;
};

/* The result of repair_prepare(). */
struct repair {
    struct data_mark damage; /* The "damaged" marker of the data in set-aside/, if any. */
    bool is_unfinished;      /* The data in set-aside/ has no replacement yet. */
};

/* Begin, continue or undo a repair, before the node opens the directory. A marked directory that
 * cannot be repaired is left for identity_open() to reject. Fails with STATUS_BUSY if another
 * process uses the directory, or with STATUS_IO, STATUS_PERMISSION or STATUS_DISK_FULL. */
MUST_USE enum status repair_prepare(const struct repair_options *options, struct repair *repair,
                                    struct error *error);

/* True if the next start will repair the directory; otherwise @why_not is the reason. If @found is
 * not NULL, it is used instead of the "damaged" marker on disk. Changes nothing, and may run on any
 * thread. Does not open the state, so the start can still refuse a repair because of the state. */
bool repair_is_next(const struct repair_options *options, const struct data_mark *found,
                    struct error *why_not);

/* After damage that is not repaired, log the command that removes this member. If the other voters
 * are not a majority, log the command that restores the cluster from the repositories in @archive
 * instead. Callable from any thread. */
void repair_advise(const struct repair_options *options, const char *archive);

#endif
