/* The leader's side of changing the membership and the feature level.
 *
 * 1. The leader validates a request (membership.h), which is resent until the answer is final
 *    (change_requests.h). To add a node, it first connects to the node and offers it an id, which
 *    the node persists.
 * 2. If the change is allowed, the leader proposes a command that updates the replicated member
 *    table.
 * 3. The current leader changes libraft's configuration step by step until it matches the table.
 * 4. When the request is next resent, the leader reports that the change is complete.
 *
 * Failure cases:
 * - If the leader is lost before step 2, the next leader receives the request and starts over. A
 *   node that has persisted an id is offered the same one. After step 2, the change needs no
 *   request.
 * - A leader with a stale table could undo its predecessors' changes, so it waits until it has
 *   executed all entries of earlier terms.
 *
 * For the consensus thread only. */
#ifndef HOLDFAST_RAFT_CHANGES_H
#define HOLDFAST_RAFT_CHANGES_H

#include "base/os/log.h"
#include "raft/agreement/batch.h"
#include "raft/members/level_age.h"
#include "raft/members/membership.h"
#include "raft/protocols/handover.h"
#include "raft/protocols/roster.h"

struct changes_options {
    /* The same as in struct agreement_options. The strings are borrowed. */
    const char *cluster_id;
    const char *version;
    unsigned feature_level;
    unsigned target_voters;
    uint64_t replace_dead_ms;
    uint64_t replace_lost_ms;
    uint64_t remove_temporary_ms;
    uint64_t feature_delay_ms;
    struct supported_level saved_level;
    bool is_new_cluster;
    /* Borrowed. The owner keeps the data up to date. */
    struct seam *seam;
    const struct seam_view *view;
    struct roster *roster;
    const struct membership_table *table;
    const struct batch *batch;
    struct handover *handover;
    void *data;
    /* Propose @command. Returns the sequence number of its bundle in @batch. */
    uint64_t (*propose)(void *data, const struct command *command);
    /* Connect to a joining node. The owner reports back with changes_met() and changes_joined(). */
    void (*dial)(void *data, const char *peer_address, const char *invitation);
    /* Deliver the verdict on request @number to the member @asker, which may be this node. */
    void (*tell)(void *data, uint64_t asker, uint64_t number,
                 const struct membership_judgement *judgement);
    /* Validate and carry out MEMBER_CHANGE_ACCEPT_TIME. Returns false if that is not possible
     * yet. */
    bool (*accept_time)(void *data, uint64_t date_ms, struct membership_judgement *judgement);
};

struct changes {
    /* Callers may read these fields. */
    unsigned raised_level; /* The feature level proposed in this term; 0 if there is none. */
    bool is_quiet;         /* Proposals are paused until a member to be promoted has caught up. */
    struct level_age level_age;
    /* Private. */
    struct changes_options options;
    uint64_t now_ms;
    uint64_t elected_ms;
    uint64_t ticked_ms;
    uint64_t awake_ms; /* When this process last resumed after a stall. */
    bool is_stopped;
    uint64_t sequence; /* The bundle number of the last proposed command, or 0. */
    uint64_t index;    /* The log index of that bundle; 0 until it is committed. */
    uint64_t quiet_until_ms;
    uint64_t no_quiet_before_ms;
    struct log_limit log;

    bool is_dialling;
    uint64_t asker; /* The member that requested the dial, in request @asker_number. */
    uint64_t asker_number;
    struct member_change dialled;
    uint64_t offered_id;

    unsigned awaited_level; /* The upcoming feature level that was last logged, or 0. */
};

void changes_init(struct changes *changes, const struct changes_options *options);

/* Call when this node has become the leader. */
void changes_elected(struct changes *changes, uint64_t now_ms);

/* Validate a request from the member @asker, and start the change if it is allowed. Returns
 * false if this node is not the leader, or cannot decide yet. */
MUST_USE bool changes_handle(struct changes *changes, uint64_t asker,
                             const struct member_change *change,
                             struct membership_judgement *judgement, uint64_t now_ms);

/* Record that the temporary member @id is shutting down. Followers record it too, as they may
 * lead next. Returns true if this node is the leader and the member's removal is committed. */
MUST_USE bool changes_depart(struct changes *changes, uint64_t id, uint64_t now_ms);

/* These implement agreement_met() and agreement_joined(); see agreement.h. */
MUST_USE bool changes_met(struct changes *changes, const struct frame_hello *hello,
                          bool has_authority, uint64_t random, struct frame *offer,
                          uint64_t wall_ms, uint64_t now_ms);
void changes_joined(struct changes *changes, enum member_reason why, const char *text,
                    uint64_t now_ms);

/* Call for each of this node's bundles when it is committed at @index, whatever its commands. */
void changes_committed(struct changes *changes, uint64_t sequence, uint64_t index);

/* Take the next configuration step, replace a dead voter, remove temporary members, and raise
 * the feature level. Call this on followers too, so that they track the levels that members
 * support. */
void changes_tick(struct changes *changes, uint64_t now_ms);

/* Call at the end of each loop iteration. While proposals are paused, retries the promotion. */
void changes_flush(struct changes *changes, uint64_t now_ms);

/* Stop handling requests and starting changes, because this node is shutting down. */
void changes_stop(struct changes *changes);

/* Assert the invariants that hold at the end of each loop iteration. */
void changes_check_invariants(const struct changes *changes);

#endif
