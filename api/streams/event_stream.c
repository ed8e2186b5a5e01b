/* Streams the events of a session: first those after the client's last event, then each new one as
 * it is appended. An initial read confirms that this node is up to date; after that, the stream
 * follows the local state.
 *
 * Each event stores the number of its predecessor, and a session never reuses a number. So if the
 * next event's predecessor is not the last event sent, the session's log was rewound, trimmed or
 * restored in between. A "rewind" frame then gives the number after which the client must drop its
 * events.
 *
 * Besides the cases in live_body.h, the body ends, so that the client reconnects, if:
 * - The session or a partly sent event is removed. The client discards an incomplete frame.
 * - The namespace is deleted or replaced. No rewind is sent, because the client may find the same
 *   log in another cluster.
 * - The change log no longer has the records that list the changed tasks.
 * - The watch reports lost changes or a stalled node, or the state cannot be read. */
#include <stdlib.h>
#include <sys/param.h>

#include "api/access/scope.h"
#include "api/input/consistency.h"
#include "api/input/params.h"
#include "api/render/page.h"
#include "api/render/render.h"
#include "api/streams/draft_follower.h"
#include "api/streams/handlers.h"
#include "api/streams/live_body.h"
#include "api/streams/task_follower.h"
#include "api/thread/node_status.h"
#include "api/thread/reads.h"
#include "api/thread/watches.h"
#include "base/core/memory.h"
#include "storage/schema/origin.h"

#define CUT_OFF_MS       1500U
#define CUT_OFF_TIMEOUTS 5U

struct event_stream {
    struct live_body body;
    struct watch watch; /* watch_name() returns the session id. */
    uint64_t namespace_id;
    uint64_t last;      /* Number of the last event that the client has; 0 if it has none. */
    uint64_t begun;     /* Number of the partly sent event; 0 if there is none. */
    size_t begun_bytes; /* Bytes of that event's data sent so far. */
    /* Identifies the session, because a later session may reuse its id and its event numbers. */
    uint64_t object_id;
    /* The client's events are from a different history, so a rewind to 0 must be sent. */
    bool has_other_log;
    bool has_own_heartbeat; /* The client has chosen the interval. */
    struct task_follower tasks;
    struct draft_follower drafts;
    struct buffer user_id; /* The user who must own the session; empty if any owner is allowed. */
};

/* The state of the event scan in one write_events() call. */
struct event_scan {
    struct event_stream *stream;
    bool has_event;
    bool is_broken; /* The partly sent event no longer exists. */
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

/* Send more data of the partly sent event; @rest is the unsent part. The data is compact JSON,
 * so it contains no line breaks. */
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

/* Returns false if the output buffer is full before all of the event's data is written. */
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

/* Send the next piece of the partly sent event. This skips the record's integrity check, because
 * checking it for every piece would take quadratic time. That is safe: the record is checked again
 * before take_event() ends the frame, and clients discard unfinished frames. */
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

/* Called if no event follows the last one sent. Sends a "rewind" frame if a rewind has removed
 * that event, or if a later event was trimmed before it could be sent. */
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

/* Set *@has_other_log if the client's event @last predates a restore or an import, and does not
 * exist here. The client may then have seen writes and rewinds that happened after the backup, so
 * none of its events can be trusted. Event numbers up to @numbers_above predate the namespace's
 * import. */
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
    /* If the session was recreated, rewind fully: the same numbers may now mean other events. */
    if (session->object_id != stream->object_id && stream->last != 0) {
        stream->has_other_log = true;
    }
    stream->object_id = session->object_id;
    if (stream->has_other_log || stream->last >= session->next_seq) {
        write_rewind(stream, 0);
        stream->has_other_log = false;
    }
    if (stream->begun == 0 && stream->last == session->last_seq) {
        return STATUS_OK; /* No new events; the usual case when a draft has changed. */
    }
    do { /* view_events() may stop at its own limit before the piece is full. */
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

/* --- Filling the response body --- */

static bool may_follow(const struct event_stream *stream, const struct session_row *session)
{
    return stream->user_id.size == 0 ||
           slice_equals(session->user_id, buffer_slice(&stream->user_id));
}

/* True if this node has had no leader for much longer than an election takes. It gets no parts of
 * drafts then, but its heartbeats would keep the reader of an answer here. */
static bool is_cut_off(struct api_thread *thread)
{
    const struct node_status *status = api_node_status(thread);

    return status->leaderless_ms >= MAX(CUT_OFF_MS, CUT_OFF_TIMEOUTS * status->election_timeout_ms);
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
        write_rewind(stream, 0); /* The session is gone; the client gets the error on reconnect. */
    }
    if (status == STATUS_OK && !live_body_is_full(body)) {
        status = draft_follower_write(&stream->drafts, body, view, stream->namespace_id, &session);
    }
    /* Somebody who watches an answer should soon notice if this node fails. */
    bool is_watched = draft_follower_shows_any(&stream->drafts);

    if (is_watched && body->is_quiet && is_cut_off(body->thread)) {
        return STATUS_END;
    }
    if (!stream->has_own_heartbeat) {
        body->heartbeat_ms = is_watched ? LIVE_BODY_LEAST_HEARTBEAT_MS : 0;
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

/* --- Request handling --- */

struct asked {
    struct slice session_id;
    uint64_t last; /* Number of the last event that the client has. */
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
    stream->has_own_heartbeat = asked->heartbeat_ms != 0;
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

/* Called with a NULL @view when the request arrives, and again with a view by
 * consistency_read(). */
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
