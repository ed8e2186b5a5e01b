#include "daemon/old_data.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/os/clock.h"
#include "base/os/files.h"
#include "base/os/log.h"
#include "base/os/thread.h"
#include "raft/node/node.h"
#include "raft/recovery/set_aside.h"

#define LOOK_MS 100U

struct old_data {
    struct node *node;
    const char *directory;
    uint64_t reserve_bytes;
    pthread_t thread;
    atomic_bool is_closing;
    /* The thread's. */
    struct node_status status;
    bool has_planned_transfer;
    struct log_reminder reminder;
};

/* The leader sends entries to a new id only after the replacement is committed. */
static bool is_replaced(const struct node_status *status)
{
    return status->id != 0 && status->leader_id != 0;
}

/* The size of the transfer counts once, before it begins to use the space. */
static enum status make_room(struct old_data *old, struct error *error)
{
    const bool counts_transfer = !old->has_planned_transfer && old->status.applied_index == 0;
    const uint64_t needed_bytes =
        old->reserve_bytes + (counts_transfer ? set_aside_state_bytes(old->directory) : 0);
    struct files_space space;
    enum status status = files_space(old->directory, &space, error);
    bool had_data = false;

    if (status == STATUS_OK && space.free_bytes < needed_bytes) {
        status = set_aside_delete_data(old->directory, &had_data, error);
    }
    if (had_data) {
        log_warn("repair", "deleted the data in set-aside/, because the disk needs the space");
    }
    old->has_planned_transfer = status == STATUS_OK;
    return status;
}

static enum status look(struct old_data *old, enum set_aside_stage stage, struct error *error)
{
    enum status status = STATUS_OK;

    node_status(old->node, &old->status);
    if (stage == SET_ASIDE_WAITING) {
        if (!is_replaced(&old->status)) {
            return STATUS_OK;
        }
        status = set_aside_note_replaced(old->directory, error);
    }
    if (status == STATUS_OK) {
        status = make_room(old, error);
    }
    return status == STATUS_OK && old->status.causes == 0
               ? set_aside_expire(old->directory, clock_wall_ms(), error)
               : status;
}

static void *run(void *data)
{
    struct old_data *old = data;
    enum set_aside_stage stage;
    struct error error;

    thread_set_name("old-data");
    while (!atomic_load(&old->is_closing)) {
        stage = set_aside_stage(old->directory);
        if (stage == SET_ASIDE_NONE) {
            log_info("repair", "set-aside/ is gone, so this node can repair itself again");
            node_forget_damage(old->node);
            break;
        }
        if (look(old, stage, &error) != STATUS_OK &&
            log_reminder_is_due(&old->reminder, true, clock_ms())) {
            log_warn("repair", "%s", error.text); /* The next look tries again. */
        }
        clock_sleep_ms(LOOK_MS);
    }
    return NULL;
}

enum status old_data_open(struct node *node, const char *directory, uint64_t free_disk_floor_bytes,
                          struct old_data **old_data, struct error *error)
{
    struct old_data *old = memory_new_zeroed(1, sizeof *old);
    enum status status;

    old->node = node;
    old->directory = directory;
    old->reserve_bytes = 2 * free_disk_floor_bytes;
    status = thread_start(&old->thread, "old-data", run, old, error);
    if (status != STATUS_OK) {
        free(old);
        return status;
    }
    *old_data = old;
    return STATUS_OK;
}

void old_data_close(struct old_data *old_data)
{
    if (old_data != NULL) {
        atomic_store(&old_data->is_closing, true);
        CHECK(pthread_join(old_data->thread, NULL) == 0);
        free(old_data);
    }
}
