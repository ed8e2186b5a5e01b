/* 1. on_tick() dials each member that has no connection and whose time has come.
 * 2. on_dialled() has the connection, after the handshake, or tries again later.
 * 3. on_broken_out() notices the end.
 *
 * replace_outdated() looks four times a second for a connection that is plain without need, or
 * whose key was replaced. It makes the better connection first and then ends the old one, one
 * member at a time. Frames that get lost meanwhile are sent again, as after any broken connection.
 * A connection with a key that this node no longer has ends after OLD_KEY_MS.
 *
 * What members send comes on the connections that they made: peer_guests.c takes those. */
#include "raft/net/peer_private.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/net/address.h"
#include "base/core/check.h"
#include "base/core/memory.h"
#include "raft/model/identity.h"
#include "raft/model/member_name.h"

#define TICK_MS  25
#define RETRY_MS 50 /* And up to as much again, by chance. */
/* A connection that lasted so long is made again at once. */
#define LASTING_MS 1000
/* After a refusal, which does not go away by itself soon. */
#define RETRY_REFUSED_MS 1000
#define HANDSHAKE_MS     5000
#define BACKLOG          128
#define MAX_HANDSHAKES   8u /* Keys that are looked at in one turn of the loop. */
/* Connections are replaced one by one, so that most members hear each other at any time. */
#define REPLACE_MS 250
/* By a key that is gone, a member may go on until it has read the authority, too. */
#define OLD_KEY_MS (3 * AUTHORITY_LOOK_MS)

struct member *peer_find(const struct peers *peers, uint64_t id)
{
    for (unsigned i = 0; i < peers->n_members; i++) {
        if (peers->members[i]->id == id) {
            return peers->members[i];
        }
    }
    return NULL;
}

void peer_describe_self(const struct peers *peers, enum frame_purpose purpose,
                          uint64_t expected_id, struct frame_hello *hello)
{
    *hello = (struct frame_hello){0};
    peers->options.describe(peers->options.data, hello);
    hello->protocol = FRAME_PROTOCOL;
    hello->purpose = purpose;
    hello->expected_id = expected_id;
}

/* --- Connections from members --- */

static bool is_control(enum frame_type type)
{
    return (type >= FRAME_FORWARD && type <= FRAME_CHANGE_ANSWER) ||
           (type >= FRAME_READ_ANSWER_TIMED && type <= FRAME_MESSAGE) ||
           type == FRAME_CHANGE_ASK_INVITED || type == FRAME_BACKLOG ||
           type == FRAME_DUTIES_RETENTION || type == FRAME_CONDITION_HISTORY ||
           (type >= FRAME_STATUS_STEPS && type <= FRAME_SURVEY_ANSWER);
}

static void drop_in(struct member *member)
{
    channel_close(member->in);
    member->in = NULL;
}

static void on_frame_in(void *data, struct channel *channel, const struct frame *frame)
{
    struct member *member = data;
    struct peers *peers = member->peers;

    (void)channel;
    if (!is_control(frame->type)) {
        log_warn("peer",
                 "closed a connection after an unexpected frame peer=%s type={frame_type}%d",
                 MEMBER_NAME(member->id), (int)frame->type);
        drop_in(member);
        return;
    }
    member->heard_ms = uv_now(peers->loop);
    peers->options.on_frame(peers->options.data, member->id, frame);
}

static void on_broken_in(void *data, struct channel *channel, const struct error *error)
{
    struct member *member = data;

    (void)channel;
    log_debug("peer", "lost connection peer=%s direction=in: %s", MEMBER_NAME(member->id),
              error->text);
    drop_in(member);
}

static const struct channel_events in_events = {
    .on_frame = on_frame_in,
    .on_broken = on_broken_in,
};

void peer_hear(struct member *member, struct channel *channel)
{
    drop_in(member); /* An older one is dead, or the member would not have made this one. */
    member->in = channel;
    member->has_called = member->out == NULL;
    channel_lift_limit(channel);
    channel_set_owner(channel, &in_events, member);
}

/* --- Connections to members --- */

static void on_tick(uv_timer_t *timer);

static void retry_later(struct member *member, unsigned base_ms)
{
    struct peers *peers = member->peers;

    /* Knuth's generator is good enough to keep two nodes from dialling in step. */
    peers->random = peers->random * 6364136223846793005u + 1442695040888963407u;
    member->retry_at_ms = uv_now(peers->loop) + base_ms + (peers->random >> 33) % base_ms;
}

static void retry_now(struct member *member)
{
    member->retry_at_ms = 0;
    CHECK(uv_timer_start(&member->peers->timer, on_tick, 0, TICK_MS) == 0);
}

static void on_frame_out(void *data, struct channel *channel, const struct frame *frame)
{
    (void)data; /* Members send on the connection that they made; nothing is meant to come here. */
    (void)channel;
    (void)frame;
}

static void on_broken_out(void *data, struct channel *channel, const struct error *error)
{
    struct member *member = data;
    struct peers *peers = member->peers;

    log_info("peer", "lost connection peer=%s: %s", MEMBER_NAME(member->id), error->text);
    peers->resets += error->status == STATUS_BUSY;
    channel_close(channel);
    member->out = NULL;
    if (uv_now(peers->loop) - member->up_ms >= LASTING_MS) {
        member->may_be_exiting = true;
        retry_now(member);
    } else {
        retry_later(member, RETRY_MS);
    }
    peers->options.on_down(peers->options.data, member->id);
}

static const struct channel_events out_events = {
    .on_frame = on_frame_out,
    .on_broken = on_broken_out,
};

/* Is the one who welcomed us the member that was meant? */
static bool is_expected(const struct member *member, const struct frame_hello *welcome)
{
    struct frame_hello own;

    peer_describe_self(member->peers, PURPOSE_CONTROL, member->id, &own);
    return welcome->id == member->id && slice_equals(welcome->cluster_id, own.cluster_id);
}

static void on_dialled(void *data, struct channel *channel, const struct frame_hello *welcome,
                       const struct error *error)
{
    struct member *member = data;
    struct peers *peers = member->peers;
    const bool may_be_exiting = member->may_be_exiting;
    bool is_refused;
    bool is_known;

    member->dial = NULL;
    member->may_be_exiting = false;
    if (channel != NULL && is_expected(member, welcome)) {
        log_info("peer", "connected peer=%s version=%.*s encrypted=%s", MEMBER_NAME(member->id),
                 (int)welcome->version.size, (const char *)welcome->version.data,
                 channel_key(channel)[0] == '\0' ? "no" : "yes");
        channel_set_owner(channel, &out_events, member);
        channel_close(member->out); /* The one that it replaces. */
        member->out = channel;
        member->up_ms = uv_now(peers->loop);
        member->old_out_ms = 0;
        if (!channel_peer(channel, &member->reached)) {
            member->reached.ss_family = AF_UNSPEC;
        } else if (peers->options.places != NULL) {
            known_places_note(peers->options.places, member->id, &member->reached);
        }
        peers->options.on_up(peers->options.data, member->id);
        return;
    }
    channel_close(channel);
    if (channel == NULL && error->status == STATUS_CLOSED && peers->options.on_removed != NULL) {
        peers->options.on_removed(peers->options.data, error);
    }
    if (member->out != NULL) {
        member->replace_at_ms = uv_now(peers->loop) + AUTHORITY_LOOK_MS; /* It stays till then. */
        return;
    }
    if (channel == NULL && error->status == PEER_IS_COPY && peers->options.on_copy != NULL) {
        peers->options.on_copy(peers->options.data, error);
    }
    if (channel == NULL && error->status == STATUS_ABSENT && !member->is_suggested &&
        peers->options.on_absent != NULL) {
        peers->options.on_absent(peers->options.data, member->id);
    }
    if (channel == NULL && error->status != STATUS_ABSENT && may_be_exiting) {
        retry_now(member);
        return;
    }
    if (channel == NULL && error->status == STATUS_EXISTS) {
        /* Usual while a new node executes the old entries that name its predecessor. */
        log_debug("peer", "could not connect peer=%s: %s", MEMBER_NAME(member->id), error->text);
        retry_later(member, RETRY_REFUSED_MS);
        return;
    }
    is_refused = channel != NULL || error->status == STATUS_CLOSED ||
                 error->status == STATUS_MISMATCH || error->status == STATUS_PERMISSION ||
                 error->status == STATUS_NOT_FOUND || error->status == STATUS_UNSUPPORTED;
    /* Without an answer to its name, it may be back where it was. */
    is_known = channel == NULL && error->status == STATUS_NOT_FOUND &&
               member->reached.ss_family != AF_UNSPEC;
    retry_later(member, is_refused && !is_known ? RETRY_REFUSED_MS : RETRY_MS);
    if (is_refused && log_limit_allows(&peers->failed_limit, uv_now(peers->loop))) {
        log_warn("peer", "could not connect to a member peer=%s: %s", MEMBER_NAME(member->id),
                 channel != NULL ? "a different node has that address" : error->text);
    }
}

static void connect_member(struct member *member, enum dial_way way)
{
    struct peers *peers = member->peers;
    char address[LIMIT_ADDRESS_BYTES + 1];
    const struct peers_call call = {
        .address = address,
        .purpose = PURPOSE_CONTROL,
        .expected_id = member->id,
        .way = way,
        .data = member,
        .cb = on_dialled,
    };
    struct error error;

    member->has_called = false;
    retry_later(member, RETRY_REFUSED_MS);
    member->is_suggested = !member->is_suggested && peers->options.suggest != NULL &&
                           peers->options.suggest(peers->options.data, member->id, address);
    if (!member->is_suggested && !peers->options.lookup(peers->options.data, member->id, address)) {
        return;
    }
    if (peers_dial(peers, &call, &member->dial, &error) != STATUS_OK &&
        log_limit_allows(&peers->failed_limit, uv_now(peers->loop))) {
        log_warn("peer", "could not connect to a member peer=%s: %s", MEMBER_NAME(member->id),
                 error.text);
    }
}

/* --- Replacing connections --- */

/* Is the key gone, for longer than a member may need to read the authority? */
static bool has_expired(const struct peers *peers, const struct channel *channel,
                        uint64_t *since_ms)
{
    const char *key = channel == NULL ? "" : channel_key(channel);

    if (key[0] == '\0' || peer_keys_hold(peers->options.keys, key)) {
        *since_ms = 0;
        return false;
    }
    if (*since_ms == 0) {
        *since_ms = uv_now(peers->loop);
    }
    return uv_now(peers->loop) - *since_ms >= peers->options.old_key_ms;
}

static bool is_outdated(const struct peers *peers, const struct channel *channel)
{
    const char *key = channel_key(channel);

    return key[0] == '\0' ? peer_keys_exist(peers->options.keys)
                          : !peer_keys_hold(peers->options.keys, key);
}

static void end_expired(struct member *member)
{
    static const struct error error = {.status = STATUS_PERMISSION, .text = "its key was replaced"};

    if (has_expired(member->peers, member->in, &member->old_in_ms)) {
        on_broken_in(member, member->in, &error);
    }
    if (has_expired(member->peers, member->out, &member->old_out_ms)) {
        on_broken_out(member, member->out, &error);
    }
}

static void replace_outdated(struct peers *peers)
{
    uint64_t now_ms = uv_now(peers->loop);

    if (now_ms < peers->replace_at_ms || !peer_keys_exist(peers->options.keys)) {
        return;
    }
    peers->replace_at_ms = now_ms + REPLACE_MS;
    for (unsigned i = 0; i < peers->n_members; i++) {
        struct member *member = peers->members[i];

        end_expired(member);
        if (member->out != NULL && member->dial != NULL) {
            return; /* One after the other. */
        }
    }
    for (unsigned i = 0; i < peers->n_members; i++) {
        struct member *member = peers->members[i];

        if (member->out != NULL && now_ms >= member->replace_at_ms &&
            is_outdated(peers, member->out)) {
            connect_member(member, DIAL_ENCRYPTED);
            return;
        }
    }
}

/* --- Time --- */

static void on_tick(uv_timer_t *timer)
{
    struct peers *peers = timer->data;
    uint64_t now_ms = uv_now(peers->loop);

    peer_guests_expire(peers, now_ms);
    for (unsigned i = 0; i < peers->n_members; i++) {
        struct member *member = peers->members[i];

        if (member->out == NULL && member->dial == NULL &&
            (member->has_called || now_ms >= member->retry_at_ms)) {
            connect_member(member, DIAL_EITHER);
        }
    }
    replace_outdated(peers);
}

static void on_turn(uv_check_t *turn)
{
    struct peers *peers = turn->data;

    peers->handshakes = MAX_HANDSHAKES;
}

/* --- Life --- */

static void on_part_closed(void *part_of)
{
    struct peers *peers = part_of;
    void (*closed)(void *data) = peers->closed;
    void *data = peers->options.data;

    if (--peers->handles > 0) {
        return;
    }
    free(peers);
    if (closed != NULL) {
        closed(data);
    }
}

static void on_handle_closed(uv_handle_t *handle)
{
    on_part_closed(handle->data);
}

static enum status listen_address(const struct peers_options *options,
                                  struct sockaddr_storage *socket, struct error *error)
{
    struct address address;
    enum status status =
        address_parse(slice_of_string(options->listen_address), ADDRESS_LISTEN, 0, &address, error);

    if (status == STATUS_OK) {
        status = address_resolve_blocking(&address, socket, error);
    }
    if (status == STATUS_OK && !peer_keys_exist(options->keys) &&
        !peer_keys_allow_plain(options->keys,
                               address_is_loopback((const struct sockaddr *)socket))) {
        status =
            error_set(error, STATUS_PERMISSION,
                      "other machines can reach it, and connections between nodes are not "
                      "encrypted: use a loopback address, or set --allow-insecure-peers if you "
                      "trust the network");
    }
    return status;
}

/* A socket that is bound to @address, or -1 and errno. */
static int bind_socket(const struct sockaddr *address)
{
    int fd = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    bool is_v6 = address->sa_family == AF_INET6;
    int on = 1;
    int off = 0;
    int saved;

    if (fd < 0) {
        return -1;
    }
    /* Neither can fail for such a socket. */
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (is_v6) {
        (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
    }
    if (bind(fd, address, is_v6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in)) == 0) {
        return fd;
    }
    saved = errno;
    (void)close(fd); /* It held nothing. */
    errno = saved;
    return -1;
}

static enum status start_listening(struct peers *peers, const struct sockaddr_storage *address,
                                   struct error *error)
{
    int fd = bind_socket((const struct sockaddr *)address);

    if (fd < 0) {
        return error_set(error, errno == EADDRINUSE ? STATUS_BUSY : STATUS_IO, "%s",
                         strerror(errno));
    }
    peers->listener.data = peers;
    peers->has_listener = true;
    peers->handles++;
    return acceptor_open(&peers->listener, peers->loop, fd, BACKLOG, peer_guest_comes, error);
}

enum status peers_open(uv_loop_t *loop, const struct peers_options *options, struct peers **peers,
                       struct error *error)
{
    struct peers *opened = memory_new_zeroed(1, sizeof *opened);
    struct sockaddr_storage socket;
    enum status status = listen_address(options, &socket, error);

    if (status != STATUS_OK) {
        free(opened);
        goto err;
    }
    opened->options = *options;
    if (opened->options.handshake_timeout_ms == 0) {
        opened->options.handshake_timeout_ms = HANDSHAKE_MS;
    }
    if (opened->options.old_key_ms == 0) {
        opened->options.old_key_ms = OLD_KEY_MS;
    }
    opened->loop = loop;
    opened->random = identity_draw_id();
    queue_init(&opened->guests);
    CHECK(uv_timer_init(loop, &opened->timer) == 0);
    CHECK(uv_check_init(loop, &opened->turn) == 0);
    opened->timer.data = opened;
    opened->turn.data = opened;
    opened->handshakes = MAX_HANDSHAKES;
    opened->handles = 2;
    status = start_listening(opened, &socket, error);
    if (status != STATUS_OK) {
        peers_close(opened, NULL);
        goto err;
    }
    opened->listened = socket;
    address_set_port(&opened->listened, (uint16_t)peers_port(opened));
    CHECK(uv_timer_start(&opened->timer, on_tick, 0, TICK_MS) == 0);
    CHECK(uv_check_start(&opened->turn, on_turn) == 0);
    *peers = opened;
    return STATUS_OK;

err:
    return error_prefix(error, "could not listen on peer address %s", options->listen_address);
}

unsigned peers_port(const struct peers *peers)
{
    return acceptor_port(&peers->listener);
}

static void drop_member(struct member *member)
{
    struct peers *peers = member->peers;
    uint64_t id = member->id;
    bool was_up = member->out != NULL;

    if (member->dial != NULL) {
        dial_cancel(member->dial);
    }
    channel_close(member->out);
    channel_close(member->in);
    free(member);
    if (was_up) {
        peers->options.on_down(peers->options.data, id);
    }
}

static bool contains(const uint64_t *ids, unsigned n_ids, uint64_t id)
{
    for (unsigned i = 0; i < n_ids; i++) {
        if (ids[i] == id) {
            return true;
        }
    }
    return false;
}

void peers_set(struct peers *peers, const uint64_t *ids, unsigned n_ids)
{
    CHECK(n_ids <= LIMIT_KNOWN_MEMBERS);
    for (unsigned i = peers->n_members; i > 0; i--) {
        struct member *member = peers->members[i - 1];

        if (!contains(ids, n_ids, member->id)) {
            peers->members[i - 1] = peers->members[--peers->n_members];
            drop_member(member);
        }
    }
    for (unsigned i = 0; i < n_ids; i++) {
        if (peers->options.places != NULL) {
            known_places_keep(peers->options.places, ids[i]);
        }
        if (peer_find(peers, ids[i]) == NULL) {
            struct member *member = memory_new_zeroed(1, sizeof *member);

            member->peers = peers;
            member->id = ids[i];
            if (peers->options.places == NULL ||
                !known_places_find(peers->options.places, ids[i], &member->reached)) {
                member->reached.ss_family = AF_UNSPEC;
            }
            peers->members[peers->n_members++] = member;
        }
    }
}

static unsigned on_recall(void *data, uint64_t id, struct sockaddr_storage sockets[DIAL_RECALLED])
{
    const struct member *member = peer_find(data, id);
    unsigned n = 0;

    if (member != NULL && member->origin.ss_family != AF_UNSPEC) {
        sockets[n++] = member->origin;
    }
    if (member != NULL && member->reached.ss_family != AF_UNSPEC) {
        sockets[n++] = member->reached;
    }
    return n;
}

bool peers_address(const struct peers *peers, uint64_t id, char address[LIMIT_ADDRESS_BYTES + 1])
{
    const struct member *member = peer_find(peers, id);

    if (member == NULL || member->reached.ss_family == AF_UNSPEC) {
        return false;
    }
    address_format_socket((const struct sockaddr *)&member->reached, address);
    return true;
}

enum node_link peers_link(const struct peers *peers, uint64_t id)
{
    const struct member *member = peer_find(peers, id);

    if (member == NULL || member->out == NULL) {
        return NODE_LINK_NONE;
    }
    return channel_key(member->out)[0] == '\0' ? NODE_LINK_PLAIN : NODE_LINK_ENCRYPTED;
}

enum status peers_dial(struct peers *peers, const struct peers_call *call, struct dial **dial,
                       struct error *error)
{
    struct frame_hello hello;
    const struct dial_options options = {
        .address = call->address,
        .hello = &hello,
        .keys = peers->options.keys,
        .invitation = call->invitation,
        .listener = &peers->listened,
        .way = call->way,
        .data = call->data,
        .cb = call->cb,
        .recall_data = peers,
        .recall = on_recall,
    };

    peer_describe_self(peers, call->purpose, call->expected_id, &hello);
    return dial_start(peers->loop, &options, dial, error);
}

bool peers_send(struct peers *peers, uint64_t id, const struct frame *frame)
{
    struct member *member = peer_find(peers, id);

    return member != NULL && member->out != NULL && channel_send(member->out, frame) == STATUS_OK;
}

size_t peers_queued_bytes(const struct peers *peers, uint64_t id)
{
    const struct member *member = peer_find(peers, id);

    return member == NULL || member->out == NULL ? 0 : channel_queued_bytes(member->out);
}

void peers_flush(struct peers *peers)
{
    for (unsigned i = 0; i < peers->n_members; i++) {
        if (peers->members[i]->out != NULL) {
            channel_flush(peers->members[i]->out);
        }
    }
}

void peers_poll_sending(struct peers *peers, uint64_t leader_id, peers_sending_cb cb)
{
    for (unsigned i = 0; i < peers->n_members; i++) {
        struct member *member = peers->members[i];

        if (member->in != NULL && channel_poll_partial(member->in)) {
            cb(peers->options.data, member->id, channel_key(member->in)[0] != '\0');
        }
        if (member->id == leader_id && arrivals_poll(&member->raft_in)) {
            cb(peers->options.data, member->id, true);
        }
    }
}

uint64_t peers_resets(const struct peers *peers)
{
    return peers->resets;
}

void peers_close(struct peers *peers, void (*closed)(void *data))
{
    peers->closed = closed;
    peer_guests_close(peers);
    peers_set(peers, NULL, 0);
    if (peers->has_listener) {
        acceptor_close(&peers->listener, on_part_closed);
    }
    uv_close((uv_handle_t *)&peers->timer, on_handle_closed);
    uv_close((uv_handle_t *)&peers->turn, on_handle_closed);
}
