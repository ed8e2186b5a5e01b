/* holdfast agent retry, cancel and purge. Each API request changes only one batch of tasks. */
#include <stdlib.h>
#include <string.h>

#include "tools/agents/cli_agent_commands.h"
#include "tools/cli/cli_run.h"

struct action {
    const char *path;
    const char *counter; /* Name of the response's JSON field that counts changed tasks. */
    const char *outcome; /* Text printed after the total. */
};

/* Repeat @action until the response reports no more tasks. @body is the task filter and carries
 * the cursor between requests. If @body is NULL, requests have no body and need no cursor. */
static enum cli_exit repeat(struct cli *cli, const struct action *action, json_t *body)
{
    json_int_t n = 0;

    for (bool has_more = true; has_more;) {
        struct client_request request = cli_request_for(cli, "POST", "agents/", action->path);
        json_t *answer;
        json_t *cursor;
        enum cli_exit code;

        if (body != NULL) {
            cli_set_json(&request, json_incref(body));
        }
        code = cli_send_for_json(cli, &request, &answer, NULL);
        if (code != CLI_OK) {
            if (n > 0) {
                cli_warn("stopped after %" JSON_INTEGER_FORMAT " tasks were %s", n,
                         action->counter);
            }
            return code;
        }
        n += json_integer_value(json_object_get(answer, action->counter));
        has_more = json_is_true(json_object_get(answer, "more"));
        cursor = json_object_get(answer, "next_cursor");
        if (body != NULL && json_object_set(body, "cursor", cursor) != 0) {
            json_decref(answer);
            return cli_fail(cli, CLI_FAILURE,
                            "a node running an older version ignored the filter and %s tasks of "
                            "all types (%" JSON_INTEGER_FORMAT " in total)",
                            action->counter, n);
        }
        json_decref(answer);
    }
    if (n == 0 && cli_given(cli->options, CLI_ERROR)) {
        cli_warn("no task matched --error, which is case-sensitive; \"holdfast task list\" shows "
                 "the error types");
    }
    if (cli->options->as_json) {
        buffer_append_format(&cli->out, "{\"%s\":%" JSON_INTEGER_FORMAT "}\n", action->counter, n);
    } else {
        buffer_append_format(&cli->out, "%" JSON_INTEGER_FORMAT " %s\n", n, action->outcome);
    }
    return CLI_OK;
}

/* Set *@revision to --max-revision, or else to the current revision from the agent's summary.
 * Fetching the summary also proves that the node supports task filters: an older node would ignore
 * them and retry all tasks. */
static enum cli_exit find_revision(struct cli *cli, json_int_t *revision)
{
    const char *given = cli->options->values[CLI_MAX_REVISION];
    struct client_request request = cli_request_for(cli, "GET", "agents/", "/summary");
    json_t *answer;
    enum cli_exit code = cli_send_for_json(cli, &request, &answer, NULL);

    if (code == CLI_OK) {
        *revision = given != NULL ? strtoll(given, NULL, 10)
                                  : json_integer_value(json_object_get(answer, "revision"));
        json_decref(answer);
    }
    if (code != CLI_NOT_FOUND) {
        return code;
    }
    request = cli_request_for(cli, "GET", "agents/", "");
    code = cli_send_for_json(cli, &request, &answer, NULL);
    if (code != CLI_OK) {
        return code;
    }
    json_decref(answer);
    return cli_fail(
        cli, CLI_FAILURE,
        "the node runs an older version that does not support this; nothing was changed");
}

static enum cli_exit run_selection(struct cli *cli, const struct action *action)
{
    const char *const *values = cli->options->values;
    json_int_t revision = 0;
    json_t *body;
    enum cli_exit code = find_revision(cli, &revision);

    if (code != CLI_OK) {
        return code;
    }
    body = json_pack("{s:I}", "max_revision", revision);
    if ((values[CLI_STATUS] != NULL &&
         json_object_set_new(body, "status", json_string(values[CLI_STATUS])) != 0) ||
        (values[CLI_ERROR] != NULL &&
         json_object_set_new(body, "error_type", json_string(values[CLI_ERROR])) != 0) ||
        (values[CLI_TYPE] != NULL &&
         json_object_set_new(body, "type", json_string(values[CLI_TYPE])) != 0)) {
        code = cli_fail(cli, CLI_USAGE, "the type must be UTF-8");
    } else {
        code = repeat(cli, action, body);
    }
    json_decref(body);
    return code;
}

static enum cli_exit run_retry(struct cli *cli)
{
    static const struct action retry = {"/retry", "retried", "failed tasks were requeued"};
    struct client_request request;
    bool has_selections;
    enum cli_exit code;
    json_t *agent;

    if (cli_given(cli->options, CLI_ERROR) || cli_given(cli->options, CLI_MAX_REVISION)) {
        return run_selection(cli, &retry);
    }
    request = cli_request_for(cli, "GET", "agents/", "");
    code = cli_send_for_json(cli, &request, &agent, NULL);
    if (code != CLI_OK) {
        return code;
    }
    /* Prefer a request with a filter, whose max_revision skips tasks that fail again meanwhile.
     * Filters need feature level 3. The agent's document has the field "manual" only if they are
     * supported. */
    has_selections = json_object_get(agent, "manual") != NULL;
    json_decref(agent);
    return has_selections ? run_selection(cli, &retry) : repeat(cli, &retry, NULL);
}

static enum cli_exit run_cancel(struct cli *cli)
{
    static const struct action cancel = {"/cancel", "cancelled", "queued tasks were cancelled"};

    return run_selection(cli, &cancel);
}

static enum cli_exit run_purge(struct cli *cli)
{
    static const struct action purge = {"/purge", "purged", "tasks were deleted"};

    return run_selection(cli, &purge);
}

static enum status check_purge(const struct cli_options *options, struct error *error)
{
    const char *status = options->values[CLI_STATUS];

    if (status == NULL || (strcmp(status, "succeeded") != 0 && strcmp(status, "failed") != 0 &&
                           strcmp(status, "cancelled") != 0)) {
        return error_set(error, STATUS_INVALID,
                         "\"purge\" requires --status succeeded, failed or cancelled");
    }
    return STATUS_OK;
}

const struct cli_command cli_agent_bulk_commands[] = {
    {
        .group = "agent",
        .name = "retry",
        .operands = "ID",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "retry an agent's failed tasks",
        .text = "Examples:\n"
                "  holdfast agent retry coder\n"
                "  holdfast agent retry coder --error RateLimitError\n",
        .flags = CLI_FLAG(ERROR) | CLI_FLAG(MAX_REVISION),
        .run = run_retry,
    },
    {
        .group = "agent",
        .name = "cancel",
        .operands = "ID",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "cancel an agent's queued tasks",
        .text =
            "Running tasks continue, and tasks created while the command runs are not cancelled.\n"
            "\n"
            "Examples:\n"
            "  holdfast agent cancel coder --type review\n",
        .flags = CLI_FLAG(TYPE) | CLI_FLAG(MAX_REVISION),
        .run = run_cancel,
    },
    {
        .group = "agent",
        .name = "purge",
        .operands = "ID",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "delete an agent's finished tasks by status",
        .text = "The ids of deleted tasks can be reused. A task is kept if it blocks an unfinished "
                "task. The command works even when a quota is exhausted or the disk is full.\n"
                "\n"
                "Examples:\n"
                "  holdfast agent purge coder --status failed --error timeout\n",
        .flags = CLI_FLAG(STATUS) | CLI_FLAG(ERROR) | CLI_FLAG(MAX_REVISION),
        .check = check_purge,
        .run = run_purge,
    },
    {.name = NULL},
};
