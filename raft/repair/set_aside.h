/* Manages DIR/set-aside, which holds a node's damaged state or log and the marker file "damaged".
 *
 * 1. set_aside_move() moves the damaged part to DIR/set-aside.new, and renames that directory.
 * 2. When the node is healthy again, the file "replaced" is created.
 * 3. A day later, the directory is renamed to DIR/set-aside.old, and deleted.
 *
 * Release 0.5.0 moved both parts and the identity, wrote a marker without a part, and created the
 * file "ready" at step 2.
 *
 * Each step can be interrupted and repeated; plan.h decides when it runs. The functions block on
 * disk I/O, and fail with STATUS_IO, STATUS_PERMISSION or STATUS_DISK_FULL. Functions that change
 * files need the data directory's lock, except set_aside_clean_up(). */
#ifndef HOLDFAST_RAFT_SET_ASIDE_H
#define HOLDFAST_RAFT_SET_ASIDE_H

#include "raft/model/identity.h"
#include "raft/repair/plan.h"

#define SET_ASIDE_KEEP_MS (UINT64_C(24) * 3600 * 1000)

struct set_aside {
    enum set_aside_stage stage;
    struct data_mark mark; /* The marker "damaged". During a move, it may be in DIR itself. */
    bool has_state;
    uint64_t state_bytes;
    uint64_t replaced_ms; /* When the data was replaced, in cluster time. */
};

MUST_USE enum status set_aside_read(const char *directory, struct set_aside *aside,
                                    struct error *error);

/* Move @part to set-aside/ (step 1). Requires the marker "damaged" or stage SET_ASIDE_MOVING. */
MUST_USE enum status set_aside_move(const char *directory, enum data_part part,
                                    struct error *error);

/* Move everything back, including the marker. At the stage SET_ASIDE_WAITING, this first deletes
 * the files that the node has created in place of the moved part. */
MUST_USE enum status set_aside_undo(const char *directory, const struct set_aside *aside,
                                    struct error *error);

/* Record that the old data was replaced at cluster time @time_ms (step 2). */
MUST_USE enum status set_aside_note_replaced(const char *directory, const struct set_aside *aside,
                                             uint64_t time_ms, struct error *error);
/* Delete the old data, but keep the marker files. *@had_data is true if there was any data. */
MUST_USE enum status set_aside_delete_data(const char *directory, bool *had_data,
                                           struct error *error);
/* set_aside_remove() removes set-aside/ (step 3). set_aside_is_due() returns true if it should be
 * removed at cluster time @time_ms. */
MUST_USE enum status set_aside_remove(const char *directory, struct error *error);
bool set_aside_is_due(const struct set_aside *aside, uint64_t time_ms);
/* Delete set-aside.old, which an interrupted set_aside_remove() may have left. */
MUST_USE enum status set_aside_clean_up(const char *directory, struct error *error);

#endif
