/* The local node's Unix socket, in its data directory. Users who can open the socket (root and
 * the node's own user) need no token. */
#ifndef HOLDFAST_TOOLS_NODE_SOCKET_H
#define HOLDFAST_TOOLS_NODE_SOCKET_H

#include <stdbool.h>

#include "base/core/error.h"

#define NODE_SOCKET_BYTES 108u /* Size of sockaddr_un.sun_path. */

/* True if @endpoint names a data directory rather than a network address. */
bool node_socket_is_meant(const char *endpoint);

/* Set @path to the socket of the data directory @directory. Returns STATUS_INVALID, with advice in
 * @error, if the path is too long, the socket is missing, or this user cannot open it. */
MUST_USE enum status node_socket_find(const char *directory, char path[NODE_SOCKET_BYTES],
                                      struct error *error);

#endif
