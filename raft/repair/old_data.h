/* The thread "old-data" deletes the data that a repair has set aside, when plan_cleanup() allows.
 * Deleting a large file is slow, and must not block another thread. */
#ifndef HOLDFAST_RAFT_OLD_DATA_H
#define HOLDFAST_RAFT_OLD_DATA_H

#include "base/core/error.h"
#include "raft/repair/plan.h"

struct old_data;

struct old_data_options {
    const char *directory; /* Borrowed. */
    uint64_t free_disk_floor_bytes;
    void *data;
    /* Both callbacks run on the old-data thread. describe() sets is_whole and is_arriving in
     * @progress, and *@time_ms to the cluster time, or to 0 if that is unknown. */
    void (*describe)(void *data, struct plan_progress *progress, uint64_t *time_ms);
    void (*on_gone)(void *data); /* Called when set-aside/ no longer exists. */
};

/* Start the thread. Fails with STATUS_IO. */
MUST_USE enum status old_data_open(const struct old_data_options *options,
                                   struct old_data **old_data, struct error *error);
/* Stop and join the thread, and free @old_data. Accepts NULL. */
void old_data_close(struct old_data *old_data);

#endif
