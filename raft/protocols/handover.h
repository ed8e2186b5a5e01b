/* Hands leadership over to the voter that can take it best: on request, when this node resigns,
 * when the log of a follower does not advance, and when this node is outside the preferred zones.
 *
 * A leader tries a few times per second at most. The consensus thread. */
#ifndef HOLDFAST_RAFT_HANDOVER_H
#define HOLDFAST_RAFT_HANDOVER_H

#include "raft/members/leader_zones.h"
#include "raft/members/membership.h"
#include "raft/protocols/roster.h"
#include "raft/seam/seam.h"

/* All are borrowed, and the owner keeps them current. */
struct handover_options {
    struct seam *seam;
    const struct seam_view *view;
    struct roster *roster; /* The handover keeps the match fields and unfit_ms of its peers. */
    const struct membership_table *table;
    const char *leader_zones; /* NULL: no preference. */
};

struct handover {
    /* For reading. */
    bool is_impossible; /* The last try under this leader found no other voter. */
    /* Private. */
    struct handover_options options;
    uint64_t tried_ms;
    uint64_t stuck_ms; /* When it was last tried because a follower was stuck. */
    bool is_resigning;
    bool has_resigned;
    struct leader_zones_backoff backoff;
    uint64_t away_ms; /* When the wait for a voter in a preferred zone began; 0: it has not. */
    bool has_warned_of_zones;
};

void handover_init(struct handover *handover, const struct handover_options *options);

/* Some node leads a new term. */
void handover_new_leader(struct handover *handover);

/* A voter that is well and may lead; 0: none. */
uint64_t handover_successor(const struct handover *handover, uint64_t now_ms);

/* Try to hand over, to a drained voter if there is no other. Does nothing unless this node leads.
 */
void handover_try(struct handover *handover, uint64_t now_ms);
/* The same, but only to a voter that is well and may lead. */
void handover_try_successor(struct handover *handover, uint64_t now_ms);

/* From now on handover_watch_resignation() tries, until this node has once not been the leader. */
void handover_resign(struct handover *handover);

/* At each tick. */
void handover_watch_followers(struct handover *handover, uint64_t now_ms);
void handover_watch_resignation(struct handover *handover, uint64_t now_ms);
void handover_watch_zone(struct handover *handover, uint64_t now_ms);

#endif
