/* Balancers that end TLS for the nodes, by address: --proxies. What they send counts as if it had
 * come encrypted. Read-only once it is parsed. */
#ifndef HOLDFAST_API_PROXIES_H
#define HOLDFAST_API_PROXIES_H

#include <sys/socket.h>

#include "base/core/buffer.h"
#include "base/core/error.h"

/* Append what the list @text names, addresses and networks (10.1.0.0/16), to @proxies, as
 * proxies_include() wants it. STATUS_INVALID: one is neither. */
MUST_USE enum status proxies_parse(const char *text, struct buffer *proxies, struct error *error);

bool proxies_include(const struct buffer *proxies, const struct sockaddr *client);

#endif
