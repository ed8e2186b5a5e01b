/* The tasks that a registration runs, in one record: a poll reads it, and it is short.
 *
 * Only the apply thread writes. */
#ifndef HOLDFAST_STORAGE_TASKS_HELD_H
#define HOLDFAST_STORAGE_TASKS_HELD_H

#include "storage/kv/store.h"
#include "storage/schema/tasks/fields.h"

struct held_tasks {
    uint64_t namespace_id; /* 0: it runs none. */
    struct slice ids;      /* For held_next(); borrows until the end of the transaction. */
};

MUST_USE enum status held_read(struct txn *txn, uint64_t epoch, struct held_tasks *held);
/* In the order in which they were added; false behind the last. @walk starts as held->ids. */
bool held_next(struct slice *walk, struct slice *id);

MUST_USE enum status held_add(struct txn *txn, uint64_t epoch, uint64_t namespace_id,
                              struct slice id);
/* STATUS_CORRUPT if it is not there. */
MUST_USE enum status held_remove(struct txn *txn, uint64_t epoch, struct slice id);

/* What a poll says of the task @id; NULL: that it does not hold it. Any thread. */
const struct held_task *held_find(const struct poll_operation *poll, struct slice id);
/* Does the poll complete the task @id? Any thread. */
bool held_is_completed(const struct poll_operation *poll, struct slice id);

#endif
