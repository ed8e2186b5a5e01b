/* What peer.c (the members, and connections to them) and peer_guests.c (who has connected and is
 * not a member's connection yet) share. */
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
    struct dial *dial;   /* Being made. */
    struct channel *out; /* Made by this node, welcomed; NULL: down. */
    struct channel *in;  /* Made by the member. */
    /* The latest connection that the member made for libraft. */
    struct arrivals raft_in;
    uint64_t retry_at_ms;
    /* The connection has just ended. An exiting process may close its listener last, which resets
     * the next dial instead of refusing it. So that dial is repeated once, immediately. */
    bool may_be_exiting;
    /* It has connected to this node since this node last dialled. So it runs and knows this node,
     * and a pause after a failure or refusal is no longer needed. */
    bool has_called;
    uint64_t up_ms; /* Since when "out" is there. */
    uint64_t replace_at_ms;
    uint64_t old_out_ms; /* Since when its key is gone; 0: it is not. */
    uint64_t old_in_ms;
    /* Where it came from last, and where it was reached last, maybe by an earlier process;
     * ss_family is 0: nowhere yet. */
    struct sockaddr_storage origin;
    struct sockaddr_storage reached;
    bool is_suggested; /* The last dial went to a suggested address. */
    /* Where the process behind "in" says that it listens, and when it last sent a frame. */
    char in_address[LIMIT_ADDRESS_BYTES + 1];
    uint64_t heard_ms;
    /* Another process with this member's id; see peer_copies.c. */
    struct sockaddr_storage copy_origin;
    uint64_t copy_since_ms; /* Its first call during the life of "in"; 0: there was none. */
    uint64_t copy_called_ms;
    uint64_t copy_refused_ms; /* When both were last seen running; 0: never. */
};

struct peers {
    struct peers_options options;
    uv_loop_t *loop;
    struct acceptor listener;
    bool has_listener;
    struct sockaddr_storage listened; /* Its address. */
    uv_timer_t timer;
    uv_check_t turn;
    unsigned handles;    /* Listener, timer and check, if not yet closed. */
    unsigned handshakes; /* That may still begin in this turn of the loop. */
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

/* NULL: there is none. */
struct member *peer_find(const struct peers *peers, uint64_t id);
void peer_describe_self(const struct peers *peers, enum frame_purpose purpose, uint64_t expected_id,
                        struct frame_hello *hello);
/* @member is heard on @channel from now on, and not on an older one. */
void peer_hear(struct member *member, struct channel *channel);

/* STATUS_OK unless @hello comes from another process than the one that @member is connected with.
 * STATUS_BUSY: it may have moved. PEER_IS_COPY: both processes are running. @origin is the host
 * that it came from, with the port that it names. */
#define PEER_IS_COPY STATUS_UNCERTAIN
MUST_USE enum status peer_check_copy(struct member *member, const struct frame_hello *hello,
                                     const struct sockaddr_storage *origin, const char *key,
                                     struct error *why);

/* Someone has connected: takes @fd. */
void peer_guest_comes(void *peers, int fd);
/* End the greetings that take too long. */
void peer_guests_expire(struct peers *peers, uint64_t now_ms);
void peer_guests_close(struct peers *peers);

#endif
