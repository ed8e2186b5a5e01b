/* A node that finds damage while it writes a snapshot for another member postpones its repair,
 * because the cluster is already one member short. This module decides when it may stop. No I/O. */
#ifndef HOLDFAST_RAFT_POSTPONED_H
#define HOLDFAST_RAFT_POSTPONED_H

#include "raft/protocols/roster.h"

/* How long this node delays its stop after another member begins to report having its state. */
#define POSTPONED_SETTLE_MS 3000U

enum postponed_step {
    POSTPONED_WAIT,
    POSTPONED_ASK,  /* Ask the leader for permission to restart, and stop when it is granted. */
    POSTPONED_STOP, /* Stop now: a sole voter would otherwise serve wrong data forever. */
};

enum postponed_step postponed_next(const struct roster *roster, uint64_t now_ms);

/* Is there an undamaged voter that could take over leadership now? */
bool postponed_has_successor(const struct roster *roster, uint64_t now_ms);

#endif
