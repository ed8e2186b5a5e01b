/* Restores the ownership of the files in a data directory. A node usually runs as a dedicated
 * user, while "sudo holdfast restore" and "recover" run as root. The root-owned files that they
 * create would prevent the node from starting. */
#ifndef HOLDFAST_TOOLS_DATA_OWNER_H
#define HOLDFAST_TOOLS_DATA_OWNER_H

#include "base/core/error.h"

/* Recursively chown root's files in @directory to the owner of @directory, without following
 * symbolic links. Does nothing unless the process runs as root and the directory exists. */
MUST_USE enum status data_owner_restore(const char *directory, struct error *error);

#endif
