/* holdfast: the operator's and the shell's way into a cluster. */
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/net/pem.h"
#include "base/os/files.h"
#include "tools/cli/cli_run.h"
#include "tools/commands/cli_catalog.h"

/* Messages quote arguments and answers; both may hold anything. */
static void complain(const struct error *error)
{
    struct buffer text = BUFFER_EMPTY;

    text_append_escaped(&text, slice_of_string(error->text), TEXT_LINE);
    (void)fprintf(stderr, "holdfast: %.*s\n", (int)text.size, (const char *)text.data);
    buffer_close(&text);
}

static enum cli_exit print(struct buffer *out, enum cli_exit code)
{
    size_t written = out->size == 0 ? 0 : fwrite(out->data, 1, out->size, stdout);

    if (written < out->size || fflush(stdout) != 0) {
        perror("holdfast: could not write the result");
        code = code == CLI_OK ? CLI_FAILURE : code;
    }
    buffer_close(out);
    return code;
}

static size_t terminal_width(void)
{
    struct winsize size;

    return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 ? size.ws_col : 0;
}

/* Otherwise it would look as if no node were available. A pipe can only be read once, later. */
static enum status check_ca(const struct cli_options *options, struct error *error)
{
    const struct endpoints *endpoints = &options->endpoints;
    bool is_needed = false;
    struct buffer trusted;
    struct error cause;
    struct stat facts;

    for (size_t i = 0; i < endpoints->count; i++) {
        is_needed = is_needed || endpoints->list[i].scheme == ADDRESS_HTTPS;
    }
    if (!is_needed || endpoints->ca_file == NULL ||
        (stat(endpoints->ca_file, &facts) == 0 && S_ISFIFO(facts.st_mode))) {
        return STATUS_OK;
    }
    if (pem_read_trusted(endpoints->ca_file, &trusted, &cause) != STATUS_OK) {
        return error_set(
            error, STATUS_INVALID,
            "%s: %s; run \"holdfast tls ca\" on a member to get the certificate for this file",
            cli_given(options, CLI_CA) ? "--ca" : "HOLDFAST_CA", cause.text);
    }
    pem_close(&trusted);
    return STATUS_OK;
}

static enum cli_exit run(const struct cli_options *options)
{
    struct cli cli = {.options = options, .is_terminal = isatty(STDOUT_FILENO) == 1};
    enum cli_exit code;

    cli.width = cli.is_terminal ? terminal_width() : 0;
    cli.client = client_open(&options->endpoints, options->timeout_ms);
    code = options->command->run(&cli);
    client_close(cli.client);
    if (code != CLI_OK) {
        complain(&cli.error);
    }
    code = print(&cli.out, code);
    if (cli.notes.size > 0) {
        (void)fwrite(cli.notes.data, 1, cli.notes.size, stderr); /* Nowhere to report a failure. */
    }
    buffer_close(&cli.notes);
    return code;
}

static enum cli_exit show(const struct cli_options *options, enum cli_action action)
{
    struct buffer out = BUFFER_EMPTY;

    if (action == CLI_SHOW_VERSION) {
        cli_append_version(&out);
    } else if (action == CLI_SHOW_COMMAND_HELP) {
        cli_append_command_help(&out, options->command);
    } else if (options->n_operands == 0 ||
               !cli_append_group_help(&out, cli_catalog, options->operands[0])) {
        cli_append_help(&out, cli_catalog);
    }
    return print(&out, CLI_OK);
}

int main(int argc, char **argv)
{
    struct cli_options options;
    enum cli_action action;
    struct error error = {0};
    enum cli_exit code;

    files_hold_standard();
    /* For the width of characters only; without it each counts as one column. */
    (void)setlocale(LC_CTYPE, "");
    if (cli_options_parse(cli_catalog, argc, argv, &options, &action, &error) != STATUS_OK ||
        check_ca(&options, &error) != STATUS_OK) {
        complain(&error);
        code = CLI_USAGE;
    } else if (action == CLI_RUN) {
        code = run(&options);
    } else {
        code = show(&options, action);
    }
    return (int)code;
}
