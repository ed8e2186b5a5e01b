/* Helpers shared by the operations on one task. Call these functions only from the apply thread. */
#ifndef HOLDFAST_STORAGE_TASKS_ACTION_H
#define HOLDFAST_STORAGE_TASKS_ACTION_H

#include "storage/tasks/task.h"

/* Read the task of @operation and check its ETag conditions. Returns false if the caller must
 * stop, with an error in *@status or a rejection in @result. */
bool action_find(struct execution *execution, const struct operation *operation,
                 struct task_row *row, struct operation_result *result, enum status *status);

/* True if @given has the current epoch of a task that has a holder, even one presumed lost.
 * Otherwise sets @result to OUTCOME_FENCED. */
bool action_is_by_holder(const struct execution *execution, const struct task_operation *given,
                         const struct task_row *row, struct operation_result *result);

/* Set @result to OUTCOME_OK with the task's row. */
void action_answer(struct execution *execution, const struct task_row *row,
                   struct operation_result *result);

#endif
