/* DIR/set-aside: the data of a node that has found damage, and replaces itself as a new member.
 *
 * 1. set_aside_move() collects the data in DIR/set-aside.new, and renames that. The node is empty.
 * 2. The cluster commits the replacement: the file "replaced" is created. Before that, nothing is
 *    deleted, and set_aside_undo() can bring the data back.
 * 3. The new member is ready: the file "ready" is created.
 * 4. A day later, the directory is renamed to DIR/set-aside.old, and deleted.
 *
 * While the directory exists, the node does not repair itself again, so nothing loops. Each step
 * can be interrupted and repeated. The functions wait for the disk, and fail with STATUS_IO,
 * STATUS_PERMISSION or STATUS_DISK_FULL. Those that change something need the directory's lock. */
#ifndef HOLDFAST_RAFT_SET_ASIDE_H
#define HOLDFAST_RAFT_SET_ASIDE_H

#include "raft/model/identity.h"

#define SET_ASIDE_KEEP_MS (UINT64_C(24) * 3600 * 1000)
/* For the new log (raft/log/disk.c), which is opened before anything may be deleted. */
#define SET_ASIDE_FREE_BYTES (UINT64_C(96) << 20)

/* The node that would repair itself. */
struct set_aside_node {
    const char *directory;
    const char *name;
    bool has_authority;
};

/* May it, after damage with this @cause (raft/model/damage.h)? If not, @why_not is the reason. It
 * changes nothing. */
bool set_aside_is_allowed(const struct set_aside_node *node, const char *cause,
                          struct error *why_not);

enum set_aside_stage {
    SET_ASIDE_NONE,
    SET_ASIDE_MOVING,   /* set_aside_move() or set_aside_undo() was interrupted. */
    SET_ASIDE_WAITING,  /* The replacement is not known to be committed. */
    SET_ASIDE_REPLACED, /* It is. */
};
enum set_aside_stage set_aside_stage(const char *directory);

/* Step 1, for a directory with the mark "damaged", or at the stage SET_ASIDE_MOVING. */
MUST_USE enum status set_aside_move(const char *directory, struct error *error);

/* Bring everything back, also the mark. At the stage SET_ASIDE_MOVING, or SET_ASIDE_WAITING while
 * the node has no new identity. */
MUST_USE enum status set_aside_undo(const char *directory, struct error *error);

/* Why the data was set aside; "" if it was not. */
void set_aside_cause(const char *directory, char cause[ERROR_MAX_TEXT]);

/* Who the node was, at the stages SET_ASIDE_MOVING and SET_ASIDE_WAITING. STATUS_CORRUPT. */
MUST_USE enum status set_aside_identity(const char *directory, struct identity *identity,
                                        struct identity_cluster *cluster, struct error *error);

/* The size of the old state, which the new one will have too; 0 if it is gone. */
uint64_t set_aside_state_bytes(const char *directory);

/* Step 2. */
MUST_USE enum status set_aside_note_replaced(const char *directory, struct error *error);
/* After step 2: delete the state, the log and the journal to make room. *@had_data: some was there.
 */
MUST_USE enum status set_aside_delete_data(const char *directory, bool *had_data,
                                           struct error *error);
/* Steps 3 and 4, for a node that is ready at @wall_ms. */
MUST_USE enum status set_aside_expire(const char *directory, uint64_t wall_ms, struct error *error);
/* Finish an interrupted step 4. */
MUST_USE enum status set_aside_clean_up(const char *directory, struct error *error);

#endif
