/* Transfers leadership to the most suitable voter: on request, when this node resigns, when a
 * follower's log stops advancing, and when this node is outside the preferred zones.
 *
 * A leader tries at most a few times per second. For the consensus thread only. */
#ifndef HOLDFAST_RAFT_HANDOVER_H
#define HOLDFAST_RAFT_HANDOVER_H

#include "raft/members/leader_zones.h"
#include "raft/members/membership.h"
#include "raft/protocols/roster.h"
#include "raft/seam/seam.h"

/* All pointers are borrowed. The owner keeps the data up to date. */
struct handover_options {
    struct seam *seam;
    const struct seam_view *view;
    struct roster *roster; /* This module updates the peers' match_* fields and unfit_ms. */
    const struct membership_table *table;
    const char *leader_zones; /* The preferred zones, or NULL for no preference. */
};

struct handover {
    /* Callers may read this field. */
    bool is_impossible; /* The last handover attempt in this term found no other voter. */
    /* Private. */
    struct handover_options options;
    uint64_t tried_ms;
    uint64_t stuck_ms; /* When a stuck follower last caused an attempt. */
    bool is_resigning;
    bool has_resigned;
    struct leader_zones_backoff backoff;
    uint64_t away_ms; /* When the wait for a voter in a preferred zone began; 0 if not waiting. */
    bool has_warned_of_zones;
};

void handover_init(struct handover *handover, const struct handover_options *options);

/* Call when any node has become the leader of a new term. */
void handover_new_leader(struct handover *handover);

/* Return the best voter that is healthy and eligible to lead, or 0 if there is none. */
uint64_t handover_successor(const struct handover *handover, uint64_t now_ms);

/* Try to hand over. If no voter is eligible, falls back to an ineligible one, such as a drained
 * voter. Does nothing unless this node is the leader. */
void handover_try(struct handover *handover, uint64_t now_ms);
/* Like handover_try(), but only if a healthy, eligible voter exists. */
void handover_try_successor(struct handover *handover, uint64_t now_ms);

/* Give up leadership: handover_watch_resignation() will attempt handovers until this node no
 * longer leads. A later election of this node is not affected. */
void handover_resign(struct handover *handover);

/* Call these three at each tick. */
void handover_watch_followers(struct handover *handover, uint64_t now_ms);
void handover_watch_resignation(struct handover *handover, uint64_t now_ms);
void handover_watch_zone(struct handover *handover, uint64_t now_ms);

#endif
