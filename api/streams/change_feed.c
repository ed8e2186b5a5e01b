/* The change feed of a namespace: one frame per revision, which names the changed resources without
 * their contents. A client first lists the resources, then follows from the revision of that list.
 *
 * A feed reads the change log itself until it reaches the newest revision. Then it is idle, and
 * skips all revisions until its watch reports a matching change.
 *
 * A "reset" frame makes the client list again. It is sent if the namespace was imported after the
 * client's revision, or if the change log lacks that revision: the log keeps at most an hour and a
 * million revisions, and starts over after a restore. A feed ends when its namespace is deleted or
 * replaced. */
#include <stdlib.h>

#include "api/access/scope.h"
#include "api/input/consistency.h"
#include "api/input/params.h"
#include "api/render/page.h"
#include "api/render/render.h"
#include "api/streams/handlers.h"
#include "api/streams/live_body.h"
#include "api/thread/reads.h"
#include "api/thread/watches.h"
#include "base/core/memory.h"
#include "storage/state/change.h"

/* Maximum revisions scanned per write_news() call. Without a limit, a filter that matches
 * nothing could scan millions at once. */
#define MOST_REVISIONS 2000u
/* This many changes count as one additional revision toward MOST_REVISIONS. */
#define CHANGES_PER_REVISION 32u

struct change_feed {
    struct live_body body;
    struct watch watch;
    uint64_t namespace_id;
    uint64_t seen;    /* The last revision that was scanned or skipped. */
    uint64_t told;    /* The last revision that was sent to the client. */
    bool is_new;      /* The client knows no revision yet. */
    bool needs_reset; /* The client's revision predates the namespace's import. */
    /* The feed has caught up, and its watch has reported no matching change after @seen. */
    bool is_idle;
    /* Filters on the resource path, agent and user. An empty filter matches everything. */
    struct buffer prefix;
    struct buffer agent_id;
    struct buffer user_id;
};

/* --- Frames --- */

static bool fits(const struct buffer *wanted, struct slice value)
{
    return wanted->size == 0 || slice_equals(buffer_slice(wanted), value);
}

/* True if @change passes all filters except the prefix, which the caller checks. */
static bool is_wanted(const struct change_feed *feed, const struct change *change)
{
    return change->namespace_id == feed->namespace_id && change->resource != RESOURCE_NAMESPACE &&
           fits(&feed->agent_id, change->agent_id) && fits(&feed->user_id, change->user_id);
}

static void begin_frame(const struct change_set *set, struct buffer *frame)
{
    buffer_append_string(frame, "id: ");
    render_number(frame, set->revision);
    render_member_number(frame, "\ndata: {\"revision\":", set->revision);
    render_member_time_or_null(frame, ",\"time\":", set->time_ms);
    buffer_append_string(frame, ",\"changes\":[");
}

static const char *action_name(const struct change *change)
{
    static const char *const names[] = {
        [CHANGE_PUT] = "put",       [CHANGE_DELETE] = "delete", [CHANGE_TOUCH] = "touch",
        [CHANGE_APPEND] = "append", [CHANGE_TRIM] = "trim",
    };

    if (change->action == CHANGE_IMPORT) {
        return names[change->resource == RESOURCE_EVENTS ? CHANGE_APPEND : CHANGE_PUT];
    }
    return names[change->action];
}

/* Leaves @frame empty if no change in @set passes the filters, which is the common case. */
static void render_frame(const struct change_feed *feed, const struct change_set *set,
                         struct buffer *frame)
{
    struct slice walk = set->changes;
    struct buffer resource = BUFFER_EMPTY;
    struct change change;

    while (change_next(&walk, &change)) {
        if (!is_wanted(feed, &change)) {
            continue;
        }
        buffer_clear(&resource);
        watch_append_resource(&resource, &change);
        if (!slice_starts_with(buffer_slice(&resource), buffer_slice(&feed->prefix))) {
            continue;
        }
        if (frame->size == 0) {
            begin_frame(set, frame);
        } else {
            buffer_append_byte(frame, ',');
        }
        render_member_text_or_null(frame, "{\"resource\":", buffer_slice(&resource));
        buffer_append_format(frame, ",\"action\":\"%s\"}", action_name(&change));
    }
    if (frame->size > 0) {
        buffer_append_string(frame, "]}\n\n");
    }
    buffer_close(&resource);
}

/* Send a frame of type @event that moves the client's position to feed->seen. */
static void write_position(struct change_feed *feed, const char *event)
{
    struct buffer frame = BUFFER_EMPTY;

    buffer_append_format(&frame, "id: %llu\nevent: %s\ndata: {\"revision\":%llu}\n\n",
                         (unsigned long long)feed->seen, event, (unsigned long long)feed->seen);
    live_body_write(&feed->body, buffer_slice(&frame));
    buffer_close(&frame);
    feed->told = feed->seen;
    feed->is_new = false;
}

/* --- Filling the response body --- */

static void reset(struct change_feed *feed, const struct view *view)
{
    feed->seen = view->state->revision;
    feed->needs_reset = false;
    write_position(feed, "reset");
}

static enum status write_revision(struct change_feed *feed, struct view *view, unsigned *n)
{
    struct buffer frame = BUFFER_EMPTY;
    struct change_set set;
    enum status status = change_read(view->txn, feed->seen + 1, &set);
    bool is_whole = true;

    if (status == STATUS_NOT_FOUND) {
        if (live_body_has_begun(&feed->body)) {
            return STATUS_END; /* The frame was partly sent, and cannot be completed. */
        }
        reset(feed, view);
        return STATUS_OK;
    }
    if (status == STATUS_OK) {
        render_frame(feed, &set, &frame);
        *n += set.n_changes / CHANGES_PER_REVISION;
    }
    if (frame.size > 0) {
        is_whole = live_body_write_large(&feed->body, buffer_slice(&frame));
        feed->told = is_whole ? set.revision : feed->told;
    }
    buffer_close(&frame);
    feed->seen = status == STATUS_OK && is_whole ? set.revision : feed->seen;
    return status;
}

/* End the idle state. An idle feed skips to @revision, because no change up to there matched. */
static void wake(struct change_feed *feed, uint64_t revision)
{
    if (feed->is_idle && revision > feed->seen) {
        feed->seen = revision;
    }
    feed->is_idle = false;
}

static enum status write_news(struct live_body *body, struct view *view)
{
    struct change_feed *feed = CONTAINER_OF(body, struct change_feed, body);
    uint64_t newest = view->state->revision;
    struct slice name;
    enum status status = view_namespace_name(view, feed->namespace_id, &name);
    unsigned n = 0;

    if (status != STATUS_OK) {
        return status;
    }
    wake(feed, watches_revision(body->thread->watches));
    if (feed->seen > newest || feed->needs_reset) {
        reset(feed, view);
    }
    while (status == STATUS_OK && feed->seen < newest && !live_body_is_full(body) &&
           n++ < MOST_REVISIONS) {
        status = write_revision(feed, view, &n);
    }
    if (status != STATUS_OK || live_body_is_full(body)) {
        return status;
    }
    if (feed->seen < newest || feed->is_new || (body->is_quiet && feed->told < feed->seen)) {
        write_position(feed, "mark");
        body->has_more = feed->seen < newest;
    }
    feed->is_idle = feed->seen == newest;
    return STATUS_OK;
}

static bool is_news(const struct change_feed *feed, const struct watch_news *news)
{
    return news->cause != WATCH_CHANGE ||
           (news->revision > feed->seen && is_wanted(feed, news->change) &&
            slice_starts_with(news->resource, buffer_slice(&feed->prefix)));
}

static void on_news(struct watch *watch, const struct watch_news *news)
{
    struct change_feed *feed = CONTAINER_OF(watch, struct change_feed, watch);

    if (news->cause == WATCH_STALLED) {
        live_body_end(&feed->body);
    } else if (feed->is_idle && is_news(feed, news)) {
        wake(feed, news->revision - 1);
        live_body_resume(&feed->body);
    }
}

static void close_feed(struct live_body *body)
{
    struct change_feed *feed = CONTAINER_OF(body, struct change_feed, body);

    watch_end(body->thread->watches, &feed->watch);
    buffer_close(&feed->prefix);
    buffer_close(&feed->agent_id);
    buffer_close(&feed->user_id);
    free(feed);
}

/* --- Request handling --- */

struct feed_request {
    struct slice prefix;
    struct slice agent_id;
    struct slice user_id;
    uint64_t after;
    bool has_after;
};

static enum status read_request(struct input *input, struct feed_request *asked)
{
    static const char *const names[] = {"prefix", "agent_id",        "user_id",
                                        "after",  LIVE_BODY_LAST_ID, NULL};
    enum status status = input_allow(input, names);

    *asked = (struct feed_request){.after = 0};
    if (status == STATUS_OK) {
        status = param_number(input, "after", 0, UINT64_MAX, &asked->after, &asked->has_after);
    }
    if (status == STATUS_OK) {
        (void)input_parameter(input, "prefix", &asked->prefix);
        (void)input_parameter(input, "agent_id", &asked->agent_id);
        (void)input_parameter(input, "user_id", &asked->user_id);
        status = scope_changes(input, &asked->prefix, asked->user_id);
    }
    if (status == STATUS_OK) {
        asked->has_after = live_body_last_id(input->request, &asked->after) || asked->has_after;
    }
    return status;
}

/* A watch covers only one of the feed's filters; on_news() checks the others. */
static void begin_watch(struct watches *watches, struct change_feed *feed, const struct view *view,
                        const struct feed_request *asked)
{
    uint64_t namespace_id = feed->namespace_id;

    if (asked->user_id.size > 0) {
        watch_begin(watches, &feed->watch, view, WATCH_USER, namespace_id, asked->user_id);
    } else if (asked->agent_id.size > 0) {
        watch_begin(watches, &feed->watch, view, WATCH_AGENT, namespace_id, asked->agent_id);
    } else {
        watch_begin(watches, &feed->watch, view, WATCH_PREFIX, namespace_id, asked->prefix);
    }
}

static void answer(struct request *request, struct view *view, const struct feed_request *asked)
{
    struct change_feed *feed;
    struct namespace_row ns;

    if (!page_namespace(request, view, &ns)) {
        return;
    }
    feed = memory_new_zeroed(1, sizeof *feed);
    feed->body.write = write_news;
    feed->body.close = close_feed;
    feed->watch.on_news = on_news;
    feed->namespace_id = ns.id;
    feed->seen = asked->has_after ? asked->after : view->state->revision;
    feed->told = feed->seen;
    feed->is_new = !asked->has_after;
    feed->needs_reset = feed->seen < ns.imported_revision;
    buffer_append_slice(&feed->prefix, asked->prefix);
    buffer_append_slice(&feed->agent_id, asked->agent_id);
    buffer_append_slice(&feed->user_id, asked->user_id);
    begin_watch(request->thread->watches, feed, view, asked);
    live_body_respond(&feed->body, request);
}

/* Called with a NULL @view when the request arrives, and again with a view by
 * consistency_read(). */
static void feed_from(struct request *request, struct view *view)
{
    struct feed_request asked;
    struct input input;

    input_init(&input, request);
    if (read_request(&input, &asked) != STATUS_OK) {
        input_answer_refusal(&input);
    } else if (view == NULL) {
        request->on_unconfirmed = live_body_respond_later;
        consistency_read(request, feed_from);
    } else {
        answer(request, view, &asked);
    }
    input_close(&input);
}

void change_feed(struct request *request)
{
    feed_from(request, NULL);
}
