/* Schedules, which create tasks at recurring times.
 *
 * The leader computes the run times (raft/protocols/due_schedules.h), because time zone data may
 * differ between nodes. A schedule that still needs its next run time is indexed as due at 0. */
#ifndef HOLDFAST_STORAGE_TASKS_SCHEDULE_H
#define HOLDFAST_STORAGE_TASKS_SCHEDULE_H

#include "storage/schema/tasks/rows.h"
#include "storage/state/execution.h"

/* Returns STATUS_NOT_FOUND if the schedule does not exist. Callable from any thread. */
MUST_USE enum status schedule_read(struct txn *txn, uint64_t namespace_id, struct slice id,
                                   struct schedule_row *row);

/* Give row->task the lane that its tasks get at @feature_level. A stored lane that equals the
 * schedule's id is the default, and stands for the task's session if it has one. If the lane
 * changes, row->task borrows from the empty buffer @encoded. Callable from any thread. */
void schedule_resolve_lane(struct schedule_row *row, unsigned feature_level,
                           struct buffer *encoded);

/* Remove a schedule of a deleted namespace; see noun.h. */
MUST_USE enum status schedule_abandon(struct execution *execution, uint64_t namespace_id,
                                      struct slice id, uint32_t *budget);

/* Delete @row, which was read from the execution's transaction. */
MUST_USE enum status schedule_remove(struct execution *execution, const struct schedule_row *row);

/* Store the imported schedule @row, which must not exist. Unless it is paused, it is "parked":
 * it creates no tasks until schedule_unpark() reaches it or a client changes it. */
MUST_USE enum status schedule_add_parked(struct execution *execution, struct schedule_row *row);

/* Activate the schedules that schedule_add_parked() parked, starting at the id @first. If
 * @budget runs out, a later maintenance step continues (noun.h). */
MUST_USE enum status schedule_unpark(struct execution *execution, uint64_t namespace_id,
                                     struct slice first, uint32_t *budget);

#endif
