/* Raft assumes that a node never loses an entry that it has acknowledged. A node that may have is
 * "in doubt": it accepts entries, but does not help to elect a leader that could lack them.
 *
 * Doubt begins at startup (raft/log/log_end.h), or when another member has seen this node further
 * ahead than its log goes. For that, each member reports the highest index that is committed and on
 * its disk, and the others remember it and send it back. No vote passes between two nodes before.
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
 * The same frame tells a leader that a member has lost entries, and the others what a member has
 * found on its disk and which history it has (fork.h). The consensus thread, or the simulator. */
#ifndef HOLDFAST_RAFT_DOUBT_H
#define HOLDFAST_RAFT_DOUBT_H

#include "raft/protocols/roster.h"
#include "raft/repair/fork.h"

#define DOUBT_LEADERLESS_MS    10000U
#define DOUBT_MISSED_CHANGE_MS 20000U

/* How far this node has seen the others, and itself. */
struct sightings {
    struct seam_entry kept; /* seam_kept(), from feature level 6 on. */
    unsigned n;
    struct {
        uint64_t id;
        uint64_t index;
    } list[LIMIT_KNOWN_MEMBERS];
};

struct doubt_voters {
    unsigned n;
    uint64_t ids[LIMIT_MEMBERS];
};

/* What a node knows from its disk when it starts. */
struct doubt_start {
    unsigned level;              /* The cluster's feature level; 0: unknown. */
    char reason[ERROR_MAX_TEXT]; /* Why it is in doubt; "": it is not. */
    bool is_refilling;           /* The reason is that its log was set aside. */
    struct doubt_voters voters;  /* From its identity, for as long as the log does not say. */
    struct sightings sightings;
};

struct doubt_options {
    /* Borrowed. */
    struct seam *seam;
    const struct seam_view *view;
    struct roster *roster;  /* It keeps what is known of the peers' troubles. */
    unsigned feature_level; /* That this program knows. */
    void *data;
    bool (*send)(void *data, uint64_t peer, const struct frame *frame); /* As in agreement.h. */
    /* Doubt has begun for @reason, or has ended (NULL). It must be stored before this returns. */
    void (*on_change)(void *data, const char *reason);
};

struct doubt_peer {
    uint64_t id; /* 0: unused. */
    uint64_t seen_index;
    bool is_cleared; /* It has said how far it saw this node, or its program cannot. */
    unsigned level;  /* Of its program, as of the current connection, ... */
    bool was_told;   /* ... on which this node has sent a frame. */
    /* From its frames since this process started. */
    bool was_heard;
    uint64_t first_term;
    uint64_t first_seen_index; /* How far it had seen earlier processes of this node. */
    struct fork fork;
    struct frame_condition last;  /* Without the cause. */
    bool was_whole;               /* It has sent one while it was not under repair, ... */
    struct frame_condition whole; /* ... and this is the last of those. */
    struct member_trouble trouble;
    uint64_t short_since_ms; /* Its log has been shorter than it acknowledged; 0: it is not. */
};

struct doubt {
    /* Private. */
    struct doubt_options options;
    unsigned level;                      /* The cluster's. */
    char reason[MEMBER_CAUSE_BYTES + 1]; /* "": not in doubt. */
    bool is_refilling;
    struct doubt_voters old_voters;
    uint64_t witness;                       /* Whose sighting has caused the doubt; 0: nobody's. */
    uint64_t whole_index;                   /* The log was complete up to here when doubt ended. */
    char postponed[MEMBER_CAUSE_BYTES + 1]; /* Damage that is not marked yet; "": there is none. */
    char damage[MEMBER_CAUSE_BYTES + 1];    /* Why it has set data aside; "": it has none. */
    uint64_t target_id;                     /* The leader ... */
    uint64_t target_term;                   /* ... of this term had ... */
    uint64_t target_index;                  /* ... so much when they connected. */
    uint64_t leaderless_since_ms;           /* With all voters connected; 0: it is not so. */
    bool accepts_newer_members;             /* That has lasted DOUBT_LEADERLESS_MS. */
    struct doubt_peer peers[LIMIT_KNOWN_MEMBERS];
};

/* @start may be NULL: nothing is known. */
void doubt_init(struct doubt *doubt, const struct doubt_options *options,
                const struct doubt_start *start);

/* The cluster has reached this feature level. */
void doubt_set_level(struct doubt *doubt, unsigned level);

/* Events. @peer need not be a member yet. */
void doubt_hear_status(struct doubt *doubt, uint64_t peer, const struct frame_status *status,
                       uint64_t now_ms);
void doubt_hear(struct doubt *doubt, uint64_t peer, const struct frame *frame, uint64_t now_ms);
void doubt_peer_down(struct doubt *doubt, uint64_t peer);
void doubt_tick(struct doubt *doubt, uint64_t now_ms);

/* Send this node's condition to all peers whose programs know the frame. */
void doubt_tell(struct doubt *doubt, uint64_t now_ms);

/* May this node take part in that election? */
bool doubt_allows(struct doubt *doubt, const struct seam_ballot *ballot);

/* May Raft messages or a state pass between this node and @peer? @contradicts: it has just sent
 * entries of another history. */
bool doubt_allows_peer(struct doubt *doubt, uint64_t peer, bool contradicts, uint64_t now_ms);

enum fork_verdict doubt_judge_forks(const struct doubt *doubt, uint64_t now_ms);

/* An operator has accepted the possible loss. */
void doubt_give_up(struct doubt *doubt);

/* This node has set its data aside for @cause; NULL: not any more. */
void doubt_set_damage(struct doubt *doubt, const char *cause);

/* This node has found damage, and continues for now. */
void doubt_set_postponed(struct doubt *doubt, const char *cause);

/* Of the member @id, which may be this node. */
void doubt_describe(const struct doubt *doubt, uint64_t id, struct member_trouble *trouble);

/* What is to be saved for the next start. */
void doubt_sightings(const struct doubt *doubt, struct sightings *sightings);

#endif
