/* Lets any thread wake a libuv loop, where that happens thousands of times a second.
 *
 * It does what uv_async_t does. But in libuv 1.44, which Debian 12 has, the loop spins until
 * uv_async_send() has returned, and then gives up its core (uv__async_spin()). On busy cores that
 * is the rule, as a thread that is woken takes the core of the one that woke it. */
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

/* On the loop's thread. STATUS_IO: the process has no more descriptors. */
MUST_USE enum status wakeup_init(struct wakeup *wakeup, uv_loop_t *loop, wakeup_cb on_woken,
                                 void *data, struct error *error);

/* Any thread: on_woken() will run on the loop, maybe once for several calls. */
void wakeup_send(const struct wakeup *wakeup);

/* On the loop's thread, when all calls of wakeup_send() have returned. @on_closed, unless it is
 * NULL, runs later, from the loop, and may release the memory. */
void wakeup_close(struct wakeup *wakeup, wakeup_cb on_closed);

#endif
