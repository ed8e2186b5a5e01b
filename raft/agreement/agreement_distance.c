/* Adapts agreement to the links between the members: to their bandwidth and their round trips. */
#include "raft/agreement/agreement_private.h"

void agreement_peer_sending(struct agreement *agreement, uint64_t peer,
                            enum agreement_connection connection, uint64_t now_ms)
{
    agreement->now_ms = now_ms;
    roster_hear_bytes(&agreement->roster, peer, now_ms);
    if (connection == AGREEMENT_RAFT_CONNECTION) {
        seam_peer_sending(agreement->seam, peer);
    }
    read_index_peer_sending(&agreement->reads, peer, now_ms);
}

void agreement_probe(struct agreement *agreement, uint64_t id)
{
    struct roster_peer *peer = roster_find(&agreement->roster, id);
    struct frame frame = {.type = FRAME_READ_PROBE};

    if (peer == NULL) {
        return;
    }
    frame.read.term = agreement->view.term;
    frame.read.round =
        round_trip_probe(&peer->round_trip, agreement->options.boot, agreement->now_ms);
    if (agreement_send(agreement, id, &frame) && peer->round_trip.ms > ROUND_TRIP_NEAR_MS &&
        peer->role == NODE_ROLE_VOTER && agreement->roster.own_role == NODE_ROLE_VOTER) {
        seam_keep_connected(agreement->seam, id);
    }
}

void agreement_watch_distance(struct agreement *agreement)
{
    const struct roster *roster = &agreement->roster;
    const unsigned farthest_ms = roster_farthest_voter_ms(roster);
    const unsigned timeout_ms =
        round_trip_timeout_ms(farthest_ms, agreement->options.election_timeout_ms);

    for (unsigned i = 0; i < roster->n_peers; i++) {
        if (round_trip_is_due(&roster->peers[i].round_trip, agreement->now_ms)) {
            agreement_probe(agreement, roster->peers[i].id);
        }
    }
    seam_set_election_timeout(agreement->seam, timeout_ms);
    read_index_set_distance(&agreement->reads, farthest_ms, timeout_ms);
}
