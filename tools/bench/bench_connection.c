#include "tools/bench/bench_connection.h"

#include <inttypes.h>
#include <linux/sockios.h>
#include <stdio.h>
#include <sys/ioctl.h>

#include "base/core/check.h"
#include "base/net/tls.h"

#define RECONNECT_MS 50
#define PAUSE_MS     20

static void start(struct bench_connection *connection);
static void stop_waiting(struct bench_connection *connection);

static struct bench_connection *connection_of(const llhttp_t *parser)
{
    return parser->data;
}

static bool is_up(const struct bench_connection *connection)
{
    return connection->state == BENCH_OPEN || connection->state == BENCH_PAUSED;
}

/* --- Failure, reconnection and closing --- */

static void on_timer(uv_timer_t *timer)
{
    struct bench_connection *connection = timer->data;

    if (connection->state == BENCH_DOWN) {
        start(connection);
    } else if (connection->state == BENCH_PAUSED) {
        connection->state = BENCH_OPEN;
        connection->all->on_ready(connection);
    }
}

static void on_closed(uv_handle_t *handle)
{
    struct bench_connection *connection = handle->data;

    if (connection->state == BENCH_BREAKING) {
        connection->state = BENCH_DOWN;
        CHECK(uv_timer_start(&connection->timer, on_timer, RECONNECT_MS, 0) == 0);
    }
}

static void on_timer_closed(uv_handle_t *handle)
{
    (void)handle; /* Nothing to do: all memory is freed after the loop has ended. */
}

static void break_off(struct bench_connection *connection, enum bench_breach breach)
{
    connection->state = BENCH_BREAKING;
    connection->is_writing = false;
    buffer_clear(&connection->out);
    tls_close(connection->tls);
    connection->tls = NULL;
    (void)uv_timer_stop(&connection->timer); /* Cannot fail. */
    uv_close((uv_handle_t *)&connection->tcp, on_closed);
    connection->all->on_broken(connection, breach);
}

void bench_connection_close(struct bench_connection *connection)
{
    bool has_socket = connection->state == BENCH_CONNECTING || is_up(connection);

    if (connection->state == BENCH_CLOSED) {
        return;
    }
    connection->state = BENCH_CLOSED;
    if (connection->is_waiting) {
        stop_waiting(connection);
    }
    uv_close((uv_handle_t *)&connection->timer, on_timer_closed);
    if (has_socket) {
        uv_close((uv_handle_t *)&connection->tcp, on_closed);
    }
}

void bench_connection_free(struct bench_connection *connection)
{
    buffer_close(&connection->out);
    buffer_close(&connection->body);
    tls_close(connection->tls);
}

/* --- Receiving responses --- */

static int on_body(llhttp_t *parser, const char *piece, size_t size)
{
    buffer_append(&connection_of(parser)->body, piece, size);
    return 0;
}

static int on_answer(llhttp_t *parser)
{
    struct bench_connection *connection = connection_of(parser);
    bool was_asked = connection->all->on_answer(connection, (unsigned)parser->status_code,
                                                buffer_slice(&connection->body));

    buffer_clear(&connection->body);
    return was_asked ? 0 : HPE_USER;
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    struct bench_connection *connection = handle->data;

    (void)suggested;
    *buf = uv_buf_init((char *)connection->all->input, BENCH_READ_BYTES);
}

static void take_answers(struct bench_connection *connection, const void *bytes, size_t size)
{
    bool is_good = llhttp_execute(&connection->parser, bytes, size) == HPE_OK;

    if (!is_up(connection)) {
        return; /* A response callback ended the run and closed the connection. */
    }
    if (!is_good) {
        break_off(connection, BENCH_BAD_ANSWER);
    } else {
        connection->all->on_ready(connection);
    }
}

static void begin_requests(struct bench_connection *connection);

/* Decrypt @received into all->plain, and send any bytes that TLS produces in reply. Returns
 * false if this broke the connection. */
static bool open_sealed(struct bench_connection *connection, struct slice received)
{
    struct bench_connections *all = connection->all;
    struct error error;
    enum status status;
    uv_buf_t buf;

    buffer_clear(&all->plain);
    buffer_clear(&all->wire);
    status = tls_take(connection->tls, received, &all->plain, &all->wire, &error);
    buf = uv_buf_init((char *)all->wire.data, (unsigned)all->wire.size);
    if (buf.len > 0 && uv_try_write((uv_stream_t *)&connection->tcp, &buf, 1) != (int)buf.len) {
        /* The socket cannot take even a few bytes of TLS output, so treat the connection as
         * broken. */
        status = STATUS_IO;
    } else if (status == STATUS_PERMISSION) {
        (void)snprintf(all->why, sizeof all->why, "%s", error.text); /* Cannot be truncated. */
    }
    if (status != STATUS_OK) {
        break_off(connection, is_up(connection) ? BENCH_LOST : BENCH_NOT_CONNECTED);
    }
    return status == STATUS_OK;
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct bench_connection *connection = stream->data;
    bool is_opening = connection->state == BENCH_CONNECTING;

    if (n == 0 || (!is_up(connection) && !is_opening)) {
        return;
    }
    if (n < 0) {
        break_off(connection, is_opening ? BENCH_NOT_CONNECTED : BENCH_LOST);
        return;
    }
    connection->read_bytes += (uint64_t)n;
    if (connection->tls == NULL) {
        take_answers(connection, buf->base, (size_t)n);
        return;
    }
    if (!open_sealed(connection, slice_of(buf->base, (size_t)n))) {
        return;
    }
    if (is_opening && tls_is_ready(connection->tls)) {
        begin_requests(connection);
    } else if (connection->all->plain.size > 0) {
        take_answers(connection, connection->all->plain.data, connection->all->plain.size);
    }
}

/* --- Sending requests --- */

bool bench_connection_is_ready(const struct bench_connection *connection)
{
    return connection->state == BENCH_OPEN && !connection->is_writing;
}

static void on_written(uv_write_t *write, int rv)
{
    struct bench_connection *connection = write->data;

    if (rv == UV_ECANCELED || !is_up(connection)) {
        return;
    }
    connection->is_writing = false;
    buffer_clear(&connection->out);
    if (rv != 0) {
        break_off(connection, BENCH_LOST);
    } else {
        connection->all->on_ready(connection);
    }
}

/* Encrypt connection->out in place. Returns false if TLS has failed. */
static bool seal(struct bench_connection *connection)
{
    struct buffer *wire = &connection->all->wire;

    buffer_clear(wire);
    if (tls_seal(connection->tls, buffer_slice(&connection->out), wire, NULL) != STATUS_OK) {
        return false;
    }
    buffer_clear(&connection->out);
    buffer_append_slice(&connection->out, buffer_slice(wire));
    return true;
}

bool bench_connection_send(struct bench_connection *connection)
{
    uv_buf_t rest;
    int rv;

    if (connection->is_writing || connection->out.size == 0) {
        return true;
    }
    if (connection->tls != NULL && !seal(connection)) {
        break_off(connection, BENCH_LOST);
        return false;
    }
    connection->read_bytes = 0;
    rest = uv_buf_init((char *)connection->out.data, (unsigned)connection->out.size);
    rv = uv_try_write((uv_stream_t *)&connection->tcp, &rest, 1);
    if (rv == (int)connection->out.size) {
        buffer_clear(&connection->out);
        return true;
    }
    if (rv > 0) {
        rest.base += rv;
        rest.len -= (size_t)rv;
    }
    if ((rv < 0 && rv != UV_EAGAIN) ||
        uv_write(&connection->write, (uv_stream_t *)&connection->tcp, &rest, 1, on_written) != 0) {
        break_off(connection, BENCH_LOST);
        return false;
    }
    connection->is_writing = true;
    return true;
}

void bench_connection_pause(struct bench_connection *connection)
{
    if (connection->state == BENCH_OPEN) {
        connection->state = BENCH_PAUSED;
        CHECK(uv_timer_start(&connection->timer, on_timer, PAUSE_MS, 0) == 0);
    }
}

/* --- Diagnostics --- */

static const char *state_in_words(const struct bench_connection *connection)
{
    if (is_up(connection)) {
        return "open";
    }
    if (connection->state == BENCH_CONNECTING) {
        return connection->tls != NULL ? "in the TLS handshake" : "connecting";
    }
    return "closed";
}

void bench_connection_describe(const struct bench_connection *connection, struct buffer *text)
{
    struct sockaddr_storage own;
    int size = sizeof own;
    int unacknowledged;
    int unread;
    int fd;

    buffer_append_format(text, "connection %s", state_in_words(connection));
    if ((!is_up(connection) && connection->state != BENCH_CONNECTING) ||
        uv_fileno((const uv_handle_t *)&connection->tcp, &fd) != 0 ||
        uv_tcp_getsockname(&connection->tcp, (struct sockaddr *)&own, &size) != 0 ||
        ioctl(fd, SIOCOUTQ, &unacknowledged) != 0 || ioctl(fd, SIOCINQ, &unread) != 0) {
        return;
    }
    buffer_append_format(text,
                         " from port %u (bytes: %zu unsent, %d unacknowledged, %" PRIu64
                         " received, %d unread)",
                         address_port((const struct sockaddr *)&own),
                         uv_stream_get_write_queue_size((const uv_stream_t *)&connection->tcp),
                         unacknowledged, connection->read_bytes, unread);
}

/* --- Connecting --- */

static void begin_requests(struct bench_connection *connection)
{
    llhttp_init(&connection->parser, HTTP_RESPONSE, &connection->all->settings);
    connection->parser.data = connection;
    buffer_clear(&connection->body);
    connection->state = BENCH_OPEN;
    connection->all->on_ready(connection);
}

static void begin_reading(struct bench_connection *connection)
{
    CHECK(uv_read_start((uv_stream_t *)&connection->tcp, on_alloc, on_read) == 0);
}

static struct bench_connection *first_waiting(const struct bench_connections *all)
{
    struct link *link = queue_first(&all->waiting);

    return link == NULL ? NULL : CONTAINER_OF(link, struct bench_connection, link);
}

static void begin_handshakes(uv_timer_t *timer)
{
    struct bench_connection *connection = timer->data;
    struct bench_connections *all = connection->all;

    for (unsigned i = 0; i < BENCH_HANDSHAKES_PER_TURN && connection != NULL; i++) {
        stop_waiting(connection);
        begin_reading(connection);
        connection->tls = tls_connect_server(all->trust, connection->endpoint->host);
        /* Send the ClientHello. The server's reply continues the handshake in on_read(). */
        (void)open_sealed(connection, slice_of(NULL, 0));
        connection = first_waiting(all);
    }
}

static void stop_waiting(struct bench_connection *connection)
{
    struct bench_connection *next;

    connection->is_waiting = false;
    queue_remove(&connection->link);
    (void)uv_timer_stop(&connection->timer); /* Cannot fail. */
    next = first_waiting(connection->all);
    /* Use a delay of 1 ms: with 0, libuv would run the timer in this same loop iteration. */
    if (next != NULL) {
        CHECK(uv_timer_start(&next->timer, begin_handshakes, 1, 0) == 0);
    }
}

static void wait_for_handshake(struct bench_connection *connection)
{
    if (queue_is_empty(&connection->all->waiting)) {
        CHECK(uv_timer_start(&connection->timer, begin_handshakes, 0, 0) == 0);
    }
    connection->is_waiting = true;
    queue_push(&connection->all->waiting, &connection->link);
}

static void on_connected(uv_connect_t *connect, int rv)
{
    struct bench_connection *connection = connect->data;

    if (rv == UV_ECANCELED || connection->state != BENCH_CONNECTING) {
        return;
    }
    if (rv != 0) {
        break_off(connection, BENCH_NOT_CONNECTED);
        return;
    }
    (void)uv_tcp_nodelay(&connection->tcp, 1); /* A failure only costs latency. */
    if (connection->endpoint->scheme == ADDRESS_HTTPS) {
        wait_for_handshake(connection);
        return;
    }
    begin_reading(connection);
    begin_requests(connection);
}

static void start(struct bench_connection *connection)
{
    connection->state = BENCH_CONNECTING;
    connection->read_bytes = 0;
    CHECK(uv_tcp_init(connection->all->loop, &connection->tcp) == 0);
    connection->tcp.data = connection;
    connection->connect.data = connection;
    connection->write.data = connection;
    if (uv_tcp_connect(&connection->connect, &connection->tcp, connection->address, on_connected) !=
        0) {
        break_off(connection, BENCH_NOT_CONNECTED);
    }
}

void bench_connections_init(struct bench_connections *all)
{
    queue_init(&all->waiting);
    llhttp_settings_init(&all->settings);
    all->settings.on_message_complete = on_answer;
    if (all->with_bodies) {
        all->settings.on_body = on_body;
    }
}

enum status bench_connections_trust(struct bench_connections *all,
                                    const struct endpoints *endpoints, struct error *error)
{
    for (size_t i = 0; i < endpoints->count; i++) {
        if (endpoints->list[i].scheme == ADDRESS_HTTPS) {
            return tls_trust_open(endpoints->ca_file, &all->trust, error);
        }
    }
    return STATUS_OK;
}

enum status bench_connections_prepare(struct bench_connections *all,
                                      const struct endpoints *endpoints,
                                      struct sockaddr_storage addresses[ENDPOINTS_MAX],
                                      struct error *error)
{
    enum status status = bench_connections_trust(all, endpoints, error);

    for (size_t i = 0; i < endpoints->count && status == STATUS_OK; i++) {
        status = address_resolve_blocking(&endpoints->list[i], &addresses[i], error);
    }
    return status;
}

void bench_connections_free(struct bench_connections *all)
{
    tls_trust_close(all->trust);
    buffer_close(&all->plain);
    buffer_close(&all->wire);
}

void bench_connection_open(struct bench_connection *connection, struct bench_connections *all,
                           const struct sockaddr *address, const struct address *endpoint)
{
    connection->endpoint = endpoint;
    connection->all = all;
    connection->address = address;
    CHECK(uv_timer_init(all->loop, &connection->timer) == 0);
    connection->timer.data = connection;
    start(connection);
}
