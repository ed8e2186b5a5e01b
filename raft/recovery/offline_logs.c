#include "raft/recovery/offline_logs.h"

#include <dirent.h>
#include <stdlib.h>

#include "base/core/memory.h"
#include "base/os/files.h"
#include "raft/log/segments.h"
#include "raft/model/identity.h"
#include "raft/recovery/offline_private.h"
#include "storage/schema/entry.h"

#define REPLACED_PREFIX "replaced-" /* raft/model/replacement.h */

/* --- Finding the logs --- */

static void add_log(struct offline_logs *logs, const char *directory)
{
    struct identity_cluster *cluster = memory_new(sizeof *cluster); /* Too large for the stack. */
    struct identity *identity = memory_new(sizeof *identity);

    if (identity_read(directory, identity, cluster, NULL) == STATUS_OK &&
        identity->stage == IDENTITY_MEMBER) {
        logs->paths = memory_resize(logs->paths, (logs->n + 1) * sizeof *logs->paths);
        logs->cluster_ids =
            memory_resize(logs->cluster_ids, (logs->n + 1) * sizeof *logs->cluster_ids);
        logs->paths[logs->n] = files_join(directory, "/raft");
        logs->cluster_ids[logs->n++] = memory_copy_string(identity->cluster_id);
    }
    free(identity);
    free(cluster);
}

enum status offline_logs_find(struct offline_logs *logs, const char *path, struct error *error)
{
    DIR *directory = opendir(path);
    const struct dirent *entry;
    char *prefix;

    if (directory == NULL) {
        return files_error("read", path, error);
    }
    prefix = files_join(path, "/");
    while ((entry = readdir(directory)) != NULL) {
        if (strncmp(entry->d_name, REPLACED_PREFIX, strlen(REPLACED_PREFIX)) == 0) {
            char *replaced = files_join(prefix, entry->d_name);

            add_log(logs, replaced);
            free(replaced);
        }
    }
    free(prefix);
    (void)closedir(directory); /* Nothing was written. */
    add_log(logs, path);
    return STATUS_OK;
}

void offline_logs_close(struct offline_logs *logs)
{
    for (size_t i = 0; i < logs->n; i++) {
        free(logs->paths[i]);
        free(logs->cluster_ids[i]);
    }
    free(logs->paths);
    free(logs->cluster_ids);
}

/* --- Searching --- */

struct log_search {
    struct later *later;
    /* The entries that the log has delivered, without a gap; zeros if there are none. */
    uint64_t first_index;
    uint64_t last_index;
    bool has_failed; /* The restored state is unreadable, and not the log. */
};

static enum status on_entry(void *data, uint64_t index, uint64_t term, uint8_t type,
                            struct slice bytes, struct error *error)
{
    struct log_search *search = data;

    (void)term;
    if (type == OFFLINE_ENTRY_OF_COMMANDS && later_lacks(search->later, index)) {
        const enum status status =
            later_add_entry(search->later, bytes, entry_time_ms(bytes), error);

        if (status != STATUS_OK) {
            search->has_failed = status != STATUS_UNSUPPORTED;
            return status;
        }
    }
    search->first_index = search->first_index == 0 ? index : search->first_index;
    search->last_index = index;
    return STATUS_OK;
}

/* Note that the log has reached @index, but that no entry after later->read was seen. */
static void skip_to(struct later *later, uint64_t index)
{
    if (index > later->read.index) {
        later_add_gap(later, later->read.index + 1, index);
        later->read.index = index;
    }
}

/* Clear *@is_whole if the log may have had more entries at its end. */
static enum status search_log(const char *path, struct later *later, bool *is_whole,
                              struct error *error)
{
    struct log_search search = {.later = later};
    struct segments_summary summary;
    const enum status status =
        segments_read(path, later->restored.index, on_entry, &search, &summary, error);

    if (search.has_failed) {
        return status;
    }
    /* After a state transfer, the log can end with a log checkpoint that follows all entries. */
    skip_to(later, status == STATUS_OK ? summary.last_index : search.last_index);
    later_fill_gaps(later, search.first_index, search.last_index);
    if (status != STATUS_OK || summary.end.kind > LOG_END_TORN) {
        *is_whole = false;
    }
    return STATUS_OK;
}

enum status offline_logs_search(const struct offline_logs *logs, struct later *later,
                                struct error *error)
{
    enum status status = STATUS_OK;
    bool has_log = false;
    bool is_whole = true;

    for (size_t i = 0; i < logs->n && status == STATUS_OK; i++) {
        if (strcmp(logs->cluster_ids[i], later->cluster_id) == 0) {
            has_log = true;
            status = search_log(logs->paths[i], later, &is_whole, error);
        }
    }
    if (!has_log || !is_whole) {
        later_add_gap(later, later->read.index + 1, UINT64_MAX);
    }
    return status;
}
