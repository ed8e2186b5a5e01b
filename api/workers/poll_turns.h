/* Which api thread lets polls go for tasks that are ready. All threads of a node see them at the
 * same time, and each has polls that wait; without turns, each would send one to the log for one
 * task. What one thread learns of other nodes holds for all.
 *
 * One table for all threads; any thread. */
#ifndef HOLDFAST_API_POLL_TURNS_H
#define HOLDFAST_API_POLL_TURNS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/core/slice.h"

struct poll_turns;

struct poll_turns *poll_turns_new(void);
void poll_turns_free(struct poll_turns *turns);

/* The turns of one agent. */
struct poll_turn {
    struct poll_turns *turns; /* NULL: there is one thread. */
    uint64_t namespace_id;
    struct slice agent_id;
    uint64_t revision; /* In which its tasks changed last. */
    uint64_t round;    /* Rises each time that nothing became of who took them on. */
};

/* How many of the tasks that are ready since then others have taken on. */
uint32_t poll_turn_taken(const struct poll_turn *turn);

/* Of @n_ready tasks, take on as many as @wanted; gives how many are left for that. */
uint32_t poll_turn_take(const struct poll_turn *turn, uint32_t n_ready, uint32_t wanted);

/* The other nodes have not taken a task that was left to them, or a poll has found its task taken.
 */
void poll_turn_note_alone(const struct poll_turn *turn, uint64_t until_ms);
void poll_turn_note_others(const struct poll_turn *turn);

/* Should this node try to take all ready tasks, instead of sharing them with the other nodes? That
 * holds for the first calls, which it counts, and again after poll_turn_note_alone(), then also
 * until its time. Without a limit, a node that always wins would never learn of the others. */
bool poll_turn_go_alone(const struct poll_turn *turn, uint64_t now_ms);

#endif
