/* Makes the leader resend entries that a member acknowledged and then lost (rule 24).
 *
 * libraft never lowers a member's match index within a term, and has no function to do so. Starting
 * a new term would not help, because the member does not vote until it has those entries. */
#include "base/os/log.h"
#include "raft/seam/seam_private.h"

/* Copied from src/progress.h of libraft 0.22; raft.h only declares this struct. */
struct raft_progress {
    unsigned short state; /* 0 is the probe state. */
    unsigned short catch_up;
    unsigned short features;
    unsigned short capacity;
    raft_index next_index;
    raft_index match_index;
    raft_time last_send;
    raft_time last_recv;
    raft_index snapshot_index;
    raft_time snapshot_last_send;
};

bool seam_lacks_acknowledged(struct seam *seam, uint64_t id, uint64_t last_index,
                             uint64_t last_term)
{
    const uint64_t match_index = seam_match_index(seam, id);

    return match_index > 0 &&
           (last_index < match_index || last_term < seam_term_of(seam, match_index));
}

void seam_forget_acknowledged(struct seam *seam, uint64_t id)
{
    struct raft *raft = &seam->raft;
    const struct raft_server *server = seam_server(seam, id);
    struct seam_peer *peer = seam_peer(seam, id);
    struct raft_progress *progress;

    if (raft->state != RAFT_LEADER || server == NULL || peer == NULL) {
        return;
    }
    progress = &raft->leader_state.progress[server - raft->configuration.servers];
    if (progress->match_index != seam_match_index(seam, id) ||
        progress->next_index <= progress->match_index) {
        log_error("raft", "this libraft has an unknown layout, so the member gets its lost entries "
                          "only from the next leader: run \"holdfast transfer\"");
        return;
    }
    /* Reset the member's progress to its values at the start of a term. */
    progress->state = 0;
    progress->next_index = raft_last_index(raft) + 1;
    progress->match_index = 0;
    progress->snapshot_index = 0;
    *seam_window(seam, peer) = (struct window){0};
    peer->announced = 0;
}
