/* holdfast namespace import and cancel-import. */
#include "base/text/grammar.h"
#include "tools/backup/cli_archive.h"
#include "tools/client/interruption.h"
#include "tools/tenant/cli_tenant_commands.h"
#include "tools/tenant/import_target.h"
#include "tools/tenant/importer.h"

static enum cli_exit check_target(struct importer *importer, struct import_target *replaced)
{
    return cli_given(importer->cli->options, CLI_REPLACE)
               ? import_target_read(importer->cli, importer->ns, replaced)
               : import_target_check_new(
                     importer->cli, importer->ns,
                     "choose another name, or add --replace to delete its current contents",
                     &importer->mode);
}

/* Called when an export of the namespace @ns is imported under another name. Fails if the file may
 * hold data of users who have since been erased from @ns. Pauses the copy if the file's tasks and
 * schedules would otherwise run in both namespaces. */
static enum cli_exit check_copy(struct importer *importer, const struct export_file *file,
                                const char *ns)
{
    struct import_target source;
    enum cli_exit code = import_target_read(importer->cli, ns, &source);

    if (code != CLI_OK || !source.exists) {
        return code;
    }
    if (source.mode != NAMESPACE_READ_ONLY &&
        file->check.counts[IMPORT_SCHEDULE] + file->check.counts[IMPORT_TASK] > 0) {
        importer->is_paused = true;
    }
    return import_target_check_erasures(importer->cli, ns, file->header.time_ms, &file->check.users,
                                        false);
}

static enum cli_exit check_source(struct importer *importer, const struct export_file *file)
{
    struct buffer name = BUFFER_EMPTY;
    enum cli_exit code;

    if (!grammar_is_namespace(file->header.name) ||
        slice_equals_string(file->header.name, importer->ns)) {
        return CLI_OK;
    }
    buffer_append_slice(&name, file->header.name);
    buffer_append_byte(&name, '\0');
    code = check_copy(importer, file, (const char *)name.data);
    buffer_close(&name);
    return code;
}

static enum cli_exit import_file(struct cli *cli, struct export_file *file)
{
    struct importer importer = {.cli = cli,
                                .ns = cli->options->operands[0],
                                .mode = "replace",
                                .is_paused = cli_given(cli->options, CLI_PAUSED)};
    struct import_target replaced = {0};
    enum status status = export_file_open(file, &cli->error);
    enum cli_exit code =
        status == STATUS_OK ? check_target(&importer, &replaced) : cli_archive_exit(status);

    if (code != CLI_OK) {
        return code;
    }
    status = export_file_check(file, cli_given(cli->options, CLI_EDITED), &cli->error);
    code = status == STATUS_OK ? check_source(&importer, file) : cli_archive_exit(status);
    /* Check the target namespace again: it may have changed while a large file was being
     * validated. */
    if (code == CLI_OK) {
        code = check_target(&importer, &replaced);
    }
    if (code == CLI_OK && replaced.exists) {
        code = import_target_check_erasures(cli, importer.ns, file->header.time_ms, NULL, false);
    }
    if (code != CLI_OK) {
        return code;
    }
    import_target_warn_of_settings(&replaced, &file->header);
    interruption_catch();
    return importer_run_whole(&importer, file);
}

static enum cli_exit run_import(struct cli *cli)
{
    struct export_file file = {.name = cli->options->operands[1],
                               .work_directory = cli_archive_work_directory(cli)};
    const enum cli_exit code = import_file(cli, &file);

    export_file_close(&file);
    return code;
}

static enum cli_exit run_cancel_import(struct cli *cli)
{
    const char *ns = cli->options->operands[0];
    struct client_request request = importer_request(cli, "GET", ns, "/import");
    json_t *import;
    enum cli_exit code = cli_send_for_json(cli, &request, &import, NULL);

    if (code != CLI_OK) {
        return code;
    }
    code = strcmp(cli_text_of(import, "status"), "running") == 0
               ? importer_discard(cli, ns, cli_text_of(import, "id"))
               : cli_fail(cli, CLI_NOT_FOUND, "no import is running in namespace \"%s\"", ns);
    if (code == CLI_OK && !cli->options->as_json) {
        buffer_append_format(&cli->out, "cancelled the import into %s\n", ns);
    }
    json_decref(import);
    return code;
}

const struct cli_command cli_import_commands[] = {
    {
        .group = "namespace",
        .name = "import",
        .operands = "NAME FILE",
        .least_operands = 2,
        .most_operands = 2,
        .summary = "create a namespace from an export",
        .text = "FILE is uncompressed or compressed with zstd; - reads standard input. The entire "
                "file is validated before anything is changed. Requests to the namespace return "
                "503 until the import is complete. --timeout applies to each request.\n"
                "\n"
                "--replace deletes the current contents of the namespace. Only a restore can undo "
                "that.\n"
                "\n"
                "If the file's tasks and schedules also run in the exported namespace of this "
                "cluster, the copy is paused, as with --paused.\n"
                "\n"
                "Examples:\n"
                "  holdfast namespace import shop shop.jsonl.zst\n"
                "  holdfast namespace import shop repaired.jsonl --replace --edited\n",
        .flags = CLI_FLAG(REPLACE) | CLI_FLAG(EDITED) | CLI_FLAG(PAUSED) | CLI_FLAG(WITH_ERASED) |
                 CLI_FLAG(FULL_SPEED) | CLI_FLAG(WORK_DIR),
        .run = run_import,
    },
    {
        .group = "namespace",
        .name = "cancel-import",
        .operands = "NAME",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "cancel a running import or restore",
        .text = "Use this if the command that ran the import was killed; otherwise the cluster "
                "cancels the import after an hour. Completely imported sessions and items are "
                "kept. A namespace that was closed for the import remains closed until you replace "
                "or delete it.\n"
                "\n"
                "Examples:\n"
                "  holdfast namespace cancel-import shop\n",
        .run = run_cancel_import,
    },
    {.name = NULL},
};
