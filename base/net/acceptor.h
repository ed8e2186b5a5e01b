/* Takes the connections that arrive at a listening socket, on a libuv loop.
 *
 * When the process has no descriptors left, arriving connections wait in the system's queue and are
 * looked at again a moment later. libuv's own listener ends them, or asks the system again and
 * again while its loop does nothing else. The loop's thread alone. */
#ifndef HOLDFAST_BASE_ACCEPTOR_H
#define HOLDFAST_BASE_ACCEPTOR_H

#include <uv.h>

#include "base/core/error.h"
#include "base/os/log.h"

struct acceptor {
    void *data; /* The owner's. */
    /* Private. */
    int fd;
    uv_poll_t poll;
    uv_timer_t rest;
    unsigned handles; /* Not yet closed. */
    struct log_limit limit;
    void (*on_connection)(void *data, int fd);
    void (*closed)(void *data);
};

/* Listen on @fd, a bound socket that belongs to the acceptor from now on, also if this fails; then
 * close the acceptor all the same. @on_connection owns what it gets: a socket that does not block,
 * and is closed when the process starts another program. STATUS_BUSY: the address is taken;
 * STATUS_IO. */
MUST_USE enum status acceptor_open(struct acceptor *acceptor, uv_loop_t *loop, int fd, int backlog,
                                   void (*on_connection)(void *data, int fd), struct error *error);

/* The port that it listens on. */
unsigned acceptor_port(const struct acceptor *acceptor);

/* Stop listening at once. @closed (or NULL) runs later, from the loop, with the owner's data; then
 * the memory is free. */
void acceptor_close(struct acceptor *acceptor, void (*closed)(void *data));

#endif
