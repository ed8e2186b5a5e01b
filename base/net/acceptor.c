#include "base/net/acceptor.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/core/check.h"
#include "base/net/address.h"

#define REST_MS 100
#define AT_ONCE 64 /* Connections accepted per loop iteration, so that other work can run. */

static void on_readable(uv_poll_t *poll, int status, int events);

static void watch(struct acceptor *acceptor)
{
    /* Cannot fail: the handle is not closing, and no other handle polls this descriptor. */
    CHECK(uv_poll_start(&acceptor->poll, UV_READABLE, on_readable) == 0);
}

static void on_rested(uv_timer_t *rest)
{
    watch(rest->data);
}

static void rest(struct acceptor *acceptor, const char *why)
{
    if (log_limit_allows(&acceptor->limit, uv_now(acceptor->poll.loop))) {
        log_warn("socket", "could not accept a connection, retrying in {delay_ms}%d ms: %s",
                 REST_MS, why);
    }
    CHECK(uv_poll_stop(&acceptor->poll) == 0);
    CHECK(uv_timer_start(&acceptor->rest, on_rested, REST_MS, 0) == 0);
}

/* True for accept4() errors that persist for a while, so that retrying at once would spin. After
 * other errors, the backlog is empty or the broken connection has been dropped from it. */
static bool is_lasting(int number)
{
    return number == EMFILE || number == ENFILE || number == ENOBUFS || number == ENOMEM;
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct acceptor *acceptor = poll->data;

    (void)events; /* Only UV_READABLE was requested. */
    if (status != 0) {
        rest(acceptor, uv_strerror(status));
        return;
    }
    for (unsigned i = 0; i < AT_ONCE && !uv_is_closing((uv_handle_t *)poll); i++) {
        int fd = accept4(acceptor->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

        if (fd < 0) {
            if (is_lasting(errno)) {
                rest(acceptor, strerror(errno));
            }
            return;
        }
        acceptor->on_connection(acceptor->data, fd);
    }
}

enum status acceptor_open(struct acceptor *acceptor, uv_loop_t *loop, int fd, int backlog,
                          void (*on_connection)(void *data, int fd), struct error *error)
{
    int rv;

    acceptor->fd = fd;
    acceptor->on_connection = on_connection;
    acceptor->limit = (struct log_limit){0};
    acceptor->rest.data = acceptor;
    acceptor->poll.data = acceptor;
    CHECK(uv_timer_init(loop, &acceptor->rest) == 0);
    acceptor->handles = 1;
    if (listen(fd, backlog) != 0) {
        return error_set(error, errno == EADDRINUSE ? STATUS_BUSY : STATUS_IO, "%s",
                         strerror(errno));
    }
    rv = uv_poll_init(loop, &acceptor->poll, fd);
    if (rv != 0) {
        return error_set(error, STATUS_IO, "%s", uv_strerror(rv));
    }
    acceptor->handles = 2;
    watch(acceptor);
    return STATUS_OK;
}

unsigned acceptor_port(const struct acceptor *acceptor)
{
    struct sockaddr_storage address;
    socklen_t size = sizeof address;

    CHECK(getsockname(acceptor->fd, (struct sockaddr *)&address, &size) == 0);
    return address_port((const struct sockaddr *)&address);
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct acceptor *acceptor = handle->data;

    if (--acceptor->handles == 0 && acceptor->closed != NULL) {
        acceptor->closed(acceptor->data);
    }
}

void acceptor_close(struct acceptor *acceptor, void (*closed)(void *data))
{
    acceptor->closed = closed;
    if (acceptor->handles == 2) {
        uv_close((uv_handle_t *)&acceptor->poll, on_handle_closed);
    }
    uv_close((uv_handle_t *)&acceptor->rest, on_handle_closed);
    (void)close(acceptor->fd); /* Nothing was written to it. */
}
