/* Writes the "draft" frames of an event stream, and tracks how much of each of the session's drafts
 * (raft/model/draft_table.h) the client has received. Used only on the stream's thread. */
#ifndef HOLDFAST_API_DRAFT_FOLLOWER_H
#define HOLDFAST_API_DRAFT_FOLLOWER_H

#include "api/streams/live_body.h"
#include "raft/model/draft_table.h"
#include "storage/state/view.h"

struct draft_follower {
    /* Private. */
    uint64_t object_id; /* Identifies the session that @position refers to. */
    struct draft_position position;
    void *tree;             /* The drafts that the client displays, by id (tsearch()). */
    struct queue shown;     /* The drafts of @tree that are not in @unchecked. */
    struct queue unchecked; /* The drafts of @tree that may have ended, and need a check. */
};

void draft_follower_init(struct draft_follower *follower);

/* Stop tracking the draft @id. Call this after sending the event with that id, which ends the
 * draft. */
void draft_follower_forget(struct draft_follower *follower, struct slice id);

/* Append a frame for each changed draft, until live_body_is_full(). Call this from @body's
 * write(), after all events in @view were sent. A draft whose event is among them is skipped. */
MUST_USE enum status draft_follower_write(struct draft_follower *follower, struct live_body *body,
                                          struct view *view, uint64_t namespace_id,
                                          const struct session_row *session);

/* True if the client displays a draft. */
static inline bool draft_follower_shows_any(const struct draft_follower *follower)
{
    return follower->tree != nullptr;
}

void draft_follower_close(struct draft_follower *follower);

#endif
