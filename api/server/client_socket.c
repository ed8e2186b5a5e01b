/* A step of a TLS handshake is the processing of one read from the client. It takes this path:
 *
 * 1. The socket becomes readable. on_alloc() gives libuv no buffer, so the bytes stay in the
 *    kernel.
 * 2. on_read() gets UV_ENOBUFS, stops reading, and queues the socket.
 * 3. on_turn() runs once in each loop iteration. It takes a few sockets from the queues, passes
 *    their bytes to TLS, and lets libuv read them again.
 *
 * What can go wrong:
 * - The client disconnects before its handshake starts: it is dropped without any cryptography.
 * - The owner closes a queued socket: the socket leaves its queue.
 * - A handshake or a record is invalid: the client gets a TLS alert, and the connection ends as if
 *   it were broken. */
#include "api/server/client_socket.h"

#include <errno.h>
#include <stdlib.h>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "api/keys/certificates.h"
#include "base/core/check.h"
#include "base/core/limits.h"
#include "base/core/memory.h"
#include "base/net/tls.h"

#define RECORD_BYTES (16u << 10)
#define RECORD_EXTRA 64u /* Upper bound on the encryption overhead of a TLS record. */
/* Limit on queued TLS protocol messages, for clients that do not read. A handshake needs a few
 * KiB. */
#define OWN_BYTES_MAX (64u << 10)

static void on_turn(uv_idle_t *turn);

void client_sockets_init(struct client_sockets *sockets, uv_loop_t *loop)
{
    queue_init(&sockets->beginning);
    queue_init(&sockets->continuing);
    CHECK(uv_idle_init(loop, &sockets->turn) == 0);
    sockets->turn.data = sockets;
}

void client_sockets_close(struct client_sockets *sockets)
{
    CHECK(queue_is_empty(&sockets->beginning));
    CHECK(queue_is_empty(&sockets->continuing));
    uv_close((uv_handle_t *)&sockets->turn, NULL);
    buffer_close(&sockets->plain);
    buffer_close(&sockets->wire);
}

/* Empty @buffer. A small allocation is kept for the next message, and a large one is freed. */
static void clear(struct buffer *buffer)
{
    buffer_clear(buffer);
    if (buffer->capacity > LIMIT_AHEAD_BYTES) {
        buffer_close(buffer);
    }
}

/* --- Sending TLS protocol messages (handshake, alerts) --- */

struct own_write {
    uv_write_t write;
    struct client_socket *socket;
    struct buffer bytes;
};

static void on_own_written(uv_write_t *write, int rv)
{
    struct own_write *own = write->data;

    (void)rv; /* The next read or write reports the error. */
    own->socket->own_bytes -= own->bytes.size;
    buffer_close(&own->bytes);
    free(own);
}

/* Send the TLS protocol messages in @wire. They must follow all records that were encrypted
 * earlier, which libuv's write queue ensures. */
static int send_own(struct client_socket *socket, struct buffer *wire)
{
    uv_buf_t buf = uv_buf_init((char *)wire->data, (unsigned)wire->size);
    struct own_write *own;
    int sent = wire->size == 0 ? 0 : uv_try_write((uv_stream_t *)&socket->tcp, &buf, 1);

    if (sent != UV_EAGAIN && sent < 0) {
        return sent;
    }
    buffer_consume(wire, sent < 0 ? 0 : (size_t)sent);
    if (wire->size == 0) {
        return 0;
    }
    if (socket->own_bytes + wire->size > OWN_BYTES_MAX) {
        return UV_ENOBUFS;
    }
    own = memory_new_zeroed(1, sizeof *own);
    own->socket = socket;
    own->bytes = buffer_take(wire);
    own->write.data = own;
    socket->own_bytes += own->bytes.size;
    buf = uv_buf_init((char *)own->bytes.data, (unsigned)own->bytes.size);
    sent = uv_write(&own->write, (uv_stream_t *)&socket->tcp, &buf, 1, on_own_written);
    if (sent != 0) {
        on_own_written(&own->write, sent);
    }
    return sent;
}

/* --- Reading --- */

static bool is_shaking_hands(const struct client_socket *socket)
{
    return socket->tls != NULL && !tls_is_ready(socket->tls);
}

static bool offers_tls(const struct client_sockets *sockets)
{
    return sockets->certificates != NULL && certificates_are_there(sockets->certificates);
}

/* Whether the socket's unread bytes are for a handshake. This does not consume them. */
static bool has_handshake_input(const struct client_socket *socket)
{
    uint8_t first;
    int fd;

    if (socket->has_begun) {
        return is_shaking_hands(socket);
    }
    return offers_tls(socket->shared) && uv_fileno((const uv_handle_t *)&socket->tcp, &fd) == 0 &&
           recv(fd, &first, 1, MSG_PEEK | MSG_DONTWAIT) == 1 && tls_is_first_byte(first);
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    struct client_socket *socket = handle->data;
    struct client_sockets *shared = socket->shared;

    (void)suggested; /* libuv always suggests the same size. */
    if (has_handshake_input(socket)) {
        /* An empty buffer makes libuv call on_read(), which stops reading. Calling
         * uv_read_stop() here would clear the callback that libuv is about to call. */
        *buf = uv_buf_init(NULL, 0);
    } else if (socket->tls == NULL && socket->has_begun) {
        *buf = shared->on_room(socket);
    } else {
        *buf = uv_buf_init((char *)shared->received, sizeof shared->received);
    }
}

static void give(struct client_socket *socket, struct slice plain)
{
    while (plain.size > 0 && !uv_is_closing((uv_handle_t *)&socket->tcp)) {
        uv_buf_t room = socket->shared->on_room(socket);
        size_t size = plain.size < room.len ? plain.size : room.len;

        CHECK(size > 0);
        memcpy(room.base, plain.data, size);
        plain = slice_from(plain, size);
        socket->shared->on_read(socket, (ssize_t)size, &room);
    }
}

static void give_end(struct client_socket *socket, int why)
{
    if (!uv_is_closing((uv_handle_t *)&socket->tcp)) {
        socket->shared->on_read(socket, why, NULL);
    }
}

static void tell_failure(struct client_socket *socket, const struct error *error)
{
    if (log_limit_allows(&socket->shared->log_limit, uv_now(socket->tcp.loop))) {
        log_debug("tls", "closed a client connection: %s", error->text);
    }
}

/* Acknowledge the client's last handshake message immediately. With Nagle's algorithm, many
 * clients hold their request back until that ACK, which the kernel would delay by 40 ms. */
static void acknowledge(struct client_socket *socket)
{
    int on = 1;
    int fd;

    if (uv_fileno((uv_handle_t *)&socket->tcp, &fd) == 0) {
        (void)setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &on, sizeof on); /* Only an optimization. */
    }
}

static void open_sealed(struct client_socket *socket, struct slice received)
{
    bool was_shaking = is_shaking_hands(socket);
    struct buffer *plain = &socket->shared->plain;
    struct buffer *wire = &socket->shared->wire;
    struct error error;
    enum status status;
    int sent;

    status = tls_take(socket->tls, received, plain, wire, &error);
    sent = send_own(socket, wire);
    clear(wire);
    if (was_shaking && tls_is_ready(socket->tls)) {
        acknowledge(socket);
    }
    give(socket, buffer_slice(plain));
    clear(plain);
    if (status == STATUS_END) {
        give_end(socket, UV_EOF);
    } else if (status != STATUS_OK) {
        tell_failure(socket, &error);
        give_end(socket, UV_EPROTO);
    } else if (sent != 0) {
        give_end(socket, sent);
    }
}

static struct certificate *on_choose(void *data, const char *name)
{
    const struct client_socket *socket = data;
    struct sockaddr_storage reached;
    int size = sizeof reached;

    if (uv_tcp_getsockname(&socket->tcp, (struct sockaddr *)&reached, &size) != 0) {
        reached.ss_family = AF_UNSPEC; /* The client has already disconnected. */
    }
    return certificates_choose(socket->shared->certificates, name,
                               (const struct sockaddr *)&reached);
}

static void begin(struct client_socket *socket, uint8_t first)
{
    socket->has_begun = true;
    if (tls_is_first_byte(first) && offers_tls(socket->shared)) {
        socket->tls = tls_accept_client(on_choose, socket);
        socket->handshake_ms = uv_now(socket->tcp.loop);
    }
}

/* Handle bytes that were read into the shared buffer. */
static void take_received(struct client_socket *socket, size_t size)
{
    struct slice received = slice_of(socket->shared->received, size);

    if (!socket->has_begun) {
        begin(socket, received.data[0]);
    }
    if (socket->tls == NULL) {
        give(socket, received);
    } else {
        open_sealed(socket, received);
    }
}

static void join_queue(struct client_socket *socket)
{
    struct client_sockets *shared = socket->shared;

    CHECK(!socket->is_queued);
    (void)uv_read_stop((uv_stream_t *)&socket->tcp); /* Cannot fail. */
    queue_push(socket->has_begun ? &shared->continuing : &shared->beginning, &socket->queued);
    socket->is_queued = true;
    CHECK(uv_idle_start(&shared->turn, on_turn) == 0); /* Harmless if already started. */
}

static void leave_queue(struct client_socket *socket)
{
    if (socket->is_queued) {
        queue_remove(&socket->queued);
        socket->is_queued = false;
    }
}

static void on_read(uv_stream_t *stream, ssize_t nread, const uv_buf_t *buf)
{
    struct client_socket *socket = stream->data;
    bool is_direct = socket->tls == NULL && socket->has_begun;

    if (nread == 0) {
        return; /* There was nothing to read. */
    }
    if (nread == UV_ENOBUFS && buf->len == 0) {
        join_queue(socket);
    } else if (nread < 0 || is_direct) {
        socket->shared->on_read(socket, nread, buf);
    } else {
        take_received(socket, (size_t)nread);
    }
}

bool client_socket_read(struct client_socket *socket, bool wanted)
{
    uv_stream_t *stream = (uv_stream_t *)&socket->tcp;

    /* Dequeuing loses no input: once reading resumes, on_read() queues the socket again. */
    leave_queue(socket);
    return wanted ? uv_read_start(stream, on_alloc, on_read) == 0 : uv_read_stop(stream) == 0;
}

/* --- Queued handshakes --- */

/* Dequeue @socket, and pass its pending handshake bytes to TLS. This calls recv() directly,
 * because a read through libuv would only queue the socket again. */
static void run_step(struct client_socket *socket)
{
    struct client_sockets *shared = socket->shared;
    ssize_t size;
    int fd;

    /* Resume reading before delivering the bytes, because the owner's callback may stop it
     * again. */
    if (!client_socket_read(socket, true) || uv_fileno((uv_handle_t *)&socket->tcp, &fd) != 0) {
        give_end(socket, UV_ENOTCONN);
        return;
    }
    size = recv(fd, shared->received, sizeof shared->received, MSG_DONTWAIT);
    if (size > 0) {
        take_received(socket, (size_t)size);
    } else if (size == 0) {
        give_end(socket, UV_EOF);
    } else if (errno != EAGAIN && errno != EINTR) {
        give_end(socket, uv_translate_sys_error(errno));
    }
}

/* True if the client has closed its side, or reset the connection. Use it only before the
 * handshake starts, when such a client cannot finish it. Later, a client that has closed its side
 * may still be waiting for a response. */
static bool has_left(const struct client_socket *socket)
{
    struct pollfd state = {.events = POLLRDHUP};

    return uv_fileno((const uv_handle_t *)&socket->tcp, &state.fd) != 0 || poll(&state, 1, 0) > 0;
}

/* Start the handshake of one queued socket. Calls alternate between the newest socket, whose
 * client is the least likely to have given up, and the oldest, which must not starve. */
static void begin_one_handshake(struct client_sockets *sockets)
{
    struct queue *queue = &sockets->beginning;
    bool takes_newest = sockets->is_turn_of_newest;

    sockets->is_turn_of_newest = !takes_newest;
    for (unsigned i = 0; i < CLIENT_SOCKET_DEPARTURES && !queue_is_empty(queue); i++) {
        struct link *link = takes_newest ? queue_last(queue) : queue_first(queue);
        struct client_socket *socket = CONTAINER_OF(link, struct client_socket, queued);

        if (!has_left(socket)) {
            sockets->on_handshake(socket);
            run_step(socket);
            return;
        }
        leave_queue(socket);
        give_end(socket, UV_ECONNRESET);
    }
}

/* Advance the queued handshakes. While this idle handle is active, libuv calls it once per
 * iteration, and does not block in its poll for I/O. */
static void on_turn(uv_idle_t *turn)
{
    struct client_sockets *sockets = turn->data;

    for (unsigned i = 0; i < CLIENT_SOCKET_STEPS && !queue_is_empty(&sockets->continuing); i++) {
        run_step(CONTAINER_OF(queue_first(&sockets->continuing), struct client_socket, queued));
    }
    if (!queue_is_empty(&sockets->beginning)) {
        begin_one_handshake(sockets);
    }
    if (queue_is_empty(&sockets->beginning) && queue_is_empty(&sockets->continuing)) {
        (void)uv_idle_stop(turn); /* Cannot fail. */
    }
}

bool client_socket_is_stuck(const struct client_socket *socket, uint64_t now_ms, unsigned most_ms)
{
    return is_shaking_hands(socket) && now_ms - socket->handshake_ms > most_ms;
}

/* --- Sending --- */

static void on_written(uv_write_t *write, int rv)
{
    struct client_socket *socket = write->data;

    buffer_close(&socket->sending);
    socket->shared->on_sent(socket, rv);
}

/* Encrypt @bytes if the socket uses TLS. Returns the buffer to send, or NULL on failure. */
static struct buffer *seal(struct client_socket *socket, struct buffer *bytes)
{
    struct buffer *wire = &socket->shared->wire;
    struct error error;
    enum status status;

    if (socket->tls == NULL) {
        return bytes;
    }
    (void)buffer_reserve(wire, bytes->size + (bytes->size / RECORD_BYTES + 1) * RECORD_EXTRA);
    status = tls_seal(socket->tls, buffer_slice(bytes), wire, &error);
    clear(bytes);
    if (status != STATUS_OK) {
        tell_failure(socket, &error);
        clear(wire);
        return NULL;
    }
    return wire;
}

enum status client_socket_send(struct client_socket *socket, struct buffer *bytes, bool is_later)
{
    uv_stream_t *stream = (uv_stream_t *)&socket->tcp;
    struct buffer *wire = seal(socket, bytes);
    uv_buf_t buf;
    int sent;

    if (wire == NULL) {
        return STATUS_IO;
    }
    buf = uv_buf_init((char *)wire->data, (unsigned)wire->size);
    sent = is_later ? UV_EAGAIN : uv_try_write(stream, &buf, 1);
    socket->has_begun = true; /* If we send before the client's first byte, stay in plaintext. */
    if (sent < 0 && sent != UV_EAGAIN) {
        clear(wire);
        return STATUS_IO;
    }
    sent = sent < 0 ? 0 : sent;
    if ((size_t)sent == wire->size) {
        clear(wire);
        return STATUS_OK;
    }
    socket->sending = buffer_take(wire);
    buf = uv_buf_init((char *)socket->sending.data + sent,
                      (unsigned)(socket->sending.size - (size_t)sent));
    socket->write.data = socket;
    if (uv_write(&socket->write, stream, &buf, 1, on_written) != 0) {
        buffer_close(&socket->sending);
        return STATUS_IO;
    }
    return STATUS_BUSY;
}

size_t client_socket_unsent(const struct client_socket *socket)
{
    return uv_stream_get_write_queue_size((const uv_stream_t *)&socket->tcp);
}

void client_socket_limit(struct client_socket *socket, int unsent_bytes, unsigned unacknowledged_ms)
{
    int fd;

    if (uv_fileno((uv_handle_t *)&socket->tcp, &fd) != 0) {
        return;
    }
    /* These calls fail only on a broken connection, which the next write detects. */
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent_bytes, sizeof unsent_bytes);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &unacknowledged_ms,
                     sizeof unacknowledged_ms);
}

/* --- Opening and closing --- */

static void on_closed(uv_handle_t *handle)
{
    struct client_socket *socket = handle->data;

    tls_close(socket->tls);
    socket->tls = NULL;
    buffer_close(&socket->sending);
    socket->shared->on_closed(socket);
}

bool client_socket_open(struct client_socket *socket, struct client_sockets *shared,
                        uv_loop_t *loop, int fd)
{
    *socket = (struct client_socket){.shared = shared};
    socket->tcp.data = socket;
    CHECK(uv_tcp_init(loop, &socket->tcp) == 0);
    if (uv_tcp_open(&socket->tcp, fd) != 0) {
        (void)close(fd); /* Nothing was written. */
        return false;
    }
    return true;
}

/* Send the TLS close_notify alert, if the socket uses TLS. */
static void finish(struct client_socket *socket)
{
    struct buffer *wire = &socket->shared->wire;

    if (socket->tls != NULL) {
        tls_finish(socket->tls, wire);
        (void)send_own(socket, wire); /* On failure, the client still sees the connection end. */
        clear(wire);
    }
}

static void on_shutdown(uv_shutdown_t *shutdown, int rv)
{
    if (rv != 0) {
        give_end(shutdown->data, rv);
    }
}

bool client_socket_shut(struct client_socket *socket)
{
    finish(socket);
    socket->shutdown.data = socket;
    return uv_shutdown(&socket->shutdown, (uv_stream_t *)&socket->tcp, on_shutdown) == 0;
}

void client_socket_close(struct client_socket *socket, bool is_cut)
{
    leave_queue(socket);
    if (is_cut && uv_tcp_close_reset(&socket->tcp, on_closed) == 0) {
        return;
    }
    if (!is_cut) {
        finish(socket);
    }
    uv_close((uv_handle_t *)&socket->tcp, on_closed);
}
