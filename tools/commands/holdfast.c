/* holdfast: the operator's and the shell's way into a cluster. */
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/os/files.h"
#include "tools/cli/cli_run.h"

#define VERSION_LINE "holdfast " HOLDFAST_VERSION "\n"

static enum cli_exit run_version(struct cli *cli)
{
    buffer_append_string(&cli->out, VERSION_LINE);
    return CLI_OK;
}

static enum cli_exit (*const runs[N_COMMANDS])(struct cli *cli) = {
    [COMMAND_STATUS] = run_status,
    [COMMAND_PING] = run_ping,
    [COMMAND_GET] = run_get,
    [COMMAND_PUT] = run_put,
    [COMMAND_DELETE] = run_delete,
    [COMMAND_LIST] = run_list,
    [COMMAND_WATCH] = run_watch,
    [COMMAND_SESSION_CREATE] = run_session_create,
    [COMMAND_SESSION_GET] = run_session_get,
    [COMMAND_SESSION_LIST] = run_session_list,
    [COMMAND_SESSION_PATCH] = run_session_patch,
    [COMMAND_SESSION_TOUCH] = run_session_touch,
    [COMMAND_SESSION_APPEND] = run_session_append,
    [COMMAND_SESSION_EVENTS] = run_session_events,
    [COMMAND_SESSION_DELETE] = run_session_delete,
    [COMMAND_AGENT_LIST] = run_agent_list,
    [COMMAND_AGENT_GET] = run_agent_get,
    [COMMAND_AGENT_RETRY] = run_agent_retry,
    [COMMAND_AGENT_DELETE] = run_agent_delete,
    [COMMAND_TASK_CREATE] = run_task_create,
    [COMMAND_TASK_GET] = run_task_get,
    [COMMAND_TASK_LIST] = run_task_list,
    [COMMAND_TASK_CANCEL] = run_task_cancel,
    [COMMAND_TASK_RETRY] = run_task_retry,
    [COMMAND_SCHEDULE_CREATE] = run_schedule_create,
    [COMMAND_SCHEDULE_LIST] = run_schedule_list,
    [COMMAND_SCHEDULE_PAUSE] = run_schedule_pause,
    [COMMAND_SCHEDULE_RESUME] = run_schedule_resume,
    [COMMAND_SCHEDULE_DELETE] = run_schedule_delete,
    [COMMAND_USER_DELETE] = run_user_delete,
    [COMMAND_USER_ERASURE] = run_user_erasure,
    [COMMAND_NAMESPACE_CREATE] = run_namespace_create,
    [COMMAND_NAMESPACE_GET] = run_namespace_get,
    [COMMAND_NAMESPACE_LIST] = run_namespace_list,
    [COMMAND_NAMESPACE_PATCH] = run_namespace_patch,
    [COMMAND_NAMESPACE_DELETE] = run_namespace_delete,
    [COMMAND_TOKEN_CREATE] = run_token_create,
    [COMMAND_TOKEN_LIST] = run_token_list,
    [COMMAND_TOKEN_SHOW] = run_token_show,
    [COMMAND_TOKEN_SET] = run_token_set,
    [COMMAND_TOKEN_ROTATE] = run_token_rotate,
    [COMMAND_TOKEN_DELETE] = run_token_delete,
    [COMMAND_ISSUER_CREATE] = run_issuer_create,
    [COMMAND_ISSUER_LIST] = run_issuer_list,
    [COMMAND_ISSUER_SHOW] = run_issuer_show,
    [COMMAND_ISSUER_SET] = run_issuer_set,
    [COMMAND_ISSUER_DELETE] = run_issuer_delete,
    [COMMAND_MEMBER_LIST] = run_status,
    [COMMAND_MEMBER_ADD] = run_member_add,
    [COMMAND_MEMBER_REMOVE] = run_member_remove,
    [COMMAND_MEMBER_REPLACE] = run_member_replace,
    [COMMAND_MEMBER_PROMOTE] = run_member_promote,
    [COMMAND_MEMBER_DEMOTE] = run_member_demote,
    [COMMAND_MEMBER_UPDATE] = run_member_update,
    [COMMAND_MEMBER_INVITE] = run_member_invite,
    [COMMAND_TRANSFER] = run_transfer,
    [COMMAND_DRAIN] = run_drain,
    [COMMAND_SNAPSHOT_SAVE] = run_snapshot_save,
    [COMMAND_SNAPSHOT_VERIFY] = run_snapshot_verify,
    [COMMAND_SNAPSHOT_INSPECT] = run_snapshot_inspect,
    [COMMAND_ARCHIVE_LIST] = run_archive_list,
    [COMMAND_ARCHIVE_NOW] = run_archive_now,
    [COMMAND_ARCHIVE_VERIFY] = run_archive_verify,
    [COMMAND_ARCHIVE_SHOW] = run_archive_show,
    [COMMAND_ARCHIVE_PIN] = run_archive_pin,
    [COMMAND_ARCHIVE_UNPIN] = run_archive_unpin,
    [COMMAND_ARCHIVE_PRUNE] = run_archive_prune,
    [COMMAND_ARCHIVE_COPY] = run_archive_copy,
    [COMMAND_RESTORE] = run_restore,
    [COMMAND_RECOVER] = run_recover,
    [COMMAND_TLS_NEW] = run_tls_new,
    [COMMAND_TLS_CA] = run_tls_ca,
    [COMMAND_TLS_ROTATE] = run_tls_rotate,
    [COMMAND_COMPLETION] = run_completion,
    [COMMAND_SHOW_VERSION] = run_version,
};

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

static enum cli_exit run(const struct cli_options *options)
{
    struct cli cli = {.options = options, .is_terminal = isatty(STDOUT_FILENO) == 1};
    enum cli_exit code;

    cli.width = cli.is_terminal ? terminal_width() : 0;
    cli.client = client_open(&options->endpoints, options->timeout_ms);
    code = runs[options->command](&cli);
    client_close(cli.client);
    if (code != CLI_OK) {
        complain(&cli.error);
    }
    return print(&cli.out, code);
}

static enum cli_exit show(const struct cli_options *options, enum cli_action action)
{
    struct buffer out = BUFFER_EMPTY;

    if (action == CLI_SHOW_VERSION) {
        buffer_append_string(&out, VERSION_LINE);
    } else if (action == CLI_SHOW_COMMAND_HELP) {
        cli_append_command_help(&out, options->command);
    } else if (options->n_operands == 0 || !cli_append_group_help(&out, options->operands[0])) {
        cli_append_help(&out);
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
    if (cli_options_parse(argc, argv, &options, &action, &error) != STATUS_OK) {
        complain(&error);
        code = CLI_USAGE;
    } else if (action == CLI_RUN) {
        code = run(&options);
    } else {
        code = show(&options, action);
    }
    return (int)code;
}
