/* Keeps a slow or high-latency link from being mistaken for a failure (rules 12 and 23). */
#include "raft/seam/seam_private.h"

#include "base/core/mutation.h"

/* Build a successful response with index 0, which counts as contact but acknowledges no entry. */
static struct raft_message empty_response(const struct raft_server *server, uint64_t term)
{
    return (struct raft_message){
        .type = RAFT_APPEND_ENTRIES_RESULT,
        .server_id = server->id,
        .server_address = server->address,
        .append_entries_result = {.version = 1, .term = term},
    };
}

/* True if the last complete message, at @last_ms, is at least a heartbeat old, but recent enough
 * for a partial message to count as contact. */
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

/* Ignore small changes of the timeout, because libraft draws a new random timeout at each
 * change. With frequent draws, all nodes would time out near the low end of the range, and so at
 * the same time. */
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

/* Keep libraft's connection to @id open for elections, by sending a response with term 0, which
 * every node ignores. Followers otherwise never message each other. libraft would need two round
 * trips to connect, and would lose its first message to a restarted node, which could be a vote. */
void seam_keep_connected(struct seam *seam, uint64_t id)
{
    const struct raft_server *server = seam_server(seam, id);

    if (server != NULL && seam->started && !seam->failed) {
        const struct raft_message response = empty_response(server, 0);

        seam_send_own(seam, &response);
    }
}
