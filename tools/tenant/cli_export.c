/* holdfast namespace export: writes one namespace to a file or a stream, and verifies the checksum
 * in the export's last line.
 *
 * Only the first and last lines are parsed, so that this also works with a newer node's records. */
#include <inttypes.h>

#include "base/os/files.h"
#include "base/text/hex.h"
#include "base/text/percent.h"
#include "base/text/utf8.h"
#include "storage/json/outline.h"
#include "tools/cli/cli_save.h"
#include "tools/tenant/cli_tenant_commands.h"
#include "tools/tenant/export_lines.h"
#include "tools/tenant/export_offline.h"

#define ZSTD_SUFFIX ".zst"
#define SOURCE_FLAGS                                                                               \
    (CLI_FLAG(TO_REVISION) | CLI_FLAG(TO_TIME) | CLI_FLAG(LATEST) | CLI_FLAG(CLUSTER) |            \
     CLI_FLAG(ACCEPT_HASH_MISMATCH) | CLI_FLAG(KEY_FILE) | CLI_FLAG(WORK_DIR))

struct saving {
    struct cli_save save;
    struct export_lines *lines;
    json_t *header;
    struct export_end end;
    bool has_end;
};

/* --- Verifying --- */

static enum status check_end(struct saving *saving, struct slice text, struct error *error)
{
    struct export_parser parser = {.n_used = 0};
    struct export_refusal refusal;
    struct export_line line;
    enum status status = export_line_parse(&parser, text, &line, &refusal);

    export_parser_close(&parser);
    saving->end = export_lines_sum(saving->lines);
    saving->has_end = true;
    if (status != STATUS_OK || line.end.lines != saving->end.lines ||
        memcmp(line.end.sha256, saving->end.sha256, sizeof line.end.sha256) != 0) {
        return error_set(error, STATUS_CORRUPT, "the checksum does not match");
    }
    return STATUS_OK;
}

static enum status on_line(void *data, const struct export_text *line, struct error *error)
{
    struct saving *saving = data;

    if (saving->has_end) {
        return error_set(error, STATUS_CORRUPT, "unexpected data after the end line");
    }
    if (saving->header == NULL) {
        return outline_parse(line->text, NULL, &saving->header, error);
    }
    return slice_starts_with(line->text, slice_of_string("{\"kind\":\"end\""))
               ? check_end(saving, line->text, error)
               : STATUS_OK;
}

static enum status refuse(const struct saving *saving, struct error *error)
{
    return error_prefix(error, "could not verify the export for \"%s\"", saving->save.name);
}

static enum status take(void *data, struct slice bytes, struct error *error)
{
    struct saving *saving = data;

    if (export_lines_feed(saving->lines, bytes, error) != STATUS_OK) {
        return refuse(saving, error);
    }
    return files_write(saving->save.file.fd, bytes, saving->save.name, error);
}

static enum status verify(void *data, struct error *error)
{
    struct saving *saving = data;
    struct progress progress;
    enum status status;

    progress_begin(&progress, "verifying");
    status = saving->save.file.is_stream
                 ? export_lines_finish(saving->lines, error)
                 : export_lines_read(saving->lines, saving->save.file.fd, &progress, error);
    progress_end(&progress);
    if (status == STATUS_OK && !saving->has_end) {
        status = error_set(error, STATUS_CORRUPT, "the end line is missing");
    }
    return status == STATUS_OK ? STATUS_OK : refuse(saving, error);
}

/* --- Running the command and printing its result --- */

static void append_json(const struct cli *cli, const struct saving *saving, struct buffer *out)
{
    char sha256[2 * EXPORT_SHA256_BYTES + 1];
    struct buffer name = BUFFER_EMPTY;
    json_t *json;

    hex_text(saving->end.sha256, sizeof saving->end.sha256, sha256);
    utf8_append_repaired(&name, slice_of_string(saving->save.name));
    json = json_pack("{s:s%, s:s, s:I, s:O?, s:I, s:I, s:s}", "file", (const char *)name.data,
                     name.size, "namespace", cli->options->operands[0], "revision",
                     cli_number_of(saving->header, "revision"), "time",
                     json_object_get(saving->header, "time"), "lines",
                     (json_int_t)saving->end.lines + 1, "bytes", (json_int_t)saving->save.bytes,
                     "sha256", sha256);
    cli_append_json(json, out);
    json_decref(json);
    buffer_close(&name);
}

static void print_saved(struct cli *cli, const struct saving *saving)
{
    struct buffer text = BUFFER_EMPTY;

    if (cli->options->as_json) {
        append_json(cli, saving, &text);
    } else {
        text_append_escaped(&text, slice_of_string(saving->save.name), TEXT_LINE);
        buffer_append_format(&text, ": saved and verified, revision %lld, %" PRIu64 " lines, ",
                             (long long)cli_number_of(saving->header, "revision"),
                             saving->end.lines + 1);
        progress_append_bytes(&text, saving->save.bytes);
        buffer_append_byte(&text, '\n');
    }
    cli_save_print(cli, &saving->save, &text);
}

static bool wants_zstd(const char *file)
{
    size_t size = strlen(file);

    return size >= strlen(ZSTD_SUFFIX) &&
           strcmp(file + size - strlen(ZSTD_SUFFIX), ZSTD_SUFFIX) == 0;
}

static enum cli_exit produce(struct cli *cli, struct cli_save *save)
{
    return export_offline_produce(cli, save, wants_zstd(save->name));
}

static enum status check_export(const struct cli_options *options, struct error *error)
{
    const bool is_offline = cli_given(options, CLI_FROM);
    const cli_flag_set refused = is_offline ? CLI_READ_FLAGS : SOURCE_FLAGS;

    for (enum cli_flag flag = 0; flag < N_CLI_FLAGS; flag++) {
        if ((refused >> flag & 1) != 0 && cli_given(options, flag)) {
            return error_set(error, STATUS_INVALID, "--%s %s --from", cli_flags[flag].name,
                             is_offline ? "cannot be combined with" : "requires");
        }
    }
    return STATUS_OK;
}

static enum cli_exit run_namespace_export(struct cli *cli)
{
    const char *name = cli->options->operands[0];
    struct client_request request = {.method = "GET", .subject.ns = name};
    struct saving saving = {
        .save = {.name = cli->options->operands[1],
                 .noun = "export",
                 .take = take,
                 .verify = verify,
                 .produce = cli_given(cli->options, CLI_FROM) ? produce : NULL},
    };
    enum cli_exit code;

    buffer_append_string(&request.path, "/v1/namespaces/");
    percent_encode(slice_of_string(name), PERCENT_UNRESERVED, &request.path);
    buffer_append_string(&request.path, "/export");
    if (wants_zstd(saving.save.name)) {
        cli_add_query(&request, "compression", "zstd");
    }
    saving.save.data = &saving;
    saving.lines = export_lines_open(on_line, &saving);
    code = cli_save_run(cli, &request, &saving.save);
    if (code == CLI_OK) {
        print_saved(cli, &saving);
    }
    export_lines_close(saving.lines);
    json_decref(saving.header);
    return code;
}

const struct cli_command cli_export_commands[] = {
    {
        .group = "namespace",
        .name = "export",
        .operands = "NAME FILE",
        .least_operands = 2,
        .most_operands = 2,
        .summary = "export a namespace to a JSON Lines file",
        .text =
            "The export is consistent at one revision and contains every write that was "
            "acknowledged before the command started. It is compressed with zstd if FILE ends "
            "in .zst. It is written to FILE.partial, verified, and then renamed to FILE, which "
            "only its owner can read; - means standard output. If the connection is lost, the "
            "download resumes. The node first writes the export to its own disk, so the first "
            "byte can take a while. Requires the backup right.\n"
            "\n"
            "With --from, the export comes from an archive or a snapshot, and needs no cluster. "
            "The state is restored into --work-dir first, and removed afterwards.\n"
            "\n"
            "--timeout limits the time without progress, not the entire download. Default: no "
            "limit until the first byte while the node is alive, then 60s.\n"
            "\n"
            "Examples:\n"
            "  holdfast namespace export shop shop.jsonl.zst\n"
            "  holdfast namespace export shop shop.jsonl --from s3://backups/holdfast\n"
            "  holdfast namespace export shop - | jq -c 'select(.kind == \"item\")'\n",
        .flags = CLI_READ_FLAGS | CLI_FLAG(FROM) | SOURCE_FLAGS,
        .check = check_export,
        .run = run_namespace_export,
    },
    {.name = NULL},
};
