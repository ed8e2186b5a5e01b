/* How many requests one client may send to this node in a second: --client-rate. A client is a
 * token, or without one, an IP address. So one of them cannot take the node's time from all others.
 *
 * Each may send what a second allows at once. Any thread. */
#ifndef HOLDFAST_API_CLIENT_RATES_H
#define HOLDFAST_API_CLIENT_RATES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/core/slice.h"

struct client_rates;
struct request;

/* NULL if there is no limit, 0. */
struct client_rates *client_rates_new(uint64_t per_second);
void client_rates_free(struct client_rates *rates); /* Accepts NULL. */

/* One more request of @client at @now_ns: gives 0 if it may, or in how many milliseconds. */
uint64_t client_rates_admit(struct client_rates *rates, struct slice client, uint64_t now_ns);

/* False: the request will be answered with 429. */
bool client_rates_allow(struct request *request);

#endif
