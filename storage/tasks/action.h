/* What the operations on one task share. Only the apply thread. */
#ifndef HOLDFAST_STORAGE_TASKS_ACTION_H
#define HOLDFAST_STORAGE_TASKS_ACTION_H

#include "storage/tasks/task.h"

/* Read the task of @operation. False: nothing is to be done, as *@status or @result says. */
bool action_find(struct execution *execution, const struct operation *operation,
                 struct task_row *row, struct operation_result *result, enum status *status);

/* Does @given name the current epoch of a task that a worker holds, even a lost one? If not,
 * @result gets OUTCOME_FENCED. */
bool action_is_by_holder(const struct execution *execution, const struct task_operation *given,
                         const struct task_row *row, struct operation_result *result);

/* Succeed with the task's row. */
void action_answer(struct execution *execution, const struct task_row *row,
                   struct operation_result *result);

#endif
