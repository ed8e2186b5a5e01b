/* Wraps libraft's UvList(), to set its results to NULL if it cannot read the log's directory. It
 * leaves them uninitialized then, and two of its callers free them. The wrapper is used only with a
 * statically linked libraft (configure.ac: -Wl,--wrap). */
#include <stddef.h>
#include <string.h>

#include <uv.h>

#include "base/core/shortage.h"
#include "base/os/log.h"

typedef int listing_fn(void *uv, void **snapshots, size_t *n_snapshots, void **segments,
                       size_t *n_segments, char *message);

listing_fn listing_of_libraft __asm__("__real_UvList");
listing_fn listing_for_libraft __asm__("__wrap_UvList");

int listing_for_libraft(void *uv, void **snapshots, size_t *n_snapshots, void **segments,
                        size_t *n_segments, char *message)
{
    int rv;

    message[0] = '\0'; /* Not every failure of UvList() sets the message. */
    rv = listing_of_libraft(uv, snapshots, n_snapshots, segments, n_segments, message);
    if (rv == 0) {
        return 0;
    }
    *snapshots = NULL;
    *segments = NULL;
    if (strstr(message, uv_strerror(UV_ENOMEM)) != NULL) {
        shortage_exit("could not list the files of the log");
    }
    /* Log the message here, because most of libraft's callers discard it. */
    log_error("raft", "could not list the files of the log: %s", message);
    return rv;
}
