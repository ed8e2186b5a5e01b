#include "api/streams/live_body.h"

#include "api/metrics/metrics.h"
#include "api/thread/reads.h"
#include "base/text/decimal.h"

#define RIGHTS_MS 15000u
/* The range of the reconnection delay that clients get in the "retry" line. */
#define RETURN_MS      1000u
#define RETURN_LAST_MS 5000u

/* Returns @most_ms minus a jitter of up to a third, so that the timers of thousands of streams
 * that began together do not fire together. The clock's microseconds are random enough. */
static uint64_t spread_ms(unsigned most_ms)
{
    return most_ms - uv_hrtime() / 1000 % (most_ms / 3);
}

/* --- Frames --- */

/* Append as much of @frame as fits into the piece. Returns the number of bytes appended. */
static size_t write_part(struct live_body *body, struct slice frame)
{
    size_t room = body->end - body->bytes->size;
    size_t size = frame.size < room ? frame.size : room;

    if (size > 0) {
        buffer_append(body->bytes, frame.data, size);
    }
    body->is_full = size < frame.size;
    return size;
}

/* If @text starts with a Unicode line break, return its JSON escape; otherwise NULL. Clients
 * that use JavaScript's regular expressions or Python's splitlines() would end the line there. */
static const char *escape_of(struct slice text, size_t *size)
{
    static const char *const escapes[][2] = {
        {"\xc2\x85", "\\u0085"}, {"\xe2\x80\xa8", "\\u2028"}, {"\xe2\x80\xa9", "\\u2029"}};

    if (text.data[0] != 0xc2 && text.data[0] != 0xe2) {
        return NULL;
    }
    for (size_t i = 0; i < sizeof escapes / sizeof *escapes; i++) {
        if (slice_starts_with(text, slice_of_string(escapes[i][0]))) {
            *size = strlen(escapes[i][0]);
            return escapes[i][1];
        }
    }
    return NULL;
}

/* Returns @frame, or a copy in @copy with Unicode line breaks escaped. JSON escapes are valid
 * here, because these characters occur only inside JSON strings. */
static struct slice escape_line_ends(struct slice frame, struct buffer *copy)
{
    size_t copied = 0;

    for (size_t i = 0; i < frame.size; i++) {
        size_t size;
        const char *escape = escape_of(slice_from(frame, i), &size);

        if (escape != NULL) {
            buffer_append(copy, frame.data + copied, i - copied);
            buffer_append_string(copy, escape);
            copied = i + size;
        }
    }
    if (copied == 0) {
        return frame;
    }
    buffer_append_slice(copy, slice_from(frame, copied));
    return buffer_slice(copy);
}

static void write_or_keep(struct live_body *body, struct slice bytes)
{
    size_t written = write_part(body, bytes);

    if (written < bytes.size) {
        buffer_append_slice(&body->rest, slice_from(bytes, written));
    }
}

void live_body_write(struct live_body *body, struct slice frame)
{
    struct buffer copy = BUFFER_EMPTY;

    write_or_keep(body, escape_line_ends(frame, &copy));
    buffer_close(&copy);
}

size_t live_body_write_some(struct live_body *body, struct slice text)
{
    size_t room = body->end - body->bytes->size;
    size_t size = text.size < room ? text.size : room;

    /* Extend to the end of the UTF-8 character, because a split one could not be escaped. */
    for (unsigned i = 0; i < 3 && size < text.size && (text.data[size] & 0xc0) == 0x80; i++) {
        size++;
    }
    if (size > 0) {
        live_body_write(body, slice_of(text.data, size));
    }
    body->is_full = body->is_full || size < text.size;
    return size;
}

size_t live_body_wanted_bytes(const struct live_body *body)
{
    /* Add 3 bytes to complete a UTF-8 character, and 1 to detect that more text follows. */
    return body->end - body->bytes->size + 4;
}

bool live_body_write_large(struct live_body *body, struct slice frame)
{
    struct buffer copy = BUFFER_EMPTY;
    struct slice left = slice_from(escape_line_ends(frame, &copy), body->begun_bytes);
    size_t written = write_part(body, left);

    body->begun_bytes = written < left.size ? body->begun_bytes + written : 0;
    buffer_close(&copy);
    return written == left.size;
}

bool live_body_has_begun(const struct live_body *body)
{
    return body->begun_bytes > 0;
}

/* --- The body_source implementation --- */

static unsigned interval_ms(const struct live_body *body)
{
    return body->announced_ms != 0 ? body->announced_ms : LIVE_BODY_MOST_HEARTBEAT_MS;
}

/* Call only between two frames. */
static void announce_heartbeat(struct live_body *body, struct buffer *text)
{
    if (body->heartbeat_ms != body->announced_ms) {
        body->announced_ms = body->heartbeat_ms;
        buffer_append_format(text, ":heartbeat %u\n", interval_ms(body));
    }
}

static void await_silence(struct live_body *body)
{
    deadline_disarm(&body->alive);
    deadlines_arm(&body->thread->deadlines, &body->alive, spread_ms(interval_ms(body)));
}

static enum status write_news(struct live_body *body)
{
    struct view *view = reads_view_begin(body->thread->reads);
    enum status status;

    if (view == NULL) {
        return STATUS_IO; /* The store has reported the cause; the client can try another node. */
    }
    /* Check the rights in this view, so that nothing that follows a revocation is sent. */
    status = access_lasts(body->thread, &body->grant) ? body->write(body, view) : STATUS_END;
    reads_view_end(body->thread->reads);
    return status;
}

static enum body_progress read_body(struct body_source *source, size_t size, struct buffer *bytes)
{
    struct live_body *body = CONTAINER_OF(source, struct live_body, source);
    struct buffer rest = buffer_take(&body->rest);
    size_t before = bytes->size;
    enum status status = STATUS_OK;

    if (body->thread->is_draining || body->is_ended) {
        buffer_close(&rest);
        return BODY_END; /* Safe even in mid-frame: clients discard an incomplete frame. */
    }
    body->bytes = bytes;
    body->end = before + size;
    body->has_more = false;
    write_or_keep(body, buffer_slice(&rest));
    if (!body->is_full) {
        status = write_news(body);
    }
    if (status == STATUS_OK && !body->is_full) {
        buffer_clear(&rest);
        announce_heartbeat(body, &rest);
        write_or_keep(body, buffer_slice(&rest));
    }
    buffer_close(&rest);
    if (status != STATUS_OK) {
        return BODY_END;
    }
    if ((body->is_quiet || body->has_more) && bytes->size == before) {
        write_or_keep(body, slice_of_string(":\n"));
    }
    body->is_quiet = false;
    if (bytes->size > before) {
        await_silence(body);
    }
    return body->is_full || body->has_more ? BODY_MORE : BODY_LATER;
}

static void close_body(struct body_source *source)
{
    struct live_body *body = CONTAINER_OF(source, struct live_body, source);

    deadline_disarm(&body->alive);
    deadline_disarm(&body->look);
    buffer_close(&body->rest);
    metrics_stream(body->thread->metrics, -1);
    body->close(body);
}

static void on_quiet(struct deadline *deadline)
{
    struct live_body *body = CONTAINER_OF(deadline, struct live_body, alive);

    body->is_quiet = true;
    await_silence(body);
    live_body_resume(body);
}

static void look_later(struct live_body *body)
{
    unsigned wait_ms = body->thread->rights_wait_ms;

    deadlines_arm(&body->thread->deadlines, &body->look,
                  wait_ms == 0 ? spread_ms(RIGHTS_MS) : wait_ms);
}

static void on_look(struct deadline *deadline)
{
    struct live_body *body = CONTAINER_OF(deadline, struct live_body, look);

    if (access_lasts(body->thread, &body->grant)) {
        look_later(body);
    } else {
        live_body_end(body);
    }
}

void live_body_resume(struct live_body *body)
{
    body_source_resume(&body->source);
}

void live_body_end(struct live_body *body)
{
    body->is_ended = true;
    live_body_resume(body);
}

/* --- Starting the response --- */

static void begin_answer(struct response *response)
{
    *response = (struct response){
        .status = 200,
        .content_type = "text/event-stream",
        .is_cacheable = true, /* Omits the default Cache-Control header; ours is set below. */
        .is_exact = true,
    };
    /* Make proxies forward each frame immediately. */
    response_header(response, "Cache-Control", "no-store, no-transform");
    response_header(response, "X-Accel-Buffering", "no");
}

/* Randomize the reconnection delay, so that thousands of clients do not reconnect at once. The
 * clock's microseconds are random enough. */
static void append_return_time(struct buffer *text)
{
    buffer_append_format(text, "retry: %u\n",
                         RETURN_MS + (unsigned)(uv_hrtime() / 1000 % (RETURN_LAST_MS - RETURN_MS)));
}

void live_body_respond(struct live_body *body, struct request *request)
{
    struct response response;

    body->source =
        (struct body_source){.size = BODY_SIZE_UNKNOWN, .read = read_body, .close = close_body};
    body->thread = request->thread;
    body->alive.on_due = on_quiet;
    body->look.on_due = on_look;
    access_grant(request, &body->grant);
    look_later(body);
    announce_heartbeat(body, &body->rest);
    append_return_time(&body->rest);
    begin_answer(&response);
    response.source = &body->source;
    metrics_stream(request->thread->metrics, 1);
    request_respond(request, &response);
}

void live_body_respond_later(struct request *request)
{
    struct response response;

    begin_answer(&response);
    append_return_time(&response.body);
    request_respond(request, &response);
}

bool live_body_last_id(const struct request *request, uint64_t *id)
{
    struct slice text;

    if ((!request_header(request, "last-event-id", &text) || text.size == 0) &&
        (!request_parameter(request, LIVE_BODY_LAST_ID, &text) || text.size == 0)) {
        return false;
    }
    if (!decimal_parse(text, id)) {
        *id = UINT64_MAX;
    }
    return true;
}
