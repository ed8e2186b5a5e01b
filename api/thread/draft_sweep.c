#include "api/thread/draft_sweep.h"

#include "api/thread/context.h"
#include "api/thread/reads.h"
#include "storage/nouns/draft.h"

/* True if the draft's session is gone, its event was appended, or its task's attempt has ended.
 * A read error counts as unfinished; the store reports the damage. */
static bool is_finished_in(struct view *view, const struct draft_key *key,
                           const struct draft_writer *writer)
{
    struct session_row session;
    bool is_over = false;
    enum status status;

    if (key->object_id >= view->state->next_object_id) {
        return false; /* The draft has arrived before the log entry that creates its session. */
    }
    status = view_session(view, key->namespace_id, key->session_id, &session);
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND || status == STATUS_CLOSED;
    }
    if (session.object_id != key->object_id ||
        draft_was_appended(view, &session, key->id) == STATUS_OK) {
        return true;
    }
    if (writer->task_id.size > 0) {
        status = draft_attempt_is_over(view, key->namespace_id, writer->task_id, writer->epoch,
                                       writer->revision, &is_over);
    }
    return status == STATUS_OK && is_over;
}

static bool is_finished(void *data, const struct draft_key *key, const struct draft_writer *writer)
{
    struct reads *reads = data;
    struct view *view = reads_view_begin(reads);
    bool has_finished;

    if (view == NULL) {
        return false;
    }
    has_finished = is_finished_in(view, key, writer);
    reads_view_end(reads);
    return has_finished;
}

void draft_sweep(struct api_thread *thread)
{
    draft_table_sweep(node_drafts(thread->node), is_finished, thread->reads);
}
