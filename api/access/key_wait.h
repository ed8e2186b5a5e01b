/* Delays a request whose JWT has an unknown key while this node fetches the issuer's keys, so that
 * the first users of a new key are not rejected. Callable from any api thread. */
#ifndef HOLDFAST_API_KEY_WAIT_H
#define HOLDFAST_API_KEY_WAIT_H

#include "api/thread/reads.h"

/* The longest wait. Less than the 2 s after which the client libraries try another node. */
#define KEY_WAIT_MS 1500U

/* Call consistency_read(), but first wait up to KEY_WAIT_MS if a key fetch for the issuer at
 * request->missed_revision is running or due. */
void key_wait_then_read(struct request *request, reads_serve_cb serve);

#endif
