/* Forwards TCP connections on loopback with a line's delay and bandwidth.
 *
 * This needs no privileges, but the kernel acknowledges data immediately: there is no slow start,
 * loss or TCP timeout, and a dead target still appears to listen. One thread. */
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
    struct line *forward; /* Both are borrowed. */
    struct line *back;
};

/* A socket, and what was read from it. Ends i and i ^ 1 form one connection. */
struct proxy_end {
    struct line *line; /* NULL: unused. */
    int fd;
    bool has_ended;
    struct queue pieces; /* An empty piece is the end of the stream. */
    size_t queued_bytes;
    size_t sent_bytes; /* Of the first piece. */
};

/* Starts zeroed. */
struct proxy {
    /* Private. */
    unsigned n_listeners;
    int listeners[PROXY_LISTENERS];
    struct proxy_route routes[PROXY_LISTENERS];
    unsigned n_ends; /* Later ones were never used. */
    struct proxy_end ends[PROXY_ENDS];
};

/* Copies @route. STATUS_BUSY: there are too many. STATUS_IO. */
MUST_USE enum status proxy_add(struct proxy *proxy, const struct proxy_route *route,
                               struct error *error);

/* Deliver the data that is due, and lower *@wake_ns to the time of the next. Returns how many
 * entries of @polled it has filled. */
unsigned proxy_deliver(struct proxy *proxy, struct pollfd polled[PROXY_POLLED], uint64_t now_ns,
                       uint64_t *wake_ns);

/* Read from the sockets that poll() has marked, and accept connections. */
void proxy_receive(struct proxy *proxy, const struct pollfd polled[PROXY_POLLED], uint64_t now_ns);

#endif
