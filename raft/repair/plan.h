/* Decides what a node does about damage at startup, and when it deletes data that it has set aside.
 * No I/O, so the simulator can run this code too. */
#ifndef HOLDFAST_RAFT_PLAN_H
#define HOLDFAST_RAFT_PLAN_H

#include <stdbool.h>
#include <stdint.h>

#include "raft/model/data_directory.h"

enum set_aside_stage {
    SET_ASIDE_NONE,
    SET_ASIDE_FOREIGN,  /* An operator, not a repair, has created set-aside/. */
    SET_ASIDE_MOVING,   /* A move to or from set-aside/ was interrupted. */
    SET_ASIDE_WAITING,  /* The move is done, but the repair is not complete yet. */
    SET_ASIDE_REPLACED, /* The repair is complete: the node became ready and not in doubt. */
};

struct plan_facts {
    bool is_on; /* --repair is on. */
    bool is_temporary;
    /* The marker files "damaged" and "diverged", and the part (state or log) that each names. */
    bool is_damaged;
    enum data_part damaged_part;
    bool has_diverged;
    enum data_part diverged_part; /* DATA_PART_STATE if damage could explain the divergence. */
    /* The directory set-aside/. */
    enum set_aside_stage stage;
    enum data_part aside_part; /* DATA_PART_NONE if release 0.5.0 moved all parts there. */
    bool has_new_data;         /* Moving the old data back would overwrite new data. */
    /* Read from the identity file. */
    bool is_member;
    unsigned level; /* The cluster's feature level. */
    unsigned n_other_members;
    unsigned n_voters;
    unsigned n_other_voters;
    /* Read from the file system. */
    bool has_room;
    bool is_movable;        /* The damaged part is neither a link nor on another file system. */
    uint64_t promised_term; /* The term in raft/promise; 0 if that file is missing or damaged. */
    uint64_t state_term;    /* The term of the state's last entry; 0 if unknown. */
};

enum plan_action {
    PLAN_START,     /* Proceed with startup, which fails on a "damaged" or "diverged" marker. */
    PLAN_SCRUB,     /* Scrub the state, and mark it as damaged if the scrub finds damage. */
    PLAN_SET_ASIDE, /* Move the damaged part to set-aside/, or finish an interrupted move. */
    PLAN_MOVE_BACK,
    PLAN_REFUSE, /* Exit with status 3. */
};

/* Choose the next action at startup. After PLAN_SCRUB, PLAN_SET_ASIDE or PLAN_MOVE_BACK, call again
 * with the new facts. With PLAN_REFUSE, *@why_not is the reason, a clause to follow "because". */
enum plan_action plan_start(const struct plan_facts *facts, const char **why_not);

/* The repair progress of a running node that has set data aside. */
struct plan_progress {
    enum set_aside_stage stage;
    enum data_part part;
    bool is_whole;    /* The node is ready, not in doubt, and has found no further damage. */
    bool is_arriving; /* A member is sending its state to this node. */
    bool needs_space;
    bool is_due; /* The old data has been kept for a day after its replacement. */
};

enum plan_cleanup {
    PLAN_KEEP,
    PLAN_NOTE_REPLACED,
    PLAN_DELETE_DATA, /* Delete the old data to free space, but keep the marker files. */
    PLAN_REMOVE,      /* Remove all of set-aside/. */
};

enum plan_cleanup plan_cleanup(const struct plan_progress *progress);

#endif
