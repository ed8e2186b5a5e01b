/* holdfast restore --replace, and the code it shares with holdfast member rejoin.
 * raft/model/replacement.h describes the steps. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <xxhash.h>

#include "base/core/memory.h"
#include "base/os/file_tree.h"
#include "base/os/files.h"
#include "base/text/shell.h"
#include "raft/repair/repair.h"
#include "tools/backup/cli_archive.h"
#include "tools/backup/cli_offline.h"
#include "tools/backup/data_owner.h"
#include "tools/backup/service_directory.h"

/* --- Shared by restore --replace and member rejoin --- */

/* Reject the default @directory if the service is configured with another one: the command would
 * succeed, but the service would start with its old data. The configured directory is not used
 * automatically, because the systemd unit can override it. */
static enum cli_exit check_default(struct cli *cli, const char *directory)
{
    struct buffer word = BUFFER_EMPTY;
    char configured[PATH_MAX];
    struct error error;
    enum cli_exit code;

    if (!cli_is_service(directory)) {
        return CLI_OK;
    }
    if (service_directory_find(&service_package_files, configured, &error) != STATUS_OK) {
        cli_warn("could not read all of the service's settings: %s", error.text);
    }
    if (configured[0] == '\0' || service_directory_is_same(directory, configured)) {
        return CLI_OK;
    }
    shell_append_word(&word, configured);
    code = cli_fail(cli, CLI_USAGE, "the service's data directory is not %s: add --data-dir %.*s",
                    directory, (int)word.size, (const char *)word.data);
    buffer_close(&word);
    return code;
}

enum cli_exit cli_replace_run(struct cli *cli, enum replacement_kind kind,
                              enum cli_exit (*run)(struct cli *cli,
                                                   struct replacement *replacement))
{
    const char *given = cli->options->values[CLI_DATA_DIR];
    const char *directory = given != NULL ? given : cli_data_directory(cli);
    struct replacement replacement;
    struct error failure;
    enum status status;
    enum cli_exit code;

    /* Reject -e without --data-dir. Other commands accept a data directory in -e, but this one
     * would ignore it and use the default directory. */
    if (given == NULL && cli->options->endpoint_texts.count > 0) {
        return cli_fail(cli, CLI_USAGE, "specify the data directory with --data-dir, not with -e");
    }
    if (given == NULL && check_default(cli, directory) != CLI_OK) {
        return CLI_USAGE;
    }
    status = replacement_open(&replacement, directory, kind, &cli->error);
    code = status == STATUS_OK ? run(cli, &replacement) : cli_archive_exit(status);
    if (replacement.directory != NULL && data_owner_restore(directory, &failure) != STATUS_OK &&
        code == CLI_OK) {
        code = cli_fail(cli, CLI_FAILURE, "%s", failure.text);
    }
    replacement_close(&replacement);
    return code;
}

enum cli_exit cli_replace_finish(struct cli *cli, struct replacement *replacement)
{
    enum status status = replacement_swap(replacement, &cli->error);

    /* Fix the ownership before replacement_end() allows a node to start. */
    if (status == STATUS_OK) {
        status = data_owner_restore(replacement->path, &cli->error);
    }
    if (status == STATUS_OK) {
        status = replacement_end(replacement, &cli->error);
    }
    if (status != STATUS_OK) {
        cli_warn("nothing was deleted; fix the following error, and run this command again");
    }
    return status == STATUS_OK ? CLI_OK : CLI_FAILURE;
}

void cli_replace_warn_of_space(const char *directory)
{
    char *path = files_join(directory, "/state/data.mdb");
    struct files_space space;
    struct stat facts;

    if (stat(path, &facts) == 0 && files_space(directory, &space, NULL) == STATUS_OK) {
        const uint64_t needed = (uint64_t)facts.st_size + REPAIR_FREE_BYTES;

        if (space.free_bytes < needed) {
            cli_warn("the disk has %" PRIu64 " MiB free, but a second state beside the old one may "
                     "need %" PRIu64 " MiB",
                     space.free_bytes >> 20, needed >> 20);
        }
    }
    free(path);
}

char *cli_replace_old_path(const struct replacement *replacement)
{
    char *directory = files_join(replacement->path, "/");
    char *path = files_join(directory, replacement->folder);

    free(directory);
    return path;
}

/* --- Recording the restored point in the "unfinished" mark, for resuming after a crash --- */

#define NOTE_FORMAT "{s:I, s:s, s:I, s:I, s:I, s:I, s:I}"

/* Hash the arguments that select what is restored. Only the hash is stored, because the URL
 * could contain a password. */
static json_int_t hash_request(const struct cli_options *options)
{
    static const enum cli_flag flags[] = {CLI_TO_TIME, CLI_TO_REVISION, CLI_CLUSTER};
    uint64_t hash = XXH3_64bits(options->operands[0], strlen(options->operands[0]));

    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++) {
        const char *value = cli_given(options, flags[i]) ? options->values[flags[i]] : "";

        hash = XXH3_64bits_withSeed(value, strlen(value), hash);
    }
    hash ^= (cli_given(options, CLI_WITH_ERASED) ? 1U : 0U) |
            (cli_given(options, CLI_WITH_REVOKED) ? 2U : 0U);
    return (json_int_t)hash;
}

static enum cli_exit begin(struct cli *cli, struct replacement *replacement,
                           const struct offline_made *made)
{
    json_t *json =
        json_pack(NOTE_FORMAT, "request", hash_request(cli->options), "old_cluster_id",
                  made->old_cluster_id, "old_revision", (json_int_t)made->old_revision, "time_ms",
                  (json_int_t)made->time_ms, "revision", (json_int_t)made->revision, "index",
                  (json_int_t)made->index, "term", (json_int_t)made->term);
    char note[sizeof replacement->note] = "";

    (void)json_dumpb(json, note, sizeof note - 1, JSON_COMPACT); /* Cannot be truncated. */
    json_decref(json);
    return replacement_begin(replacement, note, &cli->error) == STATUS_OK ? CLI_OK : CLI_FAILURE;
}

/* After finishing an interrupted run, fill in @made from the JSON that begin() stored in that run.
 * Returns CLI_CONFLICT if the current arguments for the restore point differ from that run's. */
static enum cli_exit recall(struct cli *cli, const struct replacement *replacement,
                            struct offline_made *made)
{
    json_t *json = json_loads(replacement->note, 0, NULL);
    const char *cluster_id = "";
    json_int_t numbers[6] = {0};
    char time[TEXT_TIME_BYTES];
    const bool is_read =
        json_unpack(json, NOTE_FORMAT, "request", &numbers[0], "old_cluster_id", &cluster_id,
                    "old_revision", &numbers[1], "time_ms", &numbers[2], "revision", &numbers[3],
                    "index", &numbers[4], "term", &numbers[5]) == 0;

    (void)snprintf(made->old_cluster_id, sizeof made->old_cluster_id, "%s", cluster_id);
    made->old_revision = (uint64_t)numbers[1];
    made->time_ms = (uint64_t)numbers[2];
    made->revision = (uint64_t)numbers[3];
    made->index = (uint64_t)numbers[4];
    made->term = (uint64_t)numbers[5];
    json_decref(json);
    if (!is_read) {
        return cli_fail(cli, CLI_FAILURE,
                        "finished an interrupted restore, but the record of its point is damaged");
    }
    if (numbers[0] != hash_request(cli->options)) {
        text_time(made->time_ms, time);
        return cli_fail(cli, CLI_CONFLICT,
                        "finished an interrupted restore to %s, which had other arguments. To "
                        "restore what you have asked for now, repeat this command; for an archive, "
                        "add --cluster %s",
                        time, made->old_cluster_id);
    }
    return identity_inspect(replacement->path, NULL, &made->identity, &cli->error) == STATUS_OK
               ? CLI_OK
               : CLI_FAILURE;
}

/* --- Restoring --- */

struct other_clusters {
    const char *own;
    struct buffer list;
};

static void on_base(void *data, const char *base)
{
    struct other_clusters *others = data;
    struct buffer *list = &others->list;

    if (strncmp(base, others->own, IDENTITY_CLUSTER_BYTES) != 0 &&
        (list->size == 0 ||
         strncmp(base, (const char *)list->data + list->size - IDENTITY_CLUSTER_BYTES,
                 IDENTITY_CLUSTER_BYTES) != 0)) {
        buffer_append_format(list, " %*.*s", IDENTITY_CLUSTER_BYTES, IDENTITY_CLUSTER_BYTES, base);
    }
}

/* Warn that the repository also holds other clusters. The wanted data may be in one of them if
 * this node's cluster came from an earlier restore or was formed on empty disks. */
static void name_other_clusters(const struct cli *cli, const char *url, const char *own)
{
    struct other_clusters others = {.own = own, .list = BUFFER_EMPTY};
    /* Use a separate struct cli to discard errors: the restore itself reports a failing
     * repository. */
    struct cli apart = {.options = cli->options};
    struct repository *repository;

    if (cli_archive_open_repository(&apart, url, &repository) != CLI_OK) {
        return;
    }
    if (catalog_bases(repository, on_base, &others, &apart.error) == STATUS_OK &&
        others.list.size > 0) {
        cli_warn("this node's cluster %s was chosen. If the data is in an earlier or another "
                 "cluster, add --cluster with one of:%.*s",
                 own, (int)others.list.size, (const char *)others.list.data);
    }
    repository_close(repository);
    buffer_close(&others.list);
}

/* The source operand, with "local" expanded to the URL of the archive in @directory. The caller
 * frees the result. Returns NULL on error. */
static char *find_source(struct cli *cli, const char *directory)
{
    char *url;

    if (strcmp(cli->options->operands[0], CLI_OFFLINE_LOCAL) != 0) {
        return memory_copy_string(cli->options->operands[0]);
    }
    return offline_local_url(directory, &url, &cli->error) == STATUS_OK ? url : NULL;
}

static enum cli_exit restore_source(struct cli *cli, const struct replacement *replacement,
                                    const char *source, const char *folder,
                                    struct offline_made *made)
{
    const char *own = replacement->cluster_id;
    const bool chooses =
        strstr(source, "://") != NULL && !cli_given(cli->options, CLI_CLUSTER) && own[0] != '\0';
    char chosen[IDENTITY_CLUSTER_BYTES + 1];
    enum cli_exit code;

    memcpy(chosen, own, sizeof chosen);
    code = chooses ? cli_lineage_choose(cli, source, chosen) : CLI_OK;
    if (code != CLI_OK) {
        return code;
    }
    if (strcmp(chosen, own) != 0) {
        cli_warn("that time is before an earlier restore, so cluster %s was chosen", chosen);
    }
    cli_replace_warn_of_space(replacement->path);
    code = cli_offline_restore_into(cli, source, folder, replacement, chosen, made);
    if (chooses && code != CLI_FAILURE && strcmp(chosen, own) == 0) {
        name_other_clusters(cli, source, own);
    }
    return code;
}

/* Restore the new node into replacement/. An unfinished restore there is resumed. A finished one
 * is deleted first, because it may be of a different restore point. */
static enum cli_exit build(struct cli *cli, const struct replacement *replacement,
                           struct offline_made *made)
{
    char *folder = files_join(replacement->path, REPLACEMENT_FOLDER);
    char *source = find_source(cli, replacement->path);
    char command[ERROR_MAX_TEXT];
    enum cli_exit code = CLI_FAILURE;

    if (source != NULL && (identity_read_mark(folder, IDENTITY_UNFINISHED, command) ||
                           file_tree_remove(folder, "", &cli->error) == STATUS_OK)) {
        code = restore_source(cli, replacement, source, folder, made);
    }
    free(source);
    free(folder);
    return code;
}

/* After a failure, delete replacement/ if the disk is nearly full, so that the old node can
 * start. Does nothing once the "unfinished" marker exists, because the next run needs the folder.
 */
static void free_full_disk(const char *directory)
{
    char command[ERROR_MAX_TEXT];
    struct files_space space;
    struct error error;

    if (!identity_read_mark(directory, IDENTITY_UNFINISHED, command) &&
        files_space(directory, &space, NULL) == STATUS_OK && space.free_bytes < REPAIR_FREE_BYTES &&
        file_tree_remove(directory, REPLACEMENT_FOLDER, &error) != STATUS_OK) {
        cli_warn("%s", error.text);
    }
}

static enum cli_exit restore(struct cli *cli, struct replacement *replacement,
                             struct offline_made *made)
{
    enum cli_exit code;

    if (replacement->has_begun) {
        code = cli_replace_finish(cli, replacement);
        return code == CLI_OK ? recall(cli, replacement, made) : code;
    }
    if (replacement->self.name[0] == '\0' && !cli_given(cli->options, CLI_NAME)) {
        return cli_fail(
            cli, CLI_USAGE,
            "\"%s\" has no readable identity of a node. If that is the right directory, "
            "add --name, --api-address and --peer-address",
            replacement->path);
    }
    code = build(cli, replacement, made);
    if (code == CLI_OK) {
        code = begin(cli, replacement, made);
    }
    if (code != CLI_OK) {
        free_full_disk(replacement->path);
        return code;
    }
    return cli_replace_finish(cli, replacement);
}

static enum cli_exit restore_and_print(struct cli *cli, struct replacement *replacement)
{
    /* Too large for the stack. */
    struct offline_made *made = memory_new_zeroed(1, sizeof *made);
    const enum cli_exit code = restore(cli, replacement, made);

    if (code == CLI_OK) {
        char *old_path = cli_replace_old_path(replacement);

        cli_offline_print_made(cli, replacement->path, made, old_path);
        free(old_path);
    }
    free(made);
    return code;
}

enum cli_exit cli_restore_in_place(struct cli *cli)
{
    return cli_replace_run(cli, REPLACEMENT_BY_RESTORE, restore_and_print);
}
