/* Copies the file of a store that no process has open, without writing to its directory. A file
 * system that can share blocks, such as XFS or Btrfs, does that at once. */
#ifndef HOLDFAST_STORAGE_CLONE_H
#define HOLDFAST_STORAGE_CLONE_H

#include <stdbool.h>

#include "base/core/error.h"

bool clone_has_store(const char *directory);

/* Create the directory @to, durably. STATUS_BUSY: @from is open. STATUS_NOT_FOUND: it has no store.
 * STATUS_IO, STATUS_PERMISSION, STATUS_DISK_FULL. */
MUST_USE enum status clone_store(const char *from, const char *to, struct error *error);

#endif
