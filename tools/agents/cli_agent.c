/* holdfast agent: show agents and their instances, and change their settings. */
#include <string.h>

#include "base/text/quantity.h"
#include "tools/agents/cli_agent_commands.h"
#include "tools/agents/cli_task_output.h"

/* --- Table output --- */

static void add_cells(struct table *table, const json_t *row, const char *const *names, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        cli_add_cell(table, row, names[i]);
    }
}

static void print_agents(struct cli *cli, const json_t *rows)
{
    static const char *const names[] = {"ID",     "INSTANCES",    "QUEUED", "RUNNING",
                                        "DONE",   "FAILED",       "MOST",   "PER MINUTE",
                                        "MANUAL", "PAUSED UNTIL", NULL};
    static const char *const cells[] = {
        "id",        "instances", "queued",      "running",
        "succeeded", "failed",    "max_running", "max_starts_per_minute"};
    struct table table;

    table_init(&table, names);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);

        add_cells(&table, row, cells, sizeof cells / sizeof *cells);
        table_add_string(&table, json_is_true(json_object_get(row, "manual")) ? "yes" : "-");
        cli_add_time(&table, row, "paused_until");
    }
    cli_print_table(cli, &table);
}

static void print_agent_page(struct cli *cli, const json_t *page)
{
    print_agents(cli, json_object_get(page, "items"));
    cli_print_cursor(cli, page);
}

static void add_wait(struct table *table, const json_t *agent)
{
    const json_t *wait = json_object_get(agent, "oldest_wait_ms");
    json_int_t seconds = json_integer_value(wait) / (json_int_t)QUANTITY_SECOND;

    if (json_is_integer(wait)) {
        table_add_format(table, "%lld:%02lld:%02lld", (long long)(seconds / 3600),
                         (long long)(seconds / 60 % 60), (long long)(seconds % 60));
    } else {
        table_add_string(table, "-");
    }
}

static void print_ranking(struct cli *cli, const json_t *page)
{
    static const char *const names[] = {"NAMESPACE", "ID",   "INSTANCES",   "QUEUED",
                                        "FAILED",    "WAIT", "LAST FAILED", NULL};
    static const char *const cells[] = {"namespace", "id", "instances", "queued", "failed"};
    const json_t *rows = json_object_get(page, "items");
    struct table table;

    table_init(&table, names);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);

        add_cells(&table, row, cells, sizeof cells / sizeof *cells);
        add_wait(&table, row);
        cli_add_time(&table, row, "last_failed_at");
    }
    cli_print_table(cli, &table);
}

static void print_instance_page(struct cli *cli, const json_t *page)
{
    static const struct cli_column columns[] = {
        {"ID", "id", false},           {"RUNNING", "running", false}, {"EPOCH", "epoch", false},
        {"ADDRESS", "address", false}, {"SINCE", "created_at", true}, {NULL, NULL, false},
    };

    cli_print_rows(cli, json_object_get(page, "items"), columns);
    cli_print_cursor(cli, page);
}

/* --- Commands that read agents --- */

static enum cli_exit run_list(struct cli *cli)
{
    const char *sort = cli->options->values[CLI_SORT];
    struct client_request request = {.method = "GET"};

    if (!cli_given(cli->options, CLI_ALL_NAMESPACES)) {
        request = cli_request(cli, "GET", "agents", NULL);
        return cli_show_list(cli, &request, NULL, print_agent_page);
    }
    buffer_append_string(&request.path, "/v1/agents");
    cli_add_query(&request, "sort", sort != NULL ? sort : "wait");
    return cli_show_list(cli, &request, NULL, print_ranking);
}

static enum status check_list(const struct cli_options *options, struct error *error)
{
    static const enum cli_flag of_one_namespace[] = {CLI_NAMESPACE, CLI_ORDER, CLI_CURSOR,
                                                     CLI_ALL,       CLI_STALE, CLI_MIN_REVISION};
    const char *sort = options->values[CLI_SORT];

    if (!cli_given(options, CLI_ALL_NAMESPACES)) {
        return sort == NULL ? STATUS_OK
                            : error_set(error, STATUS_INVALID, "--sort requires --all-namespaces");
    }
    if (sort != NULL && strcmp(sort, "wait") != 0 && strcmp(sort, "failure") != 0) {
        return error_set(error, STATUS_INVALID,
                         "--sort: agents can be sorted only by wait or failure");
    }
    for (size_t i = 0; i < sizeof of_one_namespace / sizeof *of_one_namespace; i++) {
        if (cli_given(options, of_one_namespace[i])) {
            return error_set(error, STATUS_INVALID, "--all-namespaces cannot be used with --%s",
                             cli_flags[of_one_namespace[i]].name);
        }
    }
    return STATUS_OK;
}

static enum cli_exit fetch(struct cli *cli, const char *below, json_t **answer)
{
    struct client_request request = cli_request_for(cli, "GET", "agents/", below);

    cli_add_flags(cli, &request);
    return cli_send_for_json(cli, &request, answer, NULL);
}

static enum cli_exit run_get(struct cli *cli)
{
    json_t *summary = NULL;
    json_t *agents;
    json_t *agent;
    enum cli_exit code = fetch(cli, "", &agent);

    if (code != CLI_OK) {
        return code;
    }
    code = fetch(cli, "/summary", &summary);
    if (code != CLI_OK) {
        json_decref(agent);
        return code;
    }
    (void)json_object_set_new(agent, "summary", summary); /* Cannot fail: both are objects. */
    agents = json_pack("[o]", agent);
    if (cli->options->as_json) {
        cli_print_json(cli, agent);
    } else {
        print_agents(cli, agents);
        cli_print_summary(cli, json_object_get(agent, "summary"));
    }
    json_decref(agents);
    return CLI_OK;
}

static enum cli_exit run_instances(struct cli *cli)
{
    struct client_request request = cli_request_for(cli, "GET", "agents/", "/instances");

    return cli_show_list(cli, &request, NULL, print_instance_page);
}

/* --- Commands that change agents --- */

static void set_number(json_t *patch, const char *name, uint64_t number)
{
    (void)json_object_set_new(patch, name,
                              number == 0 ? json_null() : json_integer((json_int_t)number));
}

static void set_limit(const struct cli_options *options, enum cli_flag flag, const char *name,
                      json_t *patch)
{
    uint64_t limit;

    /* Parsing cannot fail here: the value was validated with the rest of the command line. */
    if (cli_given(options, flag) &&
        cli_parse_quota(flag, options->values[flag], &limit) == STATUS_OK) {
        set_number(patch, name, limit);
    }
}

static enum cli_exit run_set(struct cli *cli)
{
    const struct cli_options *options = cli->options;
    struct client_request request = cli_request_for(cli, "PATCH", "agents/", "");
    json_t *patch = json_object();

    if (cli_given(options, CLI_PAUSE) || cli_given(options, CLI_RESUME)) {
        set_number(patch, "pause_ms", options->pause_ms);
    }
    set_limit(options, CLI_MAX_RUNNING, "max_running", patch);
    set_limit(options, CLI_MAX_STARTS, "max_starts_per_minute", patch);
    if (cli_given(options, CLI_MANUAL)) {
        (void)json_object_set_new(patch, "manual",
                                  json_boolean(strcmp(options->values[CLI_MANUAL], "false") != 0));
    }
    cli_set_json(&request, patch);
    return cli_show_row(cli, &request, print_agents);
}

static enum status check_set(const struct cli_options *options, struct error *error)
{
    if (cli_given(options, CLI_PAUSE) && cli_given(options, CLI_RESUME)) {
        return error_set(error, STATUS_INVALID, "--pause and --resume cannot be used together");
    }
    for (int flag = 0; flag < N_CLI_FLAGS; flag++) {
        if ((options->command->flags >> flag & 1) != 0 && cli_given(options, (enum cli_flag)flag)) {
            return STATUS_OK;
        }
    }
    return error_set(
        error, STATUS_INVALID,
        "\"set\" requires --pause, --resume, --max-running, --max-starts-per-minute or --manual");
}

static enum cli_exit run_delete(struct cli *cli)
{
    struct client_request request = cli_request_for(cli, "DELETE", "agents/", "");

    return cli_delete(cli, &request);
}

const struct cli_command cli_agent_commands[] = {
    {
        .group = "agent",
        .name = "list",
        .operands = "",
        .summary = "list agents with their instances and tasks",
        .text = "--all-namespaces requires the monitor right and shows up to 100 agents, excluding "
                "manual ones: those whose tasks have waited longest or, with --sort failure, those "
                "with the most recent failures.\n"
                "\n"
                "Examples:\n"
                "  holdfast agent list\n"
                "  holdfast agent list --all-namespaces --sort failure\n",
        .flags = CLI_READ_FLAGS | CLI_LIST_FLAGS | CLI_FLAG(ALL_NAMESPACES) | CLI_FLAG(SORT),
        .check = check_list,
        .run = run_list,
    },
    {
        .group = "agent",
        .name = "get",
        .operands = "ID",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "show an agent and why its tasks wait or fail",
        .text = "Examples:\n"
                "  holdfast agent get coder\n"
                "  holdfast agent get coder -o json | jq .queued\n",
        .flags = CLI_READ_FLAGS,
        .run = run_get,
    },
    {
        .group = "agent",
        .name = "instances",
        .operands = "ID",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "list an agent's live workers",
        .text = "Examples:\n"
                "  holdfast agent instances coder\n",
        .flags = CLI_READ_FLAGS | CLI_LIST_FLAGS,
        .run = run_instances,
    },
    {
        .group = "agent",
        .name = "set",
        .operands = "ID",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "pause an agent or set its limits",
        .text = "Settings that you do not specify are unchanged. Running tasks continue.\n"
                "\n"
                "Examples:\n"
                "  holdfast agent set coder --pause 15m\n"
                "  holdfast agent set coder --max-starts-per-minute 500 --max-running none\n",
        .flags = CLI_FLAG(PAUSE) | CLI_FLAG(RESUME) | CLI_FLAG(MAX_RUNNING) | CLI_FLAG(MAX_STARTS) |
                 CLI_FLAG(MANUAL),
        .check = check_set,
        .run = run_set,
    },
    {
        .group = "agent",
        .name = "delete",
        .operands = "ID",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "delete an agent that has no tasks or instances",
        .text = "Examples:\n"
                "  holdfast agent delete coder\n",
        .run = run_delete,
    },
    {.name = NULL},
};
