/* Making one connection to another node: look its address up, connect, say HELLO, and be welcomed.
 *
 * Where the node was reached before is tried at once, while its name is looked up, and then each IP
 * address of the name in turn; at each, one key after the other, and then, if that is allowed, a
 * plain connection. A node never dials itself in search of a member: a removed member may have had
 * its address. The loop's thread alone. */
#ifndef HOLDFAST_RAFT_DIAL_H
#define HOLDFAST_RAFT_DIAL_H

#include "raft/net/channel.h"

#define DIAL_CONNECT_MS   1000
#define DIAL_HANDSHAKE_MS 5000

struct dial;

enum dial_way {
    DIAL_EITHER = 0,
    DIAL_ENCRYPTED = 1,
    DIAL_PLAIN = 2,
};

/* Exactly once, from the loop. On success @channel is the callee's, who sets its owner at once, and
 * @welcome borrows from it during the call; else both are NULL and @error says why:
 * STATUS_NOT_FOUND, STATUS_IO, STATUS_TIMEOUT; STATUS_PERMISSION: there is no common key, and no
 * plain connection is allowed; STATUS_EXISTS: the address is this node's own; or the status with which the other side refused. */
typedef void (*dial_cb)(void *data, struct channel *channel, const struct frame_hello *welcome,
                        const struct error *error);

/* Where member @id was reached before, the likeliest first; gives how many. */
#define DIAL_RECALLED 2u
typedef unsigned (*dial_recall_cb)(void *data, uint64_t id,
                                   struct sockaddr_storage sockets[DIAL_RECALLED]);

struct dial_options {
    const char *address;             /* HOST:PORT; copied. */
    const struct frame_hello *hello; /* Copied. */
    const struct peer_keys *keys;    /* Borrowed; see there what NULL means. */
    const char *invitation;          /* As for peer_keys_connect(); copied. NULL: "". */
    const struct sockaddr_storage *listener; /* Where this node listens; borrowed. May be NULL. */
    enum dial_way way;
    void *data;
    dial_cb cb;
    void *recall_data;
    dial_recall_cb recall; /* Asked for hello->expected_id; may be NULL. */
};

/* STATUS_INVALID: no address. STATUS_IO. */
MUST_USE enum status dial_start(uv_loop_t *loop, const struct dial_options *options,
                                struct dial **dial, struct error *error);

/* The callback does not run any more. Not after it ran. */
void dial_cancel(struct dial *dial);

#endif
