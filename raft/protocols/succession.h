/* When the leader's process exits, elects a new leader without waiting for an election timeout.
 *
 * 1. The connection to the leader closes, and its address refuses new connections.
 * 2. The connected voter with the lowest id starts an election at once.
 * 3. If there is no leader after two round trips (at least 50 ms), the next id starts one, and so
 *    on.
 *
 * A voter that rejects a candidate with a shorter log still starts its own election, at once if
 * that candidate needed its vote. If no leader is elected, the usual election timeouts apply.
 *
 * The leader may in fact be alive. A voter that still hears from it after half a second cancels its
 * election. An election that starts before then is unnecessary.
 *
 * For the consensus thread only. */
#ifndef HOLDFAST_RAFT_SUCCESSION_H
#define HOLDFAST_RAFT_SUCCESSION_H

#include "raft/protocols/roster.h"
#include "raft/seam/seam.h"

/* Zero-initialize before use. */
struct succession {
    /* Private. */
    uint64_t absent_leader; /* The leader that has exited; 0 if no succession is under way. */
    uint64_t absent_ms;     /* When that leader's address refused the connection. */
    uint64_t stand_ms;      /* When this node starts an election, unless a leader has emerged. */
    bool is_needed;         /* No candidate can win without this node's vote. */
    uint64_t last_leader;   /* The last leader that this node has known. */
    uint64_t last_term;     /* The term of @last_leader. */
};

/* Report that the process of @peer has exited. Returns true if it was the leader and this node
 * has scheduled its own election, which may be due immediately. */
bool succession_begin(struct succession *succession, struct roster *roster,
                      const struct seam_view *view, uint64_t peer, uint64_t now_ms);

/* Start this node's scheduled election if it is due. Returns true if it was started, which makes
 * @view stale. Call this in each loop iteration. */
bool succession_tick(struct succession *succession, struct seam *seam, const struct seam_view *view,
                     uint64_t now_ms);

#endif
