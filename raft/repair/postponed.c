#include "raft/repair/postponed.h"

#include "base/core/mutation.h"
#include "raft/members/lag.h"

static bool is_well(const struct roster *roster, const struct roster_peer *peer, uint64_t now_ms)
{
    return roster_is_fresh(peer, ROSTER_FRESH_MS, now_ms) &&
           roster_unreached_ms(roster, peer, now_ms) == 0 && !peer->status.needs_state &&
           !peer->is_in_doubt;
}

/* True until @peer has reported for POSTPONED_SETTLE_MS that it has its state. This node must wait
 * that long, because a peer that restarts with a received state may soon need a newer one. The wait
 * starts at the first such report, so a slow restart of either node does not shorten it. */
static bool is_settling(const struct roster_peer *peer, uint64_t now_ms)
{
    return peer->unsettled_ms != 0 && now_ms - peer->unsettled_ms < POSTPONED_SETTLE_MS;
}

/* Decide whether this node may stop for its repair. The voters' health is checked here although the
 * leader checks it too, because the leader's permission may be stale when it arrives. */
enum postponed_step postponed_next(const struct roster *roster, uint64_t now_ms)
{
    uint64_t voters[LIMIT_MEMBERS];
    bool has_donor = false;

    if (MUTATION(donor_stops_at_once)) {
        return POSTPONED_STOP;
    }
    if (roster->own_role == NODE_ROLE_VOTER && roster_voters(roster, voters) == 1) {
        return POSTPONED_STOP;
    }
    for (unsigned i = 0; i < roster->n_peers; i++) {
        const struct roster_peer *peer = &roster->peers[i];

        if (is_settling(peer, now_ms)) {
            return POSTPONED_WAIT;
        }
        if (is_well(roster, peer, now_ms)) {
            has_donor = has_donor || (!peer->has_postponed && peer->role != NODE_ROLE_SPARE);
        } else if (peer->role == NODE_ROLE_VOTER) {
            return POSTPONED_WAIT;
        }
    }
    if (MUTATION(donors_take_turns_together) && has_donor) {
        return POSTPONED_STOP;
    }
    return has_donor ? POSTPONED_ASK : POSTPONED_WAIT;
}

bool postponed_has_successor(const struct roster *roster, uint64_t now_ms)
{
    for (unsigned i = 0; i < roster->n_peers; i++) {
        const struct roster_peer *peer = &roster->peers[i];

        if (peer->role == NODE_ROLE_VOTER && is_well(roster, peer, now_ms) &&
            !peer->has_postponed && peer->lag_ms < LAG_CURRENT_MS) {
            return true;
        }
    }
    return false;
}
