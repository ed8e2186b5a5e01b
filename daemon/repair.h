/* What the process does about a damaged data directory: it sets the data aside, and the node joins
 * its cluster again as a new member (docs/damage.md; the files are raft/recovery/set_aside.h).
 *
 * A process that finds damage marks the directory and restarts itself. All else happens at startup,
 * so a crash at any point changes nothing. The main thread, unless stated otherwise. */
#ifndef HOLDFAST_DAEMON_REPAIR_H
#define HOLDFAST_DAEMON_REPAIR_H

#include "base/core/buffer.h"
#include "daemon/options.h"
#include "raft/model/identity.h"

/* Any thread. Will the next start repair the directory, if it is marked with @cause? If not,
 * @why_not is the reason. */
bool repair_is_possible(const struct options *options, const char *cause, struct error *why_not);

/* Any thread. After damage that is not repaired: log the command that replaces this node, or that
 * restores the cluster if the other voters are no majority. */
void repair_advise(const struct options *options);

/* For the checks of the settings: true if the node is about to replace itself, or waits for that.
 * Then @identity is the one that it had. */
bool repair_find_identity(const struct options *options, struct identity *identity);

/* How the node runs after repair_prepare(). Zero it first. */
struct repair {
    char cause[ERROR_MAX_TEXT]; /* Why data is set aside; "": none is. */
    /* The rest is set until the node is a member again. */
    uint64_t old_id; /* 0: it is one. */
    char cluster_id[IDENTITY_CLUSTER_BYTES + 1];
    bool is_of_log;
    struct buffer members; /* The API addresses to ask, as a list that ends with NUL. */
};

/* Before the node opens the directory: begin or continue a repair, or take it back with --repair
 * off. A marked directory that cannot be repaired is left for the node to refuse. STATUS_BUSY:
 * another process uses it. STATUS_CORRUPT, and as set_aside_move(). */
MUST_USE enum status repair_prepare(const struct options *options, struct repair *repair,
                                    struct error *error);
void repair_close(struct repair *repair);

#endif
