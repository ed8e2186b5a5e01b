/* Checks that the file systems on a path are mounted. Data written below an unmounted mount
 * point would fill the system disk, and be lost if that disk fails. */
#ifndef HOLDFAST_BASE_MOUNTS_H
#define HOLDFAST_BASE_MOUNTS_H

#include "base/core/error.h"

/* Returns STATUS_IO if /etc/fstab lists a mount point at or above the absolute @path, and
 * nothing is mounted there. */
MUST_USE enum status mounts_check(const char *path, struct error *error);

#endif
