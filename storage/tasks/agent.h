/* Agents: one kind of worker each, with a queue of tasks. The first task or instance makes one.
 *
 * Only the apply thread. Slices of a row that was read borrow until the end of the transaction. */
#ifndef HOLDFAST_STORAGE_TASKS_AGENT_H
#define HOLDFAST_STORAGE_TASKS_AGENT_H

#include "storage/schema/keys.h"
#include "storage/schema/tasks/rows.h"
#include "storage/state/execution.h"
#include "storage/state/expiry.h"

/* STATUS_NOT_FOUND. */
MUST_USE enum status agent_read(struct txn *txn, uint64_t namespace_id, struct slice id,
                                struct agent_row *row);
/* As they were committed. While executing, ask agent_count(). */
MUST_USE enum status agent_read_counts(struct txn *txn, uint64_t agent,
                                       struct agent_counts *counts);

/* Below FEATURE_LEVEL_AGENT_COUNTS, the counts of ended tasks only grow. If @counts of the agent
 * @id are too high for that reason, count its failed and cancelled tasks again. Any thread. */
MUST_USE enum status agent_correct_counts(struct txn *txn, uint64_t namespace_id, struct slice id,
                                          struct agent_counts *counts);

/* The counts of @agent, to be read and changed until another one is asked for. */
MUST_USE enum status agent_count(struct execution *execution, uint64_t agent,
                                 struct agent_counts **counts);

/* Write the agent @row, which does not exist, and give it its object id and revision. Leaves the
 * encoded row in execution->row. */
MUST_USE enum status agent_add(struct execution *execution, struct agent_row *row);

/* The agent @id of the command's namespace, which is made if there is none. */
MUST_USE enum status agent_ensure(struct execution *execution, struct slice id,
                                  struct agent_row *row);

/* One of its tasks goes from @was to @now; NULL: there is none yet, or none any more. */
MUST_USE enum status agent_count_task(struct execution *execution, const struct task_row *was,
                                      const struct task_row *now);
/* An attempt starts, which counts for max_starts_per_minute. */
MUST_USE enum status agent_count_start(struct execution *execution, const struct agent_row *row);
/* The first of its tasks that are ready has this place now. */
MUST_USE enum status agent_note_first(struct execution *execution, uint64_t agent,
                                      uint64_t place_number);
/* Where to look for the first one that is ready. Any thread. */
struct key agent_first_ready(uint64_t agent, const struct agent_counts *counts);
/* One more instance is alive, or one less. */
MUST_USE enum status agent_count_instance(struct execution *execution, uint64_t agent,
                                          bool is_alive);

/* When max_starts_per_minute allows the next start; 0: at @now_ms. Any thread. */
uint64_t agent_next_start_ms(const struct agent_row *row, const struct agent_counts *counts,
                             uint64_t now_ms);
/* How many more of its tasks may start now, by its pause and both of its limits. */
uint64_t agent_room(const struct agent_row *row, const struct agent_counts *counts,
                    uint64_t now_ms);

/* The namespace is deleted, and its agent with it; see noun.h. Its tasks are gone already. */
MUST_USE enum status agent_abandon(struct execution *execution, uint64_t namespace_id,
                                   struct slice id, uint32_t *budget);

#endif
