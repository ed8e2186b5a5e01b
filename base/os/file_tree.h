/* Recursive removal of directories. Blocks on disk I/O; callable from any thread. */
#ifndef HOLDFAST_BASE_FILE_TREE_H
#define HOLDFAST_BASE_FILE_TREE_H

#include "base/core/error.h"

/* Remove the file or directory at the concatenation of @directory and @entry, if it exists.
 * Symbolic links are removed, and not followed. */
MUST_USE enum status file_tree_remove(const char *directory, const char *entry,
                                      struct error *error);

#endif
