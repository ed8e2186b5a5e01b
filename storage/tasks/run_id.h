/* The ids of the tasks that schedules create, such as ID@2026-01-31T09:00:00Z for the schedule ID.
 *
 * Only this form marks a task as scheduled. The ids of one schedule sort by time. Any thread may
 * call these functions. */
#ifndef HOLDFAST_STORAGE_TASKS_RUN_ID_H
#define HOLDFAST_STORAGE_TASKS_RUN_ID_H

#include "base/core/buffer.h"
#include "storage/kv/store.h"

/* Append to @id the id of the task for the run of the schedule @schedule_id at @run_ms. */
void run_id_append(struct buffer *id, struct slice schedule_id, uint64_t run_ms);

/* True if the task id @id has the form of a run's id. */
bool run_id_matches(struct slice id);

/* Set *@previous to the id of the same schedule's latest stored task before the run @id, or to an
 * empty slice if there is none. *@previous borrows from @txn. */
MUST_USE enum status run_id_find_previous(struct txn *txn, uint64_t namespace_id, struct slice id,
                                          struct slice *previous);

#endif
