/* A task's attempt history: its last LIMIT_KEPT_ATTEMPTS unsuccessful attempts, oldest first. The
 * history is a separate record, like the payload, so a task that succeeds at once has none.
 *
 * Only the apply thread writes. Call task_save() after a write, as the row stores the size. */
#ifndef HOLDFAST_STORAGE_TASKS_ATTEMPTS_H
#define HOLDFAST_STORAGE_TASKS_ATTEMPTS_H

#include "storage/tasks/task.h"

/* Read the next attempt, which borrows from @walk. @walk starts as the TASK_ATTEMPTS record.
 * Returns false at the end, or if the record is corrupt (then @walk is not empty). Callable from
 * any thread. */
bool attempts_next(struct slice *walk, struct attempt_row *attempt);

/* Set *@has to whether an attempt in the history of @row has the error type @type. */
MUST_USE enum status attempts_have_error(struct txn *txn, const struct task_row *row,
                                         const char *type, bool *has);

/* Append the current attempt of @row to the history, with the given error. Does nothing below
 * FEATURE_LEVEL_ATTEMPT_HISTORY. */
MUST_USE enum status attempts_add(struct execution *execution, struct task_row *row,
                                  struct slice error_type, struct slice error_message);

/* Remove the current attempt from the history, because its worker, presumed lost, has returned. */
MUST_USE enum status attempts_resume(struct execution *execution, struct task_row *row);

#endif
