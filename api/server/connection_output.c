/* The output of a connection.
 *
 * 1. connection_answer() appends a response to the connection's buffer, c->out.
 * 2. connections_flush() passes c->out to the socket at the end of the loop iteration.
 * 3. If the body comes from a body_source, its next piece is read once the previous one was sent.
 *    Except at shutdown, such bodies share BODIES_NS per iteration, to avoid delaying requests. */
#include "api/access/cors.h"
#include "api/metrics/metrics.h"
#include "api/server/connection_private.h"
#include "base/core/check.h"

/* Maximum size of one piece of a body of unknown length. It leaves room for the chunked
 * encoding's framing within LIMIT_OPEN_BODY_BYTES. */
#define OPEN_PIECE_BYTES (LIMIT_OPEN_BODY_BYTES - 64)
#define HEAD_BYTES       512u /* Room for the status line and the standard header fields. */
#define BODIES_NS        1000000u

void connection_flush_soon(struct connection *c)
{
    if (!c->is_dirty) {
        c->is_dirty = true;
        queue_push(c->state == STREAMING && c->out.size == 0 ? &c->all->bodies : &c->all->dirty,
                   &c->dirty);
    }
}

/* --- Response bodies that are read from a body_source --- */

/* Append the body's next piece to c->out, as a chunk if the response uses chunked encoding. */
static enum body_progress read_piece(struct connection *c)
{
    struct body_source *source = c->source;
    bool is_open = connection_has_open_body(c);
    bool is_chunked = is_open && !c->http.is_old;
    uint64_t left = source->size - c->streamed_bytes;
    size_t size = is_open ? OPEN_PIECE_BYTES : LIMIT_STREAM_BYTES;
    size_t begun = is_chunked ? response_begin_chunk(&c->out) : 0;
    size_t before = c->out.size;
    enum body_progress progress;

    size = left < size ? (size_t)left : size;
    progress = source->read(source, size, &c->out);
    CHECK(c->out.size - before <= size);
    CHECK(c->out.size > before || progress != BODY_MORE);
    c->streamed_bytes += c->out.size - before;
    if (is_chunked) {
        response_end_chunk(&c->out, begun);
    }
    if (is_chunked && progress == BODY_END) {
        response_end_chunks(&c->out);
    }
    return progress == BODY_END && !is_open && c->streamed_bytes < source->size ? BODY_FAILED
                                                                                : progress;
}

static void read_source(struct connection *c)
{
    switch (read_piece(c)) {
    case BODY_MORE:
        break;
    case BODY_LATER:
        connection_move(c, WAITING);
        break;
    case BODY_END:
        connection_close_source(c);
        connection_go_on(c);
        break;
    case BODY_FAILED:
        connection_close(c); /* The client can detect that the body is truncated. */
        break;
    }
}

static void on_resume(struct body_source *source)
{
    struct connection *c = source->reader;

    if (c->state == WAITING) {
        connection_move(c, STREAMING);
        connection_flush_soon(c);
    }
}

void connection_close_source(struct connection *c)
{
    if (c->source != NULL) {
        c->source->close(c->source);
        c->source = NULL;
    }
}

static void take_source(struct connection *c, struct response *response)
{
    c->source = response->source;
    response->source = NULL;
    c->source->reader = c;
    c->source->on_resume = on_resume;
    c->streamed_bytes = 0;
    connection_move(c, STREAMING);
    if (connection_has_open_body(c)) {
        /* Without this, the kernel buffers megabytes for a client that does not read, and
         * retransmits for 15 minutes to one that has vanished. */
        client_socket_limit(&c->socket, LIMIT_OPEN_BODY_BYTES, c->all->times.write_ms);
    }
}

/* --- Responses --- */

static size_t size_if_large(const struct buffer *buffer)
{
    return buffer->capacity > LIMIT_UNSENT_BYTES ? buffer->capacity : 0;
}

void connection_count_answers(struct connection *c)
{
    size_t large = size_if_large(&c->out) + size_if_large(client_socket_sending(&c->socket));

    if (large != c->answer_bytes) {
        /* If the size has shrunk, the unsigned difference wraps around, and adding it subtracts. */
        (void)atomic_fetch_add_explicit(&c->all->shared->answer_bytes, large - c->answer_bytes,
                                        memory_order_relaxed);
        c->answer_bytes = large;
    }
}

/* Returns false if @response would exceed the memory limit for all large responses, or if the
 * allocation fails. */
static bool make_room_for(struct connection *c, const struct response *response)
{
    const struct connections_shared *shared = c->all->shared;
    size_t size = response->body.size;

    if (atomic_load_explicit(&shared->answer_bytes, memory_order_relaxed) + size >
        shared->max_answer_bytes) {
        return false;
    }
    return c->request.method == METHOD_HEAD ||
           buffer_try_reserve(&c->out, HEAD_BYTES + response->headers.size + size);
}

/* Replace a large response to a read with an "overloaded" error if there is no room for it.
 * Otherwise, clients that read such responses slowly could exhaust the memory. */
void connection_limit_answer(struct connection *c, struct response *response)
{
    if (!response->is_of_read || response->body.size <= LIMIT_UNSENT_BYTES ||
        make_room_for(c, response)) {
        return;
    }
    response_close(response);
    *response = (struct response){0};
    problem_begin(response, PROBLEM_OVERLOADED,
                  "this node is sending too many large responses at the moment");
    problem_end(response);
}

void connection_answer(struct connection *c, struct response *response)
{
    struct response_form form = {
        .without_body = c->request.method == METHOD_HEAD,
        .is_old = c->http.is_old,
        .date = response_date(&c->all->date),
        .request_id = c->request.id,
    };

    if (form.is_old && response->source != NULL && response->source->size == BODY_SIZE_UNKNOWN) {
        c->keep_alive = false; /* In HTTP/1.0, only closing the connection ends such a body. */
    }
    form.keep_alive = c->keep_alive;
    cors_answer(&c->all->shared->origins, &c->request, response);
    response_write(response, &form, &c->out);
    connection_count_answers(c);
    connection_flush_soon(c);
    if (response->source != NULL && !form.without_body) {
        take_source(c, response);
    }
}

/* --- Sending --- */

/* Called when the kernel has accepted all pending output. */
static void after_sending(struct connection *c)
{
    recorder_sent(&c->all->recorder, &c->unsent_record, connection_now_ms(c));
    if (c->state == STREAMING) {
        connection_flush_soon(c);
    } else if (c->state == ENDING) {
        connection_shut(c);
    } else {
        connection_process(c);
    }
}

void connection_on_sent(struct client_socket *socket, int result)
{
    struct connection *c = CONTAINER_OF(socket, struct connection, socket);

    c->is_writing = false;
    connection_count_answers(c);
    if (result != 0) {
        connection_close(c);
    } else if (c->out.size > 0) {
        connection_flush_soon(c);
    } else {
        after_sending(c);
    }
}

/* While a streamed body has more pieces ready, each send completes asynchronously, so that a fast
 * client cannot keep the other connections waiting. */
static void send_out(struct connection *c)
{
    bool goes_on = c->state == STREAMING && c->streamed_bytes > 0;

    metrics_bytes_sent(c->all->thread->metrics, c->out.size);
    switch (client_socket_send(&c->socket, &c->out, goes_on)) {
    case STATUS_OK:
        connection_count_answers(c);
        after_sending(c);
        break;
    case STATUS_BUSY:
        connection_count_answers(c);
        c->is_writing = true;
        c->progress_ms = connection_now_ms(c);
        c->unsent_then = client_socket_unsent(&c->socket);
        break;
    default:
        connection_close(c);
        break;
    }
}

static void flush(struct connection *c)
{
    if (c->is_writing) {
        return; /* connection_on_sent() continues when the pending send completes. */
    }
    if (c->state == STREAMING && c->out.size == 0) {
        read_source(c);
        if (c->out.size == 0) {
            after_sending(c); /* There was nothing to send. */
        }
    }
    if (c->state != CLOSED && c->out.size > 0) {
        send_out(c);
    }
    if (c->state == WAITING && c->out.size == 0) {
        buffer_close(&c->out); /* Thousands of idle streams must not each hold a buffer. */
    }
    connection_check(c);
}

/* Returns the next connection to flush, or NULL. Connections with a response come first. Those
 * with a streamed body follow, until the deadline *@end_ns, which is set when the first is
 * returned. */
static struct link *next_to_flush(struct connections *connections, uint64_t *end_ns)
{
    struct link *link = queue_pop(&connections->dirty);
    uint64_t now_ns;

    if (link != NULL || queue_is_empty(&connections->bodies)) {
        return link;
    }
    now_ns = uv_hrtime();
    *end_ns = *end_ns == 0 ? now_ns + BODIES_NS : *end_ns;
    /* At shutdown, ending all bodies is the priority, so the time limit does not apply. */
    return now_ns < *end_ns || connections->thread->is_draining ? queue_pop(&connections->bodies)
                                                                : NULL;
}

static void on_busy(uv_idle_t *busy)
{
    (void)busy;
}

void connections_flush(struct connections *connections)
{
    struct link *link;
    uint64_t end_ns = 0;

    while ((link = next_to_flush(connections, &end_ns)) != NULL) {
        struct connection *c = CONTAINER_OF(link, struct connection, dirty);

        c->is_dirty = false;
        flush(c);
    }
    /* Neither call can fail. */
    if (queue_is_empty(&connections->bodies)) {
        (void)uv_idle_stop(&connections->busy);
    } else {
        (void)uv_idle_start(&connections->busy, on_busy);
    }
}
