/* Wraps libraft's send function, to correct, trim or drop outgoing messages.
 *
 * A send never fails synchronously, because libraft would then skip its remaining messages. The
 * failure is reported later, through the callback. */
#include "raft/seam/seam_private.h"

#include "base/core/check.h"
#include "base/core/mutation.h"
#include "raft/log/loaded.h"

/* The size that a message counts for in a peer's queue, excluding its entries. */
#define MESSAGE_OVERHEAD_BYTES 128u

struct send {
    struct raft_io_send real;
    struct link link; /* List node in seam->unsent or seam->taken. */
    struct seam *seam;
    struct raft_io_send *request;
    raft_io_send_cb cb;
    struct seam_peer *peer;
    size_t bytes;
};

struct raft_server *seam_server(struct seam *seam, uint64_t id)
{
    struct raft_configuration *configuration = &seam->raft.configuration;

    for (unsigned i = 0; i < configuration->n; i++) {
        if (configuration->servers[i].id == id) {
            return &configuration->servers[i];
        }
    }
    return NULL;
}

struct seam_peer *seam_peer(struct seam *seam, uint64_t id)
{
    struct seam_peer *unused = NULL;

    for (unsigned i = 0; i < SEAM_PEERS; i++) {
        struct seam_peer *peer = &seam->peers[i];

        if (peer->id == id) {
            return peer;
        }
        if (unused == NULL && peer->queued_bytes == 0 && seam_server(seam, peer->id) == NULL) {
            unused = peer; /* The slot is free, or belongs to a removed member. */
        }
    }
    if (unused != NULL) {
        *unused = (struct seam_peer){.id = id};
    }
    return unused;
}

static size_t size_of(const struct raft_message *message)
{
    size_t size = MESSAGE_OVERHEAD_BYTES;

    if (message->type == RAFT_APPEND_ENTRIES) {
        for (unsigned i = 0; i < message->append_entries.n_entries; i++) {
            size += message->append_entries.entries[i].buf.len + SEAM_ENTRY_BYTES;
        }
    }
    return size;
}

/* Return the index after which the leader should retry, when this node rejects the index
 * @rejected. On its own, libraft backs up through conflicting entries one per round trip. */
static uint64_t hint_for(struct seam *seam, uint64_t rejected)
{
    uint64_t last = raft_last_index(&seam->raft);
    uint64_t common = seam->raft.commit_index;
    uint64_t executed = seam->options.state_applied_index;

    if (MUTATION(conflict_searched_one_by_one)) {
        return last;
    }
    if (rejected > last || rejected <= common) {
        return last;
    }
    /* Entries in the state are committed too. After a restart, libraft does not know that yet. */
    if (executed > common && executed < rejected) {
        common = executed;
    }
    return rejected - common > SEAM_CONFLICT_ENTRIES ? rejected - SEAM_CONFLICT_ENTRIES : common;
}

/* Correct the fields of an outgoing message that libraft fills in wrongly. */
static void amend(struct seam *seam, struct raft_message *message)
{
    struct raft_request_vote_result *vote = &message->request_vote_result;
    struct raft_install_snapshot *install = &message->install_snapshot;
    struct raft_append_entries_result *result = &message->append_entries_result;

    /* Put this node's higher term into a rejected pre-vote. Otherwise a node with a long log and
     * a low term, and one with a short log and a high term, reject each other forever. */
    if (message->type == RAFT_REQUEST_VOTE_RESULT && vote->pre_vote && !vote->vote_granted &&
        vote->term < seam->raft.current_term) {
        vote->term = seam->raft.current_term;
    }
    if (MUTATION(votes_for_all) && message->type == RAFT_REQUEST_VOTE_RESULT && !vote->pre_vote) {
        vote->vote_granted = true;
    }
    /* Use the term of the checkpoint being sent. libraft may have filled in an older one's. */
    if (message->type == RAFT_INSTALL_SNAPSHOT && install->last_index == seam->loaded_index) {
        install->last_term = seam->loaded_term;
    }
    /* Set last_log_index in a rejection. libraft leaves it uninitialized if the entries are
     * beyond the end of its log. The leader could then back up so far that it starts a state
     * transfer. */
    if (message->type == RAFT_APPEND_ENTRIES_RESULT && result->rejected != 0) {
        result->last_log_index = hint_for(seam, result->rejected);
        if (MUTATION(rule8_wrong_hint)) {
            result->last_log_index = 0;
        }
    }
}

/* True if this leader is the sole voter, and @message has a configuration that it has not
 * persisted. Such a message is dropped, and the entry is resent once it is persisted.
 *
 * Otherwise the leader could lose the entry in a crash, while the former voter keeps it. The leader
 * would need that node's vote again, but be denied it for its shorter log. That node is no longer a
 * voter, so it would never campaign itself. With more voters, the others can elect a leader. */
static bool tells_unstored_change(const struct seam *seam, const struct raft_message *message)
{
    const struct raft_append_entries *append = &message->append_entries;

    if (message->type != RAFT_APPEND_ENTRIES ||
        configuration_sole_voter(&seam->raft.configuration) == 0) {
        return false;
    }
    for (unsigned i = 0; i < append->n_entries; i++) {
        if (append->entries[i].type == RAFT_CHANGE &&
            append->prev_log_index + 1 + i > seam->raft.last_stored) {
            return true;
        }
    }
    return false;
}

/* False if @message must be dropped. In particular, a node that awaits a state transfer sends
 * only vote rejections, so that it never counts toward a majority. */
static bool may_send(const struct seam *seam, const struct raft_message *message)
{
    if (message->type == RAFT_REQUEST_VOTE && !seam_allows_ballot(seam, message)) {
        return false;
    }
    if (!seam->needs_state) {
        return !tells_unstored_change(seam, message);
    }
    return message->type == RAFT_REQUEST_VOTE_RESULT && !message->request_vote_result.vote_granted;
}

static void on_sent(struct raft_io_send *real, int rv)
{
    struct send *send = real->data;
    struct raft_io_send *request = send->request;
    raft_io_send_cb cb = send->cb;

    if (send->peer != NULL) {
        send->peer->queued_bytes -= send->bytes;
    }
    raft_free(send);
    cb(request, rv);
}

/* True if @message must be dropped because too much is queued for @peer. This applies only to
 * AppendEntries: libraft resends dropped entries, and other messages are small. */
static bool is_queue_full(const struct seam *seam, const struct seam_peer *peer,
                          const struct raft_message *message)
{
    if (MUTATION(peer_queue_never_full)) {
        return false;
    }
    return peer != NULL && message->type == RAFT_APPEND_ENTRIES &&
           peer->queued_bytes >= seam->options.peer_queue_bytes;
}

static enum seam_route send_by(struct seam *seam, struct send *send,
                               const struct raft_message *message)
{
    enum seam_route route = seam->options.send == NULL
                                ? SEAM_ROUTE_IO
                                : seam->options.send(seam->options.send_data, message);

    if (route == SEAM_ROUTE_IO &&
        seam->original.send(seam->io, &send->real, message, on_sent) != 0) {
        return SEAM_ROUTE_LOST;
    }
    return route;
}

/* True if @message repeats a recent acknowledgment, and can be dropped. libraft also responds to
 * pure commit notifications, but the leader needs only an occasional response as a sign of life. If
 * the earlier one was lost, the next heartbeat triggers another. */
static bool is_told(struct seam *seam, const struct raft_message *message)
{
    const struct raft_append_entries_result *result = &message->append_entries_result;
    uint64_t now_ms = seam->io->time(seam->io);

    if (message->type != RAFT_APPEND_ENTRIES_RESULT) {
        return false;
    }
    /* For tests: a planted bug that makes leader and follower exchange messages endlessly. It
     * also disables the leader's check, because either check alone would end that loop. */
    if (MUTATION(announced_without_end)) {
        return false;
    }
    if (message->server_id == seam->told_id && result->term == seam->told.term &&
        result->rejected == 0 && seam->told.rejected == 0 &&
        result->last_log_index == seam->told.last_log_index &&
        now_ms - seam->told_ms < seam->options.heartbeat_ms / 2) {
        return true;
    }
    seam->told = *result;
    seam->told_id = message->server_id;
    seam->told_ms = now_ms;
    return false;
}

static enum seam_route route_message(struct seam *seam, struct send *send, struct seam_peer *peer,
                                     const struct raft_message *message)
{
    if (!may_send(seam, message) || is_queue_full(seam, peer, message)) {
        return SEAM_ROUTE_LOST;
    }
    if (is_told(seam, message)) {
        return SEAM_ROUTE_TAKEN;
    }
    if (peer != NULL) {
        send->peer = peer;
        send->bytes = size_of(message);
        peer->queued_bytes += send->bytes;
        if (message->type == RAFT_APPEND_ENTRIES) {
            peer->announced = message->append_entries.leader_commit;
        }
    }
    return send_by(seam, send, message);
}

static enum seam_route route_append(struct seam *seam, struct send *send, struct seam_peer *peer,
                                    struct raft_message *message)
{
    struct raft_append_entries *append = &message->append_entries;
    struct window *window = seam_window(seam, peer);
    enum seam_route route;

    seam->append_version = append->version;
    seam_trim_offer(seam, window, append);
    /* Drop an empty message that a proposal or a rewind caused, but only if the member was sent
     * a message recently. Otherwise it is needed, because libraft counts it as a heartbeat. */
    if (append->n_entries == 0 && (seam->is_proposing || seam->is_rewinding) &&
        seam->io->time(seam->io) - peer->sent_ms < seam->options.heartbeat_ms / 2) {
        return SEAM_ROUTE_TAKEN;
    }
    peer->sent_ms = seam->io->time(seam->io);
    route = route_message(seam, send, peer, message);
    if (route == SEAM_ROUTE_LOST) {
        window_unsent(window, append);
    } else {
        window_sent(window, append);
    }
    return route;
}

int seam_on_send(struct raft_io *io, struct raft_io_send *request,
                 const struct raft_message *message, raft_io_send_cb cb)
{
    struct seam *seam = seam_of(io);
    struct raft_message amended = *message;
    struct send *send = seam_new(sizeof *send);
    struct seam_peer *peer = seam_peer(seam, message->server_id);
    enum seam_route route;

    send->real.data = send;
    send->seam = seam;
    send->request = request;
    send->cb = cb;
    amend(seam, &amended);
    route = peer != NULL && message->type == RAFT_APPEND_ENTRIES
                ? route_append(seam, send, peer, &amended)
                : route_message(seam, send, peer, &amended);
    if (route != SEAM_ROUTE_IO) { /* Defer the callback: libraft expects none during send(). */
        queue_push(route == SEAM_ROUTE_TAKEN ? &seam->taken : &seam->unsent, &send->link);
    }
    return 0;
}

static void on_own_sent(struct raft_io_send *request, int status)
{
    (void)status; /* If the message is lost, the next message or heartbeat makes up for it. */
    raft_free(request);
}

void seam_send_own(struct seam *seam, const struct raft_message *message)
{
    /* seam_on_send() never fails. */
    (void)seam_on_send(seam->io, seam_new(sizeof(struct raft_io_send)), message, on_own_sent);
}

/* Announce the commit index with an empty AppendEntries. It uses the same stream as the entries,
 * so it arrives after them. The alternative, a libraft tick with a heartbeat timeout of 0, would
 * also treat every follower that has not responded since the previous tick as unreachable. */
void seam_announce_to(struct seam *seam, struct seam_peer *peer, const struct raft_server *server)
{
    struct raft_message message = {
        .type = RAFT_APPEND_ENTRIES,
        .server_id = server->id,
        .server_address = server->address,
        .append_entries = {.version = seam->append_version,
                           .term = seam->raft.current_term,
                           .prev_log_index = seam->raft.commit_index,
                           .prev_log_term = seam_term_of(seam, seam->raft.commit_index),
                           .leader_commit = seam->raft.commit_index},
    };

    if (!window_has_sent(seam_window(seam, peer), seam->raft.commit_index) ||
        message.append_entries.prev_log_term == 0) {
        return;
    }
    seam_send_own(seam, &message);
}

void seam_fire_unsent(struct seam *seam)
{
    struct link *link;

    while ((link = queue_pop(&seam->taken)) != NULL) {
        on_sent(&CONTAINER_OF(link, struct send, link)->real, 0);
    }
    if (MUTATION(unsent_kept)) {
        return;
    }
    while ((link = queue_pop(&seam->unsent)) != NULL) {
        on_sent(&CONTAINER_OF(link, struct send, link)->real, RAFT_NOCONNECTION);
    }
}
