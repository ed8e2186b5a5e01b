/* holdfast snapshot save: writes the cluster's entire state to a file or a stream.
 *
 * A file is verified when complete, and only then renamed into place. A stream, such as a pipe,
 * cannot be read back, so each block of the snapshot is verified before it is written. */
#include <fcntl.h>
#include <unistd.h>

#include "base/os/files.h"
#include "tools/backup/cli_backup_commands.h"
#include "tools/backup/cli_snapshot.h"
#include "tools/cli/cli_save.h"

struct saving {
    struct cli_save save;
    struct snapshot_contents contents;
    struct snapshot_stream stream;
    bool has_stream;
};

static struct snapshot_stream *stream_of(struct saving *saving)
{
    if (!saving->has_stream) {
        snapshot_stream_begin(&saving->stream, &saving->contents, saving->save.name,
                              saving->save.file.fd);
        saving->has_stream = true;
    }
    return &saving->stream;
}

static enum status take(void *data, struct slice bytes, struct error *error)
{
    return snapshot_stream_take(stream_of(data), bytes, error);
}

/* Verify the snapshot by reading it back from the written file. */
static enum status verify_file(struct saving *saving, struct error *error)
{
    int fd = fcntl(saving->save.file.fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    struct image_file *image;
    enum status status;

    if (fd < 0) {
        return files_error("read", saving->save.name, error);
    }
    status = image_file_of(fd, saving->save.name, &image, error);
    if (status == STATUS_OK) {
        status = snapshot_read(image, &saving->contents, error);
        image_file_close(image);
    }
    return status;
}

static enum status verify(void *data, struct error *error)
{
    struct saving *saving = data;

    return saving->save.file.is_stream ? snapshot_stream_finish(stream_of(saving), error)
                                       : verify_file(saving, error);
}

static enum cli_exit run_snapshot_save(struct cli *cli)
{
    struct client_request request = {.method = "GET"};
    struct saving saving = {
        .save = {.name = cli->options->operands[0],
                 .noun = "snapshot",
                 .take = take,
                 .verify = verify,
                 .data = &saving},
    };
    struct buffer summary = BUFFER_EMPTY;
    enum cli_exit code;

    buffer_append_string(&request.path, "/v1/snapshot");
    code = cli_save_run(cli, &request, &saving.save);
    if (saving.has_stream) {
        snapshot_stream_close(&saving.stream);
    }
    if (code == CLI_OK) {
        snapshot_append_summary(cli, saving.save.name, &saving.contents, "saved and verified",
                                &summary);
        cli_save_print(cli, &saving.save, &summary);
    }
    snapshot_contents_close(&saving.contents);
    return code;
}

const struct cli_command cli_snapshot_save_commands[] = {
    {
        .group = "snapshot",
        .name = "save",
        .operands = "FILE",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "save the entire state to a file and verify it",
        .text =
            "The snapshot contains every write that was acknowledged before the command started. "
            "It is written to FILE.partial, verified, and then renamed to FILE. If FILE is a pipe "
            "or a device, it is written directly; - means standard output. If the connection is "
            "lost, the download resumes. The node first writes the snapshot to its own disk, so "
            "the first byte can take a while.\n"
            "\n"
            "With --max-age, the node sends its newest full backup instead, if that has every "
            "write older than TIME. This is much faster, and needs no disk space on the node. The "
            "file can lack later writes, and can hold users who were erased later. If the node "
            "has no such backup or cannot read it, a new snapshot is saved.\n"
            "\n"
            "--timeout limits the time without progress, not the entire download. Default: no "
            "limit until the first byte while the node is alive, then 60s.\n"
            "\n"
            "Examples:\n"
            "  holdfast snapshot save backup.image\n"
            "  holdfast snapshot save --max-age 36h backup.image   # for a nightly job\n"
            "  holdfast snapshot save --stale backup.image   # works without a leader\n",
        .flags = CLI_READ_FLAGS | CLI_FLAG(MAX_AGE),
        .run = run_snapshot_save,
    },
    {.name = NULL},
};
