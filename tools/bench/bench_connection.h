/* A connection of the load that is made anew whenever it breaks. Answers come in the order of the
 * requests.
 *
 *   DOWN --timer--> CONNECTING --on_connected--> OPEN <--timer--> PAUSED
 *     ^                 |                          |                |
 *     +--on_closed-- BREAKING <--------------------+----------------+
 *
 * One thread, that of the loop. */
#ifndef HOLDFAST_TOOLS_BENCH_CONNECTION_H
#define HOLDFAST_TOOLS_BENCH_CONNECTION_H

#include <llhttp.h>
#include <uv.h>

#include "base/core/buffer.h"
#include "base/core/error.h"
#include "base/core/queue.h"
#include "tools/client/endpoint.h"

#define BENCH_READ_BYTES (64u << 10)
/* TLS handshakes that begin in one turn of the loop. Each needs milliseconds of CPU time, and a
 * node closes the connection after 10 s. A busy machine cannot finish hundreds in that time. */
#define BENCH_HANDSHAKES_PER_TURN 8u

struct bench_connection;

enum bench_breach {
    BENCH_NOT_CONNECTED, /* It could not be made. */
    BENCH_LOST,          /* It was open. */
    BENCH_BAD_ANSWER,    /* Something came that is no answer to a request. */
};

/* What all connections of a run share. */
struct bench_connections {
    uv_loop_t *loop;
    bool with_bodies; /* Else answers are given without theirs. */
    /* It takes requests again: it was opened, answers came, the operating system has taken what it
     * could not take at once, or a pause is over. */
    void (*on_ready)(struct bench_connection *connection);
    /* False: nobody asked for it. @body is valid until the next answer. */
    bool (*on_answer)(struct bench_connection *connection, unsigned status, struct slice body);
    /* What was not answered never will be. */
    void (*on_broken)(struct bench_connection *connection, enum bench_breach breach);
    char why[ERROR_MAX_TEXT]; /* The last one with which TLS failed; "": none. */
    /* Private. */
    struct tls_trust *trust; /* NULL: no server speaks TLS. */
    struct queue waiting; /* Connections whose handshake begins when the first one's timer fires. */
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
    bool is_writing; /* libuv holds the rest of @out. */
    bool is_waiting; /* It is in all->waiting. */
    struct link link;
    const struct sockaddr *address;
    const struct address *endpoint;
    struct tls *tls; /* NULL: it speaks HTTP alone. */
    uv_tcp_t tcp;
    uv_connect_t connect;
    uv_write_t write;
    uv_timer_t timer;
    llhttp_t parser;
    struct buffer out; /* Requests that the operating system did not take yet. */
    struct buffer body;
    uint64_t read_bytes; /* From the socket, since the last request or since it was opened. */
};

/* Set the callbacks first. */
void bench_connections_init(struct bench_connections *all);
/* If one of @endpoints is https://: read the certificates to trust. STATUS_INVALID. */
MUST_USE enum status bench_connections_trust(struct bench_connections *all,
                                             const struct endpoints *endpoints,
                                             struct error *error);
/* The same, and look up the address of each endpoint. */
MUST_USE enum status bench_connections_prepare(struct bench_connections *all,
                                               const struct endpoints *endpoints,
                                               struct sockaddr_storage addresses[ENDPOINTS_MAX],
                                               struct error *error);
void bench_connections_free(struct bench_connections *all);

/* @connection is zeroed; the others are borrowed. @address is that of @endpoint. */
void bench_connection_open(struct bench_connection *connection, struct bench_connections *all,
                           const struct sockaddr *address, const struct address *endpoint);

/* False: what is appended to connection->out has to wait for on_ready(). */
bool bench_connection_is_ready(const struct bench_connection *connection);

/* Send what was appended to connection->out. False if the connection broke by it. */
bool bench_connection_send(struct bench_connection *connection);

/* Send nothing for a while: the server refuses. */
void bench_connection_pause(struct bench_connection *connection);

/* Append its state in words, with enough to tell on which side a request or its answer is stuck. */
void bench_connection_describe(const struct bench_connection *connection, struct buffer *text);

/* No callback comes from here on. bench_connection_free() after the loop has ended. */
void bench_connection_close(struct bench_connection *connection);
void bench_connection_free(struct bench_connection *connection);

#endif
