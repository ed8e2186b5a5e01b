/* The events of a session as they are appended: first those behind the last one that the client
 * has, then each new one. A read confirms at the beginning that this node is up to date; from then
 * on its own state tells.
 *
 * An event knows the one before it, and no number is used twice. So if the next event does not name
 * the last one that was sent, the log was rewound, trimmed or restored in between: a "rewind" frame
 * says from where on the client has to drop what it has.
 *
 * What can go wrong:
 * - An event of which the client has got a part is removed, or its session is. Then the body ends,
 *   and the client returns without it.
 * - The namespace is deleted or replaced. The body ends without a rewind, as the client may find
 *   the same log in another cluster.
 * - The change log no longer says which tasks have changed. The body ends, too. */
#include <stdlib.h>

#include "api/access/scope.h"
#include "api/input/consistency.h"
#include "api/input/params.h"
#include "api/render/page.h"
#include "api/render/render.h"
#include "api/streams/draft_follower.h"
#include "api/streams/handlers.h"
#include "api/streams/live_body.h"
#include "api/streams/task_follower.h"
#include "api/thread/reads.h"
#include "api/thread/watches.h"
#include "base/core/memory.h"
#include "storage/schema/origin.h"

struct event_stream {
    struct live_body body;
    struct watch watch; /* Its name is the id of the session. */
    uint64_t namespace_id;
    uint64_t last;      /* The event that the client has got last; 0: it has none. */
    uint64_t begun;     /* The one of which it has got a part; 0: none. */
    size_t begun_bytes; /* Of its data. */
    uint64_t object_id; /* Of its session: another one may get the same id and numbers. */
    bool has_other_log; /* What the client has is of another log than this one. */
    struct task_follower tasks;
    struct draft_follower drafts;
    struct buffer user_id; /* Whose session it has to be; empty: anybody's. */
};

/* Of one piece. */
struct event_scan {
    struct event_stream *stream;
    bool has_event;
    bool is_broken; /* The rest of an event is not there any more. */
};

/* --- Events --- */

static void write_rewind(struct event_stream *stream, uint64_t after_seq)
{
    struct buffer frame = BUFFER_EMPTY;

    buffer_append_format(&frame, "id: %llu\nevent: rewind\ndata: {\"after_seq\":%llu}\n\n",
                         (unsigned long long)after_seq, (unsigned long long)after_seq);
    live_body_write(&stream->body, buffer_slice(&frame));
    buffer_close(&frame);
    stream->last = after_seq;
}

static void begin_event(struct event_stream *stream, const struct event_row *row)
{
    struct buffer text = BUFFER_EMPTY;

    buffer_append_string(&text, "id: ");
    render_number(&text, row->seq);
    buffer_append_string(&text, "\ndata: ");
    render_event_start(&text, row);
    live_body_write(&stream->body, buffer_slice(&text));
    buffer_close(&text);
    stream->begun = row->seq;
    stream->begun_bytes = 0;
}

/* Continue with the data of the begun event, of which @rest was not sent yet. It is compact JSON,
 * so it has no line ends. */
static void write_data(struct event_stream *stream, struct slice rest)
{
    stream->begun_bytes += live_body_write_some(&stream->body, rest);
}

static void end_event(struct event_stream *stream, const struct event_row *row)
{
    struct buffer text = BUFFER_EMPTY;

    render_event_end(&text, row);
    buffer_append_string(&text, "\n\n");
    live_body_write(&stream->body, buffer_slice(&text));
    buffer_close(&text);
    stream->begun = 0;
    stream->last = row->seq;
    draft_follower_forget(&stream->drafts, row->id);
}

/* False: some of its data is left for the next piece. */
static bool write_event(struct event_stream *stream, const struct event_row *row)
{
    if (stream->begun == 0) {
        begin_event(stream, row);
    }
    write_data(stream, slice_from(row->data, stream->begun_bytes));
    if (stream->begun_bytes < row->data.size) {
        return false;
    }
    end_event(stream, row);
    return true;
}

/* Checking the whole record for each piece would take quadratic time. take_event() gets it checked
 * again before the frame ends, and clients drop a frame that does not end. */
static enum status continue_event(struct event_stream *stream, struct view *view,
                                  const struct session_row *session)
{
    struct slice rest;
    enum status status =
        view_event_data_unchecked(view, session, stream->begun, stream->begun_bytes,
                                  live_body_wanted_bytes(&stream->body), &rest);

    if (status == STATUS_OK) {
        write_data(stream, rest);
    }
    return status;
}

static bool take_event(void *data, const struct event_row *row)
{
    struct event_scan *scan = data;
    struct event_stream *stream = scan->stream;

    scan->has_event = true;
    if (stream->begun != 0 && row->seq != stream->begun) {
        scan->is_broken = true;
        return false;
    }
    if (stream->last != 0 && row->prev_seq != stream->last) {
        write_rewind(stream, row->prev_seq < stream->last ? row->prev_seq : 0);
    }
    return !live_body_is_full(&stream->body) && write_event(stream, row);
}

/* There is no event behind the last one that was sent. Was that one rewound, or a later one trimmed
 * before it was sent? */
static void compare_end(struct event_scan *scan, const struct session_row *session)
{
    struct event_stream *stream = scan->stream;

    if (stream->begun != 0) {
        scan->is_broken = true;
    } else if (stream->last != 0 && session->last_seq < stream->last) {
        write_rewind(stream, session->last_seq);
    } else if (stream->last != 0 && session->last_seq > stream->last) {
        write_rewind(stream, 0);
        stream->last = session->last_seq;
    }
}

static bool note_event(void *data, const struct event_row *row)
{
    bool *is_there = data;

    (void)row;
    *is_there = true;
    return false;
}

/* What was written and rewound between a backup and its restore is not known here. So from before a
 * restore or an import, only an event that is there tells that the client has the same log up to
 * it. @numbers_above is that of the namespace. */
static enum status compare_origin(struct view *view, const struct session_row *session,
                                  uint64_t numbers_above, uint64_t last, bool *has_other_log)
{
    struct buffer position = BUFFER_EMPTY;
    struct origin_row origin;
    bool is_there = false;
    enum status status = origin_read(view->txn, &origin);

    *has_other_log = false;
    if (status != STATUS_OK || last == 0 ||
        (last > origin.numbers_above && last > numbers_above && last > session->numbers_above)) {
        return status;
    }
    status =
        view_events(view, session, last - 1, last + 1, ORDER_ASC, &position, note_event, &is_there);
    buffer_close(&position);
    *has_other_log = !is_there;
    return status;
}

static enum status write_events(struct event_stream *stream, struct view *view,
                                const struct session_row *session)
{
    struct event_scan scan = {.stream = stream};
    struct buffer position = BUFFER_EMPTY;
    enum status status;

    if (stream->begun != 0) {
        status = session->object_id == stream->object_id ? continue_event(stream, view, session)
                                                         : STATUS_END;
        if (status != STATUS_OK || live_body_is_full(&stream->body)) {
            return status;
        }
    }
    /* Two sessions with the same id may have different events with the same number. */
    if (session->object_id != stream->object_id && stream->last != 0) {
        stream->has_other_log = true;
    }
    stream->object_id = session->object_id;
    if (stream->has_other_log || stream->last >= session->next_seq) {
        write_rewind(stream, 0);
        stream->has_other_log = false;
    }
    if (stream->begun == 0 && stream->last == session->last_seq) {
        return STATUS_OK; /* As for most frames of a draft. */
    }
    do { /* A scan is limited, too. */
        status = view_events(view, session, stream->last, UINT64_MAX, ORDER_ASC, &position,
                             take_event, &scan);
    } while (status == STATUS_OK && position.size > 0 && !live_body_is_full(&stream->body) &&
             !scan.is_broken);
    buffer_close(&position);
    if (status == STATUS_OK && !scan.has_event) {
        compare_end(&scan, session);
    }
    return scan.is_broken ? STATUS_END : status;
}

/* --- The body --- */

static bool may_follow(const struct event_stream *stream, const struct session_row *session)
{
    return stream->user_id.size == 0 ||
           slice_equals(session->user_id, buffer_slice(&stream->user_id));
}

static enum status write_news(struct live_body *body, struct view *view)
{
    struct event_stream *stream = CONTAINER_OF(body, struct event_stream, body);
    struct session_row session;
    struct slice name;
    enum status status = view_namespace_name(view, stream->namespace_id, &name);

    if (status != STATUS_OK) {
        return status;
    }
    status = view_session(view, stream->namespace_id, watch_name(&stream->watch), &session);
    if (status == STATUS_OK && !may_follow(stream, &session)) {
        status = STATUS_NOT_FOUND;
    }
    if (status == STATUS_OK) {
        status = write_events(stream, view, &session);
    } else if ((status == STATUS_NOT_FOUND || status == STATUS_CLOSED) && stream->begun == 0) {
        write_rewind(stream, 0); /* It is gone; the client hears that when it returns. */
    }
    if (status == STATUS_OK && !live_body_is_full(body)) {
        status = draft_follower_write(&stream->drafts, body, view, stream->namespace_id, &session);
    }
    if (status == STATUS_OK && !live_body_is_full(body)) {
        status = task_follower_write(&stream->tasks, body, view, stream->namespace_id, &session,
                                     buffer_slice(&stream->user_id));
    }
    return status;
}

static void close_stream(struct live_body *body)
{
    struct event_stream *stream = CONTAINER_OF(body, struct event_stream, body);

    watch_end(body->thread->watches, &stream->watch);
    task_follower_close(&stream->tasks);
    buffer_close(&stream->user_id);
    draft_follower_close(&stream->drafts);
    free(stream);
}

static void on_news(struct watch *watch, const struct watch_news *news)
{
    struct event_stream *stream = CONTAINER_OF(watch, struct event_stream, watch);

    if (news->cause == WATCH_LOST || news->cause == WATCH_STALLED) {
        live_body_end(&stream->body);
        return;
    }
    if (news->cause == WATCH_CHANGE && news->change->resource == RESOURCE_TASK) {
        task_follower_note(&stream->tasks, news->revision, news->change->name);
    }
    live_body_resume(&stream->body);
}

/* --- Beginning --- */

struct asked {
    struct slice session_id;
    uint64_t last; /* The event that the client has got last. */
    uint64_t heartbeat_ms;
    bool wants_unfinished;
};

static enum status read_tasks(struct input *input, bool *wants_unfinished)
{
    struct slice text;

    *wants_unfinished = input_parameter(input, "tasks", &text);
    if (*wants_unfinished && !slice_equals_string(text, "unfinished")) {
        return input_refuse(input, PROBLEM_INVALID_FIELD, "tasks",
                            "the tasks parameter must be \"unfinished\"");
    }
    return STATUS_OK;
}

static enum status read_request(struct input *input, struct asked *asked)
{
    static const char *const names[] = {"after_seq", "tasks", "heartbeat_ms", LIVE_BODY_LAST_ID,
                                        NULL};
    enum status status = input_allow(input, names);
    bool is_given;

    *asked = (struct asked){0};
    if (status == STATUS_OK) {
        status = param_session_id(input, &asked->session_id);
    }
    if (status == STATUS_OK) {
        status = param_number(input, "after_seq", 0, UINT64_MAX, &asked->last, &is_given);
    }
    if (status == STATUS_OK) {
        status = param_number(input, "heartbeat_ms", LIVE_BODY_LEAST_HEARTBEAT_MS,
                              LIVE_BODY_MOST_HEARTBEAT_MS, &asked->heartbeat_ms, &is_given);
    }
    if (status == STATUS_OK) {
        status = read_tasks(input, &asked->wants_unfinished);
    }
    if (status == STATUS_OK) {
        (void)live_body_last_id(input->request, &asked->last);
    }
    return status;
}

static void answer(struct request *request, struct view *view, const struct asked *asked)
{
    struct event_stream *stream;
    bool has_other_log = false;
    struct session_row session;
    struct namespace_row ns;
    enum status status;

    if (!page_namespace(request, view, &ns)) {
        return;
    }
    status = scope_view_session(request, RIGHT_READ, view, ns.id, asked->session_id, &session);
    if (status == STATUS_OK) {
        status = compare_origin(view, &session, ns.numbers_above, asked->last, &has_other_log);
    }
    if (status != STATUS_OK) {
        page_fail(request, view, status);
        return;
    }
    stream = memory_new_zeroed(1, sizeof *stream);
    stream->body.write = write_news;
    stream->body.close = close_stream;
    stream->body.heartbeat_ms = (unsigned)asked->heartbeat_ms;
    stream->watch.on_news = on_news;
    draft_follower_init(&stream->drafts);
    stream->last = asked->last;
    stream->tasks.wants_unfinished = asked->wants_unfinished;
    stream->has_other_log = has_other_log;
    stream->namespace_id = ns.id;
    stream->object_id = session.object_id;
    scope_remember_user(request, &stream->user_id);
    watch_begin(request->thread->watches, &stream->watch, view, WATCH_SESSION, ns.id,
                asked->session_id);
    live_body_respond(&stream->body, request);
}

/* When the request comes, with @view NULL, and when it may look. */
static void stream_from(struct request *request, struct view *view)
{
    struct asked asked;
    struct input input;

    input_init(&input, request);
    if (read_request(&input, &asked) != STATUS_OK) {
        input_answer_refusal(&input);
    } else if (view == NULL) {
        request->on_unconfirmed = live_body_respond_later;
        consistency_read(request, stream_from);
    } else {
        answer(request, view, &asked);
    }
    input_close(&input);
}

void event_stream(struct request *request)
{
    stream_from(request, NULL);
}
