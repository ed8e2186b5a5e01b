/* Forwards TCP connections on loopback with a line's delay and bandwidth.
 *
 * This needs no privileges, but the kernel acknowledges data immediately: there is no slow start,
 * loss or TCP timeout, and a dead target still appears to listen. Not thread-safe. */
#ifndef HOLDFAST_TOOLS_WAN_PROXY_H
#define HOLDFAST_TOOLS_WAN_PROXY_H

#include <poll.h>

#include "base/core/error.h"
#include "tools/compare/wan/line.h"

#define PROXY_LISTENERS 16u
#define PROXY_ENDS      512u
#define PROXY_POLLED    (PROXY_LISTENERS + PROXY_ENDS)

struct proxy_route {
    uint16_t port;
    uint16_t target_port;
    struct line *forward; /* Both lines are borrowed. */
    struct line *back;
};

/* A socket, and the data read from it that awaits delivery. Ends i and i ^ 1 form a connection. */
struct proxy_end {
    struct line *line; /* NULL if this slot is unused. */
    int fd;
    bool has_ended;
    struct queue pieces; /* An empty piece is the end of the stream. */
    size_t queued_bytes;
    size_t sent_bytes; /* Bytes of the first piece that were already sent. */
};

/* Zero-initialize before use. */
struct proxy {
    /* Private. */
    unsigned n_listeners;
    int listeners[PROXY_LISTENERS];
    struct proxy_route routes[PROXY_LISTENERS];
    unsigned n_ends; /* Slots of "ends" from this index on were never used. */
    struct proxy_end ends[PROXY_ENDS];
};

/* Listen on the port of @route, which is copied. Returns STATUS_BUSY if there are too many
 * listeners, or STATUS_IO if listening fails. */
MUST_USE enum status proxy_add(struct proxy *proxy, const struct proxy_route *route,
                               struct error *error);

/* Deliver the data that is due, and lower *@wake_ns to the next due time. Returns the number of
 * entries of @polled that were filled. */
unsigned proxy_deliver(struct proxy *proxy, struct pollfd polled[PROXY_POLLED], uint64_t now_ns,
                       uint64_t *wake_ns);

/* Read from the sockets that poll() has marked, and accept connections. */
void proxy_receive(struct proxy *proxy, const struct pollfd polled[PROXY_POLLED], uint64_t now_ns);

#endif
