#include "base/os/wakeup.h"

#include <errno.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/core/check.h"

static void on_readable(uv_poll_t *poll, int rv, int events)
{
    const struct wakeup *wakeup = poll->data;
    eventfd_t count;

    (void)events; /* Only UV_READABLE was requested. */
    CHECK(rv == 0);
    CHECK(eventfd_read(wakeup->fd, &count) == 0 || errno == EAGAIN);
    wakeup->on_woken(wakeup->data);
}

enum status wakeup_init(struct wakeup *wakeup, uv_loop_t *loop, wakeup_cb on_woken, void *data,
                        struct error *error)
{
    int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int rv = fd < 0 ? uv_translate_sys_error(errno) : uv_poll_init(loop, &wakeup->poll, fd);

    if (rv != 0) {
        if (fd >= 0) {
            (void)close(fd); /* Nothing was written. */
        }
        return error_set(error, STATUS_IO, "could not create a wake-up handle: %s",
                         uv_strerror(rv));
    }
    wakeup->poll.data = wakeup;
    wakeup->fd = fd;
    wakeup->data = data;
    wakeup->on_woken = on_woken;
    CHECK(uv_poll_start(&wakeup->poll, UV_READABLE, on_readable) == 0);
    return STATUS_OK;
}

void wakeup_send(const struct wakeup *wakeup)
{
    CHECK(eventfd_write(wakeup->fd, 1) == 0); /* The 64-bit counter cannot overflow. */
}

static void on_poll_closed(uv_handle_t *handle)
{
    const struct wakeup *wakeup = handle->data;

    (void)close(wakeup->fd); /* An eventfd has no data to lose. */
    if (wakeup->on_closed != NULL) {
        wakeup->on_closed(wakeup->data);
    }
}

void wakeup_close(struct wakeup *wakeup, wakeup_cb on_closed)
{
    wakeup->on_closed = on_closed;
    uv_close((uv_handle_t *)&wakeup->poll, on_poll_closed);
}
