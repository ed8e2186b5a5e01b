/* Keeps a write that names one user from changing the item of another. Apply thread only. */
#ifndef HOLDFAST_STORAGE_ITEM_USER_H
#define HOLDFAST_STORAGE_ITEM_USER_H

#include "storage/state/execution.h"
#include "storage/state/item_session.h"

/* @operation is about to replace the live item @was with @row. Set OUTCOME_OWNER_DIFFERS in @result
 * if they have two different users and none of these exceptions applies:
 *
 * - The write has If-Match or keeps the value, which shows that the caller knows the item.
 * - The item belongs to @session, and @row has the session's user or a user with an active task in
 *   the session. During a transfer, the item can have either the former or the new user. */
MUST_USE enum status item_user_check(struct execution *execution, const struct operation *operation,
                                     const struct item_session *session, const struct item_row *was,
                                     const struct item_row *row, struct operation_result *result);

#endif
