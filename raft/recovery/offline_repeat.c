/* Decides what a restore does about the erasures and revocations after its point. Either choice can
 * be the wrong one, because they may be the reason for the restore. So the operator must choose. */
#include <stdlib.h>

#include "base/os/files.h"
#include "raft/recovery/offline_logs.h"
#include "raft/recovery/offline_private.h"
#include "storage/archive/backup/parent.h"
#include "storage/archive/restore/history.h"
#include "storage/archive/restore/transfer.h"

#define SEARCH_FILE "/later"

/* Find the old cluster's point in @store, which an interrupted run may have rebased already. */
static enum status find_point(struct store *store, const char *rebased_id,
                              struct later_point *point, struct error *error)
{
    struct machine_position position;
    struct parent parent;
    enum status status = rebased_id == NULL ? machine_position(store, &position, error)
                                            : parent_recall(store, rebased_id, &parent, error);

    if (status == STATUS_OK && rebased_id == NULL) {
        *point = (struct later_point){
            position.applied_index, position.time_ms, {position.hash[0], position.hash[1]}};
    } else if (status == STATUS_OK) {
        *point = (struct later_point){
            parent.old_index, parent.time_ms, {parent.old_hash[0], parent.old_hash[1]}};
    }
    return status;
}

/* --- Searching --- */

static void on_warning(void *data, const char *warning)
{
    const struct offline_restore *options = data;

    if (options->on_notice != NULL) {
        options->on_notice(options->data, warning, NULL);
    }
}

static enum status read_logs(void *logs, struct later *later, struct error *error)
{
    return offline_logs_search(logs, later, error);
}

/* Search @sources, and also the logs and the repository of the node in the data directory @path. */
static enum status search_with_node(struct history_sources sources, const char *path,
                                    struct later *later, struct error *error)
{
    struct offline_logs logs = {.n = 0};
    char *url;
    enum status status = offline_local_url(path, &url, error);

    if (status != STATUS_OK) {
        return status;
    }
    status = offline_logs_find(&logs, path, error);
    if (status == STATUS_OK) {
        sources.local_url = url;
        sources.cluster_ids = (const char *const *)logs.cluster_ids;
        sources.n_cluster_ids = logs.n;
        sources.read_logs = read_logs;
        sources.logs = &logs;
        status = history_search(&sources, later, error);
    }
    offline_logs_close(&logs);
    free(url);
    return status;
}

static enum status search(struct offline_restore options, struct restore *archive,
                          const char *directory, struct later *later, struct error *error)
{
    char *path = files_join(directory, SEARCH_FILE);
    const struct history_sources sources = {
        .archive = archive, .path = path, .on_warning = on_warning, .data = &options};
    const enum status status = options.replaced == NULL
                                   ? history_search(&sources, later, error)
                                   : search_with_node(sources, options.replaced, later, error);

    free(path);
    return status;
}

/* --- Asking --- */

static void report(const struct offline_restore *options, const struct later *later,
                   const struct repeat *repeat)
{
    if (options->on_later != NULL) {
        options->on_later(options->data, buffer_slice(&repeat->description));
    }
    if (options->on_conflict != NULL && repeat->n_erasures > 0) {
        size_t n;
        struct transfer_conflict *conflicts = transfer_list_conflicts(later, &n);

        for (size_t i = 0; i < n; i++) {
            options->on_conflict(options->data, &conflicts[i]);
        }
        free(conflicts);
    }
}

static enum status ask(const struct repeat *repeat, struct error *error)
{
    const char *other =
        repeat->n_erasures == 0
            ? "If they were the mistake, add --with-revoked instead, and the tokens and issuers "
              "are as at the restored point"
        : repeat->n_revocations == 0
            ? "If they were the mistake, add --with-erased instead, and the users come back"
            : "If the erasures were the mistake, also add --with-erased, and the users come back. "
              "If the other changes were, also add --with-revoked, and the tokens and issuers are "
              "as at the restored point";

    return error_set(error, STATUS_MISMATCH,
                     "the restore would undo the changes above, so it has stopped, and kept its "
                     "work. To repeat them in the restored cluster, run it again with --yes. %s",
                     other);
}

static enum status decide(const struct offline_restore *options, const struct later *later,
                          struct repeat *repeat, struct error *error)
{
    enum status status;

    repeat->with_erased = options->with_erased;
    repeat->with_revoked = options->with_revoked;
    status = repeat_plan(repeat, later, error);
    if (status != STATUS_OK || repeat->description.size == 0) {
        return status;
    }
    report(options, later, repeat);
    return options->repeats ? STATUS_OK : ask(repeat, error);
}

enum status offline_plan_repeat(const struct offline_restore *options, struct restore *archive,
                                const char *directory, const struct offline_made *made,
                                bool is_rebased, struct repeat *repeat, struct error *error)
{
    struct later_point point;
    struct store *store;
    enum status status;

    if ((options->with_erased && options->with_revoked) ||
        (archive == NULL && options->replaced == NULL)) {
        return STATUS_OK;
    }
    status = store_open(&(struct store_options){.directory = directory}, &store, error);
    if (status != STATUS_OK) {
        return status;
    }
    status = find_point(store, is_rebased ? made->identity.cluster_id : NULL, &point, error);
    if (status == STATUS_OK) {
        struct later later = later_begin(store, made->old_cluster_id, &point);

        status = search(*options, archive, directory, &later, error);
        status = status == STATUS_OK ? decide(options, &later, repeat, error) : status;
        later_close(&later);
    }
    store_close(store);
    return status;
}

enum status offline_local_url(const char *path, char **url, struct error *error)
{
    struct buffer text = BUFFER_EMPTY;
    char *absolute;
    const enum status status = files_absolute(path, &absolute, error);

    if (status != STATUS_OK) {
        return status;
    }
    buffer_append_format(&text, "file://%s/archive", absolute);
    buffer_append_byte(&text, '\0');
    free(absolute);
    *url = (char *)text.data;
    return STATUS_OK;
}

enum status offline_forget_search(const char *directory, struct error *error)
{
    char *path = files_join(directory, SEARCH_FILE);
    const enum status status = later_remove(path, error);

    free(path);
    return status;
}
