/* Lets any thread wake a libuv loop, for code that does so thousands of times a second.
 *
 * uv_async_t is too slow for that. In libuv 1.44 (Debian 12), the woken loop spins while the sender
 * is still in uv_async_send(), and then yields its core (uv__async_spin()). On busy cores this
 * happens most of the time, because the woken thread preempts the sender. */
#ifndef HOLDFAST_BASE_WAKEUP_H
#define HOLDFAST_BASE_WAKEUP_H

#include <uv.h>

#include "base/core/error.h"

typedef void (*wakeup_cb)(void *data);

struct wakeup {
    /* Private. */
    uv_poll_t poll;
    int fd;
    void *data;
    wakeup_cb on_woken;
    wakeup_cb on_closed;
};

/* Call it on the loop's thread. Returns STATUS_IO if the process is out of file descriptors. */
MUST_USE enum status wakeup_init(struct wakeup *wakeup, uv_loop_t *loop, wakeup_cb on_woken,
                                 void *data, struct error *error);

/* Make the loop call on_woken(). Several calls may be coalesced into one. Thread-safe. */
void wakeup_send(const struct wakeup *wakeup);

/* Call it on the loop's thread, after all calls of wakeup_send() have returned. @on_closed,
 * which may be NULL, is called later from the loop, and may free @wakeup. */
void wakeup_close(struct wakeup *wakeup, wakeup_cb on_closed);

#endif
