#include "tools/client/node_socket.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/os/files.h"

#define NAME "/api.sock"

_Static_assert(sizeof(((struct sockaddr_un *)NULL)->sun_path) == NODE_SOCKET_BYTES,
               "a path that fits can be connected to");

bool node_socket_is_meant(const char *endpoint)
{
    struct stat facts;

    return endpoint[0] == '/' ||
           (strchr(endpoint, '/') != NULL && strstr(endpoint, "://") == NULL &&
            stat(endpoint, &facts) == 0 && S_ISDIR(facts.st_mode));
}

enum status node_socket_find(const char *directory, char path[NODE_SOCKET_BYTES],
                             struct error *error)
{
    struct error cause;
    bool is_forbidden;

    if (strlen(directory) + sizeof NAME > NODE_SOCKET_BYTES) {
        return error_set(error, STATUS_INVALID, "the path \"%s\" is too long for a socket",
                         directory);
    }
    (void)snprintf(path, NODE_SOCKET_BYTES, "%s" NAME, directory); /* Cannot be truncated. */
    if (access(path, R_OK | W_OK) == 0) {
        return STATUS_OK;
    }
    is_forbidden = errno == EACCES;
    (void)files_error("connect to", path, &cause); /* Only formats @cause, reported below. */
    return error_set(error, STATUS_INVALID, "%s: %s", cause.text,
                     is_forbidden ? "run this with sudo or as the node's user"
                                  : "is this the data directory of a running node?");
}
