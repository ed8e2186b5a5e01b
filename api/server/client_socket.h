/* The socket of one client: plain bytes in, plain bytes out. A client whose first byte begins TLS
 * speaks TLS, which nobody above has to know.
 *
 * 1. client_socket_open() takes a descriptor, and client_socket_read() lets it read.
 * 2. What comes is written to where on_room() says, and on_read() tells.
 * 3. client_socket_send() sends; what the system does not take at once, on_sent() tells later.
 * 4. client_socket_shut() ends our side, client_socket_close() all; then on_closed() runs.
 *
 * TLS handshakes are expensive, so each step of a handshake waits in a queue, and each loop
 * iteration runs only a few steps. The loop does not poll a queued socket, so the cost of an
 * iteration does not depend on how many sockets wait. Only the loop's thread may use this module.
 */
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

/* Limits of one loop iteration, which also begins one handshake. */
#define CLIENT_SOCKET_STEPS      4u  /* Steps of handshakes that have begun. */
#define CLIENT_SOCKET_DEPARTURES 64u /* Queued sockets that end because the client has left. */

#define CLIENT_SOCKET_ROOM_BYTES (32u << 10) /* Read at once from a client that speaks TLS. */

/* What all sockets of a thread share. The caller sets the first fields, and zeroes the others. */
struct client_sockets {
    struct certificates *certificates; /* NULL: none speaks TLS. */
    /* The socket has waited for its turn, and its handshake begins now. Must not close it. */
    void (*on_handshake)(struct client_socket *socket);
    /* Where the next bytes of this client go: at least one fits. */
    uv_buf_t (*on_room)(struct client_socket *socket);
    /* @size bytes are at @room; or, if it is negative, it was the last call: UV_EOF, or an error.
     * It may run for bytes that came before client_socket_read() was told to stop. */
    void (*on_read)(struct client_socket *socket, ssize_t size, const uv_buf_t *room);
    /* The system has taken the rest; negative: the connection is broken. */
    void (*on_sent)(struct client_socket *socket, int result);
    void (*on_closed)(struct client_socket *socket);
    /* Private. */
    struct queue beginning;  /* Sockets that wait for their first step, the oldest first. */
    struct queue continuing; /* Sockets that wait for a later step, the oldest first. */
    bool is_turn_of_newest;  /* The end of beginning that the next iteration takes from. */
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
    /* Private. */
    uv_tcp_t tcp;
    uv_write_t write;
    uv_shutdown_t shutdown;
    struct link queued; /* In shared->beginning or shared->continuing, if is_queued. */
    bool is_queued;
    bool has_begun;        /* The first byte has come, and told what it speaks. */
    struct tls *tls;       /* NULL: plain. */
    uint64_t handshake_ms; /* When it began. */
    size_t own_bytes;      /* Of TLS itself, that the system has not taken yet. */
    struct buffer sending; /* As it is sent. */
};

/* Takes @fd. False: the system does not let us use it; close the socket all the same. */
bool client_socket_open(struct client_socket *socket, struct client_sockets *shared,
                        uv_loop_t *loop, int fd);

/* Read, or stop. False: the client is not connected any more. */
bool client_socket_read(struct client_socket *socket, bool wanted);

/* Does the client speak TLS? */
static inline bool client_socket_is_encrypted(const struct client_socket *socket)
{
    return socket->tls != NULL;
}

/* Whether its handshake is unfinished, and began more than @most_ms before @now_ms on the loop's
 * clock. The wait for the first step does not count, because the client is not its cause. */
bool client_socket_is_stuck(const struct client_socket *socket, uint64_t now_ms, unsigned most_ms);

/* Send what is in @bytes, and empty it. STATUS_OK: the system has taken all. STATUS_BUSY: it takes
 * the rest later, and on_sent() tells; until then nothing else may be sent. STATUS_IO: the
 * connection is broken. @is_later: leave it to later turns, as others wait. */
MUST_USE enum status client_socket_send(struct client_socket *socket, struct buffer *bytes,
                                        bool is_later);
/* What was given to the last client_socket_send() as it is sent: all of it until on_sent(). */
static inline const struct buffer *client_socket_sending(const struct client_socket *socket)
{
    return &socket->sending;
}
/* What of it the system has not taken yet. */
size_t client_socket_unsent(const struct client_socket *socket);

/* For a client that takes little at a time: let the system hold @unsent_bytes at most, and give the
 * connection up if nothing arrives for @unacknowledged_ms. */
void client_socket_limit(struct client_socket *socket, int unsent_bytes,
                         unsigned unacknowledged_ms);

/* After what is being sent, say that this was all. on_read() tells if that fails. False: the client
 * is not connected any more. */
bool client_socket_shut(struct client_socket *socket);

/* At once. @is_cut: let the client see that something is missing. */
void client_socket_close(struct client_socket *socket, bool is_cut);

#endif
