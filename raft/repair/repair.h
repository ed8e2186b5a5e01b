/* Prepares a data directory for the start of its node: gathers the facts for plan.h, and carries
 * out what that decides. README.md has the design.
 *
 * A process that finds damage marks the directory and restarts itself. All else happens at startup,
 * so a crash at any point changes nothing. The functions wait for the disk. */
#ifndef HOLDFAST_RAFT_REPAIR_H
#define HOLDFAST_RAFT_REPAIR_H

#include <stdint.h>

#include "raft/model/data_directory.h"

/* For the segments of the log (raft/log/disk.c), which is opened before anything may be deleted. */
#define REPAIR_FREE_BYTES (UINT64_C(96) << 20)

struct repair_options {
    const char *directory;
    const char *name;
    bool is_on;
    bool is_temporary;
};

/* How the node runs after repair_prepare(). */
struct repair {
    struct data_mark damage; /* Of what is set aside, if anything is. */
    bool is_unfinished;      /* That has no replacement yet. */
};

/* Before the node opens the directory: begin, continue or take back a repair. A marked directory
 * that cannot be repaired is left for identity_open() to refuse. STATUS_BUSY: another process uses
 * it. STATUS_IO, STATUS_PERMISSION, STATUS_DISK_FULL. */
MUST_USE enum status repair_prepare(const struct repair_options *options, struct repair *repair,
                                    struct error *error);

/* Any thread. Will the next start repair the directory? It assumes the mark @found, unless that is
 * NULL. If not, @why_not is the reason. It changes nothing, and does not open the state, which can
 * still give a reason. */
bool repair_is_next(const struct repair_options *options, const struct data_mark *found,
                    struct error *why_not);

/* Any thread. After damage that is not repaired: log the command that replaces this node, or that
 * restores the cluster from the repositories @archive if the other voters are no majority. */
void repair_advise(const struct repair_options *options, const char *archive);

#endif
