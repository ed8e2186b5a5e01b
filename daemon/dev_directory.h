/* The temporary directory of a development node: $TMPDIR/holdfast-dev-XXXXXX.
 *
 * It is locked while in use. A marker inside records its name and inode, so that a directory which
 * another program has created, copied or renamed is never removed. Not thread-safe. */
#ifndef HOLDFAST_DAEMON_DEV_DIRECTORY_H
#define HOLDFAST_DAEMON_DEV_DIRECTORY_H

#include "base/core/error.h"

#define DEV_DIRECTORY_DATA "/data" /* The node's data directory, relative to @path. */

struct dev_directory {
    char *path;
    /* Private. */
    int fd; /* Holds the lock. Child processes inherit it. */
};

/* Remove the directories left behind by this user's killed nodes, and create a new one. */
MUST_USE enum status dev_directory_open(struct dev_directory *directory, struct error *error);

/* Remove the directory. A failure is logged. */
void dev_directory_close(struct dev_directory *directory);

#endif
