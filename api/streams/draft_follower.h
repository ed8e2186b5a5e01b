/* What an event stream has told its client of the drafts of the session (raft/model/draft_table.h),
 * and the frames with what it has not. On the thread of the stream. */
#ifndef HOLDFAST_API_DRAFT_FOLLOWER_H
#define HOLDFAST_API_DRAFT_FOLLOWER_H

#include "api/streams/live_body.h"
#include "raft/model/draft_table.h"
#include "storage/state/view.h"

struct draft_follower {
    /* Private. */
    uint64_t object_id; /* Of the session that position is in. */
    struct draft_position position;
    void *tree;             /* The drafts that the client shows, by id (tsearch()). Each is ... */
    struct queue shown;     /* ... in here, ... */
    struct queue unchecked; /* ... or in here if it may be over. */
};

void draft_follower_init(struct draft_follower *follower);

/* The client was sent the event with this @id, which ends its draft. */
void draft_follower_forget(struct draft_follower *follower, struct slice id);

/* In the write() of @body: append a frame for each draft that has changed, until the piece is full.
 * All events of @view have been sent; their drafts are left out. */
MUST_USE enum status draft_follower_write(struct draft_follower *follower, struct live_body *body,
                                          struct view *view, uint64_t namespace_id,
                                          const struct session_row *session);

void draft_follower_close(struct draft_follower *follower);

#endif
