/* holdfast user delete and holdfast user erasure: erase a user's data, and show the progress. */
#include <string.h>

#include "base/os/clock.h"
#include "tools/cli/cli_run.h"
#include "tools/commands/cli_catalog.h"

#define AGAIN_MS 200u

static enum cli_exit print_erasure(struct cli *cli, json_t *erasure)
{
    if (cli->options->as_json) {
        cli_print_json(cli, erasure);
    } else {
        cli_print_document(cli, erasure);
    }
    json_decref(erasure);
    return CLI_OK;
}

/* Prefix cli->error with a hint that names the command to resume waiting for the erasure @id. */
static enum cli_exit stop_waiting(struct cli *cli, const char *id)
{
    (void)error_prefix(&cli->error,
                       "stopped waiting for the erasure (to continue, run \"holdfast user erasure "
                       "%s -n %s --wait\")",
                       id, cli->options->ns); /* Only the error's text is used. */
    return CLI_UNAVAILABLE;
}

/* Print the erasure @id. With --wait, first poll until it has finished. */
static enum cli_exit show_erasure(struct cli *cli, const char *id)
{
    bool waits = cli_given(cli->options, CLI_WAIT);

    for (;;) {
        struct client_request request = cli_request(cli, "GET", "erasures/", id);
        json_t *erasure;
        enum cli_exit code = cli_send_for_json(cli, &request, &erasure, NULL);

        if (code != CLI_OK) {
            return waits && code == CLI_UNAVAILABLE ? stop_waiting(cli, id) : code;
        }
        if (!waits || !json_is_null(json_object_get(erasure, "purged_at"))) {
            return print_erasure(cli, erasure);
        }
        json_decref(erasure);
        if (!client_has_time(cli->client)) {
            (void)cli_fail(cli, CLI_UNAVAILABLE, "it is still running after --timeout");
            return stop_waiting(cli, id);
        }
        clock_sleep_ms(AGAIN_MS);
    }
}

static enum cli_exit run_user_erasure(struct cli *cli)
{
    return show_erasure(cli, cli->options->operands[0]);
}

static enum cli_exit run_user_delete(struct cli *cli)
{
    struct client_request request = cli_request(cli, "DELETE", "users/", cli->options->operands[0]);
    json_t *erasure;
    enum cli_exit code = cli_send_for_json(cli, &request, &erasure, NULL);
    const char *id;

    if (code != CLI_OK) {
        return code;
    }
    id = json_string_value(json_object_get(erasure, "id"));
    if (id == NULL || !cli_given(cli->options, CLI_WAIT)) {
        return print_erasure(cli, erasure);
    }
    code = show_erasure(cli, id);
    json_decref(erasure);
    return code;
}

const struct cli_command cli_user_commands[] = {
    {
        .group = "user",
        .name = "delete",
        .operands = "USER",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "erase all data with this user_id",
        .text = "Deletes, in the background, all sessions, items, tasks and schedules in the "
                "namespace whose user_id is USER. With --wait, the command returns when the "
                "erasure has finished. The output shows until when backups still contain the data; "
                "if you restore an earlier snapshot or export, erase the user again.\n"
                "\n"
                "Examples:\n"
                "  holdfast user delete ada@example.org --wait --timeout 10m\n",
        .flags = CLI_FLAG(WAIT),
        .run = run_user_delete,
    },
    {
        .group = "user",
        .name = "erasure",
        .operands = "ID",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "show the progress of an erasure",
        .text = "ID is the erasure id printed by holdfast user delete.\n"
                "\n"
                "Examples:\n"
                "  holdfast user erasure 4711 --wait\n",
        .flags = CLI_FLAG(WAIT),
        .run = run_user_erasure,
    },
    {.name = NULL},
};
