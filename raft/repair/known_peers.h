/* A table of each peer's reports about its log and its disk. condition.h owns and fills the table,
 * and doubt.h reads it. Unlike the roster, it includes nodes that this node's log does not list as
 * members, because that log may be stale. No I/O. */
#ifndef HOLDFAST_RAFT_KNOWN_PEERS_H
#define HOLDFAST_RAFT_KNOWN_PEERS_H

#include "raft/protocols/roster.h"
#include "raft/repair/fork.h"

struct known_peer {
    uint64_t id; /* 0 if the slot is unused. */
    uint64_t seen_index;
    bool is_connected; /* The peer has sent a frame on the current connection. */
    bool was_told;     /* This node has sent a condition frame on the current connection. */
    /* The following fields come from the peer's frames since this process started. */
    bool was_heard; /* The peer has sent a condition frame. Required to exchange votes. */
    uint64_t first_term;
    /* The highest log index that the peer saw this node reach in earlier runs. */
    uint64_t first_seen_index;
    struct fork fork;
    struct frame_condition last;  /* The peer's latest frame, without its @cause text. */
    bool was_whole;               /* The peer has sent a frame while not under repair. */
    struct frame_condition whole; /* The latest frame sent while not under repair. */
    struct member_trouble trouble;
    uint64_t short_since_ms; /* Since when the peer's log has lacked acknowledged entries, or 0. */
};

/* Must start zeroed. */
struct known_peers {
    struct known_peer list[LIMIT_KNOWN_MEMBERS];
};

/* Returns NULL if @id is unknown. */
const struct known_peer *known_peers_find(const struct known_peers *peers, uint64_t id);

/* Find or add the peer @id. If the table is full, a node that is not in @roster is evicted. */
struct known_peer *known_peers_get(struct known_peers *peers, struct roster *roster, uint64_t id);

/* Reset the per-connection fields of peer @id. */
void known_peers_disconnect(struct known_peers *peers, uint64_t id);

/* True if @peer is repairing its log or state, so that its reported log must not be relied on. A
 * refilled log may lack acknowledged entries, and a peer without its state cannot be elected. */
bool known_peer_is_under_repair(const struct known_peer *peer);

#endif
