/* A draft_follower reads the session's drafts in the order of their changes. It tracks only the
 * drafts that its client displays: those with parts sent, and not ended yet. A draft ends when the
 * stream sends the event with its id, or a frame without parts. If a task writes the draft, the
 * follower watches the task, and ends the draft when the task's attempt ends.
 *
 * What can go wrong:
 * - The draft's event is appended, but removed again before it is sent. Then the follower ends the
 *   draft when the draft table drops it.
 * - The table removes a draft before the follower has seen its end. Then the follower checks each
 *   draft that the client displays. */
#include "api/streams/draft_follower.h"

#include <search.h>
#include <stdlib.h>

#include "api/render/render.h"
#include "api/thread/watches.h"
#include "base/core/check.h"
#include "base/core/memory.h"
#include "storage/json/document.h"
#include "storage/nouns/draft.h"

/* Maximum size of the parts in one frame. A single part may exceed it. */
#define FRAME_BYTES (8u << 10)
/* Maximum step() calls per draft_follower_write() call, so that other clients are not starved. */
#define MOST_STEPS 1000u

/* How much of a draft the client has. */
struct progress {
    uint64_t version;
    uint32_t n_parts;
    size_t size; /* Total bytes of those parts. */
};

struct shown_draft {
    struct slice id; /* Must be first: it is the tree's key. Points to @name. */
    struct link link;
    struct progress progress;
    /* The session's next_seq at the last check that found no event with the draft's id. */
    uint64_t next_seq;
    struct draft_follower *follower;
    struct live_body *body;
    /* If writer.task_id is set, @watch watches that task and owns the memory of the id. */
    struct draft_writer writer;
    struct watch watch;
    uint8_t name[];
};

/* The state of one call of draft_follower_write(). */
struct pass {
    struct draft_follower *follower;
    struct live_body *body;
    struct view *view;
    const struct session_row *session;
    struct draft_table *table;
    struct buffer frame;
    /* The remaining fields describe the draft that @frame was prepared for. */
    struct draft_key key;
    uint64_t change;
    struct progress next; /* The client's progress once it has received @frame. */
    struct draft_writer writer;
    uint8_t id[LIMIT_ID_BYTES];
    uint8_t task_id[LIMIT_ID_BYTES];
};

/* --- The drafts that the client displays --- */

static int compare_ids(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

static struct shown_draft *find(const struct draft_follower *follower, struct slice id)
{
    void *const *node = tfind(&id, &follower->tree, compare_ids);

    return node == NULL ? NULL : *node;
}

static void on_task_news(struct watch *watch, const struct watch_news *news)
{
    struct shown_draft *shown = CONTAINER_OF(watch, struct shown_draft, watch);

    /* Ignore other causes here, because the event stream's own watch handles them. */
    if (news->cause == WATCH_CHANGE) {
        queue_remove(&shown->link);
        queue_push(&shown->follower->unchecked, &shown->link);
        live_body_resume(shown->body);
    }
}

static void stop_watching(struct shown_draft *shown)
{
    if (shown->writer.task_id.size > 0) {
        watch_end(shown->body->thread->watches, &shown->watch);
        shown->writer.task_id = slice_of(NULL, 0);
    }
}

static void watch_writer(const struct pass *pass, struct shown_draft *shown)
{
    if (!slice_equals(shown->writer.task_id, pass->writer.task_id)) {
        stop_watching(shown);
    }
    if (shown->writer.task_id.size == 0 && pass->writer.task_id.size > 0) {
        watch_begin(pass->body->thread->watches, &shown->watch, pass->view, WATCH_TASK,
                    pass->key.namespace_id, pass->writer.task_id);
        shown->writer.task_id = watch_name(&shown->watch);
    }
    shown->writer.epoch = pass->writer.epoch;
    shown->writer.revision = pass->writer.revision;
}

/* Record that the frame prepared in @pass was sent to the client. */
static void remember(const struct pass *pass)
{
    struct draft_follower *follower = pass->follower;
    struct slice id = pass->key.id;
    struct shown_draft *shown = find(follower, id);

    if (shown == NULL) {
        shown = memory_new_zeroed(1, sizeof *shown + id.size);
        memcpy(shown->name, id.data, id.size);
        shown->id = slice_of(shown->name, id.size);
        shown->follower = follower;
        shown->body = pass->body;
        shown->watch.on_news = on_task_news;
        CHECK(tsearch(shown, &follower->tree, compare_ids) != NULL);
        queue_push(&follower->shown, &shown->link);
    }
    shown->progress = pass->next;
    shown->next_seq = pass->session->next_seq;
    watch_writer(pass, shown);
}

static void free_shown(void *shown)
{
    stop_watching(shown);
    free(shown);
}

void draft_follower_init(struct draft_follower *follower)
{
    *follower = (struct draft_follower){0};
    queue_init(&follower->shown);
    queue_init(&follower->unchecked);
}

void draft_follower_forget(struct draft_follower *follower, struct slice id)
{
    struct shown_draft *shown = find(follower, id);

    if (shown != NULL) {
        (void)tdelete(shown, &follower->tree, compare_ids); /* Cannot fail: it was just found. */
        queue_remove(&shown->link);
        free_shown(shown);
    }
}

void draft_follower_close(struct draft_follower *follower)
{
    tdestroy(follower->tree, free_shown);
}

/* --- Frames --- */

/* Returns as many leading @parts as fit into a frame, but at least one. */
static struct slice cut(struct slice parts)
{
    const uint8_t *end;

    if (parts.size <= FRAME_BYTES) {
        return parts;
    }
    end = memrchr(parts.data, '\n', FRAME_BYTES);
    if (end == NULL) {
        end = memchr(parts.data, '\n', parts.size);
    }
    return slice_of(parts.data, (size_t)(end - parts.data) + 1);
}

static void render(struct buffer *frame, struct slice id, uint32_t from, struct slice parts)
{
    size_t start;

    buffer_clear(frame);
    buffer_append_string(frame, "event: draft\ndata: {\"id\":");
    document_write_string(id, frame);
    render_member_number(frame, ",\"from\":", from);
    buffer_append_string(frame, ",\"parts\":[");
    start = frame->size;
    if (parts.size > 0) {
        buffer_append(frame, parts.data, parts.size - 1);
    }
    /* Turn the line feeds between the parts into commas. The parts themselves contain none. */
    for (size_t i = start; i < frame->size; i++) {
        frame->data[i] = frame->data[i] == '\n' ? ',' : frame->data[i];
    }
    buffer_append_string(frame, "]}\n\n");
}

/* If the client displays the draft @id, send the empty frame that ends it. */
static void write_end(struct pass *pass, struct slice id)
{
    if (find(pass->follower, id) != NULL) {
        render(&pass->frame, id, 0, slice_of(NULL, 0));
        live_body_write(pass->body, buffer_slice(&pass->frame));
        draft_follower_forget(pass->follower, id);
    }
}

/* Returns true if the client is up to date on @draft. Otherwise prepares the next frame, and
 * returns false to stop draft_table_follow(). Runs with the table locked, so it does not read the
 * state. */
static bool skip_if_sent(void *data, const struct draft *draft)
{
    struct pass *pass = data;
    const struct shown_draft *shown = find(pass->follower, draft->key.id);
    struct progress has = {.version = draft->version};
    struct slice parts;

    if (shown != NULL && shown->progress.version == draft->version &&
        shown->progress.n_parts <= draft->n_parts) {
        has = shown->progress;
    }
    if (draft->n_parts == 0 ? shown == NULL : has.n_parts == draft->n_parts) {
        return true;
    }
    parts = cut(slice_from(draft->parts, has.size));
    render(&pass->frame, draft->key.id, has.n_parts, parts);
    memcpy(pass->id, draft->key.id.data, draft->key.id.size);
    pass->key.id = slice_of(pass->id, draft->key.id.size);
    pass->writer = draft->writer;
    pass->writer.task_id = slice_of(pass->task_id, draft->writer.task_id.size);
    memcpy(pass->task_id, draft->writer.task_id.data, draft->writer.task_id.size);
    pass->change = draft->change;
    pass->next = (struct progress){.version = draft->version,
                                   .n_parts = has.n_parts + draft_count(parts),
                                   .size = has.size + parts.size};
    return false;
}

static enum status has_stopped(const struct pass *pass, const struct draft_writer *writer,
                               bool *is_over)
{
    *is_over = false;
    return writer->task_id.size == 0
               ? STATUS_OK
               : draft_attempt_is_over(pass->view, pass->key.namespace_id, writer->task_id,
                                       writer->epoch, writer->revision, is_over);
}

/* Set *@is_over if the draft in @pass was appended as an event, or its writer has stopped.
 *
 * Both checks are skipped if the draft's version, its writer and the session's next_seq are
 * unchanged since the last frame. If the writer stops meanwhile, on_task_news() reports it. */
static enum status find_end(const struct pass *pass, bool *is_over)
{
    const struct shown_draft *shown = find(pass->follower, pass->key.id);
    enum status status;

    if (shown != NULL && shown->progress.version == pass->next.version &&
        shown->next_seq == pass->session->next_seq && shown->writer.epoch == pass->writer.epoch &&
        slice_equals(shown->writer.task_id, pass->writer.task_id)) {
        *is_over = false;
        return STATUS_OK;
    }
    *is_over = true;
    status = draft_was_appended(pass->view, pass->session, pass->key.id);
    return status == STATUS_NOT_FOUND ? has_stopped(pass, &pass->writer, is_over) : status;
}

/* Send the frame that skip_if_sent() has prepared, or end the draft if it is over. */
static enum status write_prepared(struct pass *pass)
{
    bool is_over;
    enum status status = find_end(pass, &is_over);

    if (status != STATUS_OK) {
        return status;
    }
    if (!is_over && pass->next.n_parts > 0) {
        live_body_write(pass->body, buffer_slice(&pass->frame));
        remember(pass);
        return STATUS_OK;
    }
    write_end(pass, pass->key.id);
    pass->follower->position.seen = pass->change;
    if (pass->next.n_parts > 0) {
        draft_table_hide(pass->table, &pass->key, pass->change);
    }
    return STATUS_OK;
}

/* End a displayed draft if its writer has stopped, or the draft table no longer has it. */
static enum status check(struct pass *pass, struct shown_draft *shown)
{
    bool is_over;
    enum status status = has_stopped(pass, &shown->writer, &is_over);

    queue_remove(&shown->link);
    queue_push(&pass->follower->shown, &shown->link);
    pass->key.id = shown->id;
    if (status == STATUS_OK && (is_over || !draft_table_has(pass->table, &pass->key))) {
        write_end(pass, shown->id);
    }
    return status;
}

/* Send one changed draft, or check one that may have ended. STATUS_END if no work is left. */
static enum status step(struct pass *pass)
{
    struct draft_follower *follower = pass->follower;
    struct link *unchecked;

    if (!draft_table_follow(pass->table, &pass->key, &follower->position, skip_if_sent, pass)) {
        return write_prepared(pass);
    }
    if (follower->position.has_missed) {
        follower->position.has_missed = false;
        queue_append(&follower->unchecked, &follower->shown);
    }
    unchecked = queue_first(&follower->unchecked);
    if (unchecked == NULL) {
        return STATUS_END;
    }
    return check(pass, CONTAINER_OF(unchecked, struct shown_draft, link));
}

enum status draft_follower_write(struct draft_follower *follower, struct live_body *body,
                                 struct view *view, uint64_t namespace_id,
                                 const struct session_row *session)
{
    struct pass pass = {
        .follower = follower,
        .body = body,
        .view = view,
        .session = session,
        .table = node_drafts(body->thread->node),
        .key = {.namespace_id = namespace_id,
                .object_id = session->object_id,
                .session_id = session->id},
    };
    enum status status = STATUS_OK;

    /* Start over on the first call, or if a new session has reused the session id. */
    if (follower->object_id != session->object_id) {
        follower->object_id = session->object_id;
        follower->position = (struct draft_position){.has_missed = true};
    }
    for (unsigned i = 0; i < MOST_STEPS && status == STATUS_OK && !live_body_is_full(body); i++) {
        status = step(&pass);
    }
    buffer_close(&pass.frame);
    body->has_more = body->has_more || status == STATUS_OK;
    return status == STATUS_END ? STATUS_OK : status;
}
