/* Who owns the files of a data directory. A node mostly runs as a user of its own, and root repairs
 * its directory with "sudo holdfast restore" or "recover": what that made would keep the node from
 * starting. */
#ifndef HOLDFAST_TOOLS_DATA_OWNER_H
#define HOLDFAST_TOOLS_DATA_OWNER_H

#include "base/core/error.h"

/* Give what belongs to root in @directory, at any depth, to the owner of @directory. Does nothing
 * if another user asks, or if there is no such directory. Links are not followed. */
MUST_USE enum status data_owner_restore(const char *directory, struct error *error);

#endif
