/* The temporary directory of a development node: $TMPDIR/holdfast-dev-XXXXXX.
 *
 * It is locked while it is in use. A mark in it records its name and inode, so a directory that
 * someone else has created, copied or renamed is never removed. One thread. */
#ifndef HOLDFAST_DAEMON_DEV_DIRECTORY_H
#define HOLDFAST_DAEMON_DEV_DIRECTORY_H

#include "base/core/error.h"

#define DEV_DIRECTORY_DATA "/data" /* The node's data directory, below the path. */

struct dev_directory {
    char *path;
    /* Private. */
    int fd; /* Holds the lock. Child processes inherit it. */
};

/* Remove the directories that this user's killed nodes have left, and create a new one. */
MUST_USE enum status dev_directory_open(struct dev_directory *directory, struct error *error);

/* Remove the directory. A failure is logged. */
void dev_directory_close(struct dev_directory *directory);

#endif
