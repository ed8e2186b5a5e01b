/* Runs work on a data directory in a child process, because a damaged page can crash LMDB. */
#ifndef HOLDFAST_TOOLS_APART_H
#define HOLDFAST_TOOLS_APART_H

#include <stdbool.h>
#include <stddef.h>

#include "base/core/error.h"

struct apart {
    enum status (*run)(void *data, struct error *error);
    void *data;
    void *result; /* Copied back from the child. Changes to other memory are lost. */
    size_t result_bytes;
    const char *directory; /* Named in error messages. */
    bool has_crashed;      /* Output: true if the child crashed on a damaged page. */
};

/* Call run() in a child process and return its status. Returns STATUS_CORRUPT if the child crashes
 * in LMDB or reads past the end of a mapped file, STATUS_IO after a read error in a mapped file,
 * and STATUS_BUSY if the child cannot be started.
 *
 * SIGINT, SIGTERM and SIGHUP are forwarded to the child. If any signal, forwarded or not, kills the
 * child, this process dies of the same signal, except for the crashes above. The child never
 * outlives this process. Call only from the main thread. */
MUST_USE enum status apart_run(struct apart *apart, struct error *error);

#endif
