/* Decides what a restore does about the erasures and revocations after its point. Either choice can
 * be the wrong one, because they may be the reason for the restore. So the operator must choose. */
#include <stdlib.h>

#include "base/os/files.h"
#include "raft/recovery/offline_private.h"
#include "storage/archive/backup/parent.h"
#include "storage/archive/restore/restore.h"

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

static enum status plan(struct restore *archive, const char *directory, const char *rebased_id,
                        struct repeat *repeat, struct error *error)
{
    struct later_point point;
    struct store *store;
    enum status status = store_open(&(struct store_options){.directory = directory}, &store, error);

    if (status != STATUS_OK) {
        return status;
    }
    status = find_point(store, rebased_id, &point, error);
    if (status == STATUS_OK) {
        struct later later = later_begin(restore_facts(archive)->cluster_id, &point);
        char *path = files_join(directory, SEARCH_FILE);

        status = restore_search(archive, path, &later, error);
        status = status == STATUS_OK ? repeat_plan(repeat, &later, store, error) : status;
        later_close(&later);
        free(path);
    }
    store_close(store);
    return status;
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

enum status offline_plan_repeat(const struct offline_restore *options, struct restore *archive,
                                const char *directory, const char *rebased_id,
                                struct repeat *repeat, struct error *error)
{
    enum status status;

    if (options->with_erased && options->with_revoked) {
        return STATUS_OK;
    }
    repeat->with_erased = options->with_erased;
    repeat->with_revoked = options->with_revoked;
    status = plan(archive, directory, rebased_id, repeat, error);
    if (status != STATUS_OK || repeat->description.size == 0) {
        return status;
    }
    if (options->on_later != NULL) {
        options->on_later(options->data, buffer_slice(&repeat->description));
    }
    return options->repeats ? STATUS_OK : ask(repeat, error);
}

enum status offline_forget_search(const char *directory, struct error *error)
{
    char *path = files_join(directory, SEARCH_FILE);
    const enum status status = later_remove(path, error);

    free(path);
    return status;
}
