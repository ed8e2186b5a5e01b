/* Whose session is it? Users who may only touch their own send this along as a condition. */
#ifndef HOLDFAST_STORAGE_SESSION_USER_H
#define HOLDFAST_STORAGE_SESSION_USER_H

#include "storage/state/execution.h"

/* Does the session that the preconditions of @operation name belong to their user, or is it not
 * there? Else @result says that there is none; or if the operation might have made it, that it is
 * forbidden. */
MUST_USE enum status session_user_check(struct execution *execution,
                                        const struct operation *operation,
                                        struct operation_result *result);

#endif
