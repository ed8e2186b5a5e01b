/* Starts a linearizable or stale read, as the request's parameters specify. Callable from any api
 * thread. */
#ifndef HOLDFAST_API_CONSISTENCY_H
#define HOLDFAST_API_CONSISTENCY_H

#include "api/thread/reads.h"

/* Wait as the parameters consistency and min_revision require, then call @serve once, possibly
 * before returning. Responds 400 instead if a parameter is invalid. If the wait fails, calls
 * request->on_unconfirmed if that is set, or else responds with an error, usually 503. */
void consistency_read(struct request *request, reads_serve_cb serve);

#endif
