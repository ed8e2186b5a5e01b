#include "daemon/supervisor.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/core/error.h"
#include "base/os/log.h"

/* An abstract socket name begins with "@" in NOTIFY_SOCKET, and with a NUL byte in the address.
 * It is not NUL-terminated, so *@size must be exact. */
static enum status address_of(const char *name, struct sockaddr_un *address, socklen_t *size,
                              struct error *error)
{
    size_t length = strlen(name);

    if (name[0] != '/' && name[0] != '@') {
        return error_set(error, STATUS_UNSUPPORTED,
                         "only paths and abstract sockets are supported");
    }
    if (length >= sizeof address->sun_path) {
        return error_set(error, STATUS_TOO_LARGE, "the name is longer than %zu characters",
                         sizeof address->sun_path - 1);
    }
    *address = (struct sockaddr_un){.sun_family = AF_UNIX};
    memcpy(address->sun_path, name, length);
    *size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + length);
    if (name[0] == '@') {
        address->sun_path[0] = '\0';
    }
    return STATUS_OK;
}

static enum status send_to(const char *name, const char *state, struct error *error)
{
    struct sockaddr_un address;
    socklen_t size = 0;
    enum status status = address_of(name, &address, &size, error);
    ssize_t sent;
    int saved;
    int fd;

    if (status != STATUS_OK) {
        return status;
    }
    fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return error_set(error, status_from_errno(errno), "%s", strerror(errno));
    }
    do {
        sent = sendto(fd, state, strlen(state), MSG_NOSIGNAL, (struct sockaddr *)&address, size);
    } while (sent < 0 && errno == EINTR);
    saved = errno;
    (void)close(fd); /* A datagram socket has nothing to flush. */
    return sent >= 0 ? STATUS_OK
                     : error_set(error, status_from_errno(saved), "%s", strerror(saved));
}

void supervisor_tell(const char *state)
{
    const char *name = getenv("NOTIFY_SOCKET");
    struct error error;

    if (name != NULL && name[0] != '\0' && send_to(name, state, &error) != STATUS_OK) {
        log_warn("daemon",
                 "could not send {state}%s to the socket in NOTIFY_SOCKET, \"{address}%s\": %s",
                 state, name, error.text);
    }
}
