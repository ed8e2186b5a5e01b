/* What can go wrong with TLS: a handshake or a record that is none ends the connection as if it
 * were broken, after the client was told why, in words of TLS. */
#include "api/server/client_socket.h"

#include <stdlib.h>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "api/keys/certificates.h"
#include "base/core/check.h"
#include "base/core/limits.h"
#include "base/core/memory.h"
#include "base/net/tls.h"

#define RECORD_BYTES  (16u << 10)
#define RECORD_EXTRA  64u         /* More than sealing adds to a record. */
#define OWN_BYTES_MAX (64u << 10) /* Handshakes need a few; who reads none gets no more. */

void client_sockets_turn(struct client_sockets *sockets)
{
    sockets->n_handshakes = 0;
}

void client_sockets_close(struct client_sockets *sockets)
{
    buffer_close(&sockets->plain);
    buffer_close(&sockets->wire);
}

/* What thousands of small messages need is kept. */
static void clear(struct buffer *buffer)
{
    buffer_clear(buffer);
    if (buffer->capacity > LIMIT_AHEAD_BYTES) {
        buffer_close(buffer);
    }
}

/* --- What TLS itself has to say --- */

struct own_write {
    uv_write_t write;
    struct client_socket *socket;
    struct buffer bytes;
};

static void on_own_written(uv_write_t *write, int rv)
{
    struct own_write *own = write->data;

    (void)rv; /* Who reads or writes next hears of it. */
    own->socket->own_bytes -= own->bytes.size;
    buffer_close(&own->bytes);
    free(own);
}

/* Send what is in @wire. Its place is behind all that was sealed before, and there it goes. */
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

/* Looks at its first byte without taking it. */
static bool is_about_to(const struct client_socket *socket)
{
    uint8_t first;
    int fd;

    return !socket->has_begun && socket->shared->certificates != NULL &&
           uv_fileno((const uv_handle_t *)&socket->tcp, &fd) == 0 &&
           recv(fd, &first, 1, MSG_PEEK | MSG_DONTWAIT) == 1 && tls_is_first_byte(first);
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    struct client_socket *socket = handle->data;
    struct client_sockets *shared = socket->shared;

    (void)suggested; /* The same for all. */
    if (shared->n_handshakes >= CLIENT_SOCKET_HANDSHAKES &&
        (is_shaking_hands(socket) || is_about_to(socket))) {
        *buf = uv_buf_init(NULL, 0); /* libuv asks again in the next turn. */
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

/* Many clients send their request when the last word of their handshake has arrived, and not before
 * (Nagle's algorithm). The system would wait 40 ms for something to send with that news. */
static void acknowledge(struct client_socket *socket)
{
    int on = 1;
    int fd;

    if (uv_fileno((uv_handle_t *)&socket->tcp, &fd) == 0) {
        (void)setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &on, sizeof on); /* Slower without. */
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

    socket->shared->n_handshakes += was_shaking;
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
        reached.ss_family = AF_UNSPEC; /* It has gone already. */
    }
    return certificates_choose(socket->shared->certificates, name,
                               (const struct sockaddr *)&reached);
}

static void begin(struct client_socket *socket, uint8_t first)
{
    struct certificates *certificates = socket->shared->certificates;

    socket->has_begun = true;
    if (certificates != NULL && tls_is_first_byte(first) && certificates_are_there(certificates)) {
        socket->tls = tls_accept_client(on_choose, socket);
        socket->handshake_ms = uv_now(socket->tcp.loop);
    }
}

static void on_read(uv_stream_t *stream, ssize_t nread, const uv_buf_t *buf)
{
    struct client_socket *socket = stream->data;
    bool is_direct = socket->tls == NULL && socket->has_begun;

    if (nread == 0 || nread == UV_ENOBUFS) {
        return; /* Nothing, or on_alloc() lets it wait. */
    }
    if (nread < 0 || is_direct) {
        socket->shared->on_read(socket, nread, buf);
        return;
    }
    if (!socket->has_begun) {
        begin(socket, (uint8_t)buf->base[0]);
    }
    if (socket->tls == NULL) {
        give(socket, slice_of(buf->base, (size_t)nread));
    } else {
        open_sealed(socket, slice_of(buf->base, (size_t)nread));
    }
}

bool client_socket_read(struct client_socket *socket, bool wanted)
{
    uv_stream_t *stream = (uv_stream_t *)&socket->tcp;

    return wanted ? uv_read_start(stream, on_alloc, on_read) == 0 : uv_read_stop(stream) == 0;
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

/* Gives where @bytes are as they are sent; NULL: the connection is broken. */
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
    socket->has_begun = true; /* Who is answered before it has said a word hears it in plain. */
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
    /* They fail for a broken connection only, as the next write will. */
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent_bytes, sizeof unsent_bytes);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &unacknowledged_ms,
                     sizeof unacknowledged_ms);
}

/* --- Its life --- */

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

/* Say that this was all, in words of TLS. */
static void finish(struct client_socket *socket)
{
    struct buffer *wire = &socket->shared->wire;

    if (socket->tls != NULL) {
        tls_finish(socket->tls, wire);
        (void)send_own(socket, wire); /* Who does not hear it sees the end of the connection. */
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
    if (is_cut && uv_tcp_close_reset(&socket->tcp, on_closed) == 0) {
        return;
    }
    if (!is_cut) {
        finish(socket);
    }
    uv_close((uv_handle_t *)&socket->tcp, on_closed);
}
