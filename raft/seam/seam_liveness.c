/* Keeps a slow or long link from being taken for a failure (rules 12 and 23). */
#include "raft/seam/seam_private.h"

#include "base/core/mutation.h"

/* A success with index 0 counts as contact, and acknowledges nothing. */
static struct raft_message empty_response(const struct raft_server *server, uint64_t term)
{
    return (struct raft_message){
        .type = RAFT_APPEND_ENTRIES_RESULT,
        .server_id = server->id,
        .server_address = server->address,
        .append_entries_result = {.version = 1, .term = term},
    };
}

/* Is the next complete message after the one at @last_ms overdue, but still credible? */
static bool is_overdue(const struct seam *seam, uint64_t last_ms, uint64_t now_ms)
{
    return now_ms - last_ms >= seam->options.heartbeat_ms && now_ms - last_ms <= LIMIT_ARRIVAL_MS;
}

static void keep_leader(struct seam *seam, uint64_t id, uint64_t now_ms)
{
    struct raft *raft = &seam->raft;
    const struct raft_server leader = {.id = raft->follower_state.current_leader.id,
                                       .address = raft->follower_state.current_leader.address};
    const struct raft_message response = empty_response(&leader, raft->current_term);

    if (leader.id != id || seam->heard_term != raft->current_term ||
        !is_overdue(seam, seam->heard_ms, now_ms)) {
        return;
    }
    raft->election_timer_start = now_ms;
    seam->contact_ms = now_ms;
    seam_send_own(seam, &response);
}

static void keep_follower(struct seam *seam, uint64_t id, uint64_t now_ms)
{
    const struct raft_server *server = seam_server(seam, id);
    struct seam_peer *peer = server == NULL ? NULL : seam_peer(seam, id);
    const struct window *window = peer == NULL ? NULL : seam_window(seam, peer);

    if (window != NULL && window->has_responded && is_overdue(seam, window->responded_ms, now_ms)) {
        struct raft_message response = empty_response(server, seam->raft.current_term);

        seam->recv(seam->io, &response);
    }
}

void seam_peer_sending(struct seam *seam, uint64_t id)
{
    if (MUTATION(arriving_bytes_ignored)) {
        return;
    }
    if (!seam->started || seam->failed) {
        return;
    }
    if (seam->raft.state == RAFT_FOLLOWER) {
        keep_leader(seam, id, seam->io->time(seam->io));
    } else if (seam->raft.state == RAFT_LEADER) {
        keep_follower(seam, id, seam->io->time(seam->io));
    }
}

/* libraft draws its random timeout again at each change. Frequent changes would make every node's
 * timer expire at the low end of the range, and so at the same time. */
void seam_set_election_timeout(struct seam *seam, unsigned timeout_ms)
{
    const unsigned current_ms = seam->raft.election_timeout;
    const unsigned change_ms =
        timeout_ms > current_ms ? timeout_ms - current_ms : current_ms - timeout_ms;

    if (change_ms > current_ms / 4 ||
        (change_ms > 0 && timeout_ms == seam->options.election_timeout_ms)) {
        raft_set_election_timeout(&seam->raft, timeout_ms);
    }
}

/* libraft connects when it first sends, which takes two round trips, and followers send nothing to
 * each other. It also loses its first message to a node that has restarted, which could be a vote.
 * Every node ignores a response of term 0. */
void seam_keep_connected(struct seam *seam, uint64_t id)
{
    const struct raft_server *server = seam_server(seam, id);

    if (server != NULL && seam->started && !seam->failed) {
        const struct raft_message response = empty_response(server, 0);

        seam_send_own(seam, &response);
    }
}
