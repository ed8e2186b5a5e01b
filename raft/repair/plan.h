/* Decides what a node does about damage: at startup, and with the data that it has set aside. Pure,
 * so the simulator runs it too. */
#ifndef HOLDFAST_RAFT_PLAN_H
#define HOLDFAST_RAFT_PLAN_H

#include <stdbool.h>
#include <stdint.h>

#include "raft/model/data_directory.h"

enum set_aside_stage {
    SET_ASIDE_NONE,
    SET_ASIDE_FOREIGN,  /* An operator has created a directory with that name. */
    SET_ASIDE_MOVING,   /* A move in either direction was interrupted. */
    SET_ASIDE_WAITING,  /* The part has no replacement yet. */
    SET_ASIDE_REPLACED, /* The node has been ready and not in doubt. */
};

struct plan_facts {
    bool is_on; /* --repair */
    bool is_temporary;
    /* The marks, and the parts that they name. */
    bool is_damaged;
    enum data_part damaged_part;
    bool has_diverged;
    enum data_part diverged_part; /* DATA_PART_STATE: damage could explain it. */
    /* set-aside/ */
    enum set_aside_stage stage;
    enum data_part aside_part; /* DATA_PART_NONE: release 0.5.0 has moved everything. */
    bool has_new_data;         /* Moving it back would destroy something. */
    /* From the identity. */
    bool is_member;
    unsigned level; /* The cluster's feature level. */
    unsigned n_other_members;
    unsigned n_voters;
    unsigned n_other_voters;
    /* The disk. */
    bool has_room;
    bool is_movable;        /* The damaged part is neither a link nor on another file system. */
    uint64_t promised_term; /* 0: the file "promise" is missing or damaged. */
    uint64_t state_term;    /* Of the state's last entry; 0: unknown. */
};

enum plan_action {
    PLAN_START,     /* Or be refused, if a mark remains. */
    PLAN_SCRUB,     /* Mark the state as damaged if a scrub finds that it is. */
    PLAN_SET_ASIDE, /* The damaged part; or continue with that. */
    PLAN_MOVE_BACK,
    PLAN_REFUSE, /* Exit with status 3. */
};

/* After PLAN_SET_ASIDE and PLAN_MOVE_BACK, ask again with the new facts. With PLAN_REFUSE,
 * *@why_not continues the sentence "it cannot repair itself, because". */
enum plan_action plan_start(const struct plan_facts *facts, const char **why_not);

/* Of a running node that has set data aside. */
struct plan_progress {
    enum set_aside_stage stage;
    enum data_part part;
    bool is_whole;    /* It is ready, not in doubt, and has found no further damage. */
    bool is_arriving; /* A member is sending it an image. */
    bool needs_space;
    bool is_due; /* It was replaced a day ago. */
};

enum plan_cleanup {
    PLAN_KEEP,
    PLAN_NOTE_REPLACED,
    PLAN_DELETE_DATA, /* For its space. The mark stays. */
    PLAN_REMOVE,      /* All of it. */
};

enum plan_cleanup plan_cleanup(const struct plan_progress *progress);

#endif
