#include "raft/protocols/succession.h"

#define MIN_NEXT_MS 50u
/* Messages that a leader sent before it exited may still arrive for this long. */
#define IN_FLIGHT_MS 500U

/* Return the delay between two voters' elections. Two round trips are enough: an election takes
 * one, and its result reaches the others in half of another. */
static uint64_t next_ms(const struct roster *roster)
{
    uint64_t ms = 2 * (uint64_t)roster_farthest_voter_ms(roster);

    return ms > MIN_NEXT_MS ? ms : MIN_NEXT_MS;
}

/* Set @place to the number of connected voters that start an election before this node, and
 * @is_needed if none can win without its vote. Returns false if too few voters are connected. */
static bool find_place_in_line(struct roster *roster, uint64_t leader_id, unsigned *place,
                               bool *is_needed)
{
    unsigned n_voters = 1;
    unsigned n_there = 1;

    *place = 0;
    for (unsigned i = 0; i < roster->n_peers; i++) {
        const struct roster_peer *peer = &roster->peers[i];

        if (peer->role == NODE_ROLE_VOTER) {
            bool is_there = peer->id != leader_id && roster_link(roster, peer->id)->is_up;

            n_voters++;
            n_there += is_there;
            *place += is_there && peer->id < roster->self;
        }
    }
    *is_needed = n_there == n_voters / 2 + 1;
    return n_there > n_voters / 2;
}

/* True if @peer is the leader, or was until a vote request for the next term cleared leader_id.
 * That request can arrive before this node notices that the leader is gone. A successor never skips
 * terms (rule 26), so any later term belongs to an unrelated election. */
static bool was_leader(const struct succession *succession, const struct seam_view *view,
                       uint64_t peer)
{
    return view->leader_id == peer || (view->leader_id == 0 && succession->last_leader == peer &&
                                       view->term == succession->last_term + 1);
}

bool succession_begin(struct succession *succession, struct roster *roster,
                      const struct seam_view *view, uint64_t peer, uint64_t now_ms)
{
    unsigned place;

    if (roster->own_role != NODE_ROLE_VOTER || view->state != SEAM_FOLLOWER ||
        !was_leader(succession, view, peer) || succession->absent_leader == peer ||
        !find_place_in_line(roster, peer, &place, &succession->is_needed)) {
        return false;
    }
    succession->absent_leader = peer;
    succession->absent_ms = now_ms;
    succession->stand_ms = now_ms + place * next_ms(roster);
    return true;
}

bool succession_tick(struct succession *succession, struct seam *seam, const struct seam_view *view,
                     uint64_t now_ms)
{
    /* Start early if a vote request has arrived (it clears view->leader_id) and no candidate can
     * win without this node. Either this node rejected that candidate, which has then lost, or it
     * granted its vote, and seam_stand() refuses. */
    const bool is_due =
        now_ms >= succession->stand_ms || (view->leader_id == 0 && succession->is_needed);
    enum status status;

    if (view->leader_id != 0) {
        succession->last_leader = view->leader_id;
        succession->last_term = view->term;
    }
    if (view->heard_ms > succession->absent_ms + IN_FLIGHT_MS ||
        succession->last_leader != succession->absent_leader) {
        succession->absent_leader = 0;
    }
    if (succession->absent_leader == 0 || !is_due) {
        return false;
    }
    status = seam_stand(seam, succession->absent_leader);
    if (status != STATUS_BUSY) {
        succession->absent_leader = 0;
    }
    return status == STATUS_OK;
}
