/* The functions that execute operations on agents, instances, tasks and schedules. Call these
 * functions only from the apply thread. */
#ifndef HOLDFAST_STORAGE_TASKS_OPERATIONS_H
#define HOLDFAST_STORAGE_TASKS_OPERATIONS_H

#include "storage/state/execution.h"

TASK_OPERATION_LIST(EXECUTION_DECLARE)

#endif
