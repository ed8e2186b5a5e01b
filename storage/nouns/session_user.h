/* Whose session is it? Users who may only touch their own send this along as a condition. */
#ifndef HOLDFAST_STORAGE_SESSION_USER_H
#define HOLDFAST_STORAGE_SESSION_USER_H

#include "storage/state/execution.h"

/* Leaves @result alone unless the session that the preconditions of @operation name belongs, or
 * belonged until its deletion, to another user than theirs. Then @result is that of the operation:
 * as if there were no such session, or OUTCOME_FORBIDDEN if it would have created one. */
MUST_USE enum status session_user_check(struct execution *execution,
                                        const struct operation *operation,
                                        struct operation_result *result);

#endif
