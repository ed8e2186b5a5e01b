#include "daemon/dev_sockets.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/core/check.h"

static enum status reserve(const char *text, struct dev_port *port, struct sockaddr_storage *bound,
                           struct error *error)
{
    const int on = 1;
    socklen_t size = sizeof *bound;
    struct address address;

    if (address_parse(slice_of_string(text), ADDRESS_LISTEN, 0, &address, error) != STATUS_OK ||
        address_resolve_blocking(&address, bound, error) != STATUS_OK) {
        return error->status;
    }
    port->fd = socket(bound->ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (port->fd < 0 || setsockopt(port->fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
        bind(port->fd, (struct sockaddr *)bound, size) != 0 ||
        getsockname(port->fd, (struct sockaddr *)bound, &size) != 0) {
        return error_set(error, STATUS_IO, "could not listen on %s: %s", text, strerror(errno));
    }
    address_format_socket((struct sockaddr *)bound, port->address);
    return STATUS_OK;
}

static enum status reserve_api(const char *text, struct dev_sockets *sockets, struct error *error)
{
    struct sockaddr_storage bound = {0};
    struct address address;
    enum status status = reserve(text, &sockets->api, &bound, error);

    if (status != STATUS_OK) {
        return status;
    }
    status =
        address_parse(slice_of_string(sockets->api.address), ADDRESS_LISTEN, 0, &address, error);
    if (status != STATUS_OK) {
        return status;
    }
    if (address_is_any(&address)) {
        (void)snprintf(address.host, sizeof address.host, "%s", /* Cannot be truncated. */
                       bound.ss_family == AF_INET6 ? "::1" : "127.0.0.1");
    }
    address_format_url(&address, sockets->url);
    return STATUS_OK;
}

static enum status reserve_peer(const char *text, struct dev_sockets *sockets, struct error *error)
{
    struct sockaddr_storage bound = {0};
    enum status status = reserve(text, &sockets->peer, &bound, error);

    if (status == STATUS_OK && !address_is_loopback((struct sockaddr *)&bound)) {
        return error_set(error, STATUS_INVALID, "--dev requires a loopback --peer-address");
    }
    return status;
}

/* Binding without a name makes the kernel choose an abstract one (unix(7), "Autobind"). */
static enum status open_notify(struct dev_sockets *sockets, struct error *error)
{
    struct sockaddr *address = (struct sockaddr *)&sockets->notify;
    socklen_t size = sizeof sockets->notify;

    sockets->notify.sun_family = AF_UNIX;
    sockets->notify_fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (sockets->notify_fd < 0 || bind(sockets->notify_fd, address, sizeof(sa_family_t)) != 0 ||
        getsockname(sockets->notify_fd, address, &size) != 0) {
        return error_set(error, STATUS_IO, "could not create a local socket: %s", strerror(errno));
    }
    sockets->notify.sun_path[0] = '@';
    return STATUS_OK;
}

enum status dev_sockets_open(const struct options *options, struct dev_sockets *sockets,
                             struct error *error)
{
    struct dev_sockets opened = {.api.fd = -1, .peer.fd = -1, .notify_fd = -1};

    CHECK(error != NULL);
    if (reserve_api(options->api_address, &opened, error) != STATUS_OK ||
        reserve_peer(options->peer_address, &opened, error) != STATUS_OK ||
        open_notify(&opened, error) != STATUS_OK) {
        dev_sockets_close(&opened);
        return error->status;
    }
    *sockets = opened;
    return STATUS_OK;
}

void dev_sockets_close(struct dev_sockets *sockets)
{
    const int fds[] = {sockets->api.fd, sockets->peer.fd, sockets->notify_fd};

    for (size_t i = 0; i < sizeof fds / sizeof fds[0]; i++) {
        if (fds[i] >= 0) {
            (void)close(fds[i]); /* Nothing was written. */
        }
    }
}
