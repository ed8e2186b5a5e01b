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

/* Identifies the reservations for an agent's tasks. A new @revision or @round starts with none. */
struct poll_turn {
    struct poll_turns *turns; /* NULL only in tests without a server. */
    uint64_t namespace_id;
    struct slice agent_id;
    uint64_t revision; /* The revision in which the agent's tasks last changed. */
    uint64_t round;    /* Incremented if the tasks are rechecked at the same revision. */
};

/* Returns how many tasks are already reserved in this revision and round. */
uint32_t poll_turn_taken(const struct poll_turn *turn);

/* Reserve up to @wanted of the @n_ready tasks that are not reserved yet. Returns how many this
 * call has reserved. */
uint32_t poll_turn_take(const struct poll_turn *turn, uint32_t n_ready, uint32_t wanted);

/* Record whether other nodes compete for the agent's tasks. Call poll_turn_note_alone() if they
 * did not take a task from their share, and poll_turn_note_others() if a poll found its task
 * taken. */
void poll_turn_note_alone(const struct poll_turn *turn, uint64_t until_ms);
void poll_turn_note_others(const struct poll_turn *turn);

/* True if this node should try to take all ready tasks, instead of only its share. That is so:
 * - for a fixed number of calls, initially and after each poll_turn_note_alone();
 * - until the @until_ms of the last poll_turn_note_alone().
 * poll_turn_note_others() ends both. Both are limited, because a node that always gets the tasks
 * first would never notice that other nodes have polls too. */
bool poll_turn_go_alone(const struct poll_turn *turn, uint64_t now_ms);

#endif
