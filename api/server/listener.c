#include "api/server/listener.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/net/address.h"
#include "base/core/check.h"
#include "base/os/log.h"

static socklen_t size_of(const struct sockaddr_storage *address)
{
    return address->ss_family == AF_INET6 ? sizeof(struct sockaddr_in6)
                                          : sizeof(struct sockaddr_in);
}

static in_port_t *port_of(struct sockaddr_storage *address)
{
    return address->ss_family == AF_INET6 ? &((struct sockaddr_in6 *)address)->sin6_port
                                          : &((struct sockaddr_in *)address)->sin_port;
}

static bool is_known(const struct listener_addresses *addresses, const struct addrinfo *info)
{
    for (unsigned i = 0; i < addresses->count; i++) {
        if (memcmp(&addresses->addresses[i], info->ai_addr, info->ai_addrlen) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_of_this_machine(const struct sockaddr_storage *address)
{
    struct sockaddr_storage any_port = *address;
    int fd = socket(address->ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool is_bound;

    if (fd < 0) {
        return false;
    }
    *port_of(&any_port) = 0;
    is_bound = bind(fd, (const struct sockaddr *)&any_port, size_of(address)) == 0;
    (void)close(fd); /* It held nothing. */
    return is_bound;
}

/* A name may stand for many machines. When the list is full, an address of this machine replaces
 * one of another. False: all in the list and the new one are of this machine. */
static bool add_address(struct listener_addresses *addresses, const struct addrinfo *info)
{
    struct sockaddr_storage address = {0};

    memcpy(&address, info->ai_addr, info->ai_addrlen);
    if (addresses->count < LISTENER_MAX_ADDRESSES) {
        addresses->addresses[addresses->count++] = address;
        return true;
    }
    if (!is_of_this_machine(&address)) {
        return true;
    }
    for (unsigned i = 0; i < addresses->count; i++) {
        if (!is_of_this_machine(&addresses->addresses[i])) {
            addresses->addresses[i] = address;
            return true;
        }
    }
    return false;
}

enum status listener_resolve(const char *text, struct listener_addresses *addresses,
                             struct error *error)
{
    const struct addrinfo hints = {.ai_family = AF_UNSPEC,
                                   .ai_socktype = SOCK_STREAM,
                                   .ai_flags = AI_PASSIVE | AI_NUMERICSERV};
    struct addrinfo *found;
    struct address address;
    char port[8];
    int rv;

    if (address_parse(slice_of_string(text), ADDRESS_LISTEN, 0, &address, error) != STATUS_OK) {
        return error_prefix(error, "could not listen");
    }
    (void)snprintf(port, sizeof port, "%u", (unsigned)address.port); /* Fits. */
    rv = getaddrinfo(address.host, port, &hints, &found);
    if (rv != 0) {
        return error_set(error, STATUS_NOT_FOUND, "could not look up \"%s\": %s", text,
                         gai_strerror(rv));
    }
    *addresses = (struct listener_addresses){0};
    for (const struct addrinfo *info = found; info != NULL; info = info->ai_next) {
        if ((info->ai_family == AF_INET || info->ai_family == AF_INET6) &&
            !is_known(addresses, info) && !add_address(addresses, info)) {
            log_warn("api",
                     "\"{address}%s\" has more than {limit}%d addresses on this machine, and the "
                     "node listens on only that many: use 0.0.0.0 or [::] to listen on all",
                     text, LISTENER_MAX_ADDRESSES);
            break;
        }
    }
    freeaddrinfo(found);
    return addresses->count > 0
               ? STATUS_OK
               : error_set(error, STATUS_NOT_FOUND,
                           "could not look up \"%s\": the name has no IP address", text);
}

/* A client that vanished without a word is noticed after two minutes, however long the others may be
 * idle. Its socket inherits this from the one that listens. */
static void keep_alive(int fd)
{
    const int on = 1;
    const int idle_s = 60;
    const int interval_s = 15;
    const int probes = 4;

    /* None can fail for a TCP socket. */
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, sizeof(idle_s));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval_s, sizeof(interval_s));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof(probes));
}

/* A socket bound to @address. The options cannot fail for a socket of this kind, but for V6ONLY,
 * without which binding tells. */
static int bind_socket(const struct sockaddr_storage *address, bool is_shared)
{
    int fd = socket(address->ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    int on = 1;
    int saved;

    if (fd < 0) {
        return -1;
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)); /* Clients' sockets inherit. */
    keep_alive(fd);
    if (is_shared) {
        (void)setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof(on));
    }
    if (address->ss_family == AF_INET6) {
        /* "[::]" is for IPv6 alone, as 0.0.0.0 is for IPv4. */
        (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof(on));
    }
    if (bind(fd, (const struct sockaddr *)address, size_of(address)) == 0) {
        return fd;
    }
    saved = errno;
    (void)close(fd); /* It held nothing. */
    errno = saved;
    return -1;
}

static enum status status_of_bind(int number)
{
    switch (number) {
    case EADDRINUSE:
        return STATUS_BUSY;
    case EADDRNOTAVAIL:
    case EAFNOSUPPORT:
        return STATUS_INVALID;
    default:
        return status_from_errno(number);
    }
}

/* Sockets that share a port admit any other that wants to share it, also one of another process. So
 * one that does not share tries first. */
static int try_alone(struct sockaddr_storage *address)
{
    socklen_t size = sizeof(*address);
    int fd = bind_socket(address, false);

    if (fd < 0) {
        return errno;
    }
    if (listen(fd, 1) != 0) {
        int saved = errno;

        (void)close(fd);
        return saved;
    }
    CHECK(getsockname(fd, (struct sockaddr *)address, &size) == 0);
    (void)close(fd); /* No client can have come yet. */
    return 0;
}

enum status listener_claim(struct listener_addresses *addresses, const char *text,
                           struct error *error)
{
    in_port_t drawn = 0;
    unsigned kept = 0;
    int why = EADDRNOTAVAIL;

    for (unsigned i = 0; i < addresses->count; i++) {
        struct sockaddr_storage address = addresses->addresses[i];
        int rv;

        if (*port_of(&address) == 0) {
            *port_of(&address) = drawn; /* All addresses share one port. */
        }
        rv = try_alone(&address);
        if (rv == 0) {
            drawn = *port_of(&address);
            addresses->addresses[kept++] = address;
        } else if (status_of_bind(rv) != STATUS_INVALID) {
            return error_set(error, status_of_bind(rv), "could not listen on %s: %s", text,
                             strerror(rv));
        } else {
            why = rv; /* A host name may stand for an address that this machine lacks. */
        }
    }
    if (kept == 0) {
        return error_set(error, STATUS_NOT_FOUND, "could not listen on %s: %s", text,
                         strerror(why));
    }
    addresses->count = kept;
    return STATUS_OK;
}

enum status listener_bind(const struct sockaddr_storage *address, int *fd, struct error *error)
{
    int bound = bind_socket(address, true);

    if (bound < 0) {
        return error_set(error, status_of_bind(errno),
                         "could not bind another socket to the API address: %s", strerror(errno));
    }
    *fd = bound;
    return STATUS_OK;
}

enum status listener_bind_local(const char *path, int *fd, struct error *error)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int bound;

    if (strlen(path) >= sizeof address.sun_path) {
        return error_set(error, STATUS_TOO_LARGE,
                         "the socket path is longer than %zu characters: \"%s\"",
                         sizeof address.sun_path - 1, path);
    }
    memcpy(address.sun_path, path, strlen(path));
    bound = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    (void)unlink(path); /* Of an earlier process; if it is something else, binding tells. */
    /* Nobody can connect before it listens, and by then only the owner may. */
    if (bound < 0 || bind(bound, (const struct sockaddr *)&address, sizeof address) != 0 ||
        chmod(path, S_IRUSR | S_IWUSR) != 0) {
        int saved = errno;

        if (bound >= 0) {
            (void)close(bound); /* It held nothing. */
        }
        return error_set(error, status_from_errno(saved), "%s: %s", path, strerror(saved));
    }
    *fd = bound;
    return STATUS_OK;
}
