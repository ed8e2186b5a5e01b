/* A leader whose process has ended is replaced at once, and not after an election timeout.
 *
 * 1. The connection to it ends, and nobody listens at its address any more.
 * 2. The voter with the lowest id stands for election, without waiting as usual.
 * 3. If nobody has stood after NEXT_MS, the voter with the next id does, and so on.
 *
 * If none of them is elected, as its log is too short, the usual timeouts decide. If the leader
 * lives after all, it is replaced without need, which costs writes some milliseconds. */
#include "raft/agreement/agreement_private.h"

#define NEXT_MS 50u

/* How many voters come before this node? False: too few are there to elect anybody. */
static bool find_place_in_line(struct agreement *agreement, uint64_t leader_id, unsigned *place)
{
    unsigned n_voters = 1;
    unsigned n_there = 1;

    *place = 0;
    for (unsigned i = 0; i < agreement->roster.n_peers; i++) {
        const struct roster_peer *peer = &agreement->roster.peers[i];

        if (peer->role == NODE_ROLE_VOTER) {
            bool is_there =
                peer->id != leader_id && roster_link(&agreement->roster, peer->id)->is_up;

            n_voters++;
            n_there += is_there;
            *place += is_there && peer->id < agreement->options.self;
        }
    }
    return n_there > n_voters / 2;
}

void agreement_peer_absent(struct agreement *agreement, uint64_t peer, uint64_t now_ms)
{
    const struct seam_view *view = &agreement->view;
    unsigned place;

    agreement->now_ms = now_ms;
    agreement_observe(agreement);
    if (agreement->roster.own_role != NODE_ROLE_VOTER || agreement->is_closing ||
        view->state != SEAM_FOLLOWER || view->leader_id != peer ||
        agreement->absent_leader == peer || !find_place_in_line(agreement, peer, &place)) {
        return;
    }
    agreement->absent_leader = peer;
    agreement->stand_ms = now_ms + place * (uint64_t)NEXT_MS;
    agreement_watch_succession(agreement);
}

void agreement_watch_succession(struct agreement *agreement)
{
    if (agreement->absent_leader != 0 && agreement->now_ms >= agreement->stand_ms &&
        seam_stand(agreement->seam, agreement->absent_leader) != STATUS_BUSY) {
        agreement->absent_leader = 0;
    }
}
