#include "tools/cli/cli_save.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "tools/client/cli_download.h"
#include "tools/client/cli_progress.h"

#define STANDSTILL_MS (60ull * 1000)

struct receiver {
    struct cli_save *save;
    struct progress progress;
};

static void on_received(void *data, uint64_t done, uint64_t of)
{
    struct receiver *receiver = data;

    progress_show(&receiver->progress, done, of);
}

static void on_retry(void *data, const char *why)
{
    struct receiver *receiver = data;

    progress_say(&receiver->progress, "retrying: %s", why);
}

static void on_fallback(void *data, const char *why)
{
    struct receiver *receiver = data;

    progress_end(&receiver->progress);
    cli_warn("%s; saving a new %s instead of a full backup", why, receiver->save->noun);
    progress_begin(&receiver->progress, "receiving");
}

static enum status take(void *data, struct slice bytes, struct error *error)
{
    const struct cli_save *save = ((const struct receiver *)data)->save;

    return save->take(save->data, bytes, error);
}

/* Add max_age_ms to the query of @request. Returns a copy of the path without it; the caller
 * frees the copy. */
static char *add_max_age(struct client_request *request, uint64_t ms)
{
    struct buffer before = BUFFER_EMPTY;
    char text[24];

    buffer_append_slice(&before, buffer_slice(&request->path));
    buffer_append_byte(&before, 0);
    (void)snprintf(text, sizeof text, "%" PRIu64, ms); /* Cannot be truncated. */
    cli_add_query(request, "max_age_ms", text);
    return (char *)before.data;
}

static enum cli_exit receive(struct cli *cli, struct client_request *request, struct cli_save *save)
{
    struct receiver receiver = {.save = save};
    struct download download = {
        .endpoints = &cli->options->endpoints,
        .file = save->name,
        .fd = save->file.fd,
        .take = save->file.is_stream ? take : NULL,
        .first_byte_ms = STANDSTILL_MS,
        .standstill_ms = STANDSTILL_MS,
        .refused_ms = cli->options->timeout_ms,
        .waits_while_alive = !cli_given(cli->options, CLI_TIMEOUT),
        .on_progress = on_received,
        .on_retry = on_retry,
        .on_fallback = on_fallback,
        .data = &receiver,
        .subject = &request->subject,
    };
    char *ordinary_path = NULL;
    enum cli_exit code;

    if (cli_given(cli->options, CLI_TIMEOUT)) {
        download.first_byte_ms = cli->options->timeout_ms;
        download.standstill_ms = cli->options->timeout_ms;
    }
    cli_add_flags(cli, request);
    if (cli_given(cli->options, CLI_MAX_AGE)) {
        ordinary_path = add_max_age(request, cli->options->max_age_ms);
        download.fallback_path = ordinary_path;
    }
    buffer_append_byte(&request->path, 0);
    download.path = (const char *)request->path.data;
    progress_begin(&receiver.progress, "receiving");
    progress_say(&receiver.progress, "waiting for the node to write the %s", save->noun);
    code = download_run(&download, &cli->error);
    progress_end(&receiver.progress);
    free(ordinary_path);
    save->bytes = download.bytes;
    return code;
}

static enum cli_exit save_file(struct cli *cli, struct client_request *request,
                               struct cli_save *save)
{
    enum status status = output_file_open(save->name, &save->file, &cli->error);
    enum cli_exit code;

    if (status == STATUS_INVALID) {
        return CLI_USAGE;
    }
    if (status != STATUS_OK) {
        return status == STATUS_BUSY ? CLI_CONFLICT : CLI_FAILURE;
    }
    code = save->produce != NULL ? save->produce(cli, save) : receive(cli, request, save);
    if (code == CLI_OK && (save->verify(save->data, &cli->error) != STATUS_OK ||
                           output_file_finish(&save->file, &cli->error) != STATUS_OK)) {
        code = CLI_FAILURE;
    }
    output_file_close(&save->file);
    return code;
}

enum cli_exit cli_save_run(struct cli *cli, struct client_request *request, struct cli_save *save)
{
    enum cli_exit code = save_file(cli, request, save);

    client_request_close(request);
    return code;
}

void cli_save_print(struct cli *cli, const struct cli_save *save, struct buffer *summary)
{
    if (save->file.is_stdout) {
        /* A failure to write to standard error cannot be reported. */
        (void)fwrite(summary->data, 1, summary->size, stderr);
    } else {
        buffer_append_slice(&cli->out, buffer_slice(summary));
    }
    buffer_close(summary);
}
