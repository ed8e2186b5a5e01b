/* Backpressure for a member that executes committed entries too slowly.
 *
 * A node answers a write once it has executed that write and all earlier ones. If the node falls
 * behind, e.g. while its disk is busy with a flush, other nodes' clients keep filling the log, and
 * its own clients wait ever longer. So the node reports their wait to the leader, which delays all
 * commands by about as much. Clients that wait for responses then write less often.
 *
 * A slow member cannot stall the cluster this way: the delay is capped, and any number of commands
 * can wait concurrently. A member causes no delay if it has no clients, is temporary, or lags by
 * BACKLOG_HOPELESS_MS or more. No I/O. */
#ifndef HOLDFAST_RAFT_BACKLOG_H
#define HOLDFAST_RAFT_BACKLOG_H

#include <stdint.h>

#define BACKLOG_HARMLESS_MS 20u
#define BACKLOG_HOPELESS_MS 1000u
/* Enough to throttle 1000 clients to a busy disk's speed. */
#define BACKLOG_LONGEST_DELAY_MS 200u
/* Backlog reports expire: members repeat them every tick and never retract them. */
#define BACKLOG_VALID_MS 30u

/* The longest delay that any member currently needs. Zero-initialize before use. */
struct backlog {
    unsigned delay_ms;
    uint64_t until_ms;
};

/* Return the delay needed by a member whose oldest committed write has awaited execution for
 * @waited_ms, or 0 if it needs none. */
unsigned backlog_needed_ms(uint64_t waited_ms);

/* On the leader: record a wait reported by a member, which may be the leader itself. */
void backlog_hear(struct backlog *backlog, uint64_t waited_ms, uint64_t now_ms);

/* Return how long commands must currently wait before they are proposed. */
unsigned backlog_delay_ms(const struct backlog *backlog, uint64_t now_ms);

#endif
