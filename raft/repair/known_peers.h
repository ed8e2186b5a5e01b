/* What this node has heard from each peer about its log and its disk. condition.h owns and fills
 * the table, and doubt.h decides from it. Unlike the roster, it includes nodes that are no members
 * by this node's log, because that log may be old. Pure. */
#ifndef HOLDFAST_RAFT_KNOWN_PEERS_H
#define HOLDFAST_RAFT_KNOWN_PEERS_H

#include "raft/protocols/roster.h"
#include "raft/repair/fork.h"

struct known_peer {
    uint64_t id; /* 0: unused. */
    uint64_t seen_index;
    bool is_cleared; /* It has said how far it saw this node, or its program cannot. */
    unsigned level;  /* Of its program, as of the current connection, ... */
    bool was_told;   /* ... on which this node has sent a frame. */
    /* From its frames since this process started. */
    bool was_heard;
    uint64_t first_term;
    uint64_t first_seen_index; /* How far it had seen earlier processes of this node. */
    struct fork fork;
    struct frame_condition last;  /* Without the cause. */
    bool was_whole;               /* It has sent one while it was not under repair, ... */
    struct frame_condition whole; /* ... and this is the last of those. */
    struct member_trouble trouble;
    uint64_t short_since_ms; /* Its log has been shorter than it acknowledged; 0: it is not. */
};

/* Zeroed at first. */
struct known_peers {
    struct known_peer list[LIMIT_KNOWN_MEMBERS];
};

/* NULL: @id is unknown. */
const struct known_peer *known_peers_find(const struct known_peers *peers, uint64_t id);

/* Find @id, or add it. In a full table, it replaces a node that is not in @roster. */
struct known_peer *known_peers_get(struct known_peers *peers, struct roster *roster, uint64_t id);

/* Forget what holds only for one connection: its program may be an older one when it returns. */
void known_peers_disconnect(struct known_peers *peers, uint64_t id);

/* Its log says nothing about what it has acknowledged, or it cannot be elected with that log. */
bool known_peer_is_under_repair(const struct known_peer *peer);

#endif
