/* Epoch (fencing token) checks in addition to preconditions_hold(), which checks only the epoch
 * of the document being changed. These cover the epoch of a task, the epoch of a task's session,
 * and the epochs of an optional operation that is about to be skipped. Apply thread only. */
#ifndef HOLDFAST_STORAGE_FENCE_H
#define HOLDFAST_STORAGE_FENCE_H

#include "storage/state/execution.h"

/* Call before executing @operation. Sets OUTCOME_FENCED in @result if an epoch is stale, and
 * otherwise leaves @result unchanged. */
MUST_USE enum status fence_check(struct execution *execution, const struct operation *operation,
                                 struct operation_result *result);

/* Call when the optional @operation was rejected with @result and is about to be skipped. If it
 * also carries a stale epoch, @result becomes OUTCOME_FENCED. */
MUST_USE enum status fence_check_skipped(struct execution *execution,
                                         const struct operation *operation,
                                         struct operation_result *result);

#endif
