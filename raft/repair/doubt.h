/* Raft assumes that a node never loses an acknowledged entry. A node that may have lost one is
 * "in doubt": it accepts entries, but does not help to elect a leader that could lack them.
 *
 * Doubt begins if the log check at startup suspects a loss (raft/log/log_end.h), if a repair sets
 * the log aside (repair.h), or if another member has seen a higher index than this node's log had
 * at startup (condition.h).
 *
 * Doubt ends when the node has persisted the leader's log, up to the last index in that leader's
 * first status of the term. Without a leader, these rules apply:
 *
 * - Once all voters have reported, the node votes for a candidate whose log is as new as theirs.
 * - After DOUBT_LEADERLESS_MS with all voters connected, the doubt ends.
 * - If a voter has a newer configuration, there may be voters that this node does not know. This
 *   node then votes only after DOUBT_LEADERLESS_MS. The doubt ends after DOUBT_MISSED_CHANGE_MS,
 *   unless that configuration is known to be committed.
 *
 * These rules do not apply while this node is under repair. A voter under repair counts as absent.
 *
 * Runs on the consensus thread, or in the simulator. */
#ifndef HOLDFAST_RAFT_DOUBT_H
#define HOLDFAST_RAFT_DOUBT_H

#include "raft/protocols/roster.h"
#include "raft/repair/known_peers.h"

#define DOUBT_LEADERLESS_MS    10000U
#define DOUBT_MISSED_CHANGE_MS 20000U

struct doubt_options {
    /* These four pointers are borrowed. */
    struct seam *seam;
    const struct seam_view *view;
    struct roster *roster;
    struct known_peers *peers;
    void *data;
    /* Called when doubt begins, or with a NULL @reason when it ends. The callback must persist the
     * change before it returns. */
    void (*on_change)(void *data, const char *reason);
};

struct doubt {
    /* Private. */
    struct doubt_options options;
    char reason[MEMBER_CAUSE_BYTES + 1]; /* "" if the node is not in doubt. */
    bool is_refilling;
    uint64_t witness;      /* The peer whose report of a longer log caused the doubt, or 0. */
    uint64_t whole_index;  /* target_index when the node last caught up with a leader. */
    uint64_t target_id;    /* The leader to catch up with. */
    uint64_t target_term;  /* That leader's term; 0 if there is no target yet. */
    uint64_t target_index; /* The last log index in that leader's first status of the term. */
    /* Since when all voters have been connected without a leader; 0 if that is not the case. */
    uint64_t leaderless_since_ms;
    /* True after DOUBT_LEADERLESS_MS without a leader: a voter's newer configuration then no longer
     * keeps this node from voting. */
    bool accepts_newer_members;
};

void doubt_init(struct doubt *doubt, const struct doubt_options *options);

/* Resume a persisted doubt, unless @reason is "". @is_refilling means the log was set aside. */
void doubt_resume(struct doubt *doubt, const char *reason, bool is_refilling);

/* Return why this node is in doubt (borrowed), or NULL if it is not in doubt. */
const char *doubt_reason(const struct doubt *doubt);
/* True while this node fetches its log again, after a damaged log was set aside. */
bool doubt_is_refilling(const struct doubt *doubt);
/* True while this node refills its log, or waits for a replacement of its damaged state. */
bool doubt_is_repairing(const struct doubt *doubt);

/* Call after @peer's first report on the logs (condition.h). If @peer saw a higher index on this
 * node than this node had at startup, entries may be lost, and this node enters doubt. */
void doubt_compare_with_start(struct doubt *doubt, const struct known_peer *peer);

/* Handle a peer's status. A leader's first status in a term sets the index to catch up to. */
void doubt_hear_status(struct doubt *doubt, const struct known_peer *peer,
                       const struct frame_status *status);

/* Call when @peer has a conflicting history, after clearing its first_seen_index. If that index
 * caused the doubt, and no other peer has seen a longer log, the doubt ends. */
void doubt_disregard(struct doubt *doubt, const struct known_peer *peer);

void doubt_tick(struct doubt *doubt, uint64_t now_ms);

/* True if this node may take part in the election that @ballot describes. */
bool doubt_allows(struct doubt *doubt, const struct seam_ballot *ballot);

/* End the doubt, because an operator has accepted the possible loss of entries. */
void doubt_give_up(struct doubt *doubt);

#endif
