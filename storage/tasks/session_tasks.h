/* Looks through the tasks that have one session_id, for the rules that compare their users with the
 * session's. Apply thread only. */
#ifndef HOLDFAST_STORAGE_TASKS_SESSION_TASKS_H
#define HOLDFAST_STORAGE_TASKS_SESSION_TASKS_H

#include "storage/state/execution.h"

/* The number of a session's newest tasks that session_tasks_has_active() examines. Execution
 * depends on it, so a change needs a feature level. */
#define SESSION_TASKS_EXAMINED 1000U

/* Set *@has_active if @user_id has a task in the session that has started and is unfinished, or
 * that the current command has ended. Such a task may go on writing under its user's id after the
 * session has been given to another user, as when a guest signs in. */
MUST_USE enum status session_tasks_has_active(struct execution *execution, struct slice session_id,
                                              struct slice user_id, bool *has_active);

/* Read the session's oldest task whose object id is at least @object_id. STATUS_END if there is
 * none. */
MUST_USE enum status session_tasks_next(struct execution *execution, struct slice session_id,
                                        uint64_t object_id, struct task_row *row);

#endif
