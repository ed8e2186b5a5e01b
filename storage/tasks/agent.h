/* Agents. An agent is a kind of worker with its own task queue, and is created automatically with
 * its first task or instance.
 *
 * Only the apply thread writes. The slices of a row are valid until the transaction ends.
 */
#ifndef HOLDFAST_STORAGE_TASKS_AGENT_H
#define HOLDFAST_STORAGE_TASKS_AGENT_H

#include "storage/schema/keys.h"
#include "storage/schema/tasks/rows.h"
#include "storage/state/execution.h"
#include "storage/state/expiry.h"

/* Returns STATUS_NOT_FOUND if the agent does not exist. */
MUST_USE enum status agent_read(struct txn *txn, uint64_t namespace_id, struct slice id,
                                struct agent_row *row);
/* Read the stored counts. During execution, use agent_count(), which includes unsaved changes. */
MUST_USE enum status agent_read_counts(struct txn *txn, uint64_t agent,
                                       struct agent_counts *counts);

/* Below FEATURE_LEVEL_AGENT_COUNTS, the counts of finished tasks are never decremented. If that has
 * left @counts too high, recount the tasks of agent @id. Callable from any thread. */
MUST_USE enum status agent_correct_counts(struct txn *txn, uint64_t namespace_id, struct slice id,
                                          struct agent_counts *counts);

/* Get the cached, writable counts of @agent. Valid until this is called for another agent. */
MUST_USE enum status agent_count(struct execution *execution, uint64_t agent,
                                 struct agent_counts **counts);

/* Create the agent @row, which must not exist, and assign its object id and revision. Leaves the
 * encoded row in execution->row. */
MUST_USE enum status agent_add(struct execution *execution, struct agent_row *row);

/* Read the agent @id in the command's namespace, creating it if it does not exist. */
MUST_USE enum status agent_ensure(struct execution *execution, struct slice id,
                                  struct agent_row *row);

/* Update the agent's counts for a task that changes from @was to @now. @was is NULL for a new
 * task, and @now is NULL for a deleted one. */
MUST_USE enum status agent_count_task(struct execution *execution, const struct task_row *was,
                                      const struct task_row *now);
/* Count the start of an attempt toward max_starts_per_minute. */
MUST_USE enum status agent_count_start(struct execution *execution, const struct agent_row *row);
/* Raise ready_from, where searches of the agent's ready queue start, to @place_number. The
 * caller guarantees that no ready task has a lower place_number. */
MUST_USE enum status agent_note_first(struct execution *execution, uint64_t agent,
                                      uint64_t place_number);
/* The key from which to seek the agent's first ready task. Callable from any thread. */
struct key agent_first_ready(uint64_t agent, const struct agent_counts *counts);
/* Increment the counts of live instances if @is_alive; otherwise decrement them. */
MUST_USE enum status agent_count_instance(struct execution *execution, uint64_t agent,
                                          bool is_alive);

/* The time at which max_starts_per_minute allows the next task to start; 0 if one may start at
 * @now_ms. Callable from any thread. */
uint64_t agent_next_start_ms(const struct agent_row *row, const struct agent_counts *counts,
                             uint64_t now_ms);
/* How many more tasks may start now, given the pause, max_running and max_starts_per_minute. */
uint64_t agent_room(const struct agent_row *row, const struct agent_counts *counts,
                    uint64_t now_ms);

/* Remove an agent of a deleted namespace, after its tasks have been removed; see noun.h. */
MUST_USE enum status agent_abandon(struct execution *execution, uint64_t namespace_id,
                                   struct slice id, uint32_t *budget);

#endif
