/* The "held list" of an instance: the ids of the tasks that it runs. Each registration of an
 * instance has at most one such record, which every poll reads.
 *
 * The memtable keeps every version of a record until the next flush. To save memory, a command
 * batches its changes in a working copy of the list. Only the apply thread writes. */
#ifndef HOLDFAST_STORAGE_TASKS_HELD_H
#define HOLDFAST_STORAGE_TASKS_HELD_H

#include "storage/kv/store.h"
#include "storage/schema/tasks/fields.h"
#include "storage/state/execution.h"

struct held_tasks {
    uint64_t namespace_id; /* 0 if the list is empty. */
    struct slice ids;      /* Input for held_next(). Valid until the transaction ends. */
};

/* Read the stored list of the instance that registered with @epoch. During command execution,
 * use held_read_latest() instead. */
MUST_USE enum status held_read(struct txn *txn, uint64_t epoch, struct held_tasks *held);
/* Like held_read(), but includes the changes of the current command. Use this during execution. */
MUST_USE enum status held_read_latest(struct execution *execution, uint64_t epoch,
                                      struct held_tasks *held);
/* Read the next id, in insertion order; false after the last. @walk starts as held->ids. */
bool held_next(struct slice *walk, struct slice *id);

MUST_USE enum status held_add(struct execution *execution, uint64_t epoch, uint64_t namespace_id,
                              struct slice id);
/* Returns STATUS_CORRUPT if @id is not in the list. */
MUST_USE enum status held_remove(struct execution *execution, uint64_t epoch, struct slice id);

/* Call these around the operations of a command, after txn_mark() and before txn_keep() or
 * txn_undo(). The working copy is written if @is_accepted, and discarded otherwise. */
void held_begin_command(struct execution *execution);
MUST_USE enum status held_end_command(struct execution *execution, bool is_accepted);

/* Find task @id among the tasks that @poll reports holding, or return NULL. Clients list tasks in
 * order of assignment, so the search resumes at *@next (initially 0). Callable from any thread. */
const struct held_task *held_find(const struct poll_operation *poll, struct slice id,
                                  uint32_t *next);
/* True if @poll completes the task @id. Callable from any thread. */
bool held_is_completed(const struct poll_operation *poll, struct slice id);

#endif
