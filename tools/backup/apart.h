/* Runs work on a data directory in a child process, because a damaged page can crash LMDB. */
#ifndef HOLDFAST_TOOLS_APART_H
#define HOLDFAST_TOOLS_APART_H

#include <stdbool.h>
#include <stddef.h>

#include "base/core/error.h"

struct apart {
    enum status (*run)(void *data, struct error *error);
    void *data;
    void *result; /* The only memory whose changes reach the caller. */
    size_t result_bytes;
    const char *directory; /* For the message. */
    bool has_crashed;      /* Filled in: on a damaged page. */
};

/* Gives what run() returns. After a crash in LMDB or beyond the end of a file: STATUS_CORRUPT.
 * After a read error in a mapped file: STATUS_IO. STATUS_BUSY: no process could be started.
 *
 * SIGINT, SIGTERM and SIGHUP are passed on to the child. If another signal ends it, the same signal
 * ends this process, and the child does not outlive this process. The main thread. */
MUST_USE enum status apart_run(struct apart *apart, struct error *error);

#endif
