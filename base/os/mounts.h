/* Whether the file systems that a path leads through are there. What is written below a mount point
 * that nothing is mounted on fills the disk of the system, and is lost with it. */
#ifndef HOLDFAST_BASE_MOUNTS_H
#define HOLDFAST_BASE_MOUNTS_H

#include "base/core/error.h"

/* STATUS_IO: /etc/fstab has a file system for @path (absolute) or a directory above it, and it is
 * not mounted. */
MUST_USE enum status mounts_check(const char *path, struct error *error);

#endif
