/* Holds a request whose token has an unknown key while this node fetches its issuer's keys, so that
 * the first users of a new key are not refused. Any api thread. */
#ifndef HOLDFAST_API_KEY_WAIT_H
#define HOLDFAST_API_KEY_WAIT_H

#include "api/thread/reads.h"

/* Less than the 2 s after which the clients try another node. */
#define KEY_WAIT_MS 1500U

/* consistency_read(), after the fetch for request->missed_revision if one is running or due. */
void key_wait_then_read(struct request *request, reads_serve_cb serve);

#endif
