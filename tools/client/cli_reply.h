/* Checks that a 2xx response really is a node's response to the request: a load balancer can
 * respond by itself, and a proxy can alter the request. The client libraries apply the same rules
 * (docs/internals/clients.md). */
#ifndef HOLDFAST_TOOLS_CLI_REPLY_H
#define HOLDFAST_TOOLS_CLI_REPLY_H

#include "base/net/exchange.h"
#include "tools/client/cli_client.h"

bool reply_is_from_node(const struct client_request *request, const struct exchange_answer *answer);

/* True if @status shows that a create-only PUT (If-None-Match: *) replaced an existing resource. */
bool reply_ignores_condition(const struct client_request *request, unsigned status);

#endif
