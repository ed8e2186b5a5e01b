/* The connections of one api thread: bytes in, requests to the router, answers out, in order.
 *
 * A connection works on one request at a time. What a client sends ahead is kept, up to a limit,
 * and what it does not read is kept, up to a limit; beyond either, nothing more is read from it.
 * Answers of one loop turn leave together: the thread calls connections_flush() at the end of each
 * turn. */
#ifndef HOLDFAST_API_CONNECTION_H
#define HOLDFAST_API_CONNECTION_H

#include <stdatomic.h>

#include "api/activity/recorder.h"
#include "api/server/client_socket.h"
#include "api/thread/context.h"
#include "api/http/response.h"
#include "api/dispatch/router.h"
#include "base/os/log.h"
#include "base/core/queue.h"

/* How long a client may take, in milliseconds. */
struct connection_times {
    unsigned idle_ms;       /* Between two requests; then the connection is closed. */
    unsigned spare_ms;      /* The same, where a new client would find no room otherwise. */
    unsigned head_ms;       /* From a request's first byte to the end of its head; then 408. */
    unsigned body_grace_ms; /* After which a body must have come with body_rate; else 408. */
    unsigned body_rate;     /* Bytes per second. */
    unsigned write_ms;      /* In which it reads nothing of an answer; then it is cut off. */
    unsigned linger_ms;     /* After the last answer, for it to be read. */
};

#define CONNECTION_TIMES_DEFAULT                                                                   \
    ((struct connection_times){.idle_ms = 3660000,                                                 \
                               .spare_ms = 1000,                                                   \
                               .head_ms = 10000,                                                   \
                               .body_grace_ms = 10000,                                             \
                               .body_rate = 4096,                                                  \
                               .write_ms = 30000,                                                  \
                               .linger_ms = 2000})

/* What the connections of all threads share. */
struct connections_shared {
    unsigned max_open;
    /* The system gives out the lowest descriptor that is free. So a connection that gets this one
     * or a higher one leaves less than the node itself may need. */
    unsigned max_descriptor;
    size_t max_body_bytes;
    size_t max_answer_bytes;
    atomic_uint open;
    atomic_size_t large_bytes;  /* Memory of buffers above LIMIT_AHEAD_BYTES. */
    atomic_size_t answer_bytes; /* Of answers above LIMIT_UNSENT_BYTES that are being sent. */
    struct buffer origins;      /* Of pages that may read: see cors.h. */
    struct buffer proxies;      /* See proxies.h. */
};

struct connections {
    struct api_thread *thread;
    struct connections_shared *shared;
    const struct route *routes;
    bool local_only; /* Serve local routes only. */
    struct connection_times times;
    uint64_t requests; /* Begun so far. */
    struct client_sockets sockets; /* With the certificates. */
    struct recorder recorder;
    /* Private. */
    struct queue all;
    struct queue dirty;  /* Those with answers to send. */
    struct queue bodies; /* Those of whose bodies the next piece is due. */
    struct queue unused; /* Those that have not sent anything yet, the oldest first. */
    struct queue idle;   /* Those between two requests, the longest so first. */
    unsigned count;
    uv_timer_t sweep;
    uv_idle_t busy; /* Keeps the loop from waiting while bodies are due. */
    struct log_limit log_limit;
    struct log_limit audit_limit; /* Of refusals; how many were held back is told. */
    uint64_t full_told_ms; /* When a line of the log last said that there is no room; 0: never. */
    struct response_date date;
    uint8_t discarded[16384]; /* What is read and thrown away goes here. */
};

/* On the loop's thread. The fields that are not private were set by the caller. */
void connections_start(struct connections *connections);

/* A client connected: @fd, which belongs to the connections now. */
void connections_accept(struct connections *connections, int fd);

/* Send what was answered since the last call, and go on with bodies for a moment. */
void connections_flush(struct connections *connections);

/* Close those that wait for a request; the others when their current one is answered. Bodies that
 * wait for more are read once more (body_source.h). */
void connections_drain(struct connections *connections);

/* Close all. Requests that are being worked on are gone, and still have to be answered. */
void connections_cut(struct connections *connections);

/* Those that are open, or whose request is still being worked on. */
static inline unsigned connections_count(const struct connections *connections)
{
    return connections->count;
}

/* Stop the timer; no connection may be left. Its handle closes with the loop's next turn. */
void connections_stop(struct connections *connections);

#endif
