/* holdfast requests and holdfast status --rates: show the recent activity that members keep in
 * memory. */
#include <stdio.h>

#include "tools/cli/cli_run.h"
#include "tools/commands/cli_catalog.h"

#define DEFAULT_STEPS "30"
#define DEFAULT_ROWS  50U

static void warn_of_missing(const json_t *answer)
{
    size_t i;
    json_t *name;

    json_array_foreach(json_object_get(answer, "missing"), i, name)
    {
        struct buffer text = BUFFER_EMPTY;

        text_append_escaped(&text, slice_of(json_string_value(name), json_string_length(name)),
                            TEXT_LINE);
        cli_warn("%.*s is not included: it did not respond", (int)text.size,
                 (const char *)text.data);
        buffer_close(&text);
    }
}

static enum cli_exit show(struct cli *cli, struct client_request *request,
                          void (*print)(struct cli *cli, const json_t *answer))
{
    json_t *answer;
    enum cli_exit code = cli_send_for_json(cli, request, &answer, NULL);

    if (code != CLI_OK) {
        return code;
    }
    if (cli->options->as_json) {
        cli_print_json(cli, answer);
    } else {
        print(cli, answer);
    }
    warn_of_missing(answer);
    json_decref(answer);
    return CLI_OK;
}

/* --- Rates --- */

/* Add a cell with the @percent percentile of the response times in the interval @step, as the
 * bound of its histogram bucket, such as "<5ms". */
static void add_percentile(struct table *table, const json_t *bounds, const json_t *step,
                           double percent)
{
    const json_t *counts = json_object_get(step, "response_times");
    size_t n_bounds = json_array_size(bounds);
    double total = 0;
    double below = 0;

    for (size_t i = 0; i < json_array_size(counts); i++) {
        total += json_number_value(json_array_get(counts, i));
    }
    if (total <= 0 || n_bounds == 0) {
        table_add_string(table, "-");
        return;
    }
    for (size_t i = 0; i < n_bounds; i++) {
        below += json_number_value(json_array_get(counts, i));
        if (below * 100 >= total * percent) {
            table_add_format(table, "<%gms", json_number_value(json_array_get(bounds, i)));
            return;
        }
    }
    table_add_format(table, ">%gms", json_number_value(json_array_get(bounds, n_bounds - 1)));
}

static void print_rates(struct cli *cli, const json_t *rates)
{
    static const char *const names[] = {"FROM", "READS",     "WRITES", "ERRORS", "P50",
                                        "P99",  "SUCCEEDED", "FAILED", "LEADER", NULL};
    const json_t *steps = json_object_get(rates, "steps");
    json_int_t step_s = cli_number_of(rates, "step_ms") / 1000;
    struct table table;
    size_t i;
    json_t *step;

    if (json_array_size(steps) == 0) {
        buffer_append_format(&cli->out,
                             "No rates yet: the first are available %lld s after a node starts.\n",
                             (long long)step_s);
        return;
    }
    buffer_append_format(&cli->out,
                         "Requests and finished tasks per %lld s interval; times are UTC.\n\n",
                         (long long)step_s);
    table_init(&table, names);
    json_array_foreach(steps, i, step)
    {
        const char *at = json_string_value(json_object_get(step, "at"));
        const char *day_end = at == NULL ? NULL : strchr(at, 'T');

        table_add_format(&table, "%.8s", day_end == NULL ? "-" : day_end + 1);
        cli_add_cell(&table, step, "reads");
        cli_add_cell(&table, step, "writes");
        cli_add_cell(&table, step, "errors");
        add_percentile(&table, json_object_get(rates, "bounds_ms"), step, 50);
        add_percentile(&table, json_object_get(rates, "bounds_ms"), step, 99);
        cli_add_cell(&table, step, "tasks_succeeded");
        cli_add_cell(&table, step, "tasks_failed");
        cli_add_cell(&table, step, "leader");
    }
    cli_print_table(cli, &table);
}

enum cli_exit cli_show_rates(struct cli *cli)
{
    struct client_request request = {.method = "GET"};

    buffer_append_string(&request.path, "/v1/cluster/rates");
    if (!cli_given(cli->options, CLI_ALL)) {
        cli_add_query(&request, "steps", DEFAULT_STEPS);
    }
    return show(cli, &request, print_rates);
}

/* --- Requests --- */

/* Add a cell with the method and route. The namespace prefix is omitted: it has its own column. */
static void add_route(struct table *table, const json_t *item)
{
    static const char base[] = "/v1/namespaces/{ns}/";
    const char *route = cli_text_of(item, "route");

    table_add_format(table, "%s %s", cli_text_of(item, "method"),
                     strncmp(route, base, sizeof base - 1) == 0 ? route + sizeof base - 1 : route);
}

/* Add a cell with the time that the request spent waiting, such as "leader 950ms, commit 3ms". */
static void add_waits(struct table *table, const json_t *item)
{
    static const char *const waits[][2] = {{"leader", "leader_ms"},
                                           {"commit", "commit_ms"},
                                           {"execution", "execution_ms"},
                                           {"client", "client_ms"}};
    struct buffer text = BUFFER_EMPTY;

    for (size_t i = 0; i < sizeof waits / sizeof *waits; i++) {
        json_int_t ms = cli_number_of(json_object_get(item, "waits"), waits[i][1]);

        if (ms > 0) {
            buffer_append_format(&text, "%s%s %lldms", text.size > 0 ? ", " : "", waits[i][0],
                                 (long long)ms);
        }
    }
    table_add(table, buffer_slice(&text));
    buffer_close(&text);
}

static void add_slow(struct table *table, const json_t *item)
{
    cli_add_cell(table, item, "id");
    cli_add_cell(table, item, "node");
    add_route(table, item);
    cli_add_cell(table, item, "status");
    table_add_format(table, "%lldms", (long long)cli_number_of(item, "duration_ms"));
    add_waits(table, item);
}

static void add_change(struct table *table, const json_t *item)
{
    const char *target = cli_text_of(item, "target");
    const char *detail = cli_text_of(item, "detail");
    const char *noun = strstr(cli_text_of(item, "route"), "/v1/");
    const bool is_generic = strcmp(cli_text_of(item, "action"), "administer") == 0 && noun != NULL;
    struct buffer text = BUFFER_EMPTY;

    if (is_generic && strstr(noun, "{ns}/") != NULL) {
        add_route(table, item);
    } else if (is_generic) {
        noun += strlen("/v1/");
        table_add_format(table, "%s %.*s", cli_text_of(item, "method"), (int)strcspn(noun, "/"),
                         noun);
    } else {
        cli_add_cell(table, item, "action");
    }
    buffer_append_format(&text, "%s%s%s", target, *target != '\0' && *detail != '\0' ? " " : "",
                         detail);
    table_add(table, buffer_slice(&text));
    buffer_close(&text);
}

static void add_refusal(struct table *table, const json_t *item)
{
    add_route(table, item);
    cli_add_cell(table, item, "detail");
}

/* Print the newest @items as a table. This fills the first three columns of @names (TIME, TOKEN
 * and NAMESPACE); @add fills the others. */
static void print_items(struct cli *cli, const json_t *items, const char *const *names,
                        void (*add)(struct table *table, const json_t *item))
{
    size_t n_items = json_array_size(items);
    size_t n_rows =
        cli_given(cli->options, CLI_ALL) || n_items < DEFAULT_ROWS ? n_items : DEFAULT_ROWS;
    struct table table;

    if (n_items == 0) {
        buffer_append_string(&cli->out, "None since the nodes started.\n");
        return;
    }
    table_init(&table, names);
    table.ends_with_text = true;
    for (size_t i = 0; i < n_rows; i++) {
        const json_t *item = json_array_get(items, i);

        cli_add_time(&table, item, "at");
        cli_add_cell(&table, item, "token");
        cli_add_cell(&table, item, "namespace");
        add(&table, item);
    }
    cli_print_table(cli, &table);
    if (n_rows < n_items) {
        buffer_append_format(&cli->out, "Showing the newest of %zu; use --all to see the rest.\n",
                             n_items);
    }
}

static void print_slow(struct cli *cli, const json_t *answer)
{
    static const char *const names[] = {"TIME",    "TOKEN",  "NAMESPACE", "ID",     "NODE",
                                        "REQUEST", "STATUS", "TOOK",      "WAITED", NULL};

    print_items(cli, json_object_get(answer, "items"), names, add_slow);
}

/* Print the audit log as two tables: changes, and rejected requests. In a single table of limited
 * length, many rejections could push out the deletions. */
static void print_audit(struct cli *cli, const json_t *answer)
{
    static const char *const change_names[] = {"TIME",   "TOKEN",  "NAMESPACE",
                                               "ACTION", "TARGET", NULL};
    static const char *const refusal_names[] = {"TIME",    "TOKEN", "NAMESPACE",
                                                "REQUEST", "CAUSE", NULL};
    json_t *changes = json_array();
    json_t *refusals = json_array();
    json_t *item;
    size_t i;

    json_array_foreach(json_object_get(answer, "items"), i, item)
    {
        (void)json_array_append(
            strcmp(cli_text_of(item, "action"), "refused") == 0 ? refusals : changes, item);
    }
    buffer_append_string(&cli->out, "Deletions and administrative changes:\n");
    print_items(cli, changes, change_names, add_change);
    buffer_append_string(&cli->out, "\nRefusals:\n");
    print_items(cli, refusals, refusal_names, add_refusal);
    json_decref(changes);
    json_decref(refusals);
}

static enum cli_exit run_requests(struct cli *cli)
{
    struct client_request request = {.method = "GET"};

    buffer_append_string(&request.path, "/v1/requests");
    cli_add_query(&request, "kind", cli_given(cli->options, CLI_SLOW) ? "slow" : "audit");
    return show(cli, &request, cli_given(cli->options, CLI_SLOW) ? print_slow : print_audit);
}

static enum status check_requests(const struct cli_options *options, struct error *error)
{
    if (cli_given(options, CLI_SLOW) == cli_given(options, CLI_AUDIT)) {
        return error_set(error, STATUS_INVALID, "requests requires either --slow or --audit");
    }
    return STATUS_OK;
}

const struct cli_command cli_requests_commands[] = {
    {
        .name = "requests",
        .operands = "",
        .summary = "list slow, audited or rejected requests",
        .text = "Shows recent requests from all members, newest first. Works without a leader. "
                "Each node keeps its last 256 slow, 256 audited and 256 rejected requests in "
                "memory; older ones are in its log. Each table shows the newest 50 unless --all is "
                "given. Requires the admin right.\n"
                "\n"
                "Examples:\n"
                "  holdfast requests --slow\n"
                "  holdfast requests --audit -o json | jq '.items[] | select(.target == \"s1\")'\n",
        .flags = CLI_FLAG(SLOW) | CLI_FLAG(AUDIT) | CLI_FLAG(ALL),
        .check = check_requests,
        .run = run_requests,
    },
    {.name = NULL},
};
