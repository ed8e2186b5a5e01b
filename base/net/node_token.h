/* What a node shows the API of another one: a token that whoever has the cluster's authority can
 * make, and nobody has to store. Pure. */
#ifndef HOLDFAST_BASE_NODE_TOKEN_H
#define HOLDFAST_BASE_NODE_TOKEN_H

#include "base/net/authority.h"

#define NODE_TOKEN_BYTES (sizeof "holdfast_" + 2 * TLS_SECRET_BYTES)

void node_token_make(const struct authority *authority, char token[NODE_TOKEN_BYTES]);

/* Also one that was made with another key of @authority. */
bool node_token_is_good(const struct authority *authority, struct slice token);

#endif
