/* Looking up the IP addresses of a host name, beside everything else.
 *
 * Each name that is being looked up has a thread of its own: a name server that does not answer,
 * which takes half a minute to show, holds up nobody who asks for another name, nor the process
 * when it ends. Who asks for a name that is being looked up waits for the same answer. */
#ifndef HOLDFAST_BASE_LOOKUP_H
#define HOLDFAST_BASE_LOOKUP_H

#include <uv.h>

#include "base/net/address.h"

#define LOOKUP_MAX_SOCKETS 16u

struct lookup;

/* Exactly once, from the loop, unless it is cancelled. The lookup is gone then. @n is 0 if @error
 * says why nothing was found: STATUS_NOT_FOUND. */
typedef void (*lookup_cb)(void *data, const struct sockaddr_storage *sockets, unsigned n,
                          const struct error *error);

/* Never calls back at once. STATUS_IO: no thread or descriptor can be had. */
MUST_USE enum status lookup_start(uv_loop_t *loop, const struct address *address, void *data,
                                  lookup_cb cb, struct lookup **lookup, struct error *error);

/* The callback does not run any more. Not after it ran. */
void lookup_cancel(struct lookup *lookup);

#endif
