/* Limits the requests per second that one client may send to this node (--client-rate), so that no
 * client can starve the others. A client is a token or a user; if anonymous, an IP address.
 *
 * A client may send one second's allowance in a burst. Thread-safe. */
#ifndef HOLDFAST_API_CLIENT_RATES_H
#define HOLDFAST_API_CLIENT_RATES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/core/slice.h"

struct client_rates;
struct request;

/* Returns NULL if @per_second is 0, which means no limit. */
struct client_rates *client_rates_new(uint64_t per_second);
void client_rates_free(struct client_rates *rates); /* Accepts NULL. */

/* Count a request of @client at @now_ns and return 0. If the client is over its limit, count
 * nothing and return the milliseconds until it may retry. */
uint64_t client_rates_admit(struct client_rates *rates, struct slice client, uint64_t now_ns);

/* Returns false if @request exceeds the limit; a 429 response is then already scheduled. */
bool client_rates_allow(struct request *request);

#endif
