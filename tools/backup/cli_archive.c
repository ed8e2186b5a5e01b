/* holdfast archive: what is archived, from a node or from the repository itself. */
#include "tools/backup/cli_archive.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/core/memory.h"
#include "base/os/clock.h"
#include "base/os/files.h"
#include "base/text/timestamp.h"
#include "storage/archive/backup/catalog.h"
#include "storage/archive/backup/repository_open.h"
#include "tools/backup/cli_backup_commands.h"
#include "tools/client/interruption.h"

#define SILENT_RETRY_MS 2000U

#define POLL_MS 200

/* --- What to restore --- */

enum cli_exit cli_archive_exit(enum status status)
{
    switch (status) {
    case STATUS_NOT_FOUND:
        return CLI_NOT_FOUND;
    case STATUS_INVALID:
        return CLI_USAGE;
    case STATUS_EXISTS:
    case STATUS_BUSY:
    case STATUS_MISMATCH:
        return CLI_CONFLICT;
    default:
        return CLI_FAILURE;
    }
}

bool cli_archive_parse_number(const char *text, uint64_t *number)
{
    char *end;

    errno = 0;
    *number = isdigit((unsigned char)text[0]) ? strtoull(text, &end, 10) : 0;
    return isdigit((unsigned char)text[0]) && errno == 0 && *end == '\0';
}

static void on_progress(void *data, enum restore_phase phase, uint64_t bytes, uint64_t of_bytes)
{
    struct cli_archive *archive = data;

    if (phase != archive->phase) {
        progress_end(&archive->progress);
        progress_begin(&archive->progress, phase == RESTORE_SEARCH ? "searching" : "executing");
        archive->phase = phase;
    }
    progress_show(&archive->progress, bytes, of_bytes);
}

static void on_damage(void *data, const char *why)
{
    struct cli_archive *archive = data;

    progress_end(&archive->progress);
    cli_warn("%s; trying other backups", why);
}

/* A failure that passes quickly is not worth a line. */
static void on_retry(void *data, uint64_t failing_ms, const struct error *error)
{
    static atomic_bool has_warned;

    (void)data;
    if (failing_ms >= SILENT_RETRY_MS && !atomic_exchange(&has_warned, true)) {
        cli_warn("%s; retrying", error->text);
    }
}

static void on_warning(void *data, const char *warning)
{
    struct cli_archive *archive = data;

    progress_end(&archive->progress);
    (void)fprintf(stderr, "holdfast: warning: %s\n", warning);
}

static void on_earlier_cluster(void *data, const char *cluster_id)
{
    struct cli_archive *archive = data;

    progress_end(&archive->progress);
    cli_warn("that time is before the restore that created this cluster, so its archive has only "
             "the restored point. For the data of that time, use --cluster %s, or another "
             "cluster that \"holdfast archive list URL\" shows for that time",
             cluster_id);
}

static enum cli_exit open_keys(struct cli *cli, struct cli_archive *archive)
{
    const char *path = cli->options->values[CLI_KEY_FILE];

    if (path == NULL) {
        return CLI_OK;
    }
    return master_keys_open(path, &archive->keys, &cli->error) == STATUS_OK
               ? CLI_OK
               : cli_archive_exit(cli->error.status);
}

enum cli_exit cli_archive_begin(struct cli *cli, const char *url, struct cli_archive *archive)
{
    const char *const *values = cli->options->values;
    struct restore_options *options = &archive->options;
    enum cli_exit code;

    *archive = (struct cli_archive){.phase = RESTORE_IMPORT};
    *options = (struct restore_options){.url = url,
                                        .cluster_id = values[CLI_CLUSTER],
                                        .to_revision = UINT64_MAX,
                                        .to_time_ms = UINT64_MAX,
                                        .or_latest = cli_given(cli->options, CLI_LATEST),
                                        .patience_ms = cli_archive_patience_ms(cli),
                                        .data = archive,
                                        .on_progress = on_progress,
                                        .on_retry = on_retry,
                                        .on_damage = on_damage,
                                        .on_mismatch = on_warning,
                                        .on_earlier_cluster = on_earlier_cluster};
    options->accepts_mismatch = cli_given(cli->options, CLI_ACCEPT_HASH_MISMATCH);
    if (values[CLI_TO_REVISION] != NULL &&
        !cli_archive_parse_number(values[CLI_TO_REVISION], &options->to_revision)) {
        return cli_fail(cli, CLI_USAGE, "--to-revision: \"%s\" is not a number",
                        values[CLI_TO_REVISION]);
    }
    if (values[CLI_TO_TIME] != NULL &&
        !timestamp_parse(values[CLI_TO_TIME], &options->to_time_ms)) {
        return cli_fail(
            cli, CLI_USAGE,
            "--to-time: \"%s\" must be a timestamp with a UTC offset, such as " TIMESTAMP_EXAMPLE,
            values[CLI_TO_TIME]);
    }
    code = open_keys(cli, archive);
    options->keys = archive->keys;
    return code;
}

void cli_archive_close(struct cli_archive *archive)
{
    progress_end(&archive->progress);
    master_keys_close(archive->keys);
}

enum cli_exit cli_archive_check_file(struct cli *cli, const char *path)
{
    static const enum cli_flag flags[] = {CLI_ACCEPT_HASH_MISMATCH,
                                          CLI_TO_REVISION,
                                          CLI_TO_TIME,
                                          CLI_LATEST,
                                          CLI_CLUSTER,
                                          CLI_PREPARE,
                                          CLI_FROM_STATE,
                                          CLI_KEY_FILE};
    struct stat there;
    enum cli_exit code = CLI_OK;

    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
        if (cli_given(cli->options, flags[i])) {
            return cli_fail(cli, CLI_USAGE, "--%s requires an archive URL, but \"%s\" is a file",
                            cli_flags[flags[i]].name, path);
        }
    }
    if (stat(path, &there) == 0 && S_ISDIR(there.st_mode)) {
        char *absolute = realpath(path, NULL);

        code = cli_fail(cli, CLI_USAGE, "\"%s\" is a directory: specify an archive as file://%s",
                        path, absolute == NULL ? path : absolute);
        free(absolute);
    }
    return code;
}

uint64_t cli_archive_patience_ms(const struct cli *cli)
{
    bool is_long = cli->options->command->is_long;

    return is_long && !cli_given(cli->options, CLI_TIMEOUT) ? 0 : cli->options->timeout_ms;
}

enum cli_exit cli_archive_open_repository(struct cli *cli, const char *url,
                                          struct repository **repository)
{
    const struct repository_options options = {
        .url = url, .patience_ms = cli_archive_patience_ms(cli), .inherits_owner = geteuid() == 0};
    enum status status = repository_open(&options, repository, &cli->error);

    return status == STATUS_OK ? CLI_OK : cli_archive_exit(status);
}

const char *cli_archive_work_directory(const struct cli *cli)
{
    const char *given = cli->options->values[CLI_WORK_DIR];
    const char *fallback = getenv("TMPDIR");

    return given != NULL ? given : fallback != NULL ? fallback : "/tmp";
}

/* --- archive list --- */

static const char *text_of(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));

    return text == NULL ? "" : text;
}

static uint64_t number_of(const json_t *object, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(object, name));
}

static void add_bytes(struct table *table, uint64_t bytes)
{
    struct buffer text = BUFFER_EMPTY;

    progress_append_bytes(&text, bytes);
    table_add(table, buffer_slice(&text));
    buffer_close(&text);
}

static void print_repositories(struct cli *cli, const json_t *answer)
{
    static const char *const names[] = {"REPOSITORY",   "ACTIVITY",    "REVISION", "BEHIND",
                                        "FULL BACKUPS", "INCREMENTAL", "MERGED",   "SIZE",
                                        "RESTORE",      "URL",         NULL};
    const json_t *list = json_object_get(answer, "repositories");
    struct table table;
    size_t i;
    json_t *one;

    table_init(&table, names);
    json_array_foreach(list, i, one)
    {
        table_add_format(&table, "%" PRIu64 "%s", number_of(one, "number"),
                         json_is_true(json_object_get(one, "local")) ? " (local)" : "");
        table_add_string(&table, text_of(one, "activity"));
        table_add_format(&table, "%" PRIu64, number_of(one, "revision"));
        table_add_format(&table, "%.1f s", (double)number_of(one, "lag_ms") / 1000);
        table_add_format(&table, "%" PRIu64, number_of(one, "fulls"));
        table_add_format(&table, "%" PRIu64, number_of(one, "deltas"));
        table_add_format(&table, "%" PRIu64, number_of(one, "merged"));
        add_bytes(&table, number_of(one, "bytes"));
        table_add_format(&table, "%.0f s", (double)number_of(one, "restore_ms") / 1000);
        table_add_string(&table, text_of(one, "url"));
    }
    cli_print_table(cli, &table);
}

static void print_fulls(struct cli *cli, const json_t *answer)
{
    static const char *const names[] = {"FULL BACKUP", "REVISION", "TIME", "SIZE",
                                        "RECORDS",     "",         NULL};
    const json_t *list = json_object_get(answer, "items");
    struct table table;
    size_t i;
    json_t *one;

    table_init(&table, names);
    json_array_foreach(list, i, one)
    {
        table_add_string(&table, text_of(one, "id"));
        table_add_format(&table, "%" PRIu64, number_of(one, "revision"));
        table_add_string(&table, text_of(one, "time"));
        add_bytes(&table, number_of(one, "size_bytes"));
        table_add_format(&table, "%" PRIu64, number_of(one, "records"));
        table_add_string(&table, !json_is_true(json_object_get(one, "whole"))   ? "incomplete"
                                 : json_is_true(json_object_get(one, "pinned")) ? "pinned"
                                 : json_is_string(json_object_get(one, "verified_at")) ? "verified"
                                                                                       : "");
    }
    buffer_append_byte(&cli->out, '\n');
    cli_print_table(cli, &table);
}

static void print_mirror(struct cli *cli, const json_t *answer)
{
    static const char *const names[] = {"MIRROR", "REVISION", "TIME", "BEHIND", "", "URL", NULL};
    const json_t *mirror = json_object_get(answer, "mirror");
    struct table table;

    if (!json_is_object(mirror)) {
        return;
    }
    table_init(&table, names);
    table_add_string(&table, text_of(mirror, "activity"));
    table_add_format(&table, "%" PRIu64, number_of(mirror, "revision"));
    table_add_string(&table, text_of(mirror, "time"));
    table_add_format(&table, "%.1f s", (double)number_of(mirror, "lag_ms") / 1000);
    table_add_string(&table, json_is_true(json_object_get(mirror, "exact")) ? "exact" : "");
    table_add_string(&table, text_of(mirror, "url"));
    buffer_append_byte(&cli->out, '\n');
    cli_print_table(cli, &table);
    if (text_of(mirror, "error")[0] != '\0') {
        buffer_append_string(&cli->out, "warning: mirror: ");
        text_append_escaped(&cli->out, slice_of_string(text_of(mirror, "error")), TEXT_LINE);
        buffer_append_byte(&cli->out, '\n');
    }
}

static void print_notes(struct cli *cli, const json_t *answer)
{
    const json_t *list = json_object_get(answer, "repositories");
    bool is_all_local = true;
    size_t i;
    json_t *one;

    json_array_foreach(list, i, one)
    {
        if (strcmp(text_of(one, "activity"), "standby") == 0 &&
            text_of(one, "archived_by")[0] != '\0') {
            buffer_append_format(&cli->out, "repository %" PRIu64 ": written by node %s\n",
                                 number_of(one, "number"), text_of(one, "archived_by"));
        }
        is_all_local = is_all_local && json_is_true(json_object_get(one, "local"));
        if (text_of(one, "error")[0] != '\0') {
            buffer_append_format(&cli->out, "warning: repository %" PRIu64 ": ",
                                 number_of(one, "number"));
            text_append_escaped(&cli->out, slice_of_string(text_of(one, "error")), TEXT_LINE);
            buffer_append_byte(&cli->out, '\n');
        }
    }
    if (json_array_size(list) == 0) {
        buffer_append_string(&cli->out,
                             "This node has no archive: it was started with --archive none or "
                             "--temporary.\nOther members may have one: see \"holdfast status\".\n");
    } else if (is_all_local) {
        buffer_append_string(
            &cli->out,
            "note: this archive is only on the node's own disk, and is lost if that disk fails\n");
    }
}

static enum cli_exit list_of_node(struct cli *cli)
{
    struct client_request request = {.method = "GET"};
    json_t *answer;
    enum cli_exit code;

    buffer_append_string(&request.path, "/v1/archives");
    code = cli_send_for_json(cli, &request, &answer, NULL);
    if (code != CLI_OK) {
        return code;
    }
    if (cli->options->as_json) {
        cli_print_json(cli, answer);
    } else {
        print_repositories(cli, answer);
        if (json_array_size(json_object_get(answer, "items")) > 0) {
            print_fulls(cli, answer);
        }
        print_notes(cli, answer);
        print_mirror(cli, answer);
    }
    json_decref(answer);
    return CLI_OK;
}

struct chains {
    const char *cluster_id;
    char (*bases)[NAMES_BASE_BYTES];
    size_t n;
};

static void add_base(void *data, const char *base)
{
    struct chains *chains = data;

    if (chains->cluster_id != NULL && strncmp(base, chains->cluster_id, NAMES_CLUSTER_BYTES) != 0) {
        return;
    }
    chains->bases = memory_resize(chains->bases, (chains->n + 1) * sizeof *chains->bases);
    (void)snprintf(chains->bases[chains->n++], NAMES_BASE_BYTES, "%s", base); /* Fits. */
}

static json_t *number(uint64_t value)
{
    return json_integer((json_int_t)value);
}

static json_t *full_to_json(const struct catalog_full *full)
{
    char time_text[TEXT_TIME_BYTES];
    char verified_text[TEXT_TIME_BYTES];
    bool is_verified = full->verified.when_ms != 0;

    text_time(full->time_ms, time_text);
    text_time(full->verified.when_ms, verified_text);
    return json_pack("{s:s, s:o, s:o, s:s, s:o, s:o, s:b, s:b, s:s?}", "id",
                     strrchr(full->directory, '/') + 1, "index", number(full->index), "revision",
                     number(full->revision), "time", time_text, "size_bytes", number(full->bytes),
                     "records", number(full->records), "whole", (int)full->is_whole, "pinned",
                     (int)full->is_pinned, "verified_at", is_verified ? verified_text : NULL);
}

static json_t *chain_to_json(const char *base, const struct catalog *catalog)
{
    json_t *fulls = json_array();
    char time_text[TEXT_TIME_BYTES];

    for (size_t i = catalog->n_fulls; i > 0; i--) {
        (void)json_array_append_new(fulls, full_to_json(&catalog->fulls[i - 1]));
    }
    if (catalog->n_damaged > 0) {
        cli_warn("a full backup cannot be used: %s", catalog->damage);
    }
    text_time(catalog->last_time_ms, time_text);
    return json_pack("{s:s, s:o, s:o, s:o, s:o, s:s, s:o, s:o, s:s*, s:s*, s:[]}", "chain", base,
                     "items", fulls, "deltas", number(catalog->n_deltas), "merged",
                     number(catalog->n_merged), "revision", number(catalog->last_revision), "time",
                     time_text, "index", number(catalog->last_index), "bytes",
                     number(catalog->bytes), "damage",
                     catalog->end_damage[0] == '\0' ? NULL : catalog->end_damage, "parent",
                     catalog->has_parent ? catalog->parent.old_base : NULL, "gaps");
}

static void print_chain(struct cli *cli, const json_t *chain)
{
    buffer_append_format(&cli->out, "%s\n", text_of(chain, "chain"));
    buffer_append_format(&cli->out,
                         "  up to revision %" PRIu64 ", %s\n"
                         "  backups: %zu full, %" PRIu64 " incremental, %" PRIu64 " merged; ",
                         number_of(chain, "revision"), text_of(chain, "time"),
                         json_array_size(json_object_get(chain, "items")),
                         number_of(chain, "deltas"), number_of(chain, "merged"));
    progress_append_bytes(&cli->out, number_of(chain, "bytes"));
    buffer_append_byte(&cli->out, '\n');
    if (json_object_get(chain, "damage") != NULL) {
        buffer_append_format(&cli->out, "  the newest part is damaged: %s\n",
                             text_of(chain, "damage"));
    }
    if (json_object_get(chain, "parent") != NULL) {
        buffer_append_format(&cli->out, "  restored from %s\n", text_of(chain, "parent"));
    }
    cli_archive_print_gaps(&cli->out, json_object_get(chain, "gaps"));
    print_fulls(cli, chain);
}

enum cli_exit cli_archive_each_chain(struct cli *cli, struct repository *repository,
                                     const struct cli_archive *archive, cli_chain_cb cb, void *data)
{
    struct chains chains = {.cluster_id = archive->options.cluster_id};
    enum status status = catalog_bases(repository, add_base, &chains, &cli->error);

    for (size_t i = 0; i < chains.n && status == STATUS_OK; i++) {
        struct catalog catalog;

        status = catalog_load(repository, chains.bases[i], archive->keys, &catalog, &cli->error);
        if (status == STATUS_OK) {
            status = cb(cli, repository, chains.bases[i], &catalog, data);
            catalog_close(&catalog);
        }
    }
    if (status == STATUS_OK && chains.n == 0) {
        status = error_set(&cli->error, STATUS_NOT_FOUND, "there is no archive in %s",
                           repository_url(repository));
    }
    free(chains.bases);
    return status == STATUS_OK ? CLI_OK : cli_archive_exit(status);
}

struct listing {
    const struct master_keys *keys;
    json_t *chains;
};

static enum status list_chain(struct cli *cli, struct repository *repository, const char *base,
                              const struct catalog *catalog, void *data)
{
    const struct listing *listing = data;
    json_t *chain = chain_to_json(base, catalog);
    const enum status status = cli_archive_find_gaps(repository, base, catalog, listing->keys,
                                                     json_object_get(chain, "gaps"), &cli->error);

    if (status == STATUS_OK && !cli->options->as_json) {
        buffer_append_string(&cli->out, json_array_size(listing->chains) > 0 ? "\n" : "");
        print_chain(cli, chain);
    }
    (void)json_array_append_new(listing->chains, chain);
    return status;
}

static enum cli_exit list_chains(struct cli *cli, struct repository *repository,
                                 const struct cli_archive *archive)
{
    struct listing listing = {.keys = archive->keys, .chains = json_array()};
    enum cli_exit code = cli_archive_each_chain(cli, repository, archive, list_chain, &listing);

    if (code == CLI_OK && cli->options->as_json) {
        cli_print_json(cli, listing.chains);
    }
    json_decref(listing.chains);
    return code;
}

static enum cli_exit run_archive_list(struct cli *cli)
{
    struct repository *repository;
    struct cli_archive archive;
    enum cli_exit code;

    if (cli->options->n_operands == 0) {
        return list_of_node(cli);
    }
    code = cli_archive_begin(cli, cli->options->operands[0], &archive);
    if (code == CLI_OK) {
        code = cli_archive_open_repository(cli, archive.options.url, &repository);
        if (code == CLI_OK) {
            code = list_chains(cli, repository, &archive);
            repository_close(repository);
        }
    }
    cli_archive_close(&archive);
    return code;
}

/* --- archive now --- */

/* Is every request of @asked completed, as @answer says? */
static bool is_completed(const json_t *asked, const json_t *answer)
{
    const json_t *requests = json_object_get(asked, "repositories");
    const json_t *repositories = json_object_get(answer, "repositories");
    size_t i;
    json_t *one;

    json_array_foreach(requests, i, one)
    {
        if (number_of(json_array_get(repositories, i), "completed") < number_of(one, "request")) {
            return false;
        }
    }
    return true;
}

/* Why it takes so long, if the node says so. Takes @answer. */
static enum cli_exit give_up(struct cli *cli, const json_t *asked, json_t *answer)
{
    const char *node = text_of(asked, "node");
    enum cli_exit code = CLI_OK;
    size_t i;
    json_t *one;

    json_array_foreach(json_object_get(answer, "repositories"), i, one)
    {
        if (code == CLI_OK && text_of(one, "error")[0] != '\0') {
            code = cli_fail(cli, CLI_UNAVAILABLE,
                            "the backup is not complete, and node %s is retrying: %s", node,
                            text_of(one, "error"));
        }
    }
    json_decref(answer);
    return code != CLI_OK ? code
                          : cli_fail(cli, CLI_UNAVAILABLE,
                                     "the backup is not complete yet: node %s is still working on "
                                     "it; holdfast archive list shows its progress",
                                     node);
}

/* The node that was asked is the only one to know how far that is. If the time ends during a
 * request, the answer before it says why. */
static enum cli_exit await(struct cli *cli, const json_t *asked, json_t **answer)
{
    json_t *last = NULL;
    enum cli_exit code;

    for (;;) {
        struct client_request request = {.method = "GET"};

        buffer_append_string(&request.path, "/v1/archives");
        code = cli_send_for_json(cli, &request, answer, NULL);
        if (code != CLI_OK && last != NULL && !client_has_time(cli->client)) {
            return give_up(cli, asked, last);
        }
        json_decref(last);
        if (code != CLI_OK) {
            (void)error_prefix(&cli->error, "the backup was started, but its result is unknown");
            return code;
        }
        if (strcmp(text_of(*answer, "node"), text_of(asked, "node")) != 0) {
            json_decref(*answer);
            return cli_fail(cli, CLI_FAILURE,
                            "lost contact with node %s, which is creating the backup; to check "
                            "whether it is complete, run holdfast archive list against that node",
                            text_of(asked, "node"));
        }
        if (is_completed(asked, *answer)) {
            return CLI_OK;
        }
        if (!client_has_time(cli->client)) {
            return give_up(cli, asked, *answer);
        }
        last = *answer;
        clock_sleep_ms(POLL_MS);
    }
}

static enum cli_exit run_archive_now(struct cli *cli)
{
    struct client_request request = {.method = "POST"};
    json_t *asked;
    json_t *answer = NULL;
    enum cli_exit code;

    buffer_append_string(&request.path, "/v1/archives");
    code = cli_send_for_json(cli, &request, &asked, NULL);
    if (code != CLI_OK) {
        return code;
    }
    code = await(cli, asked, &answer);
    json_decref(asked);
    if (code != CLI_OK) {
        return code;
    }
    if (cli->options->as_json) {
        cli_print_json(cli, answer);
    } else {
        print_repositories(cli, answer);
        print_notes(cli, answer);
    }
    json_decref(answer);
    return CLI_OK;
}

/* --- archive verify --- */

static void print_verified(struct cli *cli, const char *url, const struct restore_facts *facts)
{
    struct buffer *out = &cli->out;
    char time_text[TEXT_TIME_BYTES];
    char hash[40];

    text_time(facts->time_ms, time_text);
    (void)snprintf(hash, sizeof hash, "%016" PRIx64 "%016" PRIx64, facts->hash[1], facts->hash[0]);
    if (cli->options->as_json) {
        json_t *json = json_pack(
            "{s:s, s:s, s:o, s:o, s:s, s:o, s:o, s:o, s:s}", "url", url, "chain", facts->base,
            "index", number(facts->index), "revision", number(facts->revision), "time", time_text,
            "steps", number(facts->steps), "full_revision", number(facts->full_revision), "damaged",
            number(facts->damaged), "state_hash", hash);

        cli_print_json(cli, json);
        json_decref(json);
        return;
    }
    buffer_append_format(
        out,
        "good: %s\n"
        "  restored the full backup of revision %" PRIu64 ", and %" PRIu64 " log entries after it\n"
        "  up to revision %" PRIu64 ", %s\n"
        "  state hash %s, as recorded\n",
        facts->base, facts->full_revision, facts->steps, facts->revision, time_text, hash);
}

static enum cli_exit verify(struct cli *cli, const struct cli_archive *archive,
                            const char *directory)
{
    char *state = files_join(directory, "/state");
    struct restore *restore;
    enum status status = restore_open(&archive->options, &restore, &cli->error);

    if (status == STATUS_OK) {
        status = restore_run(restore, state, &cli->error);
        if (status == STATUS_OK && restore_facts(restore)->bypassed > 0) {
            status = error_set(&cli->error, STATUS_CORRUPT,
                               "the archive is damaged, although revision %" PRIu64
                               " can be restored from its other backups",
                               restore_facts(restore)->revision);
        } else if (status == STATUS_OK) {
            print_verified(cli, archive->options.url, restore_facts(restore));
        }
        restore_close(restore);
    }
    if (files_remove_directory(state, NULL) != STATUS_OK || rmdir(directory) != 0) {
        (void)fprintf(stderr, "holdfast: could not remove \"%s\"\n", directory);
    }
    free(state);
    return status == STATUS_OK ? CLI_OK : cli_archive_exit(status);
}

static enum cli_exit run_archive_verify(struct cli *cli)
{
    const char *parent = cli_archive_work_directory(cli);
    char *directory = files_join(parent, "/holdfast-verify-XXXXXX");
    struct cli_archive archive;
    enum cli_exit code = cli_archive_begin(cli, cli->options->operands[0], &archive);

    interruption_catch(); /* The directory gets the data of all tenants, and must be removed. */
    archive.options.is_canceled = interruption_is_canceled;
    if (code == CLI_OK && mkdtemp(directory) == NULL) {
        code = cli_fail(cli, CLI_FAILURE, "could not create a directory in \"%s\": %s", parent,
                        strerror(errno));
    } else if (code == CLI_OK) {
        progress_begin(&archive.progress, "restoring");
        code = verify(cli, &archive, directory);
    }
    cli_archive_close(&archive);
    free(directory);
    return code;
}

/* --- The commands --- */

const struct cli_command cli_archive_commands[] = {
    {
        .group = "archive",
        .name = "list",
        .operands = "[URL]",
        .most_operands = 1,
        .summary = "list archive repositories and full backups",
        .text = "Without a URL, queries a node for its repositories and their lag. With a URL, "
                "reads that repository directly, which works without a cluster.\n"
                "\n"
                "Examples:\n"
                "  holdfast archive list\n"
                "  holdfast archive list file:///var/lib/holdfast/archive\n",
        .flags = CLI_FLAG(CLUSTER) | CLI_FLAG(KEY_FILE),
        .target = CLI_TARGET_OPERAND_OR_NODE,
        .run = run_archive_list,
    },
    {
        .group = "archive",
        .name = "now",
        .operands = "",
        .summary = "archive all changes and create a full backup",
        .text = "Sends the request to one node and waits until each of its repositories has the "
                "full backup.\n"
                "\n"
                "Examples:\n"
                "  holdfast archive now --timeout 10m\n",
        .run = run_archive_now,
    },
    {
        .group = "archive",
        .name = "verify",
        .operands = "URL",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "verify an archive with a test restore",
        .text =
            "Restores the archive as \"holdfast restore\" does, but into a temporary directory "
            "that is deleted afterward. After each log entry, the state is checked against the "
            "recorded state hash. If a full or incremental backup is damaged, the exit status is "
            "1, even if a restore can avoid it.\n"
            "\n"
            "Examples:\n"
            "  holdfast archive verify file:///var/lib/holdfast/archive && echo good\n",
        .flags = CLI_FLAG(TO_REVISION) | CLI_FLAG(TO_TIME) | CLI_FLAG(LATEST) | CLI_FLAG(CLUSTER) |
                 CLI_FLAG(KEY_FILE) | CLI_FLAG(WORK_DIR),
        .target = CLI_TARGET_FILES,
        .is_long = true,
        .run = run_archive_verify,
    },
    {.name = NULL},
};
