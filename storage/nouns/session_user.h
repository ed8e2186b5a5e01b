/* Keeps users out of other users' sessions. If a user may access only their own sessions, each
 * operation on a session or its events carries the user id as a precondition, checked here. */
#ifndef HOLDFAST_STORAGE_SESSION_USER_H
#define HOLDFAST_STORAGE_SESSION_USER_H

#include "storage/state/execution.h"

/* If the session in @operation's preconditions belongs to another user, or did until its deletion,
 * set the operation's @result as if the session did not exist, or to OUTCOME_FORBIDDEN if the
 * operation would then create it. Otherwise leave @result unchanged. */
MUST_USE enum status session_user_check(struct execution *execution,
                                        const struct operation *operation,
                                        struct operation_result *result);

#endif
