/* The socket of the node on this machine, in its data directory. Whoever can open it needs no
 * token: root, and the user that the node runs as. */
#ifndef HOLDFAST_TOOLS_NODE_SOCKET_H
#define HOLDFAST_TOOLS_NODE_SOCKET_H

#include <stdbool.h>

#include "base/core/error.h"

#define NODE_SOCKET_BYTES 108u /* Of a path, as sockaddr_un has it. */

/* Is @endpoint a data directory, and no address? */
bool node_socket_is_meant(const char *endpoint);

/* STATUS_INVALID, with what to do: there is none, or this user cannot open it. */
MUST_USE enum status node_socket_find(const char *directory, char path[NODE_SOCKET_BYTES],
                                      struct error *error);

#endif
