/* Copies the data file of a store that no process has open, without writing to its directory. The
 * copy is instant on file systems that can share blocks, such as XFS or Btrfs. */
#ifndef HOLDFAST_STORAGE_CLONE_H
#define HOLDFAST_STORAGE_CLONE_H

#include <stdbool.h>

#include "base/core/error.h"

bool clone_has_store(const char *directory);

/* Copy the store in @from to the new directory @to. Syncs the file and the parent of @to, but
 * not @to itself. Returns STATUS_BUSY if the store is open, or STATUS_NOT_FOUND if @from has none.
 * Other errors: STATUS_IO, STATUS_PERMISSION, STATUS_DISK_FULL. */
MUST_USE enum status clone_store(const char *from, const char *to, struct error *error);

#endif
