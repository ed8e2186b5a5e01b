/* Epoch (fencing token) checks that go beyond the document that an operation changes: the epoch of
 * a task or of a task's session, and the epochs of an operation that would be skipped. Apply thread
 * only. */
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
