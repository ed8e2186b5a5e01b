/* Enforces partial rights, which cover only the items under certain key prefixes, or one user's
 * sessions. access.h admits such callers on routes marked in_part, whose handlers must then use
 * these checks. Callers with rights for the whole namespace pass all of them. */
#ifndef HOLDFAST_API_SCOPE_H
#define HOLDFAST_API_SCOPE_H

#include "api/input/input.h"
#include "storage/schema/command.h"
#include "storage/schema/tasks/rows.h"
#include "storage/state/view.h"

/* True if the caller is an end user, authenticated by an issuer's JWT. */
bool scope_is_user(const struct request *request);
/* Return the caller's user id; empty if the caller is not a user or the JWT has no id. */
struct slice scope_user(const struct request *request);

/* Reject the request unless it may read all items under @prefix, or the item with that key. */
MUST_USE enum status scope_items(struct input *input, struct slice prefix);

/* With partial rights, reject a session list unless its filter @user_id is the caller's id. */
MUST_USE enum status scope_sessions(struct input *input, struct slice user_id);

/* With partial rights, reject a task list. */
MUST_USE enum status scope_tasks(struct input *input);

/* With partial rights, reject a change feed unless @prefix (a resource path) and @user_id limit
 * it to what the caller may read. If @user_id is the caller, @prefix defaults to "sessions/". */
MUST_USE enum status scope_changes(struct input *input, struct slice *prefix, struct slice user_id);

/* Like view_session(), but for a caller with partial rights, returns STATUS_NOT_FOUND for other
 * users' sessions, even deleted ones, and for all sessions if it lacks the right @needed. */
MUST_USE enum status scope_view_session(const struct request *request, enum right needed,
                                        struct view *view, uint64_t namespace_id, struct slice id,
                                        struct session_row *row);
/* With partial rights, append the caller's id to @user_id, for a stream's ownership checks. */
void scope_remember_user(const struct request *request, struct buffer *user_id);

/* True if @user_id (empty for full rights) may see @task, which refers to @session. False if the
 * task is another user's, or has no user and predates the session (session ids can be reused). */
bool scope_may_see_task(struct slice user_id, const struct session_row *session,
                        const struct task_row *task);

/* With partial rights, reject Task-Epoch, which would reveal the state of other users' tasks. */
MUST_USE enum status scope_preconditions(struct input *input,
                                         const struct preconditions *preconditions);

/* Reject @command unless the caller's rights cover all its operations. With partial rights, also
 * modifies @command: new sessions, and items under a key prefix with {sub}, get the caller's
 * user_id. Operations on sessions get the precondition that the caller owns the session, except
 * for reads by a caller who may read the whole namespace. */
MUST_USE enum status scope_command(struct input *input, struct command *command);

#endif
