#include "tools/tenant/restore_erased.h"

#include <stdio.h>
#include <stdlib.h>

#include "storage/archive/restore/history.h"
#include "storage/archive/restore/transfer.h"
#include "tools/tenant/import_target.h"

/* --- Searching --- */

static enum cli_exit read_cluster_id(struct cli *cli, char id[NAMES_CLUSTER_BYTES + 1])
{
    struct client_request request = {.method = "GET"};
    json_t *cluster;
    enum cli_exit code;

    client_renew(cli->client, cli->options->timeout_ms);
    buffer_append_string(&request.path, "/v1/cluster");
    code = cli_send_for_json(cli, &request, &cluster, NULL);
    if (code == CLI_OK) {
        (void)snprintf(id, NAMES_CLUSTER_BYTES + 1, "%s", cli_text_of(cluster, "cluster_id"));
        json_decref(cluster);
    }
    return code;
}

static void on_warning(void *data, const char *warning)
{
    progress_end(data);
    cli_warn("%s", warning);
}

static enum status search(struct cli_archive *archive, struct restore *restore,
                          const char *directory, const char *cluster_id, struct later *later,
                          struct error *error)
{
    const struct restore_facts *facts = restore_facts(restore);
    const struct later_point point = {.index = facts->index, .time_ms = facts->time_ms};
    const struct history_sources sources = {.archive = restore,
                                            .cluster_ids = &cluster_id,
                                            .n_cluster_ids = 1,
                                            .on_warning = on_warning,
                                            .data = &archive->progress};
    struct store *store;
    enum status status = store_open(&(struct store_options){.directory = directory}, &store, error);

    if (status != STATUS_OK) {
        return status;
    }
    *later = later_begin(store, facts->cluster_id, &point);
    status = history_search(&sources, later, error);
    later->store = NULL;
    store_close(store);
    return status;
}

static enum cli_exit warn_of_unarchived(struct cli *cli, const char *ns,
                                        struct cli_archive *archive, const struct later *later)
{
    uint64_t n;
    const enum cli_exit code = import_target_count_erasures(cli, ns, later->read.time_ms + 1, &n);

    if (code == CLI_OK && n > 0) {
        on_warning(&archive->progress,
                   "the archive does not have the latest erasures yet, so sessions that were given "
                   "to those users could be restored");
    }
    return code;
}

/* With --replace, every later record of an erasure stops the restore anyway. */
static bool may_restore_transferred(const struct cli_options *options)
{
    return cli_given(options, CLI_SESSION) || cli_given(options, CLI_AS);
}

enum cli_exit restore_erased_search(struct cli *cli, const char *ns, struct cli_archive *archive,
                                    struct restore *restore, const char *directory,
                                    struct restore_erased *erased)
{
    const struct restore_facts *facts = restore_facts(restore);
    char cluster_id[NAMES_CLUSTER_BYTES + 1];
    struct import_target target;
    uint64_t n_erasures = 0;
    enum status status;
    enum cli_exit code = read_cluster_id(cli, cluster_id);

    if (code == CLI_OK) {
        code = import_target_read(cli, ns, &target);
    }
    if (code != CLI_OK) {
        return code;
    }
    erased->has_records =
        target.created_at_ms <= facts->time_ms && strcmp(cluster_id, facts->cluster_id) == 0;
    if (erased->has_records && may_restore_transferred(cli->options)) {
        code = import_target_count_erasures(cli, ns, facts->time_ms, &n_erasures);
    }
    if (code != CLI_OK || (erased->has_records && n_erasures == 0)) {
        return code;
    }
    status = search(archive, restore, directory, cluster_id, &erased->later, &cli->error);
    if (status != STATUS_OK) {
        return cli_archive_exit(status);
    }
    return erased->has_records ? warn_of_unarchived(cli, ns, archive, &erased->later) : CLI_OK;
}

/* --- Checking --- */

static enum cli_exit check_users(struct cli *cli, const char *ns, const struct later *later,
                                 const struct user_set *users)
{
    char first[TEXT_TIME_BYTES] = "";
    char last[TEXT_TIME_BYTES] = "";
    size_t n_found = 0;
    size_t n;
    struct later_change *changes = later_list(later, &n);

    for (size_t i = 0; i < n; i++) {
        const struct later_change *change = &changes[i];

        if (change->kind == LATER_ERASURE && slice_equals_string(change->name, ns) &&
            user_set_may_have(users, erasure_hash_user(later_operation(change).erasure.user_id))) {
            text_time(change->time_ms, last);
            if (n_found++ == 0) {
                text_time(change->time_ms, first);
            }
        }
    }
    free(changes);
    if (n_found == 0) {
        return CLI_OK;
    }
    return cli_fail(cli, CLI_CONFLICT,
                    "users have since been erased from namespace \"%s\", and their data could be "
                    "restored: choose a later point, or add --with-erased, and erase them again "
                    "afterward (erasures in the archive: %zu, from %s to %s)",
                    ns, n_found, first, last);
}

static bool is_selected(const struct cli_options *options, struct slice session_id)
{
    for (size_t i = 0; i < options->sessions.count; i++) {
        if (slice_equals_string(session_id, options->sessions.list[i])) {
            return true;
        }
    }
    return !cli_given(options, CLI_SESSION) && !cli_given(options, CLI_ITEMS);
}

static enum cli_exit check_sessions(struct cli *cli, const char *ns, const struct later *later)
{
    size_t n_found = 0;
    size_t n;
    struct transfer_conflict *conflicts = transfer_list_conflicts(later, &n);

    for (size_t i = 0; i < n; i++) {
        const struct later_transfer *transfer = &conflicts[i].transfer;

        if (conflicts[i].effect == TRANSFER_KEPT && slice_equals_string(transfer->ns, ns) &&
            is_selected(cli->options, transfer->session_id)) {
            cli_warn("session \"%.*s\" has since been given to a user who was then erased",
                     (int)transfer->session_id.size, (const char *)transfer->session_id.data);
            n_found++;
        }
    }
    free(conflicts);
    if (n_found == 0) {
        return CLI_OK;
    }
    return cli_fail(cli, CLI_CONFLICT,
                    "erased sessions could be restored: choose a later point, or add "
                    "--with-erased, and delete the sessions above afterward");
}

enum cli_exit restore_erased_check(struct cli *cli, const char *ns,
                                   const struct restore_erased *erased,
                                   const struct user_set *users)
{
    /* Unlike the archive, the records have no rejected erasures. */
    const enum cli_exit code =
        erased->has_records ? CLI_OK : check_users(cli, ns, &erased->later, users);

    return code == CLI_OK ? check_sessions(cli, ns, &erased->later) : code;
}

void restore_erased_close(struct restore_erased *erased)
{
    later_close(&erased->later);
}
