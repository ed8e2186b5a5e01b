/* What agreement.c (commands and entries) and agreement_watch.c (the state of the cluster) share.
 */
#ifndef HOLDFAST_RAFT_AGREEMENT_PRIVATE_H
#define HOLDFAST_RAFT_AGREEMENT_PRIVATE_H

#include "base/os/log.h"
#include "raft/agreement/agreement.h"
#include "raft/agreement/batch.h"
#include "raft/members/level_age.h"
#include "raft/protocols/backlog.h"
#include "raft/protocols/cluster_time.h"
#include "raft/protocols/drafts.h"
#include "raft/protocols/handover.h"
#include "raft/protocols/proposer.h"
#include "raft/protocols/read_index.h"
#include "raft/protocols/renewals.h"
#include "raft/protocols/roster.h"
#include "raft/protocols/state_check.h"
#include "raft/protocols/succession.h"
#include "raft/seam/seam.h"
#include "storage/schema/command.h"

/* A write to the log that takes so long makes the disk slow. */
#define AGREEMENT_SLOW_DISK_MS 1000u

/* Changes of the members that this node was asked for (struct member_change, by base.message.link),
 * and what it does for them as the leader. */
struct agreement_changes {
    struct queue waiting;
    uint64_t next_number;

    /* Leading. */
    uint64_t sequence; /* Of the bundle with the last command; 0: none. */
    uint64_t index;    /* Where it was committed; 0: not yet. */
    bool is_dialling;
    uint64_t asker; /* For whom: the member, and its number. */
    uint64_t asker_number;
    struct member_change dialled;
    uint64_t offered_id;
    unsigned awaited_level; /* The log says that the cluster will rise to it; 0: to none. */
    unsigned raised_level; /* Proposed as the cluster's feature level in this term; 0: none. */
    bool is_quiet;         /* Nothing is proposed, until a new voter has all there is. */
    uint64_t quiet_ms;
    uint64_t no_quiet_before_ms;
    struct log_limit log;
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
    struct succession succession;
    struct cluster_time time;
    struct roster roster;
    struct membership_table table;
    struct agreement_changes changes;
    struct level_age level_age;
    uint64_t now_ms;
    bool is_closing;
    bool is_ending; /* options.exit() was called. */
    bool is_gathering;
    bool is_announcing; /* Others will be told of what is committed, a little later. */

    /* Sending. */
    uint64_t hold_ms; /* Nothing is sent before this time. */
    uint64_t
        leaderless_ms; /* Since when there is no leader that can be reached; if has_no_leader. */
    bool has_no_leader;
    uint64_t elected_ms;
    uint64_t n_forwarded;
    uint64_t n_elections;
    uint64_t leader_term; /* Of the last leader seen. */

    /* Executing. */
    uint64_t executed_index;
    struct queue awaited; /* struct committed_bundles that clients wait for, the oldest first. */
    uint64_t caught_up_index; /* This node is behind until it has executed this; 0: not known. */
    bool has_caught_up;
    bool has_genesis;        /* The state holds what the first entry of a new cluster brings. */
    uint64_t maintain_index; /* Of the last maintenance entry. */
    uint64_t maintain_sequence;

    /* Watching. */
    uint64_t ticked_ms;
    uint64_t wall_ms;
    struct clock_low own_clock;
    uint64_t free_disk_bytes;
    uint64_t status_ms;   /* When the last status was sent. */
    uint64_t unled_ms;    /* For so long this node has needed the state, and heard no leader. */
    struct state_progress receiving;
    bool is_told_of_clocks; /* The log says that this leader lacks the clocks of a majority. */
    bool is_short_of_disk;
    bool storage_full;

    struct log_limit refused_log;
    struct log_reminder checkpoint_reminder;
    struct log_reminder backlog_reminder;
};

/* Read the seam again; notice a change of leader. */
void agreement_observe(struct agreement *agreement);

void agreement_tell_status(struct agreement *agreement);
bool agreement_hear_walls(struct agreement *agreement);
void agreement_watch_time(struct agreement *agreement);

/* May this node, as the leader, stamp an entry: is the cluster's time known, or the clocks by which
 * it starts after a full stop? */
bool agreement_knows_time(struct agreement *agreement);

/* options.send() and options.answer(), for parts whose callbacks get the agreement as @data. */
bool agreement_send(void *data, uint64_t peer, const struct frame *frame);
void agreement_answer(void *data, struct node_request *request);

/* The process must end; said once. */
void agreement_exit(struct agreement *agreement, enum node_exit why, const struct error *error);

/* agreement_execution.c: take the seam's callbacks. */
void agreement_listen(struct agreement *agreement);
/* agreement_backlog.c: at each tick, tell the leader if this node's clients wait long for
 * execution; and, as the leader, hear that of @member. */
void agreement_watch_backlog(struct agreement *agreement);
void agreement_on_backlog(struct agreement *agreement, uint64_t member, uint64_t waited_ms);
/* agreement_leading.c: a bundle came from @peer; and make entries of what waits. */
void agreement_on_forward(struct agreement *agreement, uint64_t peer,
                          const struct frame_forward *forward);
void agreement_propose(struct agreement *agreement);
/* As the leader: propose maintenance if something is due. */
void agreement_maintain(struct agreement *agreement);
/* agreement.c: to the leader, who may be this node. False: it did not get there. */
bool agreement_send_bundle(struct agreement *agreement, struct pending_bundle *bundle);

/* As the leader: have @command executed, in a bundle of its own that nobody waits for. */
uint64_t agreement_propose_own(struct agreement *agreement, const struct command *command);
uint64_t agreement_propose_encoded(struct agreement *agreement, struct slice command);

/* Leases (agreement_leases.c): tell the leader, and propose what has ended. */
void agreement_open_leases(struct agreement *agreement);
void agreement_flush_leases(struct agreement *agreement);
/* As the leader: must reads that begin now wait for the end of leases that is under way? */
bool agreement_awaits_leases(const struct agreement *agreement);

/* Drafts (agreement_drafts.c). */
void agreement_open_drafts(struct agreement *agreement);
void agreement_flush_drafts(struct agreement *agreement);

/* Members (agreement_members.c). */
/* Takes @change until it is answered. */
void agreement_add_change(struct agreement *agreement, struct member_change *change);
void agreement_members_init(struct agreement *agreement);
void agreement_members_close(struct agreement *agreement);
void agreement_members_tick(struct agreement *agreement);
/* Take the next step, if a member is about to become a voter and nothing is proposed meanwhile. */
void agreement_members_flush(struct agreement *agreement);
void agreement_on_change_ask(struct agreement *agreement, uint64_t peer,
                             const struct frame_change_ask *ask);
void agreement_on_change_answer(struct agreement *agreement, uint64_t peer,
                                const struct frame_change_answer *answer);
/* Leads, and knows all that earlier leaders had agreed upon. */
bool agreement_may_judge(const struct agreement *agreement);
/* The last command on members that this leader proposed is not in the table yet. */
bool agreement_is_proposing(const struct agreement *agreement);
/* The members as this leader knows them. */
void agreement_look(const struct agreement *agreement, struct membership_view *view);
/* What was judged to be allowed begins. */
void agreement_carry_out(struct agreement *agreement, const struct member_change *change,
                         const struct membership_judgement *judgement);
/* How it stands with the change that @asker, this node maybe, knows by @number. */
void agreement_tell(struct agreement *agreement, uint64_t asker, uint64_t number,
                    const struct membership_judgement *judgement);
/* Dial the node that @change is to add (agreement_joining.c); one at a time. */
void agreement_begin_dial(struct agreement *agreement, uint64_t asker,
                          const struct member_change *change,
                          struct membership_judgement *judgement);
/* One command on members or the feature level at a time. */
void agreement_propose_members(struct agreement *agreement, struct operation *operations,
                               uint32_t n);
/* At each tick: raise the feature level if it is time. */
void agreement_raise_level(struct agreement *agreement);
/* The cluster's feature level, as this node has executed it. */
unsigned agreement_feature_level(const struct agreement *agreement);

/* For read_index_init(). Who is told that it may read as of an index waits until it has executed
 * that. */
bool agreement_send_read(void *data, uint64_t peer, const struct frame *frame);
void agreement_flush_reads(struct agreement *agreement);
/* A leader asks whether this node is still in its term. */
void agreement_on_probe(struct agreement *agreement, uint64_t peer, const struct frame_read *read);

/* What a member reports of storage and time. */
void agreement_on_status(struct agreement *agreement, uint64_t peer,
                         const struct frame_status *status);

#endif
