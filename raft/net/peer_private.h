/* Private declarations shared by peer.c (connections to members), peer_guests.c (incoming
 * connections that are not yet a member's) and peer_copies.c. */
#ifndef HOLDFAST_RAFT_PEER_PRIVATE_H
#define HOLDFAST_RAFT_PEER_PRIVATE_H

#include "base/core/queue.h"
#include "base/net/acceptor.h"
#include "base/os/log.h"
#include "raft/net/arrivals.h"
#include "raft/net/peer.h"

struct member {
    struct peers *peers;
    uint64_t id;
    struct dial *dial;   /* Connection attempt in progress, or NULL. */
    struct channel *out; /* Established outgoing connection; NULL while it is down. */
    struct channel *in;  /* Incoming connection from the member, or NULL. */
    /* The latest connection that the member made for libraft. */
    struct arrivals raft_in;
    uint64_t retry_at_ms;
    /* Set when "out" has just broken. If the next dial then fails without being refused, it is
     * retried once, immediately. An exiting process may close its listener last, so that it resets
     * that dial, and refuses only the retry. */
    bool may_be_exiting;
    /* Since the last dial, the member has connected to us while "out" was down. So it is running
     * and knows this node, and the backoff after a failure or refusal can be skipped. */
    bool has_called;
    uint64_t up_ms; /* When "out" was established. */
    uint64_t replace_at_ms;
    uint64_t old_out_ms; /* When this node found that it no longer has the key of "out", or 0. */
    uint64_t old_in_ms;
    /* @origin is the source IP address of the member's last control connection, with its
     * advertised port. @reached is where this node last reached the member, possibly in an earlier
     * run. In both, ss_family is AF_UNSPEC if the address is unknown. */
    struct sockaddr_storage origin;
    struct sockaddr_storage reached;
    bool is_suggested; /* The last dial used the address from options.suggest(). */
    /* The listen address advertised by the process behind "in", and when it last sent a frame. */
    char in_address[LIMIT_ADDRESS_BYTES + 1];
    uint64_t heard_ms;
    /* The next fields describe a "copy": another process with this member's id (peer_copies.c). */
    struct sockaddr_storage copy_origin;
    uint64_t copy_since_ms; /* Start of the copy's latest series of connections; 0 if none. */
    uint64_t copy_called_ms;
    uint64_t copy_refused_ms; /* When both processes were last seen running; 0 if never. */
};

struct peers {
    struct peers_options options;
    uv_loop_t *loop;
    struct acceptor listener;
    bool has_listener;
    struct sockaddr_storage listened; /* The listener's address. */
    uv_timer_t timer;
    uv_check_t turn;
    unsigned handles;    /* How many of @listener, @timer and @turn are not closed yet. */
    unsigned handshakes; /* TLS handshakes that may still start in this loop iteration. */
    uint64_t replace_at_ms;
    struct queue guests;
    unsigned n_guests;
    unsigned n_members;
    struct member *members[LIMIT_KNOWN_MEMBERS];
    uint64_t random;
    uint64_t resets;
    struct log_limit refused_limit;
    struct log_limit failed_limit;
    void (*closed)(void *data);
};

/* Returns NULL if @id is not a known member. */
struct member *peer_find(const struct peers *peers, uint64_t id);
void peer_describe_self(const struct peers *peers, enum frame_purpose purpose, uint64_t expected_id,
                        struct frame_hello *hello);
/* Make @channel the incoming connection of @member, and close any previous one. */
void peer_hear(struct member *member, struct channel *channel);

/* Returns STATUS_OK unless @hello comes from a different process than @member's current
 * connection. Then it returns PEER_IS_COPY if both processes are running, or STATUS_BUSY while the
 * member may only have moved. @origin is the source IP address, with the port that @hello
 * advertises. */
#define PEER_IS_COPY STATUS_UNCERTAIN
MUST_USE enum status peer_check_copy(struct member *member, const struct frame_hello *hello,
                                     const struct sockaddr_storage *origin, const char *key,
                                     struct error *why);

/* Acceptor callback for a new connection. Takes ownership of @fd. */
void peer_guest_comes(void *peers, int fd);
/* Close the connections whose HELLO is overdue. */
void peer_guests_expire(struct peers *peers, uint64_t now_ms);
void peer_guests_close(struct peers *peers);

#endif
