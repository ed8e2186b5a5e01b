/* Refusing who sends too much: a moment later, so that a client that sends again at once costs the
 * node less than one that is served. */
#ifndef HOLDFAST_API_LATE_REFUSAL_H
#define HOLDFAST_API_LATE_REFUSAL_H

#include <stdint.h>

struct request;
struct response;

/* Will answer @request with @response. Takes what that has. */
void late_respond(struct request *request, struct response *response);

/* Will answer @request with 429 and @detail, which is static. It may come again in @wait_ms. */
void late_refusal(struct request *request, uint64_t wait_ms, const char *detail);

#endif
