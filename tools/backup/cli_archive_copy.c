/* holdfast archive copy: from one repository to another. */
#include <inttypes.h>

#include "storage/archive/backup/copy.h"
#include "tools/backup/cli_archive.h"
#include "tools/backup/cli_backup_commands.h"

static void on_copied(void *data, const struct copy_totals *totals)
{
    progress_show(data, totals->bytes, 0);
}

static void on_damage(void *data, const char *why)
{
    progress_end(data);
    cli_warn("not copied: %s", why);
}

static void print_copied(struct cli *cli, const struct copy_totals *totals)
{
    if (cli->options->as_json) {
        json_t *json = json_pack(
            "{s:I, s:I, s:I, s:I, s:I, s:I}", "objects", (json_int_t)totals->objects, "bytes",
            (json_int_t)totals->bytes, "copied_objects", (json_int_t)totals->copied_objects,
            "copied_bytes", (json_int_t)totals->copied_bytes, "damaged",
            (json_int_t)totals->damaged, "unchecked", (json_int_t)totals->unchecked);

        cli_print_json(cli, json);
        json_decref(json);
        return;
    }
    buffer_append_format(&cli->out, "copied %" PRIu64 " of %" PRIu64 " objects, ",
                         totals->copied_objects, totals->objects);
    progress_append_bytes(&cli->out, totals->copied_bytes);
    buffer_append_string(&cli->out, totals->copied_objects < totals->objects
                                        ? "; the destination already had the rest\n"
                                        : "\n");
    if (totals->unchecked > 0) {
        buffer_append_format(&cli->out,
                             "%" PRIu64 " encrypted objects were not checked for damage; to check "
                             "what is copied, add --archive-key-file\n",
                             totals->unchecked);
    }
}

static enum cli_exit copy(struct cli *cli, struct repository *from, struct repository *to,
                          const struct master_keys *keys)
{
    const char *cluster_id = cli->options->values[CLI_CLUSTER];
    struct progress progress;
    struct copy_totals totals;
    const struct copy_options options = {
        .from = from,
        .from_url = cli->options->operands[0],
        .patience_ms = cli_archive_patience_ms(cli),
        .to = to,
        .prefix = cluster_id == NULL ? "" : cluster_id,
        .work_directory = cli_archive_work_directory(cli),
        .keys = keys,
        .data = &progress,
        .on_damage = on_damage,
        .on_progress = on_copied,
    };
    enum status status;

    progress_begin(&progress, "copying");
    status = copy_archive(&options, &totals, &cli->error);
    progress_end(&progress);
    if (status != STATUS_OK) {
        return cli_archive_exit(status);
    }
    print_copied(cli, &totals);
    return totals.damaged == 0 ? CLI_OK
                               : cli_fail(cli, CLI_FAILURE,
                                          "the copy is incomplete: objects that are damaged or "
                                          "missing in the source: %" PRIu64,
                                          totals.damaged);
}

static enum cli_exit run_archive_copy(struct cli *cli)
{
    struct repository *from = NULL;
    struct repository *to = NULL;
    struct cli_archive archive;
    enum cli_exit code = cli_archive_begin(cli, cli->options->operands[0], &archive);

    if (code == CLI_OK) {
        code = cli_archive_open_repository(cli, cli->options->operands[0], &from);
    }
    if (code == CLI_OK) {
        code = cli_archive_open_repository(cli, cli->options->operands[1], &to);
    }
    if (code == CLI_OK) {
        code = copy(cli, from, to, archive.keys);
    }
    repository_close(to);
    repository_close(from);
    cli_archive_close(&archive);
    return code;
}

/* --- The commands --- */

const struct cli_command cli_archive_copy_commands[] = {
    {
        .group = "archive",
        .name = "copy",
        .operands = "FROM TO",
        .least_operands = 2,
        .most_operands = 2,
        .summary = "copy an archive to another repository",
        .text = "Copies only the objects that are missing from the destination, so you can run it "
                "regularly or rerun it after an interruption. Damaged objects are named and left "
                "out, and the exit status is then 1. An encrypted archive is copied as is; its "
                "keys are needed only to check it.\n"
                "\n"
                "Examples:\n"
                "  holdfast archive copy file:///mnt/archive 's3://second?region=eu-north-1'\n",
        .flags = CLI_FLAG(CLUSTER) | CLI_FLAG(KEY_FILE) | CLI_FLAG(WORK_DIR),
        .target = CLI_TARGET_FILES,
        .is_long = true,
        .run = run_archive_copy,
    },
    {.name = NULL},
};
