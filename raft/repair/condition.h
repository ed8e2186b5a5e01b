/* Exchanges condition frames. In its frame, a member reports where its log ends, how far it has
 * seen the receiver's log reach, its committed history, and any damage on its disk. Received frames
 * feed doubt.h and fork.h, and let a leader detect that a member has lost entries.
 *
 * Each member reports its highest index that is both committed and persisted. The others remember
 * that index (a "sighting") and send it back, so that the member can detect a loss of entries. From
 * feature level 5 on, a node exchanges no votes with a peer until that peer has sent its sighting.
 *
 * Runs on the consensus thread, or in the simulator. */
#ifndef HOLDFAST_RAFT_CONDITION_H
#define HOLDFAST_RAFT_CONDITION_H

#include "raft/protocols/roster.h"
#include "raft/repair/doubt.h"
#include "raft/repair/fork.h"
#include "raft/repair/known_peers.h"

/* The highest committed and persisted log index that each node is known to have reached. */
struct sightings {
    /* This node's newest committed and persisted entry (seam_kept()), from feature level 6 on. */
    struct seam_entry kept;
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

/* The values that a node loads from its disk at startup. */
struct condition_start {
    unsigned level;              /* The cluster's feature level; 0 if unknown. */
    char reason[ERROR_MAX_TEXT]; /* Why the node is in doubt; "" if it is not. */
    bool is_refilling;           /* The node is in doubt because its log was set aside. */
    /* The voters recorded in the identity file; used while the log is refilled. */
    struct condition_voters voters;
    struct sightings sightings;
};

struct condition_options {
    /* These three pointers are borrowed. */
    struct seam *seam;
    const struct seam_view *view;
    struct roster *roster; /* Receives each peer's doubt, damage and divergence flags. */
    void *data;
    bool (*send)(void *data, uint64_t peer, const struct frame *frame); /* As in agreement.h. */
    void (*on_doubt)(void *data, const char *reason); /* See doubt_options.on_change. */
};

struct condition_exchange {
    struct doubt doubt; /* Public, for doubt_tick() and doubt_give_up(). */
    /* Private. */
    struct condition_options options;
    unsigned level; /* The cluster's feature level. */
    struct condition_voters old_voters;
    struct error postponed; /* Damage that is not marked on disk yet; STATUS_OK if there is none. */
    /* The damage for which data was moved to set-aside/; "" if there is none. */
    char damage[MEMBER_CAUSE_BYTES + 1];
    struct known_peers peers;
};

/* @start may be NULL if nothing was loaded from disk. @condition must not move afterwards. */
void condition_init(struct condition_exchange *condition, const struct condition_options *options,
                    const struct condition_start *start);

/* Record the cluster's feature level. A lower level than the recorded one is ignored. */
void condition_set_level(struct condition_exchange *condition, unsigned level);

/* Handle a peer's status, condition frame or disconnect. @peer need not be a member yet. */
void condition_hear_status(struct condition_exchange *condition, uint64_t peer,
                           const struct frame_status *status, uint64_t now_ms);
void condition_hear(struct condition_exchange *condition, uint64_t peer, const struct frame *frame,
                    uint64_t now_ms);
void condition_peer_down(struct condition_exchange *condition, uint64_t peer);

/* Send this node's condition frame to all connected peers. */
void condition_tell(struct condition_exchange *condition, uint64_t now_ms);

/* True if this node may take part in the election that @ballot describes. */
bool condition_allows_ballot(struct condition_exchange *condition,
                             const struct seam_ballot *ballot);

/* True if this node may exchange Raft messages or a state with @peer. Set @contradicts if the peer
 * has just sent entries that contradict this node's committed history. */
bool condition_allows_peer(struct condition_exchange *condition, uint64_t peer, bool contradicts,
                           uint64_t now_ms);

enum fork_verdict condition_judge_forks(const struct condition_exchange *condition,
                                        uint64_t now_ms);

/* Record that this node has set data aside because of @cause. NULL clears the record. */
void condition_set_damage(struct condition_exchange *condition, const char *cause);

/* Record that this node has found damage, but has postponed the repair and keeps running. */
void condition_set_postponed(struct condition_exchange *condition, const char *cause);
/* Return the damage whose repair is postponed (borrowed), or NULL if there is none. */
const struct error *condition_postponed(const struct condition_exchange *condition);

/* Fill in @trouble for the member @id, which may be this node. */
void condition_describe(const struct condition_exchange *condition, uint64_t id,
                        struct member_trouble *trouble);

/* Fill in the @sightings that the caller persists for the next start. */
void condition_sightings(const struct condition_exchange *condition, struct sightings *sightings);

/* Encode or decode the file raft/seen, on any thread. Encoding appends to @record. */
void condition_encode_sightings(const struct sightings *sightings, struct buffer *record);
void condition_decode_sightings(struct slice record, struct sightings *sightings);

#endif
