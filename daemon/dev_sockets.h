/* The sockets that the supervisor of a development node holds. One thread. */
#ifndef HOLDFAST_DAEMON_DEV_SOCKETS_H
#define HOLDFAST_DAEMON_DEV_SOCKETS_H

#include <sys/un.h>

#include "base/net/address.h"
#include "daemon/settings/options.h"

/* A socket that is bound, but does not listen. The node can bind the same port, and the kernel
 * assigns it to nobody else, even while the node restarts. */
struct dev_port {
    int fd;
    char address[LIMIT_ADDRESS_BYTES + 1];
};

struct dev_sockets {
    struct dev_port api;
    struct dev_port peer;
    char url[ADDRESS_URL_BYTES]; /* Of the API, for clients on this machine. */
    int notify_fd;               /* Becomes readable when the node listens; see supervisor.h. */
    struct sockaddr_un notify;   /* Its path is the value for NOTIFY_SOCKET. */
};

/* Reserve the addresses in @options, where port 0 stands for a free one. STATUS_INVALID: the peer
 * address is not on loopback. */
MUST_USE enum status dev_sockets_open(const struct options *options, struct dev_sockets *sockets,
                                      struct error *error);

void dev_sockets_close(struct dev_sockets *sockets);

#endif
