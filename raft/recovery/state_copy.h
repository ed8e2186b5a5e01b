/* A directory in which a restore builds a state. Once the state is complete, the file "copy" in the
 * directory names its cluster, and a later restore can continue from that state.
 *
 * All functions block, and can fail with STATUS_IO, STATUS_PERMISSION or STATUS_DISK_FULL. */
#ifndef HOLDFAST_RAFT_STATE_COPY_H
#define HOLDFAST_RAFT_STATE_COPY_H

#include "raft/model/identity.h"

#define STATE_COPY_GOAL_BYTES 80U

struct state_copy {
    char cluster_id[IDENTITY_CLUSTER_BYTES + 1];
    /* True if made by --prepare or --from-state; false if left by an interrupted restore. */
    bool is_prepared;
    /* The point being restored, once a restore has begun to assign this copy to a new cluster;
     * "" before that. */
    char goal[STATE_COPY_GOAL_BYTES];
};

/* Read or write the file "copy". Reading returns STATUS_NOT_FOUND if @directory has no complete
 * state, and STATUS_CORRUPT if the file is damaged. */
MUST_USE enum status state_copy_read(const char *directory, struct state_copy *copy,
                                     struct error *error);
MUST_USE enum status state_copy_write(const char *directory, const struct state_copy *copy,
                                      struct error *error);
/* state_copy_forget() durably removes only the file "copy"; state_copy_discard() removes the whole
 * directory. Both succeed if there is nothing to remove. */
MUST_USE enum status state_copy_forget(const char *directory, struct error *error);
MUST_USE enum status state_copy_discard(const char *directory, struct error *error);

/* Copy the state from @source to @directory. @source is a stopped node's data directory or its
 * state/, and is only read. Returns STATUS_BUSY if the node is running, STATUS_MISMATCH if its
 * cluster differs from @copy's, STATUS_CORRUPT if it is marked as damaged, and STATUS_NOT_FOUND if
 * it has no state. */
MUST_USE enum status state_copy_adopt(const char *source, const char *directory,
                                      const struct state_copy *copy, struct error *error);

/* Continue the copy's scrub until the pass ends or @most_ms is over. Fails like scrub_step(). */
MUST_USE enum status state_copy_scrub(const char *directory, uint64_t most_ms, struct error *error);

#endif
