/* Delayed error responses for clients that send too many requests. With the delay, a client that
 * retries immediately costs the node less than a client that is served. */
#ifndef HOLDFAST_API_LATE_REFUSAL_H
#define HOLDFAST_API_LATE_REFUSAL_H

#include <stdint.h>

struct request;
struct response;

/* Respond to @request with @response after a short delay. Takes ownership of its buffers. */
void late_respond(struct request *request, struct response *response);

/* Respond to @request with 429 and the static string @detail after a short delay. The client may
 * retry @wait_ms from now. */
void late_refusal(struct request *request, uint64_t wait_ms, const char *detail);

#endif
