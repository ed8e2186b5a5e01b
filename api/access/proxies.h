/* The addresses of trusted proxies that terminate TLS for the nodes (--proxies). Their requests
 * count as encrypted. The list is read-only after parsing. */
#ifndef HOLDFAST_API_PROXIES_H
#define HOLDFAST_API_PROXIES_H

#include <sys/socket.h>

#include "base/core/buffer.h"
#include "base/core/error.h"

/* Parse @text, a list of addresses and networks such as 10.1.0.0/16, into @proxies, for
 * proxies_include(). Returns STATUS_INVALID if an element is neither. */
MUST_USE enum status proxies_parse(const char *text, struct buffer *proxies, struct error *error);

bool proxies_include(const struct buffer *proxies, const struct sockaddr *client);

#endif
