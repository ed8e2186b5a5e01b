/* holdfast namespace restore: restores a namespace, or selected sessions and items, from an
 * archive, a snapshot or an export. */
#include <inttypes.h>
#include <unistd.h>

#include "base/os/files.h"
#include "tools/backup/cli_archive.h"
#include "tools/client/interruption.h"
#include "tools/tenant/cli_tenant_commands.h"
#include "tools/tenant/import_target.h"
#include "tools/tenant/importer.h"
#include "tools/tenant/restore_objects.h"
#include "tools/tenant/restore_source.h"

static bool is_partial(const struct cli_options *options)
{
    return cli_given(options, CLI_SESSION) || cli_given(options, CLI_ITEMS);
}

/* Write cli->out to standard output now, not when the command ends. It then precedes later errors,
 * and the lines that are printed without that buffer. */
static enum cli_exit flush_output(struct cli *cli)
{
    const enum status status =
        files_write(STDOUT_FILENO, buffer_slice(&cli->out), "standard output", &cli->error);

    buffer_clear(&cli->out);
    return status == STATUS_OK ? CLI_OK : CLI_FAILURE;
}

static enum cli_exit print_source(struct cli *cli, const struct export_header *header)
{
    const char *ns = cli->options->operands[0];
    char time_text[TEXT_TIME_BYTES];

    if (header->name.size > 0 && !slice_equals_string(header->name, ns)) {
        cli_warn("the source is an export of namespace \"%.*s\", not of \"%s\"",
                 (int)header->name.size, (const char *)header->name.data, ns);
    }
    text_time(header->time_ms, time_text);
    if (!cli->options->as_json && header->revision != 0) {
        buffer_append_format(&cli->out, "source: revision %" PRIu64 ", %s\n", header->revision,
                             time_text);
    }
    return flush_output(cli);
}

/* Print the counts of the namespace's current contents, which --replace deletes. */
static enum cli_exit append_present(struct cli *cli, const char *ns)
{
    struct client_request request = importer_request(cli, "GET", ns, "/stats");
    const json_t *sessions;
    json_t *stats;
    const enum cli_exit code = cli_send_for_json(cli, &request, &stats, NULL);

    if (code != CLI_OK) {
        return code == CLI_NOT_FOUND ? CLI_OK : code;
    }
    sessions = json_object_get(stats, "sessions");
    buffer_append_format(&cli->out,
                         "delete  the current contents of %s (sessions: %" JSON_INTEGER_FORMAT
                         ", events: %" JSON_INTEGER_FORMAT ", items: %" JSON_INTEGER_FORMAT ")\n",
                         ns,
                         cli_number_of(sessions, "active") + cli_number_of(sessions, "paused") +
                             cli_number_of(sessions, "closed"),
                         cli_number_of(stats, "events"), cli_number_of(stats, "items"));
    json_decref(stats);
    return CLI_OK;
}

static enum cli_exit replace(struct cli *cli, const char *ns, struct export_file *file,
                             bool *needs_yes)
{
    struct importer importer = {.cli = cli, .ns = ns, .mode = "replace"};
    struct import_target target;
    enum cli_exit code = import_target_check_erasures(cli, ns, file->header.time_ms, NULL, false);

    if (code == CLI_OK) {
        code = import_target_read(cli, ns, &target);
    }
    if (code != CLI_OK) {
        return code;
    }
    import_target_warn_of_settings(&target, &file->header);
    *needs_yes = !cli_given(cli->options, CLI_YES);
    if (!cli->options->as_json) {
        code = target.mode == NAMESPACE_IMPORTING ? CLI_OK : append_present(cli, ns);
        if (code == CLI_OK) {
            buffer_append_string(&cli->out, "import  ");
            export_file_append_counts(file->check.counts, &cli->out);
            buffer_append_byte(&cli->out, '\n');
            code = flush_output(cli);
        }
    }
    return code != CLI_OK || *needs_yes ? code : importer_run_whole(&importer, file);
}

static enum cli_exit check_copy(struct cli *cli, const char **mode)
{
    return import_target_check_new(cli, cli->options->values[CLI_AS],
                                   "delete it, or choose another name", mode);
}

static enum cli_exit copy(struct cli *cli, const char *ns, struct export_file *file)
{
    struct importer importer = {.cli = cli, .ns = cli->options->values[CLI_AS], .is_paused = true};
    enum cli_exit code =
        import_target_check_erasures(cli, ns, file->header.time_ms, &file->check.users, false);

    if (code == CLI_OK) {
        code = check_copy(cli, &importer.mode);
    }
    return code == CLI_OK ? importer_run_whole(&importer, file) : code;
}

static enum cli_exit restore_file(struct cli *cli, const char *ns, struct export_file *file)
{
    bool needs_yes = false;
    enum cli_exit code = print_source(cli, &file->header);

    if (code != CLI_OK) {
        return code;
    }
    interruption_catch();
    if (cli_given(cli->options, CLI_AS)) {
        return copy(cli, ns, file);
    }
    code = is_partial(cli->options) ? restore_objects(cli, ns, file, &needs_yes)
                                    : replace(cli, ns, file, &needs_yes);
    return code == CLI_OK && needs_yes
               ? cli_fail(cli, CLI_CONFLICT,
                          "nothing was changed; to apply these changes, add --yes")
               : code;
}

/* Check the target namespace first, to fail early: reading the source can take hours. */
static enum cli_exit check_target(struct cli *cli, const char *ns)
{
    struct import_target target;
    const char *mode;
    enum cli_exit code;

    if (cli_given(cli->options, CLI_AS)) {
        return check_copy(cli, &mode);
    }
    code = import_target_read(cli, ns, &target);
    if (code != CLI_OK || !is_partial(cli->options)) {
        return code;
    }
    return target.exists ? import_target_check_idle(cli, ns) : CLI_NOT_FOUND;
}

static enum cli_exit run_restore(struct cli *cli)
{
    const char *ns = cli->options->operands[0];
    struct export_file file = {.name = cli->options->operands[1],
                               .work_directory = cli_archive_work_directory(cli)};
    enum cli_exit code = check_target(cli, ns);

    if (code == CLI_OK) {
        code = restore_source_open(cli, ns, &file);
    }
    if (code == CLI_OK) {
        code = restore_file(cli, ns, &file);
    }
    export_file_close(&file);
    return code;
}

static enum status check_restore(const struct cli_options *options, struct error *error)
{
    if (is_partial(options) + cli_given(options, CLI_AS) + cli_given(options, CLI_REPLACE) != 1) {
        return error_set(error, STATUS_INVALID,
                         "choose one restore mode: --session ID and --items PREFIX, --as NAME, or "
                         "--replace (try --help)");
    }
    if (cli_given(options, CLI_OVERWRITE) && !is_partial(options)) {
        return error_set(error, STATUS_INVALID, "--overwrite requires --session or --items");
    }
    return STATUS_OK;
}

const struct cli_command cli_restore_commands[] = {
    {
        .group = "namespace",
        .name = "restore",
        .operands = "NAME URL|FILE",
        .least_operands = 2,
        .most_operands = 2,
        .summary = "restore one namespace from a backup or export",
        .text = "The source is an archive URL, a snapshot or an export. Restoring from an archive "
                "or a snapshot needs space for the entire cluster state in --work-dir. With "
                "--session or --items, and the revision of a full backup in --to-revision, only "
                "those objects are read from the archive.\n"
                "\n"
                "--session and --items, which can be repeated, restore missing sessions and items "
                "while the namespace stays online. A session brings its own items along. --as "
                "creates a copy with its agents and schedules paused. --replace rolls back the "
                "entire namespace.\n"
                "\n"
                "Except with --as, the command only lists what it would do unless you add --yes. "
                "--timeout applies to each request.\n"
                "\n"
                "Examples:\n"
                "  holdfast namespace restore shop file:///mnt/archive --session s1 \\\n"
                "      --to-time 2026-11-29T12:00:00Z --yes\n"
                "  holdfast namespace restore shop backup.image --items prices/ --overwrite\n"
                "  holdfast namespace restore shop shop.jsonl.zst --as shop-then\n",
        .flags = CLI_FLAG(SESSION) | CLI_FLAG(ITEMS) | CLI_FLAG(OVERWRITE) | CLI_FLAG(AS) |
                 CLI_FLAG(REPLACE) | CLI_FLAG(YES) | CLI_FLAG(WITH_ERASED) | CLI_FLAG(EDITED) |
                 CLI_FLAG(TO_REVISION) | CLI_FLAG(TO_TIME) | CLI_FLAG(LATEST) | CLI_FLAG(CLUSTER) |
                 CLI_FLAG(ACCEPT_HASH_MISMATCH) | CLI_FLAG(KEY_FILE) | CLI_FLAG(FULL_SPEED) |
                 CLI_FLAG(WORK_DIR),
        .is_long = true,
        .check = check_restore,
        .run = run_restore,
    },
    {.name = NULL},
};
