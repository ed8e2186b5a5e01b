/* DIR/set-aside: the damaged part of a node, with the mark "damaged" that names it.
 *
 * 1. set_aside_move() collects the part in DIR/set-aside.new, and renames that.
 * 2. The node is whole again: the file "replaced" is created.
 * 3. A day later, the directory is renamed to DIR/set-aside.old, and deleted.
 *
 * Release 0.5.0 moved both parts and the identity, wrote a mark without a part, and created the
 * file "ready" at step 2.
 *
 * Each step can be interrupted and repeated; plan.h decides when it is taken. The functions wait
 * for the disk, and fail with STATUS_IO, STATUS_PERMISSION or STATUS_DISK_FULL. Those that change
 * something need the directory's lock. */
#ifndef HOLDFAST_RAFT_SET_ASIDE_H
#define HOLDFAST_RAFT_SET_ASIDE_H

#include "raft/model/identity.h"
#include "raft/repair/plan.h"

#define SET_ASIDE_KEEP_MS (UINT64_C(24) * 3600 * 1000)

struct set_aside {
    enum set_aside_stage stage;
    struct data_mark mark; /* While it is moving, also from outside. */
    bool has_state;
    uint64_t state_bytes;
    uint64_t replaced_ms; /* In cluster time. */
};

MUST_USE enum status set_aside_read(const char *directory, struct set_aside *aside,
                                    struct error *error);

/* Step 1, for a directory with the mark "damaged", or at the stage SET_ASIDE_MOVING. */
MUST_USE enum status set_aside_move(const char *directory, enum data_part part,
                                    struct error *error);

/* Bring everything back, also the mark. At the stage SET_ASIDE_WAITING, this first deletes what has
 * taken the part's place. */
MUST_USE enum status set_aside_undo(const char *directory, const struct set_aside *aside,
                                    struct error *error);

/* Step 2, at this cluster time. */
MUST_USE enum status set_aside_note_replaced(const char *directory, const struct set_aside *aside,
                                             uint64_t time_ms, struct error *error);
/* Delete all but the marks. *@had_data: there was something. */
MUST_USE enum status set_aside_delete_data(const char *directory, bool *had_data,
                                           struct error *error);
/* Step 3, and whether it is due at this cluster time. */
MUST_USE enum status set_aside_remove(const char *directory, struct error *error);
bool set_aside_is_due(const struct set_aside *aside, uint64_t time_ms);
/* Finish an interrupted step 3. */
MUST_USE enum status set_aside_clean_up(const char *directory, struct error *error);

#endif
