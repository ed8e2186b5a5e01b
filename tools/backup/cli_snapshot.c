/* holdfast snapshot verify and inspect: what is in a file, or comes through a pipe. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/files.h"
#include "storage/schema/keys.h"
#include "tools/backup/cli_backup_commands.h"
#include "tools/backup/cli_snapshot.h"

#define READ_BYTES (128u << 10)

/* --- Reading --- */

static enum status read_stream(int fd, const char *path, struct snapshot_contents *contents,
                               struct error *error)
{
    struct buffer bytes = BUFFER_EMPTY;
    struct snapshot_stream stream;
    enum status status = STATUS_OK;
    ssize_t n = 1;

    snapshot_stream_begin(&stream, contents, path, -1);
    while (status == STATUS_OK && n != 0) {
        buffer_clear(&bytes);
        n = read(fd, buffer_reserve(&bytes, READ_BYTES), READ_BYTES);
        if (n > 0) {
            status = snapshot_stream_take(
                &stream, slice_of(buffer_extend(&bytes, (size_t)n), (size_t)n), error);
        } else if (n < 0 && errno != EINTR) {
            status = files_error("read", path, error);
        }
    }
    if (status == STATUS_OK) {
        status = snapshot_stream_finish(&stream, error);
    }
    snapshot_stream_close(&stream);
    buffer_close(&bytes);
    return status;
}

static enum status read_file(const char *path, struct snapshot_contents *contents,
                             struct error *error)
{
    struct image_file *file;
    enum status status = image_file_open(path, &file, error);

    if (status == STATUS_OK) {
        status = snapshot_read(file, contents, error);
        image_file_close(file);
    }
    return status;
}

static bool is_pipe(const char *path)
{
    struct stat there;

    return stat(path, &there) == 0 && !S_ISREG(there.st_mode) && !S_ISDIR(there.st_mode);
}

/* The caller ends with snapshot_contents_close(), whatever comes back. */
static enum cli_exit open_and_read(struct cli *cli, const char *path,
                                   struct snapshot_contents *contents)
{
    bool is_standard = strcmp(path, "-") == 0;
    enum status status;
    int fd;

    *contents = (struct snapshot_contents){.members = NULL};
    if (!is_standard && !is_pipe(path)) {
        return read_file(path, contents, &cli->error) == STATUS_OK ? CLI_OK : CLI_FAILURE;
    }
    fd = is_standard ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        (void)files_error("open", path, &cli->error);
        return CLI_FAILURE;
    }
    status = read_stream(fd, is_standard ? "standard input" : path, contents, &cli->error);
    if (!is_standard) {
        (void)close(fd); /* Only read. */
    }
    return status == STATUS_OK ? CLI_OK : CLI_FAILURE;
}

/* --- Printing --- */

static json_t *number(uint64_t value)
{
    return json_integer((json_int_t)value);
}

static json_t *contents_to_json(const char *path, const struct snapshot_contents *contents)
{
    const struct state *state = &contents->facts.state;
    char digest[2 * IMAGE_DIGEST_BYTES + 1];
    char hash_text[33];
    char time_text[TEXT_TIME_BYTES];
    uint64_t hash[2];

    store_state_hash(state, hash);
    (void)snprintf(hash_text, sizeof hash_text, "%016" PRIx64 "%016" PRIx64, hash[1], hash[0]);
    image_digest_text(contents->totals.digest, digest);
    text_time(state->time_ms, time_text);
    return json_pack(
        "{s:s, s:s, s:o, s:o, s:o, s:o, s:s, s:s, s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:O}",
        "file", path, "cluster_id", contents->facts.cluster_id, "revision", number(state->revision),
        "applied_index", number(state->applied_index), "term", number(state->applied_term),
        "feature_level", number(contents->feature_level), "time", time_text, "state_hash",
        hash_text, "digest", digest, "bytes", number(contents->totals.file_bytes), "content_bytes",
        number(contents->totals.content_bytes), "records", number(contents->totals.records),
        "namespaces", number(contents->by_kind[KEY_NAMESPACE]), "sessions",
        number(contents->by_kind[KEY_SESSION]), "events", number(contents->by_kind[KEY_EVENT]),
        "items", number(contents->by_kind[KEY_ITEM]), "members", contents->members);
}

static void add_row(struct table *table, const json_t *json, const char *name, const char *label)
{
    table_add_string(table, label);
    cli_add_cell(table, json, name);
}

static void print_contents(struct cli *cli, const json_t *json)
{
    static const char *const heading[] = {"SNAPSHOT", "", NULL};
    static const char *const rows[][2] = {
        {"file", "file"},
        {"cluster_id", "cluster"},
        {"revision", "revision"},
        {"time", "time"},
        {"applied_index", "log index"},
        {"term", "term"},
        {"feature_level", "features"},
        {"members", "members"},
        {"namespaces", "namespaces"},
        {"sessions", "sessions"},
        {"events", "events"},
        {"items", "items"},
        {"records", "records"},
        {"bytes", "bytes"},
        {"content_bytes", "uncompressed"},
        {"state_hash", "state hash"},
        {"digest", "digest"},
    };
    struct table table;

    table_init(&table, heading);
    table.ends_with_text = true;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        add_row(&table, json, rows[i][0], rows[i][1]);
    }
    cli_print_table(cli, &table);
}

void snapshot_append_summary(const struct cli *cli, const char *name,
                             const struct snapshot_contents *contents, const char *what,
                             struct buffer *out)
{
    char time_text[TEXT_TIME_BYTES];

    if (cli->options->as_json) {
        json_t *json = contents_to_json(name, contents);

        cli_append_json(json, out);
        json_decref(json);
        return;
    }
    text_time(contents->facts.state.time_ms, time_text);
    text_append_escaped(out, slice_of_string(name), TEXT_LINE);
    buffer_append_format(out, ": %s, revision %" PRIu64 " of %s, %" PRIu64 " record%s, ", what,
                         contents->facts.state.revision, time_text, contents->totals.records,
                         contents->totals.records == 1 ? "" : "s");
    progress_append_bytes(out, contents->totals.file_bytes);
    buffer_append_byte(out, '\n');
}

/* --- The commands --- */

static enum cli_exit run_snapshot_verify(struct cli *cli)
{
    const char *path = cli->options->operands[0];
    struct snapshot_contents contents;
    enum cli_exit code = open_and_read(cli, path, &contents);

    if (code == CLI_OK) {
        snapshot_append_summary(cli, path, &contents, "intact", &cli->out);
    }
    snapshot_contents_close(&contents);
    return code;
}

static enum cli_exit run_snapshot_inspect(struct cli *cli)
{
    const char *path = cli->options->operands[0];
    struct snapshot_contents contents;
    enum cli_exit code = open_and_read(cli, path, &contents);

    if (code == CLI_OK) {
        json_t *json = contents_to_json(path, &contents);

        if (cli->options->as_json) {
            cli_print_json(cli, json);
        } else {
            print_contents(cli, json);
        }
        json_decref(json);
    }
    snapshot_contents_close(&contents);
    return code;
}

/* --- The commands --- */

const struct cli_command cli_snapshot_commands[] = {
    {
        .group = "snapshot",
        .name = "verify",
        .operands = "FILE",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "verify every byte of a snapshot file",
        .text = "Works without a cluster.\n"
                "\n"
                "Examples:\n"
                "  holdfast snapshot verify backup.image && echo good\n",
        .target = CLI_TARGET_FILES,
        .run = run_snapshot_verify,
    },
    {
        .group = "snapshot",
        .name = "inspect",
        .operands = "FILE",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "describe and verify a snapshot file",
        .text = "Works without a cluster.\n"
                "\n"
                "Examples:\n"
                "  holdfast snapshot inspect backup.image\n"
                "  holdfast snapshot inspect backup.image -o json | jq .revision\n",
        .target = CLI_TARGET_FILES,
        .run = run_snapshot_inspect,
    },
    {.name = NULL},
};
