/* A benchmark connection that reconnects whenever it breaks. Responses arrive in request order.
 *
 *   DOWN --timer--> CONNECTING --on_connected--> OPEN <--timer--> PAUSED
 *     ^                 |                          |                |
 *     +--on_closed-- BREAKING <--------------------+----------------+
 *
 * Use only from the event loop's thread. */
#ifndef HOLDFAST_TOOLS_BENCH_CONNECTION_H
#define HOLDFAST_TOOLS_BENCH_CONNECTION_H

#include <llhttp.h>
#include <uv.h>

#include "base/core/buffer.h"
#include "base/core/error.h"
#include "base/core/queue.h"
#include "tools/client/endpoint.h"

#define BENCH_READ_BYTES (64u << 10)
/* Most TLS handshakes to start per loop iteration. Each takes milliseconds of CPU time. If hundreds
 * started at once, a busy machine could not finish them in the 10 s that a node allows for each. */
#define BENCH_HANDSHAKES_PER_TURN 8u

struct bench_connection;

enum bench_breach {
    BENCH_NOT_CONNECTED, /* Connecting failed. */
    BENCH_LOST,          /* An open connection broke. */
    BENCH_BAD_ANSWER,    /* The server sent an invalid or unsolicited response. */
};

/* State shared by all connections of a run. */
struct bench_connections {
    uv_loop_t *loop;
    bool with_bodies; /* If false, on_answer() receives empty bodies. */
    /* Called when the connection may be ready for more requests: after connecting, receiving
     * responses, completing a pending write, or ending a pause. */
    void (*on_ready)(struct bench_connection *connection);
    /* Called for each response; must return false if no request was pending. @body is valid only
     * during the call. */
    bool (*on_answer)(struct bench_connection *connection, unsigned status, struct slice body);
    /* Called when the connection fails. Pending requests will never be answered. */
    void (*on_broken)(struct bench_connection *connection, enum bench_breach breach);
    char why[ERROR_MAX_TEXT]; /* The last TLS handshake error; "" if there was none. */
    /* Private. */
    struct tls_trust *trust; /* NULL if no endpoint uses TLS. */
    /* Connections waiting to start their TLS handshake. The timer of the first one starts the
     * next BENCH_HANDSHAKES_PER_TURN handshakes. */
    struct queue waiting;
    struct buffer plain;
    struct buffer wire;
    llhttp_settings_t settings;
    uint8_t input[BENCH_READ_BYTES];
};

struct bench_connection {
    struct bench_connections *all;
    /* Private. */
    enum {
        BENCH_DOWN,
        BENCH_CONNECTING,
        BENCH_OPEN,
        BENCH_PAUSED,
        BENCH_BREAKING,
        BENCH_CLOSED
    } state;
    bool is_writing; /* A uv_write() of the rest of @out is pending. */
    bool is_waiting; /* True while queued in all->waiting. */
    struct link link;
    const struct sockaddr *address;
    const struct address *endpoint;
    struct tls *tls; /* NULL for plain HTTP. */
    uv_tcp_t tcp;
    uv_connect_t connect;
    uv_write_t write;
    uv_timer_t timer;
    llhttp_t parser;
    struct buffer out; /* Request bytes not yet written to the socket. */
    struct buffer body;
    uint64_t read_bytes; /* Bytes received since the last send or connect. */
};

/* Set the callbacks and with_bodies in @all before calling this. */
void bench_connections_init(struct bench_connections *all);
/* Load the trusted certificates if any of @endpoints uses https://. Returns STATUS_INVALID if
 * they cannot be loaded. */
MUST_USE enum status bench_connections_trust(struct bench_connections *all,
                                             const struct endpoints *endpoints,
                                             struct error *error);
/* Like bench_connections_trust(), and also resolve each endpoint into @addresses. */
MUST_USE enum status bench_connections_prepare(struct bench_connections *all,
                                               const struct endpoints *endpoints,
                                               struct sockaddr_storage addresses[ENDPOINTS_MAX],
                                               struct error *error);
void bench_connections_free(struct bench_connections *all);

/* Start connecting to @address, the resolved address of @endpoint. @connection must be zeroed;
 * the other arguments are borrowed. */
void bench_connection_open(struct bench_connection *connection, struct bench_connections *all,
                           const struct sockaddr *address, const struct address *endpoint);

/* If this returns false, wait for on_ready() before appending requests to connection->out. */
bool bench_connection_is_ready(const struct bench_connection *connection);

/* Send the contents of connection->out. Returns false if the attempt broke the connection. */
bool bench_connection_send(struct bench_connection *connection);

/* Back off: stop sending briefly after the server has rejected a request. */
void bench_connection_pause(struct bench_connection *connection);

/* Append the connection's state and socket queue sizes, which show on which side a request or
 * response is stuck. */
void bench_connection_describe(const struct bench_connection *connection, struct buffer *text);

/* No callbacks run after this, with one exception: if on_answer() closes the connection, it is
 * still called for further responses from the same read. Call bench_connection_free() after the
 * loop has ended. */
void bench_connection_close(struct bench_connection *connection);
void bench_connection_free(struct bench_connection *connection);

#endif
