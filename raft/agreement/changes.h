/* What the leader does to change the members and the feature level.
 *
 * 1. It judges a request (membership.h), which comes again and again until the answer is final
 *    (change_requests.h). For a node that is to join, it first dials it, and offers it an id, which
 *    the node stores.
 * 2. What is allowed, it proposes: a command that changes the replicated table.
 * 3. Whoever leads compares the table with libraft's configuration, and takes one step after the
 *    other until they agree.
 * 4. The leader, asked again, says that it is done.
 *
 * What can go wrong:
 * - The leader is lost before 2: the next one is asked and begins anew; a node that stored an id is
 *   offered the same one. After 2 the change continues without a request.
 * - A leader whose table is older than its term would undo what others did: it waits until it has
 *   executed everything from before its term.
 *
 * The consensus thread. */
#ifndef HOLDFAST_RAFT_CHANGES_H
#define HOLDFAST_RAFT_CHANGES_H

#include "base/os/log.h"
#include "raft/agreement/batch.h"
#include "raft/members/level_age.h"
#include "raft/members/membership.h"
#include "raft/protocols/handover.h"
#include "raft/protocols/roster.h"

struct changes_options {
    /* As in agreement.h; @cluster_id is borrowed. */
    const char *cluster_id;
    unsigned feature_level;
    unsigned target_voters;
    uint64_t replace_dead_ms;
    uint64_t replace_lost_ms;
    uint64_t remove_temporary_ms;
    uint64_t feature_delay_ms;
    bool is_new_cluster;
    /* Borrowed; the owner keeps them current. */
    struct seam *seam;
    const struct seam_view *view;
    struct roster *roster;
    const struct membership_table *table;
    const struct batch *batch;
    struct handover *handover;
    void *data;
    /* Have @command executed. Returns the number of its bundle in @batch. */
    uint64_t (*propose)(void *data, const struct command *command);
    /* Connect to a node that waits to join; changes_met() and changes_joined() follow. */
    void (*dial)(void *data, const char *peer_address, const char *invitation);
    /* What became of the request that the member @asker, maybe this node, knows by @number. */
    void (*tell)(void *data, uint64_t asker, uint64_t number,
                 const struct membership_judgement *judgement);
    /* Judge MEMBER_CHANGE_ACCEPT_TIME, and carry it out. False: that is not possible yet. */
    bool (*accept_time)(void *data, uint64_t date_ms, struct membership_judgement *judgement);
};

struct changes {
    /* For reading. */
    unsigned raised_level; /* Proposed as the cluster's feature level in this term; 0: none. */
    bool is_quiet;         /* Nothing may be proposed, until a new voter has all there is. */
    /* Private. */
    struct changes_options options;
    uint64_t now_ms;
    uint64_t elected_ms;
    uint64_t ticked_ms;
    uint64_t awake_ms; /* When this process last continued after it had stood still. */
    bool is_stopped;
    uint64_t sequence; /* Of the bundle with the last command; 0: none. */
    uint64_t index;    /* Where it was committed; 0: not yet. */
    uint64_t quiet_until_ms;
    uint64_t no_quiet_before_ms;
    struct log_limit log;

    bool is_dialling;
    uint64_t asker; /* For whom: the member, and its number. */
    uint64_t asker_number;
    struct member_change dialled;
    uint64_t offered_id;

    struct level_age level_age;
    unsigned awaited_level; /* The log says that the cluster will rise to it; 0: to none. */
};

void changes_init(struct changes *changes, const struct changes_options *options);

/* This node has become the leader. */
void changes_elected(struct changes *changes, uint64_t now_ms);

/* Judge a request of the member @asker, and begin with what it needs. False: this node does not
 * lead, or cannot say yet. */
MUST_USE bool changes_handle(struct changes *changes, uint64_t asker,
                             const struct member_change *change,
                             struct membership_judgement *judgement, uint64_t now_ms);

/* The temporary member @id stops. Any node notes that, as it may lead next. True: this node leads,
 * and the removal is committed. */
MUST_USE bool changes_depart(struct changes *changes, uint64_t id, uint64_t now_ms);

/* As agreement_met() and agreement_joined(). */
MUST_USE bool changes_met(struct changes *changes, const struct frame_hello *hello,
                          bool has_authority, uint64_t random, struct frame *offer,
                          uint64_t wall_ms, uint64_t now_ms);
void changes_joined(struct changes *changes, enum member_reason why, const char *text,
                    uint64_t now_ms);

/* The bundle @sequence of this node, with any commands, is committed at @index. */
void changes_committed(struct changes *changes, uint64_t sequence, uint64_t index);

/* Take the next step, replace a dead voter, remove temporary members, raise the feature level. On
 * followers too, which keep track of the levels that members know. */
void changes_tick(struct changes *changes, uint64_t now_ms);

/* The end of a loop turn: take the next step, if all proposals wait for it. */
void changes_flush(struct changes *changes, uint64_t now_ms);

/* This node is leaving: nothing more is judged or begun. */
void changes_stop(struct changes *changes);

/* What holds at the end of each turn. */
void changes_check_invariants(const struct changes *changes);

#endif
