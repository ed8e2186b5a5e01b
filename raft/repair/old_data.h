/* The thread "old-data" deletes what a repair has set aside, when plan_cleanup() allows it.
 * Deleting a large file takes long, so nothing else waits for it. */
#ifndef HOLDFAST_RAFT_OLD_DATA_H
#define HOLDFAST_RAFT_OLD_DATA_H

#include "base/core/error.h"
#include "raft/repair/plan.h"

struct old_data;

struct old_data_options {
    const char *directory; /* Borrowed. */
    uint64_t free_disk_floor_bytes;
    void *data;
    /* The thread calls both. Fill in is_whole, is_arriving, and cluster time or 0. */
    void (*describe)(void *data, struct plan_progress *progress, uint64_t *time_ms);
    void (*on_gone)(void *data); /* set-aside/ no longer exists. */
};

/* STATUS_IO. */
MUST_USE enum status old_data_open(const struct old_data_options *options,
                                   struct old_data **old_data, struct error *error);
/* Accepts NULL. */
void old_data_close(struct old_data *old_data);

#endif
