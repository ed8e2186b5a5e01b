/* A leader whose process has ended is replaced at once, and not after an election timeout.
 *
 * 1. The connection to it ends, and nobody listens at its address any more.
 * 2. The voter with the lowest id stands for election, without waiting as usual.
 * 3. If nobody leads after two round trips (at least 50 ms), the next id stands, and so on.
 *
 * A voter that refuses a candidate with a shorter log keeps its turn, and takes it at once if that
 * candidate needed its vote. If nobody is elected, the usual timeouts decide.
 *
 * The leader may be alive after all. A voter that still hears from it after half a second gives up
 * its turn. A voter whose turn comes earlier causes an unnecessary election.
 *
 * The consensus thread. */
#ifndef HOLDFAST_RAFT_SUCCESSION_H
#define HOLDFAST_RAFT_SUCCESSION_H

#include "raft/protocols/roster.h"
#include "raft/seam/seam.h"

/* Zero it before use. */
struct succession {
    /* Private. */
    uint64_t absent_leader; /* 0: nothing is to be done. */
    uint64_t absent_ms;     /* When its address refused the connection. */
    uint64_t stand_ms;      /* When this node stands for election, unless another one leads. */
    bool is_needed;         /* No candidate can win without this node's vote. */
    uint64_t last_leader;   /* The last one that this node has known, ... */
    uint64_t last_term;     /* ... and its term. */
};

/* The process of @peer has ended. True: it was the leader, and this node now waits for its turn,
 * which may be at once. */
bool succession_begin(struct succession *succession, struct roster *roster,
                      const struct seam_view *view, uint64_t peer, uint64_t now_ms);

/* Stand for election if it is this node's turn. True if it has, which outdates @view. Call this in
 * each turn of the loop. */
bool succession_tick(struct succession *succession, struct seam *seam, const struct seam_view *view,
                     uint64_t now_ms);

#endif
