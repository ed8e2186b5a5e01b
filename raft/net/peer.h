/* The other nodes, as this one hears and reaches them.
 *
 * One listener takes all connections between nodes; the first frame of each says who is there and
 * what for. Towards each member this node keeps one control connection, on which it sends; what the
 * member sends comes on the one that the member made. A lost connection is made again at once, and
 * from then on after 50 to 100 ms. Frames may get lost with it: whoever needs an answer asks again
 * after on_up(). One that is plain although there is an authority, or whose key was replaced, gives
 * place to a better one.
 *
 * The loop's thread alone. Callbacks run on the loop, never inside a call, and may not close the
 * peers. */
#ifndef HOLDFAST_RAFT_PEER_H
#define HOLDFAST_RAFT_PEER_H

#include "raft/net/dial.h"
#include "raft/net/known_places.h"

struct peers;

struct peers_options {
    const char *listen_address;    /* HOST:PORT; port 0: the system chooses. */
    const struct peer_keys *keys;  /* Borrowed; see there what NULL means. */
    unsigned handshake_timeout_ms; /* 0: 5 s. */
    unsigned old_key_ms;           /* So long a connection outlives its key. 0: 30 s. */
    void *data;
    /* Fill in who this node is now: all but purpose and expected_id; borrowed until the next turn.
     */
    void (*describe)(void *data, struct frame_hello *hello);
    /* The address of member @id; false if it is unknown. */
    bool (*lookup)(void *data, uint64_t id, char address[LIMIT_ADDRESS_BYTES + 1]);
    /* Another address, which every second dial tries; false if there is none. May be NULL. */
    bool (*suggest)(void *data, uint64_t id, char address[LIMIT_ADDRESS_BYTES + 1]);
    /* A frame came from member @peer. */
    void (*on_frame)(void *data, uint64_t peer, const struct frame *frame);
    /* Frames can be sent to @peer, or those that it sent since the last time may be lost. */
    void (*on_up)(void *data, uint64_t peer);
    void (*on_down)(void *data, uint64_t peer);
    /* After on_down(): nobody listens at its address, so its process has ended. May be NULL. */
    void (*on_absent)(void *data, uint64_t peer);
    /* Member @peer made a plain connection for libraft; the callee owns @fd. */
    void (*on_raft)(void *data, uint64_t peer, int fd);
    /* A node of this cluster that is not among those that were set says that it is a member. True
     * if it was set by this call. May be NULL. */
    bool (*on_stranger)(void *data, const struct frame_hello *hello);
    /* Member @peer made a connection for state transfer; the callee owns it (channel_adopt()). */
    void (*on_bulk)(void *data, uint64_t peer, struct tls_socket *socket);
    /* Was @id a member that is out of the cluster now? NULL: never. */
    bool (*was_removed)(void *data, uint64_t id);
    /* A member says that this node is none any more. NULL: not of interest. */
    void (*on_removed)(void *data, const struct error *why);
    /* A member says that another process is running as this node. May be NULL. */
    void (*on_copy)(void *data, const struct error *why);
    /* Forming a cluster, or joining one (PURPOSE_JOIN): someone connected for that (before this
     * node describes itself), and asked something. False: end the connection. */
    bool (*on_bootstrap_hello)(void *data, const struct frame_hello *hello);
    bool (*on_bootstrap_request)(void *data, const struct frame_hello *hello,
                                 const struct frame *request, struct channel *channel);
    /* Where members were reached by earlier processes, and will be by this one; or NULL. */
    struct known_places *places;
};

/* Listens when this returns. STATUS_INVALID, STATUS_NOT_FOUND: the address; STATUS_PERMISSION: it
 * is not of this machine alone and that is not allowed; STATUS_BUSY: the port is taken; STATUS_IO.
 */
MUST_USE enum status peers_open(uv_loop_t *loop, const struct peers_options *options,
                                struct peers **peers, struct error *error);

/* The port that it listens on. */
unsigned peers_port(const struct peers *peers);

/* Who the others are, without this node; connections to and from those who are not are ended, which
 * on_down() tells. */
void peers_set(struct peers *peers, const uint64_t *ids, unsigned n_ids);

/* Where member @id was reached last, as an IP address; false if it never was. */
bool peers_address(const struct peers *peers, uint64_t id, char address[LIMIT_ADDRESS_BYTES + 1]);

/* How frames are sent to member @id now. */
enum node_link peers_link(const struct peers *peers, uint64_t id);

/* Has a second process run as member @id in the last five minutes? */
bool peers_saw_copy(const struct peers *peers, uint64_t id);

struct peers_call {
    const char *address;
    enum frame_purpose purpose;
    uint64_t expected_id;
    enum dial_way way;
    const char *invitation;
    void *data;
    dial_cb cb;
};
/* Make a connection; see dial.h. */
MUST_USE enum status peers_dial(struct peers *peers, const struct peers_call *call,
                                struct dial **dial, struct error *error);

/* Queue a frame, copied. False: there is no connection, it is lost. */
bool peers_send(struct peers *peers, uint64_t id, const struct frame *frame);
/* What waits for @id to read. */
size_t peers_queued_bytes(const struct peers *peers, uint64_t id);
/* At the end of a loop turn: what was queued leaves. */
void peers_flush(struct peers *peers);

/* Call @cb for each member that has sent part of a frame since the last call, and if bytes came
 * from @leader_id on libraft's own connection. @carries_raft: libraft's messages use that
 * connection. */
typedef void (*peers_sending_cb)(void *data, uint64_t peer, bool carries_raft);
void peers_poll_sending(struct peers *peers, uint64_t leader_id, peers_sending_cb cb);

/* Connections that were reset because the other side did not read. */
uint64_t peers_resets(const struct peers *peers);

/* @closed (which may be NULL) runs from the loop, and then nothing is left. No other callback runs
 * from now on. */
void peers_close(struct peers *peers, void (*closed)(void *data));

#endif
