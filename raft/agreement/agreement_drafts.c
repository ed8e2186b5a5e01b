/* What drafts (drafts.h) have to know of the cluster. */
#include "raft/agreement/agreement_private.h"

void agreement_open_drafts(struct agreement *agreement)
{
    const struct drafts_options options = {
        .table = agreement->options.drafts,
        .data = agreement,
        .send = agreement_send,
        .answer = agreement_answer,
    };

    drafts_init(&agreement->drafts, &options, agreement->options.boot);
}

void agreement_flush_drafts(struct agreement *agreement)
{
    struct drafts_view view = {
        .is_leader = agreement->view.state == SEAM_LEADER,
        .term = agreement->view.term,
        .round_trip_ms = roster_farthest_voter_ms(&agreement->roster),
    };

    if (agreement->options.drafts == NULL || agreement_feature_level(agreement) < DRAFTS_LEVEL) {
        return;
    }
    if (roster_reaches_leader(&agreement->roster, &agreement->view)) {
        view.leader_id = view.is_leader ? agreement->options.self : agreement->view.leader_id;
        view.connection = roster_leader_connection(&agreement->roster, &agreement->view);
    }
    for (unsigned i = 0; i < agreement->roster.n_peers; i++) {
        if (roster_link(&agreement->roster, agreement->roster.peers[i].id)->is_up) {
            view.others[view.n_others++] = agreement->roster.peers[i].id;
        }
    }
    drafts_flush(&agreement->drafts, &view, agreement->now_ms);
}
