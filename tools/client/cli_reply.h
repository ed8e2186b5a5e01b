/* Whether a 2xx response is a node's answer to this request. A balancer can send one by itself, and
 * a proxy can change the request. The client libraries have the same rules
 * (docs/internals/clients.md). */
#ifndef HOLDFAST_TOOLS_CLI_REPLY_H
#define HOLDFAST_TOOLS_CLI_REPLY_H

#include "base/net/exchange.h"
#include "tools/client/cli_client.h"

bool reply_is_from_node(const struct client_request *request, const struct exchange_answer *answer);

/* A create-only write has replaced something. */
bool reply_ignores_condition(const struct client_request *request, unsigned status);

#endif
