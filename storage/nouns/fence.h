/* Fences that reach beyond the document which an operation changes: the epoch of a task or of a
 * task's session, and the epochs of an operation that would be skipped. Only the apply thread. */
#ifndef HOLDFAST_STORAGE_FENCE_H
#define HOLDFAST_STORAGE_FENCE_H

#include "storage/state/execution.h"

/* Before @operation is executed. @result gets OUTCOME_FENCED, or stays as it is. */
MUST_USE enum status fence_check(struct execution *execution, const struct operation *operation,
                                 struct operation_result *result);

/* @operation was refused with @result, and may be skipped for that reason. If it also names an
 * epoch that is not current, @result becomes OUTCOME_FENCED. */
MUST_USE enum status fence_check_skipped(struct execution *execution,
                                         const struct operation *operation,
                                         struct operation_result *result);

#endif
