/* Lets a member catch up whose clients wait because it executes too slowly.
 *
 * A write is answered when the node that took it has executed it, and so all that came before. If
 * one node falls behind, as when its disk is busy with a flush, the clients of the others go on
 * filling the log, and its own wait ever longer. So it tells the leader how long they have waited,
 * and the leader delays all commands by about as much. Clients that wait for their answers then
 * write less often.
 *
 * A slow member cannot stop the others with this. The delay has a limit, and any number of commands
 * can wait at the same time. A member without clients, a temporary one, or one that is hopelessly
 * behind, delays nobody. Pure. */
#ifndef HOLDFAST_RAFT_BACKLOG_H
#define HOLDFAST_RAFT_BACKLOG_H

#include <stdint.h>

#define BACKLOG_HARMLESS_MS 20u
#define BACKLOG_HOPELESS_MS 1000u
/* With it, a thousand clients write no more than a busy disk takes. */
#define BACKLOG_LONGEST_DELAY_MS 200u
/* A member tells of its backlog at each tick, and does not tell that it is over. */
#define BACKLOG_VALID_MS 30u

/* The longest delay that a member needs now. Zero it first. */
struct backlog {
    unsigned delay_ms;
    uint64_t until_ms;
};

/* The delay that a member needs whose oldest committed write has waited for @waited_ms to be
 * executed; 0: none. */
unsigned backlog_needed_ms(uint64_t waited_ms);

/* The leader hears of such a wait, from another member or from itself. */
void backlog_hear(struct backlog *backlog, uint64_t waited_ms, uint64_t now_ms);

/* How long commands have to wait now before they are proposed. */
unsigned backlog_delay_ms(const struct backlog *backlog, uint64_t now_ms);

#endif
