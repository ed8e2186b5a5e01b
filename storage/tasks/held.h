/* The tasks that a registration runs, in one record, which each poll reads.
 *
 * The memtable keeps every version of a record until the next flush. So a command changes a copy of
 * the list, and writes it once. Only the apply thread writes. */
#ifndef HOLDFAST_STORAGE_TASKS_HELD_H
#define HOLDFAST_STORAGE_TASKS_HELD_H

#include "storage/kv/store.h"
#include "storage/schema/tasks/fields.h"
#include "storage/state/execution.h"

struct held_tasks {
    uint64_t namespace_id; /* 0: it runs none. */
    struct slice ids;      /* For held_next(); borrows until the end of the transaction. */
};

/* For readers outside a command. */
MUST_USE enum status held_read(struct txn *txn, uint64_t epoch, struct held_tasks *held);
/* For execution: the list includes the changes of the current command. */
MUST_USE enum status held_read_latest(struct execution *execution, uint64_t epoch,
                                      struct held_tasks *held);
/* In the order in which they were added; false behind the last. @walk starts as held->ids. */
bool held_next(struct slice *walk, struct slice *id);

MUST_USE enum status held_add(struct execution *execution, uint64_t epoch, uint64_t namespace_id,
                              struct slice id);
/* STATUS_CORRUPT if it is not there. */
MUST_USE enum status held_remove(struct execution *execution, uint64_t epoch, struct slice id);

/* These enclose the operations of a command, within txn_mark() and txn_keep() or txn_undo(). The
 * copy is written if @is_accepted, and discarded otherwise. */
void held_begin_command(struct execution *execution);
MUST_USE enum status held_end_command(struct execution *execution, bool is_accepted);

/* What a poll says of the task @id; NULL: that it does not hold it. Clients name their tasks in the
 * order of assignment, so the search continues at *@next, which is 0 at first. Any thread. */
const struct held_task *held_find(const struct poll_operation *poll, struct slice id,
                                  uint32_t *next);
/* Does the poll complete the task @id? Any thread. */
bool held_is_completed(const struct poll_operation *poll, struct slice id);

#endif
