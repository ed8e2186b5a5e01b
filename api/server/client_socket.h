/* The socket of one client. If the client's first byte starts a TLS handshake, the socket uses TLS
 * transparently: its owner always reads and writes plaintext.
 *
 * 1. client_socket_open() takes over a descriptor, and client_socket_read() starts reading.
 * 2. Incoming bytes are stored in the buffer from on_room(), and reported by on_read().
 * 3. client_socket_send() sends. If the kernel does not accept all bytes, on_sent() follows later.
 * 4. client_socket_shut() ends the sending side. client_socket_close() closes the socket, and
 *    on_closed() follows.
 *
 * TLS handshakes are expensive, so a socket with handshake input waits in a queue, and each loop
 * iteration serves only a few sockets. The loop does not poll a queued socket, so an iteration's
 * cost does not depend on how many sockets wait. Only the loop's thread may use this module. */
#ifndef HOLDFAST_API_CLIENT_SOCKET_H
#define HOLDFAST_API_CLIENT_SOCKET_H

#include <uv.h>

#include "base/core/buffer.h"
#include "base/core/error.h"
#include "base/core/queue.h"
#include "base/os/log.h"

struct certificates;
struct client_socket;
struct tls;

/* Limits per loop iteration. In addition, each iteration begins at most one new handshake. */
#define CLIENT_SOCKET_STEPS      4u  /* Reads for handshakes that are in progress. */
#define CLIENT_SOCKET_DEPARTURES 64u /* Queued sockets dropped because their client has left. */

#define CLIENT_SOCKET_ROOM_BYTES (32u << 10) /* Maximum size of one read from a TLS client. */

/* State shared by all sockets of a thread. The caller sets the public fields, and zeroes the
 * rest. */
struct client_sockets {
    struct certificates *certificates; /* NULL disables TLS. */
    /* Called when a queued socket's handshake begins. Must not close the socket. */
    void (*on_handshake)(struct client_socket *socket);
    /* Returns the buffer for the client's next bytes. It must have room for at least one byte. */
    uv_buf_t (*on_room)(struct client_socket *socket);
    /* Reports @size bytes in @room. A negative @size is UV_EOF or an error, and is the last
     * call. Bytes that were already received may still be reported after reading was stopped. */
    void (*on_read)(struct client_socket *socket, ssize_t size, const uv_buf_t *room);
    /* The kernel has accepted the rest of a send, or the connection broke (@result < 0). */
    void (*on_sent)(struct client_socket *socket, int result);
    void (*on_closed)(struct client_socket *socket);
    /* Private. */
    struct queue beginning;  /* Sockets whose handshake has not started, oldest first. */
    struct queue continuing; /* Sockets with more input for their handshake, oldest first. */
    bool is_turn_of_newest;  /* Next, serve the newest socket in @beginning, not the oldest. */
    uv_idle_t turn;          /* Active while a socket is queued. */
    struct log_limit log_limit;
    struct buffer plain;
    struct buffer wire;
    uint8_t received[CLIENT_SOCKET_ROOM_BYTES];
};

void client_sockets_init(struct client_sockets *sockets, uv_loop_t *loop);
/* All sockets must be closed. @sockets must stay valid until the loop has closed its handles. */
void client_sockets_close(struct client_sockets *sockets);

struct client_socket {
    struct client_sockets *shared;
    /* Private, except that the owner may get the peer's address from @tcp. */
    uv_tcp_t tcp;
    uv_write_t write;
    uv_shutdown_t shutdown;
    struct link queued; /* In shared->beginning or shared->continuing, if is_queued. */
    bool is_queued;
    bool has_begun;        /* The choice between TLS and plaintext has been made. */
    struct tls *tls;       /* NULL for a plaintext connection. */
    uint64_t handshake_ms; /* When the handshake began. */
    size_t own_bytes;      /* Bytes of TLS handshake messages and alerts that are still queued. */
    struct buffer sending; /* The bytes of the pending send, encrypted if TLS is used. */
};

/* Takes ownership of @fd. Returns false if libuv rejects it; the caller must still call
 * client_socket_close(). */
bool client_socket_open(struct client_socket *socket, struct client_sockets *shared,
                        uv_loop_t *loop, int fd);

/* Start or stop reading, according to @wanted. Returns false if the client has disconnected. */
bool client_socket_read(struct client_socket *socket, bool wanted);

/* True if the client uses TLS. */
static inline bool client_socket_is_encrypted(const struct client_socket *socket)
{
    return socket->tls != NULL;
}

/* True if the handshake is unfinished, and began more than @most_ms before @now_ms on the loop's
 * clock. Time spent queued before the handshake began is excluded, as the client did not cause it.
 */
bool client_socket_is_stuck(const struct client_socket *socket, uint64_t now_ms, unsigned most_ms);

/* Send @bytes, and empty that buffer. Returns STATUS_OK if the kernel accepted everything, and
 * STATUS_IO if the connection is broken. After STATUS_BUSY, nothing else may be sent until
 * on_sent() is called. @is_later defers the completion to on_sent(), so that other connections are
 * served first. */
MUST_USE enum status client_socket_send(struct client_socket *socket, struct buffer *bytes,
                                        bool is_later);
/* The buffer of the pending send, encrypted if TLS is used. It keeps its full size until
 * on_sent(). */
static inline const struct buffer *client_socket_sending(const struct client_socket *socket)
{
    return &socket->sending;
}
/* The number of queued bytes that the kernel has not accepted yet. */
size_t client_socket_unsent(const struct client_socket *socket);

/* Limit the cost of a slow client: the kernel buffers only about @unsent_bytes of unsent data,
 * and drops the connection if data stays unacknowledged for @unacknowledged_ms. */
void client_socket_limit(struct client_socket *socket, int unsent_bytes,
                         unsigned unacknowledged_ms);

/* Shut down the sending side after the pending data. A later failure is reported by on_read().
 * Returns false if the client has disconnected. */
bool client_socket_shut(struct client_socket *socket);

/* Close the socket immediately. With @is_cut, reset the connection, so that the client can
 * detect that the response is incomplete. */
void client_socket_close(struct client_socket *socket, bool is_cut);

#endif
