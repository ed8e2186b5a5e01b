/* Reading:
 * 1. on_read() appends to the buffer, decrypted, and hands out each whole frame.
 * 2. A frame that is too large, damaged or unknown breaks the channel, as does the end.
 *
 * Writing:
 * 1. channel_send() appends to what is pending; if that is to be encrypted, to the frames.
 * 2. channel_flush() encrypts the frames, and writes at once what the socket takes.
 * 3. The rest is handed to libuv; on_written() flushes again.
 *
 * A failure inside a call of the owner is told from the loop, by the idle handle "later", and so is
 * a handshake continued that has to wait for the next turn. */
#include "raft/net/channel.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/net/address.h"
#include "base/core/check.h"
#include "base/os/log.h"
#include "base/core/memory.h"

#define READ_BYTES (64u << 10)

/* After a burst, a buffer of this size is not kept. */
#define KEEP_BYTES (1u << 20)

/* A peer whose machine is gone is noticed after so long without an answer, in milliseconds; both by
 * bytes that are not acknowledged and by probes of a silent connection. Short, as every doubling of
 * TCP's patience delays the return of a peer after a partition. */
#define SILENCE_MS       2000
#define PROBE_IDLE_S     1
#define PROBE_INTERVAL_S 1
#define PROBES           2

enum channel_state {
    CHANNEL_NEW,
    CHANNEL_CONNECTING,
    CHANNEL_OPEN,
    CHANNEL_BROKEN,
    CHANNEL_CLOSED
};

struct channel {
    uv_tcp_t tcp;
    uv_idle_t later;
    uv_connect_t connect;
    uv_write_t write;
    const struct channel_events *events;
    void *data;
    enum channel_state state;
    unsigned handles; /* Not yet closed. */
    size_t frame_limit;
    struct buffer input;
    size_t consumed;       /* Of it, handed out already. */
    bool has_partial;      /* See channel_poll_partial(). */
    uint64_t n_frames;     /* Handed out. */
    struct buffer pending; /* Not yet given to libuv. */
    struct buffer writing; /* In the hands of libuv, from write_offset on. */
    size_t write_offset;
    struct error error;
    struct tls *tls;      /* NULL: plain, or not known yet. */
    struct buffer frames; /* Not encrypted yet. */
    uint8_t *encrypted;   /* READ_BYTES for what is read, or NULL: nothing was yet. */
    bool is_told;         /* on_connected() has run, or has not to. */
    /* Until the handshake of an accepted connection is over: */
    const struct peer_keys *keys; /* NULL: it is known whether it is encrypted. */
    unsigned *handshakes;
    bool is_trusted;
    struct buffer received; /* Of it, not looked at yet. */
};

static void on_read(uv_stream_t *stream, ssize_t got, const uv_buf_t *buf);

/* --- Failing --- */

static void stop_io(struct channel *channel, const struct error *error)
{
    channel->state = CHANNEL_BROKEN;
    channel->error = *error;
    (void)uv_read_stop((uv_stream_t *)&channel->tcp); /* Never fails. */
}

/* From a callback of libuv. The last statement of the caller. */
static void break_now(struct channel *channel, const struct error *error)
{
    stop_io(channel, error);
    channel->events->on_broken(channel->data, channel, &channel->error);
}

static void resume_handshake(struct channel *channel);

static void on_later(uv_idle_t *later)
{
    struct channel *channel = later->data;

    CHECK(uv_idle_stop(later) == 0);
    if (channel->state == CHANNEL_BROKEN) {
        channel->events->on_broken(channel->data, channel, &channel->error);
    } else {
        resume_handshake(channel);
    }
}

/* From a call of the owner. */
static void break_later(struct channel *channel, const struct error *error)
{
    stop_io(channel, error);
    CHECK(uv_idle_start(&channel->later, on_later) == 0);
}

static void uv_error(struct error *error, const char *what, int rv)
{
    (void)error_set(error, STATUS_IO, "%s: %s", what, uv_strerror(rv)); /* The text is used. */
}

/* --- Opening --- */

static void on_handle_closed(uv_handle_t *handle)
{
    struct channel *channel = handle->data;

    if (--channel->handles > 0) {
        return;
    }
    buffer_close(&channel->input);
    buffer_close(&channel->pending);
    buffer_close(&channel->writing);
    buffer_close(&channel->frames);
    buffer_close(&channel->received);
    free(channel->encrypted);
    tls_close(channel->tls);
    free(channel);
}

enum status channel_open(uv_loop_t *loop, const struct channel_events *events, void *data,
                         struct channel **channel, struct error *error)
{
    struct channel *opened = memory_new_zeroed(1, sizeof *opened);
    int rv = uv_tcp_init(loop, &opened->tcp);

    if (rv != 0) {
        free(opened);
        return error_set(error, STATUS_IO, "could not create a socket: %s", uv_strerror(rv));
    }
    CHECK(uv_idle_init(loop, &opened->later) == 0);
    opened->handles = 2;
    opened->tcp.data = opened;
    opened->later.data = opened;
    opened->connect.data = opened;
    opened->write.data = opened;
    opened->events = events;
    opened->data = data;
    opened->frame_limit = CHANNEL_HANDSHAKE_BYTES;
    *channel = opened;
    return STATUS_OK;
}

void channel_set_owner(struct channel *channel, const struct channel_events *events, void *data)
{
    channel->events = events;
    channel->data = data;
}

static void set_option(int fd, int level, int name, int value)
{
    if (setsockopt(fd, level, name, &value, sizeof value) != 0) {
        log_debug("peer", "could not set socket options: %s", strerror(errno));
    }
}

static void tune(int fd)
{
    set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
    set_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, PROBE_IDLE_S);
    set_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, PROBE_INTERVAL_S);
    set_option(fd, IPPROTO_TCP, TCP_KEEPCNT, PROBES);
    set_option(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, SILENCE_MS);
}

/* --- Reading --- */

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    struct channel *channel = handle->data;

    (void)suggested;
    if (channel->tls != NULL) {
        if (channel->encrypted == NULL) {
            channel->encrypted = memory_new(READ_BYTES);
        }
        *buf = uv_buf_init((char *)channel->encrypted, READ_BYTES);
    } else {
        *buf = uv_buf_init((char *)buffer_reserve(&channel->input, READ_BYTES), READ_BYTES);
    }
}

/* The frame at the start of @bytes. *@size is 0 if it is not whole yet. */
static enum status next_frame(const struct channel *channel, struct slice bytes,
                              struct frame *frame, size_t *size, struct error *error)
{
    enum status status = frame_size(bytes, size);

    if (status != STATUS_OK || *size > channel->frame_limit) {
        return error_set(
            error, STATUS_TOO_LARGE,
            "received an invalid or oversized frame: is this the peer address of a Holdfast node?");
    }
    if (*size > bytes.size) {
        *size = 0;
    }
    if (*size == 0) {
        return STATUS_OK;
    }
    return frame_decode(slice_of(bytes.data, *size), frame, error);
}

/* Hand out what is whole. The channel stays in memory until the loop comes round, so that the owner
 * may close it meanwhile. */
static void hand_out(struct channel *channel)
{
    struct error error;
    enum status status = STATUS_OK;

    while (channel->state == CHANNEL_OPEN) {
        struct frame frame;
        size_t size = 0;

        status = next_frame(channel, slice_from(buffer_slice(&channel->input), channel->consumed),
                            &frame, &size, &error);
        if (status != STATUS_OK || size == 0) {
            break;
        }
        channel->consumed += size;
        channel->n_frames++;
        channel->events->on_frame(channel->data, channel, &frame);
    }
    buffer_consume(&channel->input, channel->consumed);
    if (channel->input.size == 0 && channel->consumed > KEEP_BYTES) {
        buffer_close(&channel->input);
    }
    channel->consumed = 0;
    if (status != STATUS_OK) {
        break_now(channel, &error);
    }
}

/* --- Encryption --- */

static bool on_find_secret(void *data, struct slice identity, uint8_t secret[TLS_SECRET_BYTES])
{
    struct channel *channel = data;

    /* If its secret is another one, the handshake fails in this call. */
    channel->is_trusted = peer_keys_find(channel->keys, identity, secret);
    return channel->is_trusted;
}

static void break_handshake(struct channel *channel, const struct error *cause)
{
    struct error error;

    channel_flush(channel); /* The other side is told why. */
    if (channel->state != CHANNEL_OPEN) {
        return; /* That is told instead. */
    }
    (void)error_set(&error, STATUS_PERMISSION,
                    "%s: does the other node have the same authority.pem?",
                    cause->text); /* Told here. */
    break_now(channel, &error);
}

static void decrypt(struct channel *channel, struct slice bytes)
{
    struct error error;
    enum status status = tls_take(channel->tls, bytes, &channel->input, &channel->pending, &error);

    if (status != STATUS_OK && !tls_is_ready(channel->tls)) {
        break_handshake(channel, &error);
        return;
    }
    channel_flush(channel);
    if (!channel->is_told && channel->state == CHANNEL_OPEN && tls_is_ready(channel->tls)) {
        channel->is_told = true;
        channel->events->on_connected(channel->data, channel);
    }
    if (channel->input.size > 0) {
        hand_out(channel);
    }
    if (status != STATUS_OK && channel->state == CHANNEL_OPEN) {
        break_now(channel, &error);
    }
}

/* It costs the loop's thread more than a thousand frames to let one in. */
static void continue_handshake(struct channel *channel)
{
    struct buffer received = buffer_take(&channel->received);

    if (*channel->handshakes == 0) {
        channel->received = received;
        (void)uv_read_stop((uv_stream_t *)&channel->tcp); /* Never fails. */
        CHECK(uv_idle_start(&channel->later, on_later) == 0);
        return;
    }
    --*channel->handshakes;
    decrypt(channel, buffer_slice(&received));
    buffer_close(&received);
}

static void resume_handshake(struct channel *channel)
{
    CHECK(uv_read_start((uv_stream_t *)&channel->tcp, on_alloc, on_read) == 0);
    continue_handshake(channel);
}

/* A plain frame may begin with the same byte, but no record of TLS is of version 3.0 any more, and
 * no plain greeting has 64 KiB. False: more has to come. */
static bool see_whether_encrypted(struct channel *channel)
{
    const uint8_t *first = channel->input.data;

    if (channel->input.size < 3 && tls_is_first_byte(first[0])) {
        return false;
    }
    if (tls_is_first_byte(first[0]) && first[1] == 3 && first[2] != 0) {
        channel->tls = tls_accept_node(on_find_secret, channel);
        channel->received = buffer_take(&channel->input);
    } else {
        channel->keys = NULL;
    }
    return true;
}

static void take_bytes(struct channel *channel, struct slice bytes)
{
    if (channel->tls == NULL) {
        (void)buffer_extend(&channel->input, bytes.size); /* The bytes are there already. */
        if (channel->keys != NULL && !see_whether_encrypted(channel)) {
            return;
        }
    } else if (channel->keys != NULL && !channel->is_trusted) {
        buffer_append_slice(&channel->received, bytes);
    }
    if (channel->tls == NULL) {
        hand_out(channel);
    } else if (channel->keys != NULL && !channel->is_trusted) {
        continue_handshake(channel);
    } else {
        decrypt(channel, bytes);
    }
}

static void on_read(uv_stream_t *stream, ssize_t got, const uv_buf_t *buf)
{
    struct channel *channel = stream->data;
    struct error error;

    if (got > 0) {
        uint64_t n_before = channel->n_frames;

        take_bytes(channel, slice_of(buf->base, (size_t)got));
        /* An incomplete TLS record leaves the input empty. */
        if (channel->input.size > 0 || channel->n_frames == n_before) {
            channel->has_partial = true;
        }
        return;
    }
    if (got == 0) {
        return;
    }
    uv_error(&error, got == UV_EOF ? "the other node closed the connection" : "could not read",
             (int)got);
    if (channel->tls != NULL && !tls_is_ready(channel->tls)) {
        break_handshake(channel, &error);
    } else {
        break_now(channel, &error);
    }
}

bool channel_poll_partial(struct channel *channel)
{
    bool has_partial = channel->has_partial;

    channel->has_partial = false;
    return has_partial;
}

static enum status start_reading(struct channel *channel, struct error *error)
{
    uv_os_fd_t fd;
    int rv = uv_fileno((uv_handle_t *)&channel->tcp, &fd);

    if (rv == 0) {
        tune(fd);
        rv = uv_read_start((uv_stream_t *)&channel->tcp, on_alloc, on_read);
    }
    if (rv != 0) {
        return error_set(error, STATUS_IO, "could not read: %s", uv_strerror(rv));
    }
    channel->state = CHANNEL_OPEN;
    return STATUS_OK;
}

/* --- Connecting --- */

static void on_connect(uv_connect_t *connect, int rv)
{
    struct channel *channel = connect->data;
    struct error error;

    if (channel->state != CHANNEL_CONNECTING) {
        return; /* Closed meanwhile. */
    }
    if (rv != 0) {
        uv_error(&error, "could not connect", rv);
        error.status = rv == UV_ECONNREFUSED ? STATUS_ABSENT : error.status;
        break_now(channel, &error);
        return;
    }
    if (start_reading(channel, &error) != STATUS_OK) {
        break_now(channel, &error);
        return;
    }
    if (channel->tls == NULL) {
        channel->is_told = true;
        channel->events->on_connected(channel->data, channel);
    } else {
        decrypt(channel, slice_of(NULL, 0)); /* Says the first word. */
    }
}

enum status channel_connect(struct channel *channel, const struct sockaddr *address,
                            struct tls *tls, struct error *error)
{
    int rv;

    CHECK(channel->state == CHANNEL_NEW);
    channel->tls = tls;
    rv = uv_tcp_connect(&channel->connect, &channel->tcp, address, on_connect);
    if (rv != 0) {
        return error_set(error, STATUS_IO, "could not connect: %s", uv_strerror(rv));
    }
    channel->state = CHANNEL_CONNECTING;
    return STATUS_OK;
}

enum status channel_accept(struct channel *channel, int fd, const struct peer_keys *keys,
                           unsigned *handshakes, struct error *error)
{
    int rv;

    CHECK(channel->state == CHANNEL_NEW);
    channel->keys = peer_keys_exist(keys) ? keys : NULL;
    channel->handshakes = handshakes;
    channel->is_told = true;
    rv = uv_tcp_open(&channel->tcp, fd);
    if (rv != 0) {
        (void)close(fd); /* Nothing was written. */
        return error_set(error, STATUS_IO, "could not accept a connection: %s", uv_strerror(rv));
    }
    return start_reading(channel, error);
}

enum status channel_adopt(struct channel *channel, const struct tls_socket *socket,
                          struct error *error)
{
    int rv;

    CHECK(channel->state == CHANNEL_NEW);
    rv = uv_tcp_open(&channel->tcp, socket->fd);
    if (rv != 0) {
        return error_set(error, STATUS_IO, "could not take over a connection: %s", uv_strerror(rv));
    }
    channel->is_told = true;
    channel_lift_limit(channel);
    channel->tls = socket->tls;
    if (start_reading(channel, error) != STATUS_OK) {
        channel->tls = NULL; /* The caller's still. */
        return STATUS_IO;
    }
    return STATUS_OK;
}

void tls_socket_close(struct tls_socket *socket)
{
    (void)close(socket->fd); /* Nothing was written. */
    tls_close(socket->tls);
}

const char *channel_key(const struct channel *channel)
{
    return channel->tls == NULL ? "" : tls_identity(channel->tls);
}

bool channel_is_connected(const struct channel *channel)
{
    return channel->state == CHANNEL_OPEN;
}

bool channel_is_trusted(const struct channel *channel)
{
    return channel->is_trusted;
}

bool channel_peer(const struct channel *channel, struct sockaddr_storage *socket)
{
    int size = sizeof *socket;

    return uv_tcp_getpeername(&channel->tcp, (struct sockaddr *)socket, &size) == 0;
}

void channel_describe(const struct channel *channel, char text[LIMIT_ADDRESS_BYTES + 1])
{
    struct sockaddr_storage socket;

    if (channel_peer(channel, &socket)) {
        address_format_socket((const struct sockaddr *)&socket, text);
    } else {
        memcpy(text, "?", sizeof "?");
    }
}

bool channel_is_loopback(const struct channel *channel)
{
    struct sockaddr_storage socket;

    return channel_peer(channel, &socket) && address_is_loopback((const struct sockaddr *)&socket);
}

void channel_lift_limit(struct channel *channel)
{
    channel->frame_limit = LIMIT_FRAME_BYTES;
}

/* --- Writing --- */

size_t channel_queued_bytes(const struct channel *channel)
{
    return channel->frames.size + channel->pending.size +
           (channel->writing.size - channel->write_offset);
}

enum status channel_send(struct channel *channel, const struct frame *frame)
{
    struct error error;

    if (channel->state != CHANNEL_OPEN) {
        return STATUS_CLOSED;
    }
    if (!frame_encode(frame, channel->tls != NULL ? &channel->frames : &channel->pending)) {
        (void)error_set(&error, STATUS_TOO_LARGE, "a frame of type %u is too large to send",
                        (unsigned)frame->type);
        break_later(channel, &error);
        return STATUS_TOO_LARGE;
    }
    if (channel_queued_bytes(channel) <= LIMIT_PEER_QUEUE_BYTES) {
        return STATUS_OK;
    }
    (void)error_set(&error, STATUS_BUSY, "the other node is not reading from the connection");
    break_later(channel, &error);
    return STATUS_BUSY;
}

static void clear_output(struct buffer *buffer)
{
    if (buffer->size > KEEP_BYTES) {
        buffer_close(buffer);
    } else {
        buffer_clear(buffer);
    }
}

static void on_written(uv_write_t *write, int rv)
{
    struct channel *channel = write->data;
    struct error error;

    clear_output(&channel->writing);
    channel->write_offset = 0;
    if (channel->state != CHANNEL_OPEN) {
        return;
    }
    if (rv != 0) {
        uv_error(&error, "could not write", rv);
        break_now(channel, &error);
        return;
    }
    channel_flush(channel);
}

/* The socket is full: libuv writes the rest of what was pending, from @offset on. */
static void write_rest(struct channel *channel, size_t offset)
{
    struct buffer spare = channel->writing;
    struct error error;
    uv_buf_t buf;
    int rv;

    channel->writing = channel->pending;
    channel->pending = spare; /* Empty; its memory is used again. */
    channel->write_offset = offset;
    buf = uv_buf_init((char *)channel->writing.data + offset,
                      (unsigned)(channel->writing.size - offset));
    rv = uv_write(&channel->write, (uv_stream_t *)&channel->tcp, &buf, 1, on_written);
    if (rv != 0) {
        clear_output(&channel->writing);
        channel->write_offset = 0;
        uv_error(&error, "could not write", rv);
        break_later(channel, &error);
    }
}

void channel_flush(struct channel *channel)
{
    struct error error;
    uv_buf_t buf;
    int written;

    if (channel->state != CHANNEL_OPEN || channel->writing.size > 0) {
        return;
    }
    if (channel->frames.size > 0 && tls_is_ready(channel->tls)) {
        if (tls_seal(channel->tls, buffer_slice(&channel->frames), &channel->pending, &error) !=
            STATUS_OK) {
            break_later(channel, &error);
            return;
        }
        clear_output(&channel->frames);
    }
    if (channel->pending.size == 0) {
        return;
    }
    buf = uv_buf_init((char *)channel->pending.data, (unsigned)channel->pending.size);
    written = uv_try_write((uv_stream_t *)&channel->tcp, &buf, 1);
    if (written == UV_EAGAIN) {
        written = 0;
    }
    if (written < 0) {
        uv_error(&error, "could not write", written);
        break_later(channel, &error);
    } else if ((size_t)written == channel->pending.size) {
        clear_output(&channel->pending);
    } else {
        write_rest(channel, (size_t)written);
    }
}

/* --- Ending --- */

enum status channel_detach(struct channel *channel, struct tls_socket *socket)
{
    uv_os_fd_t own;
    int copy;

    if (channel->state != CHANNEL_OPEN || channel_queued_bytes(channel) > 0 ||
        channel->input.size > channel->consumed) {
        return STATUS_BUSY;
    }
    /* A copy, so that libuv can close its own, whose registration ends with that. */
    if (uv_fileno((uv_handle_t *)&channel->tcp, &own) != 0) {
        return STATUS_IO;
    }
    copy = fcntl(own, F_DUPFD_CLOEXEC, 0);
    if (copy < 0) {
        return STATUS_IO;
    }
    *socket = (struct tls_socket){.fd = copy, .tls = channel->tls};
    channel->tls = NULL;
    return STATUS_OK;
}

void channel_close(struct channel *channel)
{
    if (channel == NULL) {
        return;
    }
    CHECK(channel->state != CHANNEL_CLOSED);
    channel->state = CHANNEL_CLOSED;
    uv_close((uv_handle_t *)&channel->tcp, on_handle_closed);
    uv_close((uv_handle_t *)&channel->later, on_handle_closed);
}
