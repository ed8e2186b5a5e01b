/* What a request may touch if its rights are for a part of the namespace only: items whose keys
 * begin in a certain way, and the sessions of one user. access.h lets it pass where the route is
 * open to such requests (in_part), and whoever serves it asks here. Others may touch all that there
 * is. */
#ifndef HOLDFAST_API_SCOPE_H
#define HOLDFAST_API_SCOPE_H

#include "api/input/input.h"
#include "storage/schema/command.h"
#include "storage/schema/tasks/rows.h"
#include "storage/state/view.h"

/* Is it a user's, by the token of an issuer? */
bool scope_is_user(const struct request *request);
/* His id; empty: it is nobody's. */
struct slice scope_user(const struct request *request);

/* May it read all items whose keys begin with @prefix, or the one with this key? Else refuses. */
MUST_USE enum status scope_items(struct input *input, struct slice prefix);

/* Lists of sessions have to be for the user. */
MUST_USE enum status scope_sessions(struct input *input, struct slice user_id);

/* The same for what changes: @prefix is that of resources. Without one it gets that of sessions, if
 * these are all that the request may see. */
MUST_USE enum status scope_changes(struct input *input, struct slice *prefix, struct slice user_id);

/* view_session(), to which the sessions of others are not there, and never were. Nor are own ones
 * without the right that is @needed. */
MUST_USE enum status scope_view_session(const struct request *request, enum right needed,
                                        struct view *view, uint64_t namespace_id, struct slice id,
                                        struct session_row *row);
/* For who looks again later: whose session it has to be; nothing if anybody's will do. */
void scope_remember_user(const struct request *request, struct buffer *user_id);

/* May that user be told of @task, which names @session? Not if it is another user's, or may have
 * been for an earlier session with the same id. */
bool scope_may_see_task(struct slice user_id, const struct session_row *session,
                        const struct task_row *task);

/* Refuses Task-Epoch, which would tell about the tasks of others. */
MUST_USE enum status scope_preconditions(struct input *input,
                                         const struct preconditions *preconditions);

/* May it do all that is in @command? Else refuses. New sessions and items below {sub} become the
 * user's, and other sessions get the condition that they are. */
MUST_USE enum status scope_command(struct input *input, struct command *command);

#endif
