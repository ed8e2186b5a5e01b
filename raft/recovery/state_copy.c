#include "raft/recovery/state_copy.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/core/memory.h"
#include "base/os/clock.h"
#include "base/os/files.h"
#include "base/os/saved_text.h"
#include "storage/kv/scrub/scrub.h"
#include "storage/snapshot/clone.h"

#define RECORD       "/copy"
#define RECORD_BYTES 4096U

/* --- The file "copy" --- */

static bool decode(struct slice text, struct state_copy *copy)
{
    json_t *json = json_loadb((const char *)text.data, text.size, 0, NULL);
    const char *cluster_id;
    const char *goal;
    int is_prepared;
    const bool is_valid = json_unpack(json, "{s:s, s:b, s:s}", "cluster_id", &cluster_id,
                                      "prepared", &is_prepared, "goal", &goal) == 0 &&
                          strlen(cluster_id) == IDENTITY_CLUSTER_BYTES &&
                          strlen(goal) < sizeof copy->goal;

    if (is_valid) {
        memcpy(copy->cluster_id, cluster_id, sizeof copy->cluster_id);
        memcpy(copy->goal, goal, strlen(goal) + 1);
        copy->is_prepared = is_prepared != 0;
    }
    json_decref(json);
    return is_valid;
}

enum status state_copy_read(const char *directory, struct state_copy *copy, struct error *error)
{
    char *path = files_join(directory, RECORD);
    struct buffer text = BUFFER_EMPTY;
    enum status status = saved_text_read(path, RECORD_BYTES, &text, error);

    if ((status == STATUS_OK && !decode(buffer_slice(&text), copy)) || status == STATUS_INVALID ||
        status == STATUS_TOO_LARGE) {
        status = error_set(error, STATUS_CORRUPT, "\"%s\" is damaged", path);
    }
    buffer_close(&text);
    free(path);
    return status;
}

enum status state_copy_write(const char *directory, const struct state_copy *copy,
                             struct error *error)
{
    char *path = files_join(directory, RECORD);
    struct buffer text = BUFFER_EMPTY;
    enum status status;

    /* Neither string needs JSON escaping. */
    buffer_append_format(&text, "{\"cluster_id\": \"%s\", \"prepared\": %s, \"goal\": \"%s\"}\n",
                         copy->cluster_id, copy->is_prepared ? "true" : "false", copy->goal);
    status = files_store(path, buffer_slice(&text), error);
    buffer_close(&text);
    free(path);
    return status;
}

enum status state_copy_forget(const char *directory, struct error *error)
{
    char *path = files_join(directory, RECORD);
    enum status status;

    if (unlink(path) == 0) {
        status = files_sync_parent(path, error);
    } else {
        status = errno == ENOENT ? STATUS_OK : files_error("remove", path, error);
    }
    free(path);
    return status;
}

enum status state_copy_discard(const char *directory, struct error *error)
{
    const enum status status = state_copy_forget(directory, error);

    return status == STATUS_OK ? files_remove_directory(directory, error) : status;
}

/* --- Copying a stopped node's state --- */

/* Reject a source that is marked as damaged or belongs to another cluster. A state without an
 * identity file passes here; restore_continue() later compares it with the archive's history. */
static enum status check_owner(const char *node, const char *source, const char *cluster_id,
                               struct error *error)
{
    /* Too large for the stack. */
    struct identity *identity = memory_new_zeroed(1, sizeof *identity);
    struct identity_cluster *cluster = memory_new(sizeof *cluster);
    char reason[ERROR_MAX_TEXT];
    enum status status = STATUS_OK;

    if (identity_read_mark(node, IDENTITY_DAMAGED, reason)) {
        status =
            error_set(error, STATUS_CORRUPT, "\"%s\" is marked as damaged: %s", source, reason);
    } else if (identity_read(node, identity, cluster, error) == STATUS_OK &&
               identity->stage == IDENTITY_MEMBER &&
               strcmp(identity->cluster_id, cluster_id) != 0) {
        status = error_set(error, STATUS_MISMATCH,
                           "\"%s\" belongs to cluster %s, but the archive to cluster %s", source,
                           identity->cluster_id, cluster_id);
    }
    free(cluster);
    free(identity);
    return status;
}

enum status state_copy_adopt(const char *source, const char *directory,
                             const struct state_copy *copy, struct error *error)
{
    const bool is_state = clone_has_store(source);
    char *node = files_join(source, is_state ? "/.." : "");
    char *state = files_join(source, is_state ? "" : "/state");
    enum status status = check_owner(node, source, copy->cluster_id, error);

    if (status == STATUS_OK) {
        status = state_copy_discard(directory, error);
    }
    if (status == STATUS_OK) {
        status = clone_store(state, directory, error);
    }
    free(state);
    free(node);
    return status == STATUS_OK ? state_copy_write(directory, copy, error) : status;
}

/* --- Scrubbing --- */

enum status state_copy_scrub(const char *directory, uint64_t most_ms, struct error *error)
{
    const struct store_options options = {.directory = directory};
    const uint64_t end_ms = clock_ms() + most_ms;
    struct scrub_progress progress;
    struct store *store;
    enum status status = store_open(&options, &store, error);

    if (status != STATUS_OK) {
        return status;
    }
    do {
        status = scrub_step(store, &progress, error);
    } while (status == STATUS_OK && !progress.is_complete && clock_ms() < end_ms);
    store_close(store); /* Closing persists the scrub's position. */
    return status;
}
