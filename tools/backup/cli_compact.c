/* holdfast compact: returns the free space in a stopped node's state file to the file system. */
#include "raft/recovery/offline.h"
#include "storage/kv/compact.h"
#include "tools/backup/apart.h"
#include "tools/backup/cli_backup_commands.h"
#include "tools/backup/cli_offline.h"
#include "tools/cli/cli_run.h"
#include "tools/client/cli_progress.h"
#include "tools/client/interruption.h"

static enum status on_progress(void *data, uint64_t bytes, struct error *error)
{
    progress_show(data, bytes, 0);
    return interruption_check(error);
}

static void print_result(struct cli *cli, const struct compaction *compaction)
{
    if (cli->options->as_json) {
        json_t *json = json_pack("{sIsI}", "before_bytes", (json_int_t)compaction->before_bytes,
                                 "after_bytes", (json_int_t)compaction->after_bytes);

        cli_print_json(cli, json);
        json_decref(json);
        return;
    }
    buffer_append_string(&cli->out, "compacted the state file from ");
    progress_append_bytes(&cli->out, compaction->before_bytes);
    buffer_append_string(&cli->out, " to ");
    progress_append_bytes(&cli->out, compaction->after_bytes);
    buffer_append_byte(&cli->out, '\n');
}

static enum status compact_here(void *data, struct error *error)
{
    const struct apart *apart = data;
    struct compaction *compaction = apart->result;
    enum status status;

    progress_begin(compaction->data, "copying");
    status = offline_compact(apart->directory, compaction, error);
    progress_end(compaction->data);
    return status;
}

static enum cli_exit run_compact(struct cli *cli)
{
    struct progress progress;
    struct compaction compaction = {.data = &progress, .on_progress = on_progress};
    struct apart apart = {.run = compact_here,
                          .data = &apart,
                          .result = &compaction,
                          .result_bytes = sizeof compaction,
                          .directory = cli->options->values[CLI_DATA_DIR]};
    enum cli_exit code;

    interruption_catch();
    code = cli_offline_finish(apart.directory, apart_run(&apart, &cli->error), &cli->error);
    if (code == CLI_OK) {
        print_result(cli, &compaction);
    }
    return code;
}

const struct cli_command cli_compact_commands[] = {
    {
        .name = "compact",
        .operands = "",
        .summary = "shrink the state file of a stopped node",
        .text = "The state file reuses the space of deleted data, but does not shrink by itself. "
                "This command rewrites it, and needs free disk space for a copy of the remaining "
                "data. The node must not be running, so compact one node at a time. If the command "
                "fails or is interrupted, the node keeps its data.\n"
                "\n"
                "Examples:\n"
                "  holdfast compact --data-dir /var/lib/holdfast\n",
        .flags = CLI_FLAG(DATA_DIR),
        .target = CLI_TARGET_FILES,
        .check = cli_offline_check,
        .run = run_compact,
    },
    {.name = NULL},
};
