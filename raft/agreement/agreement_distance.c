/* Adapts agreement to the links between the members: to their bandwidth and their round trips. */
#include "base/core/mutation.h"
#include "raft/agreement/agreement_private.h"
#include "storage/schema/feature.h"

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

/* Round trips decide, and not the time of a commit: a slow disk needs fewer entries, not more. */
static void set_intervals(struct agreement *agreement)
{
    const struct roster_peer *leader = roster_find(&agreement->roster, agreement->view.leader_id);
    const unsigned leader_ms = leader == NULL ? 0 : leader->round_trip.ms;
    const unsigned majority_ms = roster_majority_ms(&agreement->roster, agreement->now_ms);

    if (MUTATION(far_proposals_not_pipelined)) {
        return;
    }
    if (agreement_feature_level(agreement) >= FEATURE_LEVEL_PIPELINING) {
        agreement->proposer.interval_ms = round_trip_interval_ms(majority_ms);
        agreement->forward_interval_ms =
            round_trip_interval_ms(leader_ms > majority_ms ? leader_ms : majority_ms);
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
    set_intervals(agreement);
}
