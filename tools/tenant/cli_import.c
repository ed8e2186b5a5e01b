/* holdfast namespace import and cancel-import. */
#include "tools/backup/cli_archive.h"
#include "tools/client/interruption.h"
#include "tools/tenant/cli_tenant_commands.h"
#include "tools/tenant/import_target.h"
#include "tools/tenant/importer.h"

static enum cli_exit import_file(struct cli *cli, struct export_file *file)
{
    const bool replaces = cli_given(cli->options, CLI_REPLACE);
    struct importer importer = {
        .cli = cli, .ns = cli->options->operands[0], .mode = replaces ? "replace" : "create"};
    enum status status = export_file_open(file, &cli->error);
    enum cli_exit code;

    if (status != STATUS_OK) {
        return cli_archive_exit(status);
    }
    code =
        import_target_check(cli, importer.ns, replaces ? TARGET_ANY : TARGET_NEW,
                            "choose another name, or add --replace to delete its current contents");
    if (code != CLI_OK) {
        return code;
    }
    status = export_file_check(file, cli_given(cli->options, CLI_EDITED), &cli->error);
    if (status != STATUS_OK) {
        return cli_archive_exit(status);
    }
    code = import_target_check_erasures(cli, importer.ns, file->header.time_ms, false);
    interruption_catch();
    return code == CLI_OK ? importer_run_whole(&importer, file) : code;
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
                "Examples:\n"
                "  holdfast namespace import shop shop.jsonl.zst\n"
                "  holdfast namespace import shop repaired.jsonl --replace --edited\n",
        .flags = CLI_FLAG(REPLACE) | CLI_FLAG(EDITED) | CLI_FLAG(WITH_ERASED) |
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
