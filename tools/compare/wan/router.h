/* Carries IPv4 packets between TUN devices in network namespaces, so TCP behaves as it does over a
 * real distance. The last byte of a packet's destination address is the number of the destination
 * site. Requires root. Not thread-safe. */
#ifndef HOLDFAST_TOOLS_WAN_ROUTER_H
#define HOLDFAST_TOOLS_WAN_ROUTER_H

#include <poll.h>

#include "base/core/error.h"
#include "tools/compare/wan/line.h"

struct router {
    /* Private. */
    struct line (*lines)[LINE_SITES];
    int devices[LINE_SITES]; /* Each site's TUN descriptor, or -1 if it has none. */
    struct queue packets[LINE_SITES][LINE_SITES];
};

/* Borrows @lines, which are indexed by source and destination. */
void router_init(struct router *router, struct line lines[LINE_SITES][LINE_SITES]);

/* Create the device "wan" for @site in the network namespace at @path. Fails with STATUS_IO. */
MUST_USE enum status router_add(struct router *router, unsigned site, const char *path,
                                struct error *error);

/* Deliver the packets that are due, lower *@wake_ns to the next due time, and fill @polled. */
void router_deliver(struct router *router, struct pollfd polled[LINE_SITES], uint64_t now_ns,
                    uint64_t *wake_ns);

/* Read from the devices that poll() has marked. */
void router_receive(struct router *router, const struct pollfd polled[LINE_SITES], uint64_t now_ns);

#endif
