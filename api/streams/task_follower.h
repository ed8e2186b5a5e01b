/* Writes the "task" frames of an event stream: first the session's newest task, then each task that
 * changes. On request, all unfinished tasks are sent before these, oldest first. Memory use is
 * bounded, however many tasks exist or change. Used only on the stream's thread. */
#ifndef HOLDFAST_API_TASK_FOLLOWER_H
#define HOLDFAST_API_TASK_FOLLOWER_H

#include "api/streams/live_body.h"
#include "storage/state/view.h"

struct task_follower { /* Must be zero-initialized. */
    /* Set by the owner. */
    bool wants_unfinished;
    /* Private. */
    bool has_begun;        /* The newest and (if wanted) the unfinished tasks were sent. */
    struct buffer cursor;  /* Position in the session's task list; used until @has_begun. */
    struct buffer ids;     /* Ids of changed tasks to send, each preceded by a length byte. */
    uint64_t ids_revision; /* The revision of the most recently noted change. */
    size_t ids_start;      /* The offset in @ids of that revision's first id. */
    /* Changes that did not fit into @ids are reread from the change log, revisions @first to
     * @last. */
    uint64_t first; /* 0 if there are no such changes. */
    uint64_t last;
    size_t offset; /* Bytes of revision @first's changes that were already processed. */
};

/* Record that the session's task @id has changed. All changes of one revision must be noted
 * before the next task_follower_write(). */
void task_follower_note(struct task_follower *follower, uint64_t revision, struct slice id);

/* Append frames until live_body_is_full(); call from @body's write(). Returns STATUS_END if the
 * change log has dropped changes that were not sent yet. If @user_id is not empty, only the tasks
 * that this user may see are sent. */
MUST_USE enum status task_follower_write(struct task_follower *follower, struct live_body *body,
                                         struct view *view, uint64_t namespace_id,
                                         const struct session_row *session, struct slice user_id);

void task_follower_close(struct task_follower *follower);

#endif
