/* One connection between two nodes that carries frames: the one place that owns its byte stream,
 * and so the one where it is encrypted.
 *
 * What is sent in one loop turn leaves together, with channel_flush(). What waits is bounded by
 * LIMIT_PEER_QUEUE_BYTES; beyond, the channel is broken. The loop's thread alone uses a channel. */
#ifndef HOLDFAST_RAFT_CHANNEL_H
#define HOLDFAST_RAFT_CHANNEL_H

#include <uv.h>

#include "base/core/error.h"
#include "raft/model/frame.h"
#include "raft/net/peer_keys.h"

/* Until both sides know each other, only short frames are taken. */
#define CHANNEL_HANDSHAKE_BYTES 4096u

struct channel;

/* A connection without its channel, on the way to another one. */
struct tls_socket {
    int fd;
    struct tls *tls; /* NULL: it is plain. */
};
void tls_socket_close(struct tls_socket *socket);

/* The callbacks run on the loop, never inside a call of this module, and may close the channel. */
struct channel_events {
    void (*on_connected)(void *data, struct channel *channel); /* After channel_connect(). */
    /* @frame borrows from the channel during the call. */
    void (*on_frame)(void *data, struct channel *channel, const struct frame *frame);
    /* Nothing comes or goes any more; once. The callee closes the channel. */
    void (*on_broken)(void *data, struct channel *channel, const struct error *error);
};

/* A channel without a connection. @events is borrowed for its life. STATUS_IO. */
MUST_USE enum status channel_open(uv_loop_t *loop, const struct channel_events *events, void *data,
                                  struct channel **channel, struct error *error);
/* Change who gets the callbacks. */
void channel_set_owner(struct channel *channel, const struct channel_events *events, void *data);

/* Connect, and then read; on_connected() tells when frames can be sent. @tls is the channel's in
 * any case; NULL: plain. STATUS_IO with why not. on_broken() with STATUS_PERMISSION: the node is
 * there, but has not the key. */
MUST_USE enum status channel_connect(struct channel *channel, const struct sockaddr *address,
                                     struct tls *tls, struct error *error);

/* Take @fd, which just connected to this node and is the channel's now. Its first bytes say whether
 * it is encrypted; with @keys it may be. @handshakes: how many more may begin in this turn of the
 * loop; the others wait for the next one. Both are borrowed. STATUS_IO with why not. */
MUST_USE enum status channel_accept(struct channel *channel, int fd, const struct peer_keys *keys,
                                    unsigned *handshakes, struct error *error);

/* Take over a connection that was detached from another one, maybe on another loop; @socket is the
 * channel's on success. Frames up to LIMIT_FRAME_BYTES are taken. STATUS_IO. */
MUST_USE enum status channel_adopt(struct channel *channel, const struct tls_socket *socket,
                                   struct error *error);

/* By which key it is encrypted (tls_identity()); "": it is plain, or not made yet. */
const char *channel_key(const struct channel *channel);
/* Does it reach the other machine, whether it is encrypted yet or not? */
bool channel_is_connected(const struct channel *channel);
/* Has the other side shown a key? This is known before the handshake is over. */
bool channel_is_trusted(const struct channel *channel);

/* The socket address of the other end; false if it is unknown. */
bool channel_peer(const struct channel *channel, struct sockaddr_storage *socket);
/* The same as text, "?" if unknown; is it this machine? */
void channel_describe(const struct channel *channel, char text[LIMIT_ADDRESS_BYTES + 1]);
bool channel_is_loopback(const struct channel *channel);

/* The handshake is over: take frames up to LIMIT_FRAME_BYTES. */
void channel_lift_limit(struct channel *channel);

/* Have bytes arrived since the last call that left a frame incomplete? */
bool channel_poll_partial(struct channel *channel);

/* Queue a frame, copied. STATUS_BUSY: too much waits. STATUS_TOO_LARGE: the frame exceeds
 * LIMIT_FRAME_BYTES. STATUS_CLOSED: broken. on_broken() tells of all three, so that the status may
 * be ignored. */
enum status channel_send(struct channel *channel, const struct frame *frame);
/* Give what is queued to the system, as far as it takes it; the rest follows by itself. */
void channel_flush(struct channel *channel);
size_t channel_queued_bytes(const struct channel *channel);

/* Take the connection away, which is the caller's then; and close the channel. STATUS_BUSY if bytes
 * of it were read too many or not all are written: it is of no use to another. STATUS_IO if there
 * are no more descriptors. */
MUST_USE enum status channel_detach(struct channel *channel, struct tls_socket *socket);

/* No callback runs any more; the memory is released later, from the loop. Accepts NULL. */
void channel_close(struct channel *channel);

#endif
