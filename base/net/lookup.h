/* Asynchronous resolution of host names to IP addresses.
 *
 * Each name is resolved on its own thread. An unresponsive name server, which takes half a minute
 * to time out, therefore delays neither lookups of other names nor process exit. Concurrent lookups
 * of the same name share one query. */
#ifndef HOLDFAST_BASE_LOOKUP_H
#define HOLDFAST_BASE_LOOKUP_H

#include <uv.h>

#include "base/net/address.h"

#define LOOKUP_MAX_SOCKETS 16u

struct lookup;

/* Called exactly once from the loop, unless the lookup is cancelled. The lookup is then freed
 * automatically. If no address was found, @n is 0 and @error has the reason (STATUS_NOT_FOUND). */
typedef void (*lookup_cb)(void *data, const struct sockaddr_storage *sockets, unsigned n,
                          const struct error *error);

/* Never calls @cb synchronously. Returns STATUS_IO if no thread or file descriptor is available. */
MUST_USE enum status lookup_start(uv_loop_t *loop, const struct address *address, void *data,
                                  lookup_cb cb, struct lookup **lookup, struct error *error);

/* Release @lookup without calling back. Not allowed once the callback has started. */
void lookup_cancel(struct lookup *lookup);

#endif
