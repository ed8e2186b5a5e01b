#include "api/streams/task_follower.h"

#include "api/access/scope.h"
#include "api/render/render_tasks.h"
#include "storage/state/change.h"
#include "storage/tasks/task.h"
#include "storage/tasks/task_view.h"

/* Maximum size of follower->ids. Further ids are reread from the change log, which is slower. */
#define MOST_IDS_BYTES 4096u
/* Maximum tasks, change log records and changes scanned per task_follower_write() call, so that
 * other clients are not starved. The search for the newest task and the ids in follower->ids do not
 * count. */
#define MOST_STEPS 2000u

/* The state of one call of task_follower_write(). */
struct pass {
    struct task_follower *follower;
    struct live_body *body;
    struct view *view;
    uint64_t namespace_id;
    const struct session_row *session;
    struct slice user_id;
    unsigned n_steps;
};

void task_follower_note(struct task_follower *follower, uint64_t revision, struct slice id)
{
    if (follower->ids_revision != revision) {
        follower->ids_revision = revision;
        follower->ids_start = follower->ids.size;
    }
    if (follower->first == 0 && follower->ids.size + 1 + id.size <= MOST_IDS_BYTES) {
        buffer_append_byte(&follower->ids, (uint8_t)id.size);
        buffer_append_slice(&follower->ids, id);
        return;
    }
    if (follower->first == 0) {
        /* Drop this revision's buffered ids: the whole revision will be reread from the log. */
        follower->ids.size = follower->ids_start;
        follower->first = revision;
    }
    follower->last = revision;
}

static bool may_continue(const struct pass *pass)
{
    return pass->n_steps < MOST_STEPS && !live_body_is_full(pass->body);
}

/* Writes nothing if the client may not see the task. */
static void write_row(const struct pass *pass, const struct task_row *row)
{
    struct buffer frame = BUFFER_EMPTY;

    if (!scope_may_see_task(pass->user_id, pass->session, row)) {
        return;
    }
    buffer_append_string(&frame, "event: task\ndata: ");
    render_task_status(&frame, row);
    buffer_append_string(&frame, "\n\n");
    live_body_write(pass->body, buffer_slice(&frame));
    buffer_close(&frame);
}

/* --- Sending the newest and the unfinished tasks when the stream opens --- */

static bool take_unfinished(void *data, const struct task_row *row)
{
    struct pass *pass = data;

    if (!may_continue(pass)) {
        return false;
    }
    pass->n_steps++;
    if (task_is_unfinished(row)) {
        write_row(pass, row);
    }
    return true;
}

static bool take_newest(void *data, const struct task_row *row)
{
    const struct pass *pass = data;

    if (!scope_may_see_task(pass->user_id, pass->session, row)) {
        return true;
    }
    if (!pass->follower->wants_unfinished || !task_is_unfinished(row)) {
        write_row(pass, row);
    }
    return false;
}

static enum status write_newest(struct pass *pass)
{
    const struct task_filter filter = {.session_id = pass->session->id, .order = ORDER_DESC};
    struct buffer position = BUFFER_EMPTY;
    enum status status =
        view_tasks(pass->view, pass->namespace_id, &filter, &position, take_newest, pass);

    buffer_close(&position);
    return status;
}

/* Send the unfinished tasks, if requested, and then the newest task. This may take several
 * calls, each with its own view; a task that changes in between is noted and sent afterwards. */
static enum status write_first(struct pass *pass)
{
    const struct task_filter filter = {.session_id = pass->session->id, .order = ORDER_ASC};
    struct task_follower *follower = pass->follower;

    if (follower->wants_unfinished) {
        enum status status = view_tasks(pass->view, pass->namespace_id, &filter, &follower->cursor,
                                        take_unfinished, pass);

        if (status != STATUS_OK || follower->cursor.size > 0) {
            return status;
        }
        buffer_close(&follower->cursor);
    }
    follower->has_begun = true;
    return write_newest(pass);
}

/* --- Tasks that have changed --- */

/* Writes nothing if the task is gone, or belongs to another session. */
static enum status write_task(struct pass *pass, struct slice id)
{
    struct task_row row;
    enum status status = view_task(pass->view, pass->namespace_id, id, &row);

    if (status == STATUS_OK && slice_equals(row.session_id, pass->session->id)) {
        write_row(pass, &row);
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status write_kept(struct pass *pass)
{
    struct buffer ids = buffer_take(&pass->follower->ids);
    struct slice rest = buffer_slice(&ids);
    enum status status = STATUS_OK;

    while (status == STATUS_OK && rest.size > 0 && !live_body_is_full(pass->body)) {
        struct slice id = slice_of(rest.data + 1, rest.data[0]);

        rest = slice_from(rest, 1 + id.size);
        status = write_task(pass, id);
    }
    buffer_append_slice(&pass->follower->ids, rest);
    buffer_close(&ids);
    return status;
}

/* Send the changed tasks of revision follower->first, continuing at follower->offset. */
static enum status write_from_log(struct pass *pass)
{
    struct task_follower *follower = pass->follower;
    struct change_set set;
    struct change change;
    struct slice rest;
    enum status status = change_read(pass->view->txn, follower->first, &set);

    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_END : status;
    }
    rest = slice_from(set.changes, follower->offset);
    for (; status == STATUS_OK && may_continue(pass) && change_next(&rest, &change);
         pass->n_steps++) {
        if (change.resource == RESOURCE_TASK && change.namespace_id == pass->namespace_id) {
            status = write_task(pass, change.name);
        }
    }
    pass->n_steps++;
    follower->offset = set.changes.size - rest.size;
    if (rest.size == 0) {
        follower->first = set.revision == follower->last ? 0 : set.revision + 1;
        follower->offset = 0;
    }
    return status;
}

enum status task_follower_write(struct task_follower *follower, struct live_body *body,
                                struct view *view, uint64_t namespace_id,
                                const struct session_row *session, struct slice user_id)
{
    struct pass pass = {follower, body, view, namespace_id, session, user_id, 0};
    enum status status = follower->has_begun ? STATUS_OK : write_first(&pass);

    if (status != STATUS_OK || !follower->has_begun) {
        body->has_more = true;
        return status;
    }
    status = write_kept(&pass);
    while (status == STATUS_OK && follower->first != 0 && may_continue(&pass)) {
        status = write_from_log(&pass);
    }
    body->has_more = body->has_more || follower->first != 0;
    return status;
}

void task_follower_close(struct task_follower *follower)
{
    buffer_close(&follower->cursor);
    buffer_close(&follower->ids);
}
