/* Accepts connections on a listening socket, on a libuv loop. Use it only on the loop's thread.
 *
 * When the process is out of file descriptors, new connections stay in the kernel's backlog, and
 * accepting is retried after a short delay. libuv's own listener would close them, or spin on
 * accept() and starve the loop. */
#ifndef HOLDFAST_BASE_ACCEPTOR_H
#define HOLDFAST_BASE_ACCEPTOR_H

#include <uv.h>

#include "base/core/error.h"
#include "base/os/log.h"

struct acceptor {
    void *data; /* Set by the owner; passed to the callbacks. */
    /* Private. */
    int fd;
    uv_poll_t poll;
    uv_timer_t rest;
    unsigned handles; /* Number of libuv handles that are not closed yet. */
    struct log_limit limit;
    void (*on_connection)(void *data, int fd);
    void (*closed)(void *data);
};

/* Listen on the bound socket @fd. The acceptor takes ownership of @fd, and acceptor_close() must
 * be called even if this fails. @on_connection owns each socket it receives, which is non-blocking
 * and close-on-exec. Returns STATUS_BUSY if the address is in use, and STATUS_IO for other
 * errors. */
MUST_USE enum status acceptor_open(struct acceptor *acceptor, uv_loop_t *loop, int fd, int backlog,
                                   void (*on_connection)(void *data, int fd), struct error *error);

/* The local port of the listening socket. */
unsigned acceptor_port(const struct acceptor *acceptor);

/* Stop listening immediately. @closed, which may be NULL, is called later from the loop with
 * acceptor->data. Only then may the acceptor be freed. */
void acceptor_close(struct acceptor *acceptor, void (*closed)(void *data));

#endif
