/* The thread "old-data" deletes what a repair has set aside, when that is safe and due
 * (raft/recovery/set_aside.h). Deleting a large file takes long, so nothing else waits for it. */
#ifndef HOLDFAST_DAEMON_OLD_DATA_H
#define HOLDFAST_DAEMON_OLD_DATA_H

#include <stdint.h>

#include "base/core/error.h"

struct node;
struct old_data;

/* @node and @directory are borrowed. STATUS_IO. */
MUST_USE enum status old_data_open(struct node *node, const char *directory,
                                   uint64_t free_disk_floor_bytes, struct old_data **old_data,
                                   struct error *error);
/* Accepts NULL. */
void old_data_close(struct old_data *old_data);

#endif
