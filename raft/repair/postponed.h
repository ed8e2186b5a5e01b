/* A node that finds damage while it writes a snapshot for another member does not stop at once,
 * because the cluster is already one member short. This decides what it does meanwhile. Pure. */
#ifndef HOLDFAST_RAFT_POSTPONED_H
#define HOLDFAST_RAFT_POSTPONED_H

#include "raft/protocols/roster.h"

#define POSTPONED_SETTLE_MS 3000U /* Members report a state for so long before a turn. */

enum postponed_step {
    POSTPONED_WAIT,
    POSTPONED_ASK,  /* For a turn to restart, and stop when the leader grants it. */
    POSTPONED_STOP, /* The sole voter could serve wrong data for ever. */
};

enum postponed_step postponed_next(const struct roster *roster, uint64_t now_ms);

/* Is there an undamaged voter that could take over leadership now? */
bool postponed_has_successor(const struct roster *roster, uint64_t now_ms);

#endif
