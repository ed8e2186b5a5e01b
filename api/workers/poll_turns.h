/* Divides a node's share of ready tasks among its api threads. All threads see a new task at the
 * same time, and each may have waiting polls. So a thread reserves tasks here first; otherwise
 * every thread would submit a poll to the Raft log for the same task. The table also records, for
 * all threads, whether other nodes compete for an agent's tasks.
 *
 * All threads share one table. Thread-safe. */
#ifndef HOLDFAST_API_POLL_TURNS_H
#define HOLDFAST_API_POLL_TURNS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/core/slice.h"

struct poll_turns;

struct poll_turns *poll_turns_new(void);
void poll_turns_free(struct poll_turns *turns);

/* Identifies one round of reservations for an agent's tasks. */
struct poll_turn {
    struct poll_turns *turns; /* NULL only in tests without a server. */
    uint64_t namespace_id;
    struct slice agent_id;
    uint64_t revision; /* The revision in which the agent's tasks last changed. */
    uint64_t round;    /* Incremented on each retry without a change, to void reservations. */
};

/* Returns how many tasks are already reserved in this revision and round. */
uint32_t poll_turn_taken(const struct poll_turn *turn);

/* Reserve up to @wanted of the @n_ready tasks that are not reserved yet. Returns how many this
 * call has reserved. */
uint32_t poll_turn_take(const struct poll_turn *turn, uint32_t n_ready, uint32_t wanted);

/* Call poll_turn_note_alone() if the other nodes did not take a task that was left to them. Call
 * poll_turn_note_others() if a poll found its task already taken. */
void poll_turn_note_alone(const struct poll_turn *turn, uint64_t until_ms);
void poll_turn_note_others(const struct poll_turn *turn);

/* True if this node should try to take all ready tasks, instead of only its share. Initially, a
 * fixed number of calls return true. poll_turn_note_alone() restarts that count, and all calls
 * before its @until_ms return true as well. poll_turn_note_others() cancels both. Without these
 * limits, a node that always wins the race would never notice the other nodes. */
bool poll_turn_go_alone(const struct poll_turn *turn, uint64_t now_ms);

#endif
