/* The "task" frames of an event stream: first the newest task of the session, then each one that
 * changes. If the client asks for it, all unfinished tasks come before these, oldest first. Its
 * memory is limited, however many tasks there are or change. On the thread of the stream. */
#ifndef HOLDFAST_API_TASK_FOLLOWER_H
#define HOLDFAST_API_TASK_FOLLOWER_H

#include "api/streams/live_body.h"
#include "storage/state/view.h"

struct task_follower { /* Zeroed at first. */
    /* Set by the owner. */
    bool wants_unfinished;
    /* Private. */
    bool has_begun;        /* The first tasks were sent. */
    struct buffer cursor;  /* Until then: the position in the list of the session's tasks. */
    struct buffer ids;     /* Of tasks that have changed: the size of each id, and the id. */
    uint64_t ids_revision; /* The revision of the last ids, ... */
    size_t ids_start;      /* ... and where they begin. */
    /* The changes that did not fit into ids are in these revisions of the change log. */
    uint64_t first; /* 0: there are none. */
    uint64_t last;
    size_t offset; /* In the changes of the first one: those before it were sent. */
};

/* The task @id of the session has changed. All changes of a revision come before the next write. */
void task_follower_note(struct task_follower *follower, uint64_t revision, struct slice id);

/* In the write() of @body: append frames until the piece is full. STATUS_END: the change log no
 * longer has changes that the client is still owed. @user_id: of scope_remember_user(). */
MUST_USE enum status task_follower_write(struct task_follower *follower, struct live_body *body,
                                         struct view *view, uint64_t namespace_id,
                                         const struct session_row *session, struct slice user_id);

void task_follower_close(struct task_follower *follower);

#endif
