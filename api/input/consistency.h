/* Starts a read in the way that its parameters ask for. Any api thread. */
#ifndef HOLDFAST_API_CONSISTENCY_H
#define HOLDFAST_API_CONSISTENCY_H

#include "api/thread/reads.h"

/* Wait as the request's consistency and min_revision demand, then call @serve, once; or answer 503.
 * A bad value of those parameters answers 400. @serve may run before this returns. */
void consistency_read(struct request *request, reads_serve_cb serve);

#endif
