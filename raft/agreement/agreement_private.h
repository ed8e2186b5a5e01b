/* What agreement.c and the agreement_*.c files share: the struct that embeds the parts, and the
 * functions that connect them. The parts themselves do not include this header. */
#ifndef HOLDFAST_RAFT_AGREEMENT_PRIVATE_H
#define HOLDFAST_RAFT_AGREEMENT_PRIVATE_H

#include "base/os/log.h"
#include "raft/agreement/agreement.h"
#include "raft/agreement/batch.h"
#include "raft/agreement/change_requests.h"
#include "raft/agreement/changes.h"
#include "raft/members/lag.h"
#include "raft/protocols/backlog.h"
#include "raft/protocols/cluster_time.h"
#include "raft/protocols/drafts.h"
#include "raft/protocols/handover.h"
#include "raft/protocols/maintenance_pace.h"
#include "raft/protocols/proposer.h"
#include "raft/protocols/read_index.h"
#include "raft/protocols/renewals.h"
#include "raft/protocols/roster.h"
#include "raft/protocols/state_check.h"
#include "raft/protocols/succession.h"
#include "raft/seam/seam.h"
#include "storage/schema/command.h"
#include "storage/schema/entry.h"

/* A write to the log that takes so long makes the disk slow. */
#define AGREEMENT_SLOW_DISK_MS 1000u

/* What agreement_time.c knows beyond the time itself. */
struct time_steps {
    uint64_t consent_ms; /* After a restore, the first entry may step up to this time. */
    /* The first entry of this leader with the time of its latest step; 0: it does not lead. */
    uint64_t index;
    uint64_t from_ms; /* A step that the log is still to report; 0: none. */
    uint64_t to_ms;
    int64_t own_offset_ms; /* The last reading of the wall clock, minus the monotonic time. */
    uint64_t wait_end_ms;  /* After a jump, nothing is stamped until then; 0: there was none. */
    uint64_t pause_end_ms; /* Until then, a jump causes no wait. */
    uint64_t settled_ms;   /* By then, the majority clock has followed the last jump. */
    bool has_warned;       /* The log says that this leader does not know the time. */
    bool allows_writes;    /* Held time refuses no write for the rest of this process. */
    /* The feature level of the state and the log with which this process began. A node that began
     * without a log counts all entries. */
    unsigned start_level;
};

struct agreement {
    struct agreement_options options;
    char *cluster_id;
    struct seam *seam;
    struct seam_view view;
    struct batch batch;
    struct proposer proposer;
    struct backlog backlog;
    struct read_index reads;
    struct drafts drafts;
    struct renewals renewals;
    struct handover handover;
    struct state_check state_check;
    struct condition_exchange condition;
    struct succession succession;
    struct cluster_time time;
    struct time_steps steps;
    struct roster roster;
    struct membership_table table;
    struct changes changes;
    struct change_requests change_requests;
    uint64_t now_ms;
    bool is_closing;
    bool is_ending; /* options.exit() was called. */
    bool has_departed;     /* This temporary member has left, and is removed. */
    uint64_t departing_ms; /* When it last asked for that. */
    bool is_gathering;
    bool is_announcing; /* Others will be told of what is committed, a little later. */

    /* Sending. */
    uint64_t hold_ms; /* Nothing is sent before this time. */
    uint64_t forwarded_ms;        /* When the last bundle was sent to a leader. */
    unsigned forward_interval_ms; /* 0: the leader and the majority are near. */
    uint64_t
        leaderless_ms; /* Since when there is no leader that can be reached; if has_no_leader. */
    bool has_no_leader;
    uint64_t elected_ms;
    uint64_t n_forwarded;
    uint64_t n_elections;
    uint64_t leader_term; /* Of the last leader seen. */
    /* When to warn if that leader has not raised the cluster to the base level. */
    uint64_t level_warning_ms;

    /* Executing. */
    uint64_t committed_term; /* Of the last entry that was passed on for execution. */
    uint64_t executed_index;
    struct queue awaited; /* struct committed_bundles that clients wait for, the oldest first. */
    uint64_t caught_up_index; /* This node is behind until it has executed this; 0: not known. */
    uint64_t caught_up_ms;    /* When it had executed that; 0: it has not. */
    bool has_caught_up;       /* And the feature level is not about to rise. */
    bool has_genesis;        /* The state holds what the first entry of a new cluster brings. */
    uint64_t maintain_index; /* Of the last maintenance entry. */
    uint64_t maintain_sequence;
    struct maintenance_pace maintenance;

    /* Watching. */
    uint64_t ticked_ms;
    uint64_t wall_ms;
    struct clock_low own_clock;
    uint64_t free_disk_bytes;
    uint64_t status_ms; /* When the last status was sent. */
    uint64_t append_wait_ms;     /* For the oldest log write, without pauses of the process. */
    uint64_t checkpoint_wait_ms; /* The same for a log checkpoint. */
    uint64_t unled_ms;  /* For so long this node has needed the state, and heard no leader. */
    struct state_progress receiving;
    struct member_duties duties;
    uint64_t free_soon_bytes;
    bool has_room_in_file;
    bool is_short_of_disk;
    bool storage_full;

    /* Postponed damage. */
    struct member_change turn;
    bool is_asking_for_turn;

    /* Lag. */
    struct lag_history committed;
    struct lag_readiness readiness;
    uint64_t led_ms; /* The last tick at which this node led; 0: never. */
    uint64_t no_leader_report_ms; /* The last tick without a fresh status report from a leader. */

    struct log_limit refused_log;
    struct log_reminder checkpoint_reminder;
    struct log_reminder backlog_reminder;
};

/* The cluster's feature level, as this node has executed it. */
static inline unsigned agreement_feature_level(const struct agreement *agreement)
{
    return membership_feature_level(&agreement->table);
}

/* --- agreement.c --- */

/* options.send() and options.answer(), for parts whose callbacks get the agreement as @data. */
bool agreement_send(void *data, uint64_t peer, const struct frame *frame);
void agreement_answer(void *data, struct node_request *request);
/* The process must end; said once. */
void agreement_exit(struct agreement *agreement, enum node_exit why, const struct error *error);
/* To the leader, which may be this node. False: it did not get there. */
bool agreement_send_bundle(struct agreement *agreement, struct pending_bundle *bundle);

/* --- agreement_peers.c --- */

/* Read the seam again; notice a change of leader. */
void agreement_observe(struct agreement *agreement);
/* Take what a member reports of storage and time. */
void agreement_on_status(struct agreement *agreement, uint64_t peer,
                         const struct frame_status *status);
/* Send this node's status, if that is due. */
void agreement_tell_status(struct agreement *agreement);
/* Measure the round trip to @id, if it is a member. */
void agreement_probe(struct agreement *agreement, uint64_t id);
/* At each tick: send the probes that are due, and adapt to the round trips. */
void agreement_watch_distance(struct agreement *agreement);

/* --- agreement_time.c --- */

void agreement_open_time(struct agreement *agreement);
void agreement_time_new_leader(struct agreement *agreement);
/* At each tick, and in each turn before anything is proposed: follow the clocks, and step. */
void agreement_watch_time(struct agreement *agreement);
void agreement_flush_time(struct agreement *agreement);
/* Before each stamp. False: this node's clock has jumped, and a step may follow. */
bool agreement_may_stamp(struct agreement *agreement);
/* An entry is due at once, for a new term or a step. */
bool agreement_has_unstamped_time(const struct agreement *agreement);
/* The life of an entry. */
void agreement_time_proposed(struct agreement *agreement, uint64_t index);
void agreement_time_committed(struct agreement *agreement, uint64_t index, uint64_t term,
                              const struct entry *entry);
void agreement_time_executed(struct agreement *agreement, const struct applied *work);
/* As changes_options.accept_time. */
bool agreement_accept_time(void *data, uint64_t date_ms, struct membership_judgement *judgement);
/* After the members are filled in. */
void agreement_describe_time(struct agreement *agreement, struct node_status *status);

/* --- agreement_leading.c --- */

/* A bundle came from @peer. */
void agreement_on_forward(struct agreement *agreement, uint64_t peer,
                          const struct frame_forward *forward);
/* There is a new connection to @peer. */
void agreement_repeat_refusals(struct agreement *agreement, uint64_t peer);
/* Have @command executed, in a bundle of its own that nobody waits for. Returns its number. */
uint64_t agreement_propose_own(struct agreement *agreement, const struct command *command);
uint64_t agreement_propose_encoded(struct agreement *agreement, struct slice command);
/* Propose maintenance if something is due. */
void agreement_maintain(struct agreement *agreement);
/* Make entries of what waits. */
void agreement_propose(struct agreement *agreement);

/* --- agreement_execution.c --- */

/* Take the seam's callbacks. */
void agreement_listen(struct agreement *agreement);

/* --- agreement_watch.c --- */

/* As the leader: the clients of @member wait long for execution. */
void agreement_on_backlog(struct agreement *agreement, uint64_t member, uint64_t waited_ms);

/* --- agreement_reads.c --- */

/* For read_index_init(). A member that is told to read as of an index waits until it has executed
 * that. */
bool agreement_send_read(void *data, uint64_t peer, const struct frame *frame);
void agreement_flush_reads(struct agreement *agreement);
/* A leader asks whether this node is still in its term. */
void agreement_on_probe(struct agreement *agreement, uint64_t peer, const struct frame_read *read);

/* --- agreement_status.c --- */

/* At each tick: note what is committed, and how far behind each member is. */
void agreement_watch_lag(struct agreement *agreement);

/* --- agreement_protocols.c --- */

void agreement_open_leases(struct agreement *agreement);
/* Tell the leader what was renewed. Returns false if that could not be sent. */
bool agreement_send_renewals(struct agreement *agreement);
/* Tell the leader what was renewed; as the leader, propose what has ended. */
void agreement_flush_leases(struct agreement *agreement);
/* As the leader: must reads that begin now wait for the end of leases that is under way? */
bool agreement_awaits_leases(const struct agreement *agreement);

void agreement_open_drafts(struct agreement *agreement);
void agreement_flush_drafts(struct agreement *agreement);

/* --- agreement_repair.c --- */

void agreement_open_condition(struct agreement *agreement);
bool agreement_allows_ballot(void *data, const struct seam_ballot *ballot); /* For the seam. */
/* At each tick. */
void agreement_watch_damage(struct agreement *agreement);
/* agreement->turn is answered. */
void agreement_on_turn(struct agreement *agreement);

/* --- agreement_members.c --- */

void agreement_open_members(struct agreement *agreement);
/* At each tick. */
void agreement_watch_members(struct agreement *agreement);
void agreement_on_change_ask(struct agreement *agreement, uint64_t peer,
                             const struct frame_change_ask *ask);
void agreement_on_change_answer(struct agreement *agreement, uint64_t peer,
                                const struct frame_change_answer *answer);
/* Take the request of a temporary member to be removed, or its answer. False: @frame is neither. */
bool agreement_on_departure(struct agreement *agreement, uint64_t peer, const struct frame *frame);

#endif
