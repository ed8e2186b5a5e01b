/* The sockets that the supervisor of a development node holds. Not thread-safe. */
#ifndef HOLDFAST_DAEMON_DEV_SOCKETS_H
#define HOLDFAST_DAEMON_DEV_SOCKETS_H

#include <sys/un.h>

#include "base/net/address.h"
#include "daemon/settings/options.h"

/* Reserves a port with a socket that is bound, but does not listen. The node can bind the same
 * port, and the kernel does not assign it to another process, even while the node restarts. */
struct dev_port {
    int fd;
    char address[LIMIT_ADDRESS_BYTES + 1];
};

struct dev_sockets {
    struct dev_port api;
    struct dev_port peer;
    char url[ADDRESS_URL_BYTES]; /* The API's URL, for clients on this machine. */
    int notify_fd;               /* Becomes readable when the node listens; see supervisor.h. */
    struct sockaddr_un notify;   /* The address of @notify_fd, for NOTIFY_SOCKET. */
};

/* Reserve the addresses in @options; port 0 selects a free port. Returns STATUS_INVALID if the
 * peer address is not a loopback address. */
MUST_USE enum status dev_sockets_open(const struct options *options, struct dev_sockets *sockets,
                                      struct error *error);

void dev_sockets_close(struct dev_sockets *sockets);

#endif
