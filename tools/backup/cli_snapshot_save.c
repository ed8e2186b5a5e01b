/* holdfast snapshot save: the whole state of the cluster, into a file or a stream.
 *
 * A file is verified when it is whole, and only then takes its place. A stream gets each part as
 * soon as that was checked. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/os/files.h"
#include "tools/backup/cli_backup_commands.h"
#include "tools/backup/cli_snapshot.h"
#include "tools/client/cli_download.h"
#include "tools/client/output_file.h"

#define FIRST_BYTE_MS (10u * 60 * 1000)
#define STANDSTILL_MS (60u * 1000)

struct save {
    struct output_file file;
    struct snapshot_contents contents;
    struct snapshot_stream stream;
    struct progress progress;
};

static void on_received(void *data, uint64_t done, uint64_t of)
{
    struct save *save = data;

    progress_show(&save->progress, done, of);
}

static void on_retry(void *data, const char *why)
{
    struct save *save = data;

    progress_say(&save->progress, "retrying: %s", why);
}

static enum status take(void *data, struct slice bytes, struct error *error)
{
    struct save *save = data;

    return snapshot_stream_take(&save->stream, bytes, error);
}

static enum cli_exit receive(struct cli *cli, struct save *save)
{
    struct client_request request = {.method = "GET"};
    struct download download = {
        .endpoints = &cli->options->endpoints,
        .file = cli->options->operands[0],
        .fd = save->file.fd,
        .take = save->file.is_stream ? take : NULL,
        .first_byte_ms = FIRST_BYTE_MS,
        .standstill_ms = STANDSTILL_MS,
        .refused_ms = cli->options->timeout_ms,
        .on_progress = on_received,
        .on_retry = on_retry,
        .data = save,
    };
    enum cli_exit code;

    if (cli_given(cli->options, CLI_TIMEOUT)) {
        download.first_byte_ms = cli->options->timeout_ms;
        download.standstill_ms = cli->options->timeout_ms;
    }
    buffer_append_string(&request.path, "/v1/snapshot");
    cli_add_flags(cli, &request);
    buffer_append_byte(&request.path, 0);
    download.path = (const char *)request.path.data;
    download.subject = &request.subject;
    progress_begin(&save->progress, "receiving");
    progress_say(&save->progress, "waiting until the node has written the snapshot");
    code = download_run(&download, &cli->error);
    progress_end(&save->progress);
    client_request_close(&request);
    return code;
}

/* Read again what the disk has. */
static enum cli_exit verify_file(struct cli *cli, struct save *save)
{
    const char *name = cli->options->operands[0];
    int fd = fcntl(save->file.fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    struct image_file *image;
    enum status status;

    if (fd < 0) {
        (void)files_error("read", name, &cli->error);
        return CLI_FAILURE;
    }
    status = image_file_of(fd, name, &image, &cli->error);
    if (status == STATUS_OK) {
        status = snapshot_read(image, &save->contents, &cli->error);
        image_file_close(image);
    }
    return status == STATUS_OK ? CLI_OK : CLI_FAILURE;
}

static enum cli_exit save_file(struct cli *cli, struct save *save)
{
    enum cli_exit code = receive(cli, save);

    return code == CLI_OK ? verify_file(cli, save) : code;
}

static enum cli_exit save_stream(struct cli *cli, struct save *save)
{
    enum cli_exit code;

    snapshot_stream_begin(&save->stream, &save->contents, cli->options->operands[0], save->file.fd);
    code = receive(cli, save);
    if (code == CLI_OK && snapshot_stream_finish(&save->stream, &cli->error) != STATUS_OK) {
        code = CLI_FAILURE;
    }
    snapshot_stream_close(&save->stream);
    return code;
}

/* Beside a snapshot on standard output there is only standard error. */
static void print_saved(struct cli *cli, const struct save *save)
{
    struct buffer text = BUFFER_EMPTY;

    snapshot_append_summary(cli, cli->options->operands[0], &save->contents, "saved and verified",
                            save->file.is_stdout ? &text : &cli->out);
    (void)fwrite(text.data, 1, text.size, stderr);
    buffer_close(&text);
}

static enum cli_exit run_snapshot_save(struct cli *cli)
{
    struct save save = {.contents.members = NULL};
    enum status status = output_file_open(cli->options->operands[0], &save.file, &cli->error);
    enum cli_exit code;

    if (status != STATUS_OK) {
        return status == STATUS_INVALID ? CLI_USAGE
               : status == STATUS_BUSY  ? CLI_CONFLICT
                                        : CLI_FAILURE;
    }
    code = save.file.is_stream ? save_stream(cli, &save) : save_file(cli, &save);
    if (code == CLI_OK && output_file_finish(&save.file, &cli->error) != STATUS_OK) {
        code = CLI_FAILURE;
    }
    output_file_close(&save.file);
    if (code == CLI_OK) {
        print_saved(cli, &save);
    }
    snapshot_contents_close(&save.contents);
    return code;
}

/* --- The commands --- */

const struct cli_command cli_snapshot_save_commands[] = {
    {
        .group = "snapshot",
        .name = "save",
        .operands = "FILE",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "save the whole state to a file, and verify it",
        .text =
            "The snapshot has every write that was acknowledged before the command began. It is "
            "written to FILE.partial, verified, and then renamed to FILE. A FILE that is a pipe "
            "or a device is written to as it is; - is standard output. If the connection "
            "breaks, the download continues where it was. The node first writes the snapshot to "
            "its own disk, so the first byte can take a while.\n"
            "\n"
            "--timeout limits the time without progress, not the whole download. Default: 10m "
            "until the first byte, then 60s.\n"
            "\n"
            "Examples:\n"
            "  holdfast snapshot save backup.image\n"
            "  holdfast snapshot save --stale backup.image   # of one node, without a leader\n",
        .flags = CLI_READ_FLAGS,
        .run = run_snapshot_save,
    },
    {.name = NULL},
};
