/* A directory in which a restore builds a state. Once the state is complete, the file "copy" in it
 * says whose it is, and a later restore can continue from it.
 *
 * The functions wait for the disk, and fail with STATUS_IO, STATUS_PERMISSION or STATUS_DISK_FULL.
 */
#ifndef HOLDFAST_RAFT_STATE_COPY_H
#define HOLDFAST_RAFT_STATE_COPY_H

#include "raft/model/identity.h"

#define STATE_COPY_GOAL_BYTES 80U

struct state_copy {
    char cluster_id[IDENTITY_CLUSTER_BYTES + 1];
    bool is_prepared; /* Or adopted. Otherwise an interrupted restore has left it. */
    char goal[STATE_COPY_GOAL_BYTES]; /* Of the restore that has begun to finish it; "": none. */
};

/* STATUS_NOT_FOUND: @directory has no complete state. STATUS_CORRUPT: the file is damaged. */
MUST_USE enum status state_copy_read(const char *directory, struct state_copy *copy,
                                     struct error *error);
MUST_USE enum status state_copy_write(const char *directory, const struct state_copy *copy,
                                      struct error *error);
/* Remove only that file, durably; or everything. Both may be gone already. */
MUST_USE enum status state_copy_forget(const char *directory, struct error *error);
MUST_USE enum status state_copy_discard(const char *directory, struct error *error);

/* Create @directory from @source, which is a stopped node's data directory or its state/, and is
 * only read. STATUS_BUSY: the node runs. STATUS_MISMATCH: it belongs to another cluster than
 * @copy. STATUS_CORRUPT: it is marked as damaged. STATUS_NOT_FOUND: it has no state. */
MUST_USE enum status state_copy_adopt(const char *source, const char *directory,
                                      const struct state_copy *copy, struct error *error);

/* Continue its scrub until a round ends, or for @most_ms. As scrub_step(). */
MUST_USE enum status state_copy_scrub(const char *directory, uint64_t most_ms, struct error *error);

#endif
