/* What a node reports: its status, its view of the members, and why its process must end.
 *
 * Plain values without pointers, so any thread may keep a copy. */
#ifndef HOLDFAST_RAFT_STATUS_H
#define HOLDFAST_RAFT_STATUS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/core/error.h"
#include "base/core/limits.h"
#include "storage/schema/operation.h"

enum node_exit {
    NODE_EXIT_DAMAGED,       /* The data directory cannot be trusted, ... */
    NODE_EXIT_DAMAGED_STATE, /* ... or only this part, ... */
    NODE_EXIT_DAMAGED_LOG,   /* ... or this one. */
    NODE_EXIT_DIFFERS,       /* Its state differs from the majority's, or from what its log says. */
    NODE_EXIT_DIVERGED,      /* A majority has committed another history. */
    NODE_EXIT_REMOVED,       /* This node is no member any more. */
    NODE_EXIT_RESTART,       /* A restart cures it: the supervisor should do that. */
    NODE_EXIT_RELOAD,        /* A state was received: the process starts itself again with it. */
    NODE_EXIT_OUTDATED,      /* The cluster has features that this program does not know. */
    NODE_EXIT_SETTINGS,      /* A setting is wrong. */
};

enum node_role { NODE_ROLE_NONE, NODE_ROLE_VOTER, NODE_ROLE_STANDBY, NODE_ROLE_SPARE };
enum node_state {
    NODE_FORMING,
    NODE_JOINING,
    NODE_FOLLOWER,
    NODE_CANDIDATE,
    NODE_LEADER,
    NODE_CLOSING
};

/* How this node reaches another one. */
enum node_link { NODE_LINK_NONE, NODE_LINK_PLAIN, NODE_LINK_ENCRYPTED };

/* How far a member is that receives the state of another one. */
struct state_progress {
    uint64_t donor;            /* 0: nobody, at the moment. */
    uint64_t bytes;            /* Received of this image, and ... */
    uint64_t total_bytes;      /* ... so many there are; 0: not known. */
    uint64_t bytes_per_second; /* Over the last seconds. */
    /* After the image, it executes the steps of the donor's journal. Then @bytes counts these. */
    uint64_t missing_steps;
    bool is_falling_behind; /* More are missing than some seconds ago. */
};

/* Sent: never change or reuse a number. */
enum target_kind { TARGET_ARCHIVE = 0, TARGET_MIRROR = 1 };

/* A shared repository or the mirror, as one member sees it (raft/members/writers.h). */
struct shared_target {
    uint64_t id;
    uint64_t position; /* The last index, or revision, that it has; 0: not known. */
    uint64_t lag_ms;
    enum target_kind kind;
    bool is_writing; /* The member writes to it, and the last attempt succeeded. */
};

#define MEMBER_TARGETS         9u /* All repositories of a node, and its mirror. */
#define MEMBER_TIME_ZONE_BYTES 64u

/* The work that one member does for all. */
struct member_duties {
    bool
        is_known; /* False until it was reported, which programs before feature level 3 never do. */
    unsigned n_targets;
    struct shared_target targets[MEMBER_TARGETS];
    /* It leads, and cannot run a schedule because it lacks this time zone; else "". */
    char missing_time_zone[MEMBER_TIME_ZONE_BYTES + 1];
    /* How long its archives, also a local one, keep deleted data; 0: it has none, or does not say.
     */
    uint64_t retention_ms;
};

#define MEMBER_CAUSE_BYTES 240U

/* What a member has found on its disk (docs/damage.md). */
struct member_trouble {
    bool is_in_doubt;
    bool has_postponed;                 /* Its state is damaged, and it waits for a safe moment. */
    bool has_set_aside;                 /* It was damaged, and still has its old data. */
    char cause[MEMBER_CAUSE_BYTES + 1]; /* Of the first of these that holds. */
    bool is_repairing;                  /* It lacks the state or the log that it has set aside. */
    bool has_diverged;                  /* It has committed another history than this node. */
};

#define NODE_CLOCK_UNKNOWN INT64_MIN

struct node_member {
    uint64_t id;
    char name[LIMIT_NAME_BYTES + 1];
    char peer_address[LIMIT_ADDRESS_BYTES + 1];
    char api_address[LIMIT_ADDRESS_BYTES + 1];
    char zone[LIMIT_NAME_BYTES + 1]; /* "": it has none. */
    char version[32];
    unsigned feature_level; /* That its program knows; 0: it was not heard. */
    enum node_role role;
    uint64_t match_index;     /* As the leader knows it; elsewhere what the member reported. */
    uint64_t applied_index;   /* As the member reported it. */
    uint64_t lag;             /* Committed entries that it is not known to have, ... */
    uint64_t lag_ms;          /* ... and how long this node has known the oldest of them. */
    uint64_t round_trip_ms;   /* From this node; UINT64_MAX: unknown. 0 for self. */
    uint64_t last_contact_ms; /* Milliseconds since it was heard; UINT64_MAX: never. 0 for self. */
    uint64_t watched_ms;      /* So long this node has listened for it. */
    int64_t clock_offset_ms;  /* Its clock minus the majority clock; or NODE_CLOCK_UNKNOWN. */
    bool state_differs;       /* It has another state at the same index than this node. */
    bool healthy;             /* Heard within a second, reached, not short of disk, not diverged. */
    uint64_t unreached_ms;    /* Since this node has no connection to it; 0: it has, ... */
    enum node_link link;      /* ... and of this kind. */
    bool is_short_of_disk;    /* It said so last ... */
    uint64_t free_disk_bytes; /* ... with so much free; UINT64_MAX: it is not known. */
    bool needs_state;         /* It is further behind than the leader's log, or new and far, ... */
    struct state_progress receiving; /* ... and so far with getting another member's state. */
    bool has_copy;                   /* A second process has recently run with its id. */
    bool is_drained;
    bool is_leaving; /* It is being removed. */
    bool is_temporary;
    enum member_wanted wanted;
    struct member_duties duties;
    struct member_trouble trouble;
};

/* Why this node is not ready; bits. */
#define NODE_CAUSE_FORMING     1u  /* The cluster is not formed yet. */
#define NODE_CAUSE_NO_LEADER   2u  /* It sees no leader. */
#define NODE_CAUSE_BEHIND      4u  /* It has started, and lacks entries or the feature level. */
#define NODE_CAUSE_NEEDS_STATE 8u  /* It waits for the state from another member. */
#define NODE_CAUSE_SLOW_DISK   16u /* A log write is pending for over a second. */
#define NODE_CAUSE_CLOSING     32u
#define NODE_CAUSE_JOINING     64u  /* It waits to be taken in, or for its first state. */
#define NODE_CAUSE_APPLY_STUCK 128u /* The apply thread spins (base/os/watchdog.h). */
#define NODE_CAUSE_LAGGING     256u /* A standby is too far behind (raft/members/lag.h). */
#define NODE_CAUSE_DAMAGED     512u /* Its state is damaged or under repair, so it serves no data. */

/* What is wrong though it may serve; bits. */
#define NODE_WARNING_STATE_DIFFERS 1u /* A member has another state than this node. */
#define NODE_WARNING_STATES_SPLIT  2u /* No majority of the voters has the same state. */

/* More than clocks differ that are set by NTP: worth a warning. */
#define NODE_CLOCK_OFFSET_WARNING_MS 10000

/* The limits of raft/protocols/cluster_time.h. */
#define CLUSTER_TIME_SLEW          10 /* Cluster time may run faster or slower by one in so many. */
#define CLUSTER_TIME_LEAST_STEP_MS INT64_C(10000)
#define CLUSTER_TIME_DAY_MS        INT64_C(86400000)
#define CLUSTER_TIME_MOST_STEP_MS  (7 * CLUSTER_TIME_DAY_MS)
#define CLUSTER_TIME_UNSET_MS      INT64_C(1577836800000) /* A clock before 2020 was never set. */

/* Why this node could not send the state to a member, or could not get it. */
struct state_failure {
    uint64_t receiver; /* 0: there was no failure. */
    uint64_t donor;
    char reason[ERROR_MAX_TEXT];
};

/* A copy of what the consensus thread knew at its last turn (100 ms old at most). */
struct node_status {
    char cluster_id[37]; /* UUID, or "" while forming. */
    uint64_t id;
    char peer_address[LIMIT_ADDRESS_BYTES + 1]; /* Its own; the member table may have an old one. */
    enum node_state state;
    uint64_t leader_id; /* 0: none known. */
    uint64_t term;
    uint64_t last_index; /* Of this node's log. */
    uint64_t commit_index;
    uint64_t applied_index;
    uint32_t causes;         /* NODE_CAUSE_*: 0 is ready. */
    uint32_t warnings;       /* NODE_WARNING_*. */
    uint64_t time_ms;        /* The cluster's; this machine's while that is not known. */
    uint64_t reached_ms;     /* The cluster's; the state's while that is not known. */
    uint64_t majority_ms;    /* The majority clock (raft/protocols/cluster_time.h); 0: not known. */
    int64_t clock_offset_ms; /* How far the cluster's time is ahead of that. */
    bool is_time_held;       /* It is so far behind that the step needs consent. */
    unsigned feature_level;  /* The cluster's (storage/schema/feature.h). */
    uint64_t compared_index; /* The newest at which a majority has the same state; 0: none. */
    bool storage_full;       /* A voter is short of disk: what adds is refused. */
    uint64_t free_disk_floor_bytes; /* Of this node. */
    uint64_t replace_dead_ms;       /* The same; the leader's counts. */
    uint64_t leaderless_ms;         /* Since there is no leader that it can reach; 0: there is. */
    uint64_t leader_contact_ms;     /* Since it led or heard a leader; UINT64_MAX: never. */
    uint64_t elections;             /* Leader changes seen since start. */
    uint64_t pending_commands;
    uint64_t pending_bytes;
    uint64_t forwarded_bundles;
    uint64_t resubmitted_bundles;
    uint64_t entries_proposed;
    uint64_t commands_proposed; /* With the above: the batch size. */
    uint64_t bytes_proposed;
    uint64_t read_rounds;
    uint64_t reads;
    uint64_t log_appends;
    uint64_t log_append_nanoseconds; /* Sum of the time to write to this node's log. */
    uint64_t snapshots;
    /* State transfer (state_transfer.h). */
    struct state_progress receiving; /* This node's. */
    struct state_failure state_failure;
    uint64_t sent_state_bytes;
    uint64_t state_receivers;      /* Members that get state from this one. */
    bool has_authority;            /* Members should be reached encrypted. */
    bool needs_no_token;           /* Requests without one may do everything ... */
    bool is_api_exposed;           /* ... and may come from other machines. */
    bool would_form_alone;         /* See struct node_options. */
    struct member_trouble trouble; /* Of this node, also before it is a member. */
    unsigned n_members;
    struct node_member members[LIMIT_MEMBERS];
};

/* The time by which schedules run: the earlier of cluster time and the majority clock, or 0. */
static inline uint64_t node_schedule_time_ms(const struct node_status *status)
{
    return status->majority_ms < status->time_ms ? status->majority_ms : status->time_ms;
}

#endif
