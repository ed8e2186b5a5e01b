/* Raft assumes that a node never loses an entry that it has acknowledged. A node that may have is
 * "in doubt": it accepts entries, but does not help to elect a leader that could lack them.
 *
 * Doubt begins at startup (raft/log/log_end.h), or when another member has seen this node further
 * ahead than its log goes (condition.h).
 *
 * Doubt ends when the node has stored all that a leader had when they connected. Without a leader:
 *
 * - Once it has heard all voters, the node votes for a candidate whose log is as new as all theirs.
 * - After DOUBT_LEADERLESS_MS with all voters connected, the doubt ends.
 * - If a voter has a newer configuration, there may be voters that this node does not know. It then
 *   votes as above only after DOUBT_LEADERLESS_MS. The doubt ends after DOUBT_MISSED_CHANGE_MS,
 *   unless that configuration is known to be committed.
 *
 * None applies while this node is under repair. A voter under repair counts as absent.
 *
 * The consensus thread, or the simulator. */
#ifndef HOLDFAST_RAFT_DOUBT_H
#define HOLDFAST_RAFT_DOUBT_H

#include "raft/protocols/roster.h"
#include "raft/repair/known_peers.h"

#define DOUBT_LEADERLESS_MS    10000U
#define DOUBT_MISSED_CHANGE_MS 20000U

struct doubt_options {
    /* Borrowed. */
    struct seam *seam;
    const struct seam_view *view;
    struct roster *roster;
    struct known_peers *peers;
    void *data;
    /* Doubt has begun for @reason, or has ended (NULL). It must be stored before this returns. */
    void (*on_change)(void *data, const char *reason);
};

struct doubt {
    /* Private. */
    struct doubt_options options;
    char reason[MEMBER_CAUSE_BYTES + 1]; /* "": not in doubt. */
    bool is_refilling;
    uint64_t witness;             /* Whose sighting has caused the doubt; 0: nobody's. */
    uint64_t whole_index;         /* The log was complete up to here when doubt ended. */
    uint64_t target_id;           /* The leader ... */
    uint64_t target_term;         /* ... of this term had ... */
    uint64_t target_index;        /* ... so much when they connected. */
    uint64_t leaderless_since_ms; /* With all voters connected; 0: it is not so. */
    bool accepts_newer_members;   /* That has lasted DOUBT_LEADERLESS_MS. */
};

void doubt_init(struct doubt *doubt, const struct doubt_options *options);

/* Continue the doubt that is stored for @reason; "": none is. @is_refilling: the log was set aside.
 */
void doubt_resume(struct doubt *doubt, const char *reason, bool is_refilling);

/* Borrowed; NULL: this node is not in doubt. */
const char *doubt_reason(const struct doubt *doubt);
/* Is its log being filled again? */
bool doubt_is_refilling(const struct doubt *doubt);
/* That, or it waits for a new state. */
bool doubt_is_repairing(const struct doubt *doubt);

/* The first condition frame of @peer has arrived, which may begin a doubt. */
void doubt_compare_with_start(struct doubt *doubt, const struct known_peer *peer);

/* A leader's status says how far this node must catch up. */
void doubt_hear_status(struct doubt *doubt, const struct known_peer *peer,
                       const struct frame_status *status);

/* @peer has another history, and its sighting was cleared. A doubt without another witness ends. */
void doubt_disregard(struct doubt *doubt, const struct known_peer *peer);

void doubt_tick(struct doubt *doubt, uint64_t now_ms);

/* May this node take part in that election? */
bool doubt_allows(struct doubt *doubt, const struct seam_ballot *ballot);

/* An operator has accepted the possible loss. */
void doubt_give_up(struct doubt *doubt);

#endif
