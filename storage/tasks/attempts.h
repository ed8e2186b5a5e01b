/* The last LIMIT_KEPT_ATTEMPTS attempts of a task that did not succeed, oldest first. They are one
 * record beside the task's row, like its payload, so a task that succeeds at once has none.
 *
 * Only the apply thread writes. task_save() has to follow, as the row has the record's size. */
#ifndef HOLDFAST_STORAGE_TASKS_ATTEMPTS_H
#define HOLDFAST_STORAGE_TASKS_ATTEMPTS_H

#include "storage/tasks/task.h"

/* Read the next attempt. @walk starts as the text TASK_ATTEMPTS, from which @attempt borrows. False
 * after the last one, or if the record is damaged: then @walk is not empty. Any thread. */
bool attempts_next(struct slice *walk, struct attempt_row *attempt);

/* The present attempt of @row ends with this error. Nothing is kept below
 * FEATURE_LEVEL_ATTEMPT_HISTORY. */
MUST_USE enum status attempts_add(struct execution *execution, struct task_row *row,
                                  struct slice error_type, struct slice error_message);

/* A worker that was taken for lost continues the present attempt: remove its entry. */
MUST_USE enum status attempts_resume(struct execution *execution, struct task_row *row);

#endif
