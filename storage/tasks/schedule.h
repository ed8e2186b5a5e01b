/* Schedules: each creates a task whenever its time has come.
 *
 * The leader says when that is, as time zones may differ from node to node
 * (raft/protocols/due_schedules.h). A schedule whose next time is to be found out stands at the
 * time 0 among those that are due. */
#ifndef HOLDFAST_STORAGE_TASKS_SCHEDULE_H
#define HOLDFAST_STORAGE_TASKS_SCHEDULE_H

#include "storage/schema/tasks/rows.h"
#include "storage/state/execution.h"

/* STATUS_NOT_FOUND. Any thread. */
MUST_USE enum status schedule_read(struct txn *txn, uint64_t namespace_id, struct slice id,
                                   struct schedule_row *row);

/* The namespace is deleted, and its schedule with it; see noun.h. */
MUST_USE enum status schedule_abandon(struct execution *execution, uint64_t namespace_id,
                                      struct slice id, uint32_t *budget);

/* Delete @row, which was read from the execution's transaction. */
MUST_USE enum status schedule_remove(struct execution *execution, const struct schedule_row *row);

/* Write the imported schedule @row, which does not exist. It creates no task while it is parked,
 * that is until schedule_unpark() reaches it or a client changes it. */
MUST_USE enum status schedule_add_parked(struct execution *execution, struct schedule_row *row);

/* Unpark the schedules from the id @first on. Maintenance does what @budget leaves; see noun.h. */
MUST_USE enum status schedule_unpark(struct execution *execution, uint64_t namespace_id,
                                     struct slice first, uint32_t *budget);

#endif
