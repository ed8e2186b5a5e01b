/* Exchanges the condition frame, in which a member tells each other one how far its log goes, how
 * far it has seen the receiver, which history it has, and what it has found on its disk. What
 * arrives feeds doubt.h and fork.h, and tells a leader that a member has lost entries.
 *
 * Each member reports the highest index that is committed and on its disk, and the others remember
 * it and send it back. No vote passes between two nodes before.
 *
 * The consensus thread, or the simulator. */
#ifndef HOLDFAST_RAFT_CONDITION_H
#define HOLDFAST_RAFT_CONDITION_H

#include "raft/protocols/roster.h"
#include "raft/repair/doubt.h"
#include "raft/repair/fork.h"
#include "raft/repair/known_peers.h"

/* How far this node has seen the others, and itself. */
struct sightings {
    struct seam_entry kept; /* seam_kept(), from feature level 6 on. */
    unsigned n;
    struct {
        uint64_t id;
        uint64_t index;
    } list[LIMIT_KNOWN_MEMBERS];
};

struct condition_voters {
    unsigned n;
    uint64_t ids[LIMIT_MEMBERS];
};

/* What a node knows from its disk when it starts. */
struct condition_start {
    unsigned level;                 /* The cluster's feature level; 0: unknown. */
    char reason[ERROR_MAX_TEXT];    /* Why it is in doubt; "": it is not. */
    bool is_refilling;              /* The reason is that its log was set aside. */
    struct condition_voters voters; /* From its identity, for as long as the log does not say. */
    struct sightings sightings;
};

struct condition_options {
    /* Borrowed. */
    struct seam *seam;
    const struct seam_view *view;
    struct roster *roster;  /* It keeps what is known of the peers' troubles. */
    unsigned feature_level; /* That this program knows. */
    void *data;
    bool (*send)(void *data, uint64_t peer, const struct frame *frame); /* As in agreement.h. */
    void (*on_doubt)(void *data, const char *reason); /* As doubt_options.on_change. */
};

struct condition_exchange {
    struct doubt doubt; /* For doubt_tick() and doubt_give_up(). */
    /* Private. */
    struct condition_options options;
    unsigned level; /* The cluster's. */
    struct condition_voters old_voters;
    struct error postponed; /* Damage that is not marked yet; STATUS_OK: there is none. */
    char damage[MEMBER_CAUSE_BYTES + 1]; /* Why it has set data aside; "": it has none. */
    struct known_peers peers;
};

/* @start may be NULL: nothing is known. @condition must not move afterwards. */
void condition_init(struct condition_exchange *condition, const struct condition_options *options,
                    const struct condition_start *start);

/* The cluster has reached this feature level. */
void condition_set_level(struct condition_exchange *condition, unsigned level);

/* Events. @peer need not be a member yet. */
void condition_hear_status(struct condition_exchange *condition, uint64_t peer,
                           const struct frame_status *status, uint64_t now_ms);
void condition_hear(struct condition_exchange *condition, uint64_t peer, const struct frame *frame,
                    uint64_t now_ms);
void condition_peer_down(struct condition_exchange *condition, uint64_t peer);

/* Send this node's condition to all peers whose programs know the frame. */
void condition_tell(struct condition_exchange *condition, uint64_t now_ms);

/* May this node take part in that election? */
bool condition_allows_ballot(struct condition_exchange *condition,
                             const struct seam_ballot *ballot);

/* May Raft messages or a state pass between this node and @peer? @contradicts: it has just sent
 * entries of another history. */
bool condition_allows_peer(struct condition_exchange *condition, uint64_t peer, bool contradicts,
                           uint64_t now_ms);

enum fork_verdict condition_judge_forks(const struct condition_exchange *condition,
                                        uint64_t now_ms);

/* This node has set its data aside for @cause; NULL: not any more. */
void condition_set_damage(struct condition_exchange *condition, const char *cause);

/* This node has found damage, and continues for now. */
void condition_set_postponed(struct condition_exchange *condition, const char *cause);
/* That damage, borrowed; NULL: there is none. */
const struct error *condition_postponed(const struct condition_exchange *condition);

/* Of the member @id, which may be this node. */
void condition_describe(const struct condition_exchange *condition, uint64_t id,
                        struct member_trouble *trouble);

/* What is to be saved for the next start. */
void condition_sightings(const struct condition_exchange *condition, struct sightings *sightings);

/* The record in the file raft/seen. Any thread. Encoding appends to @record. */
void condition_encode_sightings(const struct sightings *sightings, struct buffer *record);
void condition_decode_sightings(struct slice record, struct sightings *sightings);

#endif
