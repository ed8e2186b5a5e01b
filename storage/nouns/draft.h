/* Events that are still being written: are they still, and may this client? What was written of
 * them is not in the state (raft/protocols/drafts.h). Any thread. */
#ifndef HOLDFAST_STORAGE_DRAFT_H
#define HOLDFAST_STORAGE_DRAFT_H

#include "storage/schema/preconditions.h"
#include "storage/schema/result.h"
#include "storage/state/view.h"

/* STATUS_OK if the session has or had an event with this id, as none is used twice.
 * STATUS_NOT_FOUND. */
MUST_USE enum status draft_was_appended(struct view *view, const struct session_row *session,
                                        struct slice event_id);

/* Has the attempt ended, or lost its worker, that the task @task_id had with @epoch at @revision?
 */
MUST_USE enum status draft_attempt_is_over(struct view *view, uint64_t namespace_id,
                                           struct slice task_id, uint64_t epoch, uint64_t revision,
                                           bool *is_over);

/* Would an append of this event be refused? Then @result says why; else its outcome is OK. */
MUST_USE enum status draft_check(struct view *view, uint64_t namespace_id,
                                 const struct session_row *session, struct slice event_id,
                                 const struct preconditions *preconditions,
                                 struct operation_result *result);

#endif
