/* A load generator for etcd that works like holdfast-bench, for tools/bench-compare. Each client
 * sends its next request as soon as it has a response. Keys are chosen from a million at random.
 *
 * usage: bench-etcd PORT,... put|get|stale-get CLIENTS SECONDS [WARMUP_SECONDS VALUE_BYTES]
 *
 * By default there is no warm-up, and values have 256 bytes.
 *
 * The ports are on loopback. Prints the requests per second, and the median and the 99th percentile
 * of their latency in milliseconds. etcd speaks gRPC: a request is an HTTP/2 stream with one
 * Protocol Buffers message in each direction. */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <nghttp2/nghttp2.h>

#include "base/core/buffer.h"
#include "base/core/memory.h"
#include "base/os/clock.h"
#include "tools/bench/histogram.h"

#define KEYS             1000000u
#define KEY_BYTES        11
#define MOST_VALUE_BYTES (1u << 20)
#define MOST_PORTS       7u
#define MOST_CLIENTS     100000u
#define MOST_CONNECTIONS 100u /* More clients share connections, as in etcd's own benchmark. */
#define READ_BYTES       65536u
#define EVENTS           64
#define LIMIT_MS         10000

struct connection {
    int fd;
    nghttp2_session *session;
    struct buffer unsent;
};

struct client {
    struct connection *connection;
    struct buffer message;
    size_t n_sent;
    uint64_t began_ns;
};

static const char *operation;
static char filler[MOST_VALUE_BYTES];
static size_t value_bytes;
static uint64_t measure_ns;
static uint64_t end_ns;
static struct histogram times;

static _Noreturn void stop(const char *what)
{
    (void)fprintf(stderr, "bench-etcd: %s\n", what);
    exit(EXIT_FAILURE);
}

/* --- Messages --- */

static void put_field(struct buffer *message, unsigned number, const char *bytes, size_t size)
{
    size_t length = size;

    buffer_append_byte(message, (uint8_t)(number << 3 | 2)); /* Wire type 2: length-delimited. */
    for (; length >= 128; length >>= 7) {
        buffer_append_byte(message, (uint8_t)(length | 128));
    }
    buffer_append_byte(message, (uint8_t)length);
    buffer_append(message, bytes, size);
}

/* Encode a gRPC request for a random key. PutRequest has the fields 1 (key) and 2 (value).
 * RangeRequest has 1 (key) and 7 (serializable, etcd's term for a stale read). */
static void write_message(struct buffer *message)
{
    char key[KEY_BYTES + 1];
    size_t size;

    buffer_clear(message);
    /* The gRPC prefix: a "not compressed" byte, and the length, which is filled in below. */
    buffer_append(message, "\0\0\0\0", 5);
    /* Cannot be truncated. */
    (void)snprintf(key, sizeof key, "key-%07u", (unsigned)random() % KEYS);
    put_field(message, 1, key, KEY_BYTES);
    if (strcmp(operation, "put") == 0) {
        put_field(message, 2, filler, value_bytes);
    } else if (strcmp(operation, "stale-get") == 0) {
        buffer_append_byte(message, 7 << 3);
        buffer_append_byte(message, 1);
    }
    size = message->size - 5;
    message->data[2] = (uint8_t)(size >> 16);
    message->data[3] = (uint8_t)(size >> 8);
    message->data[4] = (uint8_t)size;
}

static ssize_t on_body(nghttp2_session *session, int32_t stream, uint8_t *place, size_t room,
                       uint32_t *flags, nghttp2_data_source *source, void *data)
{
    struct client *client = source->ptr;
    size_t left = client->message.size - client->n_sent;
    size_t n = left < room ? left : room;

    (void)session;
    (void)stream;
    (void)data;
    memcpy(place, client->message.data + client->n_sent, n);
    client->n_sent += n;
    if (n == left) {
        *flags |= NGHTTP2_DATA_FLAG_EOF;
    }
    return (ssize_t)n;
}

static nghttp2_nv header(const char *name, const char *value)
{
    return (nghttp2_nv){.name = (uint8_t *)name,
                        .value = (uint8_t *)value,
                        .namelen = strlen(name),
                        .valuelen = strlen(value)};
}

static void send_next(struct client *client)
{
    bool is_put = strcmp(operation, "put") == 0;
    const nghttp2_nv headers[] = {
        header(":method", "POST"),
        header(":scheme", "http"),
        header(":path", is_put ? "/etcdserverpb.KV/Put" : "/etcdserverpb.KV/Range"),
        header(":authority", "127.0.0.1"),
        header("te", "trailers"),
        header("content-type", "application/grpc"),
    };
    const nghttp2_data_provider body = {.source = {.ptr = client}, .read_callback = on_body};

    write_message(&client->message);
    client->n_sent = 0;
    client->began_ns = clock_ns();
    if (nghttp2_submit_request(client->connection->session, NULL, headers,
                               sizeof headers / sizeof headers[0], &body, client) < 0) {
        stop("could not create a request");
    }
}

/* --- Responses --- */

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
                     size_t name_size, const uint8_t *value, size_t value_size, uint8_t flags,
                     void *data)
{
    static const char status[] = "grpc-status";

    (void)session;
    (void)frame;
    (void)flags;
    (void)data;
    if (name_size == sizeof status - 1 && memcmp(name, status, name_size) == 0 &&
        (value_size != 1 || value[0] != '0')) {
        (void)fprintf(stderr, "bench-etcd: gRPC status %.*s\n", (int)value_size,
                      (const char *)value);
        stop("etcd rejected a request");
    }
    return 0;
}

static int on_stream_close(nghttp2_session *session, int32_t stream, uint32_t error, void *data)
{
    struct client *client = nghttp2_session_get_stream_user_data(session, stream);
    uint64_t now_ns = clock_ns();

    (void)data;
    if (error != NGHTTP2_NO_ERROR) {
        stop("etcd aborted a request");
    }
    if (now_ns >= measure_ns && now_ns < end_ns) {
        histogram_record(&times, now_ns - client->began_ns);
    }
    if (now_ns < end_ns) {
        send_next(client);
    }
    return 0;
}

/* --- Connections --- */

static void flush(struct connection *connection)
{
    struct buffer *unsent = &connection->unsent;
    struct pollfd room = {.fd = connection->fd, .events = POLLOUT};
    const uint8_t *bytes;
    ssize_t n;

    while ((n = nghttp2_session_mem_send(connection->session, &bytes)) > 0) {
        buffer_append(unsent, bytes, (size_t)n);
    }
    while (n == 0 && unsent->size > 0) {
        n = send(connection->fd, unsent->data, unsent->size, MSG_NOSIGNAL);
        if (n > 0) {
            buffer_consume(unsent, (size_t)n);
            n = 0;
        } else if (errno == EAGAIN && poll(&room, 1, LIMIT_MS) == 1) {
            n = 0;
        }
    }
    if (n != 0) {
        stop("could not send");
    }
}

static void receive(struct connection *connection)
{
    static uint8_t bytes[READ_BYTES];
    ssize_t got = recv(connection->fd, bytes, sizeof bytes, 0);

    if (got <= 0 || nghttp2_session_mem_recv(connection->session, bytes, (size_t)got) != got) {
        stop("etcd closed a connection");
    }
    flush(connection);
}

static void open_connection(struct connection *connection, uint16_t port, int poller)
{
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = connection};
    nghttp2_session_callbacks *callbacks;
    int yes = 1;

    connection->fd = socket(AF_INET, SOCK_STREAM, 0);
    if (connection->fd < 0 ||
        connect(connection->fd, (const struct sockaddr *)&address, sizeof address) != 0 ||
        setsockopt(connection->fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes) != 0 ||
        epoll_ctl(poller, EPOLL_CTL_ADD, connection->fd, &event) != 0) {
        stop(strerror(errno));
    }
    if (nghttp2_session_callbacks_new(&callbacks) != 0) {
        stop("out of memory");
    }
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
    if (nghttp2_session_client_new(&connection->session, callbacks, connection) != 0 ||
        nghttp2_submit_settings(connection->session, NGHTTP2_FLAG_NONE, NULL, 0) != 0) {
        stop("out of memory");
    }
    nghttp2_session_callbacks_del(callbacks);
}

static unsigned read_ports(char *text, uint16_t ports[MOST_PORTS])
{
    unsigned n = 0;

    for (char *port = strtok(text, ","); port != NULL; port = strtok(NULL, ",")) {
        if (n == MOST_PORTS) {
            return 0; /* main() then prints the usage. */
        }
        ports[n++] = (uint16_t)strtoul(port, NULL, 10);
    }
    return n;
}

static void run(int poller)
{
    struct epoll_event events[EVENTS];

    while (clock_ns() < end_ns) {
        int n = epoll_wait(poller, events, EVENTS, LIMIT_MS);

        if (n <= 0) {
            stop("no response within 10 s");
        }
        for (int i = 0; i < n; i++) {
            receive(events[i].data.ptr);
        }
    }
}

int main(int argc, char **argv)
{
    bool is_complete = argc == 5 || argc == 7;
    double warmup_s = argc == 7 ? strtod(argv[5], NULL) : 0;
    unsigned n_clients = is_complete ? (unsigned)strtoul(argv[3], NULL, 10) : 0;
    unsigned n_connections = n_clients < MOST_CONNECTIONS ? n_clients : MOST_CONNECTIONS;
    double seconds = is_complete ? strtod(argv[4], NULL) : 0;
    int poller = epoll_create1(EPOLL_CLOEXEC);
    uint16_t ports[MOST_PORTS];
    unsigned n_ports = is_complete ? read_ports(argv[1], ports) : 0;
    struct connection *connections;
    struct client *clients;

    value_bytes = argc == 7 ? strtoul(argv[6], NULL, 10) : 256;
    if (n_ports == 0 || n_clients == 0 || n_clients > MOST_CLIENTS || !(seconds > 0) ||
        !(warmup_s >= 0) || value_bytes > MOST_VALUE_BYTES ||
        (strcmp(argv[2], "put") != 0 && strcmp(argv[2], "get") != 0 &&
         strcmp(argv[2], "stale-get") != 0)) {
        stop("usage: bench-etcd PORT,... put|get|stale-get CLIENTS SECONDS "
             "[WARMUP_SECONDS VALUE_BYTES]");
    }
    operation = argv[2];
    connections = memory_new_zeroed(n_connections, sizeof *connections);
    clients = memory_new_zeroed(n_clients, sizeof *clients);
    memset(filler, 'x', value_bytes);
    measure_ns = clock_ns() + (uint64_t)(warmup_s * 1e9);
    end_ns = measure_ns + (uint64_t)(seconds * 1e9);
    for (unsigned i = 0; i < n_connections; i++) {
        open_connection(&connections[i], ports[i % n_ports], poller);
    }
    for (unsigned i = 0; i < n_clients; i++) {
        clients[i].connection = &connections[i % n_connections];
        send_next(&clients[i]);
    }
    for (unsigned i = 0; i < n_connections; i++) {
        flush(&connections[i]);
    }
    run(poller);
    (void)printf("%.0f %.3f %.3f\n", (double)histogram_count(&times) / seconds,
                 (double)histogram_percentile(&times, 50) / 1e6,
                 (double)histogram_percentile(&times, 99) / 1e6);
    return histogram_count(&times) > 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
