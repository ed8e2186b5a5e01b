/* Checks drafts (events that are still being written) against the state: whether a draft is still
 * open, and whether a client may write to it. The draft's text itself is not in the state
 * (raft/protocols/drafts.h). Callable from any thread. */
#ifndef HOLDFAST_STORAGE_DRAFT_H
#define HOLDFAST_STORAGE_DRAFT_H

#include "storage/schema/preconditions.h"
#include "storage/schema/result.h"
#include "storage/state/view.h"

/* Returns STATUS_OK if the session has or ever had an event with this id (ids are never reused),
 * and STATUS_NOT_FOUND otherwise. */
MUST_USE enum status draft_was_appended(struct view *view, const struct session_row *session,
                                        struct slice event_id);

/* The task @task_id was running an attempt with @epoch at @revision. Set *@is_over if that attempt
 * has since ended or lost its worker. */
MUST_USE enum status draft_attempt_is_over(struct view *view, uint64_t namespace_id,
                                           struct slice task_id, uint64_t epoch, uint64_t revision,
                                           bool *is_over);

/* Check whether a client may write a draft of @event_id, using an append's checks of
 * preconditions, session status and event id. Sets @result to the reason for a rejection, or to
 * OUTCOME_OK. */
MUST_USE enum status draft_check(struct view *view, uint64_t namespace_id,
                                 const struct session_row *session, struct slice event_id,
                                 const struct preconditions *preconditions,
                                 struct operation_result *result);

#endif
