/* The token with which a node authenticates to another node's API. It is derived from the
 * cluster's authority, so it need not be stored. Pure functions. */
#ifndef HOLDFAST_BASE_NODE_TOKEN_H
#define HOLDFAST_BASE_NODE_TOKEN_H

#include "base/net/authority.h"

#define NODE_TOKEN_BYTES (sizeof "holdfast_" + 2 * TLS_SECRET_BYTES)

void node_token_make(const struct authority *authority, char token[NODE_TOKEN_BYTES]);

/* True if @token derives from any key of @authority. */
bool node_token_is_good(const struct authority *authority, struct slice token);

#endif
