/* holdfast namespace create, get, list, patch, delete. */
#include "tools/cli/cli_run.h"
#include "tools/client/cli_progress.h"
#include "tools/commands/cli_catalog.h"
#include "tools/commands/cli_resource.h"

/* Build a namespace document with only the metadata and quotas given as flags. */
static enum cli_exit make_document(struct cli *cli, json_t **document)
{
    static const struct {
        enum cli_flag flag;
        const char *name;
    } quotas[] = {
        {CLI_MAX_BYTES, "max_bytes"},
        {CLI_MAX_TASKS, "max_tasks"},
        {CLI_WRITES_PER_S, "writes_per_s"},
        {CLI_MAX_ANSWER_BYTES, "max_answer_bytes"},
    };
    json_t *given = json_object();
    enum cli_exit code;

    for (size_t i = 0; i < sizeof quotas / sizeof *quotas; i++) {
        const char *text = cli->options->values[quotas[i].flag];
        uint64_t limit;

        if (text != NULL && cli_parse_quota(quotas[i].flag, text, &limit) == STATUS_OK) {
            (void)json_object_set_new(given, quotas[i].name,
                                      limit == 0 ? json_null() : json_integer((json_int_t)limit));
        }
    }
    *document = json_object();
    code = cli_add_metadata(cli, *document);
    if (json_object_size(given) > 0) {
        (void)json_object_set(*document, "quotas", given);
    }
    json_decref(given);
    if (code != CLI_OK) {
        json_decref(*document);
    }
    return code;
}

static enum cli_exit run_namespace_create(struct cli *cli)
{
    struct client_request request;
    struct client_answer answer;
    json_t *document;
    enum cli_exit code = make_document(cli, &document);

    if (code != CLI_OK) {
        return code;
    }
    request = cli_resource_request(cli, "PUT");
    cli_set_json(&request, document);
    cli_add_flags(cli, &request);
    code = cli_send(cli, &request, &answer);
    if (code != CLI_OK) {
        return code;
    }
    if (cli->options->as_json) {
        cli_print_bytes_of_json(cli, buffer_slice(&answer.body));
    } else {
        buffer_append_string(&cli->out, answer.status == 201 ? "created " : "replaced ");
        text_append_escaped(&cli->out, slice_of_string(cli->options->operands[0]), TEXT_LINE);
        buffer_append_byte(&cli->out, '\n');
    }
    client_answer_close(&answer);
    return CLI_OK;
}

static enum cli_exit run_namespace_patch(struct cli *cli)
{
    struct client_request request;
    json_t *document;
    enum cli_exit code = make_document(cli, &document);

    if (code != CLI_OK) {
        return code;
    }
    if (cli_given(cli->options, CLI_MODE)) {
        (void)json_object_set_new(document, "mode", json_string(cli->options->values[CLI_MODE]));
    }
    if (json_object_size(document) == 0) {
        json_decref(document);
        return cli_fail(cli, CLI_USAGE, "nothing to change: specify flags such as --max-bytes");
    }
    request = cli_resource_request(cli, "PATCH");
    cli_set_json(&request, document);
    cli_add_flags(cli, &request);
    code = cli_send_for_json(cli, &request, &document, NULL);
    if (code == CLI_OK) {
        cli_resource_print(cli, document);
    }
    return code;
}

static bool has_mode(const json_t *row, const char *mode)
{
    const char *found = json_string_value(json_object_get(row, "mode"));

    return strcmp(found == NULL ? "open" : found, mode) == 0;
}

static enum cli_exit run_namespace_get(struct cli *cli)
{
    struct client_request request;
    json_t *document;
    json_t *stats;
    enum cli_exit code = cli_resource_get(cli, &document);

    if (code != CLI_OK) {
        return code;
    }
    /* During an import, the namespace has no statistics, so print it without them. */
    if (has_mode(document, "importing")) {
        cli_resource_print(cli, document);
        return CLI_OK;
    }
    request = cli_resource_request(cli, "GET");
    buffer_append_string(&request.path, "/stats");
    cli_add_flags(cli, &request);
    code = cli_send_for_json(cli, &request, &stats, NULL);
    if (code != CLI_OK) {
        json_decref(document);
        return code;
    }
    if (cli->options->as_json) {
        (void)json_object_set(document, "stats", stats);
    } else {
        (void)json_object_update(document, stats); /* Flatten: one table row per statistic. */
    }
    json_decref(stats);
    cli_resource_print(cli, document);
    return CLI_OK;
}

static void add_details(struct table *table, const json_t *row)
{
    cli_add_cell(table, row, "revision");
    cli_add_time(table, row, "created_at");
    if (json_object_size(json_object_get(row, "metadata")) > 0) {
        cli_add_cell(table, row, "metadata");
    } else {
        table_add_string(table, "");
    }
}

static void add_row(struct table *table, const json_t *row)
{
    cli_add_cell(table, row, "name");
    add_details(table, row);
}

static void add_row_with_mode(struct table *table, const json_t *row)
{
    cli_add_cell(table, row, "name");
    cli_add_cell(table, row, "mode");
    add_details(table, row);
}

/* Show the MODE column only if at least one namespace is not open. */
static void print_namespaces(struct cli *cli, const json_t *page)
{
    static const char *const names[] = {"NAME", "REVISION", "CREATED", "METADATA", NULL};
    static const char *const with_mode[] = {"NAME",    "MODE",     "REVISION",
                                            "CREATED", "METADATA", NULL};
    const json_t *rows = json_object_get(page, "items");

    for (size_t i = 0; i < json_array_size(rows); i++) {
        if (!has_mode(json_array_get(rows, i), "open")) {
            cli_resource_print_page(cli, page, with_mode, add_row_with_mode);
            return;
        }
    }
    cli_resource_print_page(cli, page, names, add_row);
}

/* Add a usage cell: "1.5 MiB of 2.0 MiB (75 %)", or just "1.5 MiB" if @quota is 0 (unlimited). */
static void add_use(struct table *table, json_int_t used, json_int_t quota,
                    void (*append)(struct buffer *, uint64_t))
{
    struct buffer text = BUFFER_EMPTY;

    append(&text, (uint64_t)used);
    if (quota > 0) {
        buffer_append_string(&text, " of ");
        append(&text, (uint64_t)quota);
        buffer_append_format(&text, " (%.0f %%)", 100.0 * (double)used / (double)quota);
    }
    table_add(table, buffer_slice(&text));
    buffer_close(&text);
}

static void add_sized_row(struct table *table, const json_t *row)
{
    const json_t *quotas = json_object_get(row, "quotas");
    const json_t *stats = json_object_get(row, "stats");
    const json_t *tasks = json_object_get(stats, "tasks");

    cli_add_cell(table, row, "name");
    add_use(table, cli_number_of(stats, "bytes"), cli_number_of(quotas, "max_bytes"),
            progress_append_bytes);
    add_use(table, cli_number_of(stats, "answer_bytes"), cli_number_of(quotas, "max_answer_bytes"),
            progress_append_bytes);
    add_use(table, cli_number_of(tasks, "queued") + cli_number_of(tasks, "running"),
            cli_number_of(quotas, "max_tasks"), buffer_append_number);
    cli_add_cell(table, stats, "events");
    cli_add_cell(table, stats, "items");
}

static void print_sizes(struct cli *cli, const json_t *page)
{
    static const char *const names[] = {"NAME",   "SIZE",  "ANSWERS", "UNFINISHED TASKS",
                                        "EVENTS", "ITEMS", NULL};
    const size_t n_shown = json_array_size(json_object_get(page, "items"));

    cli_resource_print_page(cli, page, names, add_sized_row);
    if (cli_number_of(page, "total") > (json_int_t)n_shown) {
        buffer_append_format(&cli->out, "showing the first %zu of %" JSON_INTEGER_FORMAT "\n",
                             n_shown, cli_number_of(page, "total"));
    }
}

static enum cli_exit run_namespace_list(struct cli *cli)
{
    struct client_request request = {.method = "GET"};

    if (!cli_given(cli->options, CLI_SORT)) {
        return cli_resource_list(cli, "asc", print_namespaces);
    }
    buffer_append_string(&request.path, "/v1/namespaces");
    cli_add_query(&request, "sort", cli->options->values[CLI_SORT]);
    return cli_show_list(cli, &request, NULL, print_sizes);
}

const struct cli_command cli_namespace_commands[] = {
    {
        .group = "namespace",
        .name = "create",
        .operands = "NAME",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "create a namespace",
        .text = "A namespace isolates one tenant's items and sessions from those of other tenants. "
                "The namespace \"default\" always exists. If the namespace already exists, only "
                "its metadata is replaced, unless you specify --if-none-match.\n"
                "\n"
                "Examples:\n"
                "  holdfast namespace create blue --metadata owner=ops --max-bytes 10G\n"
                "  holdfast put greeting '\"hello\"' -n blue\n",
        .flags = CLI_FLAG(IF_NONE_MATCH) | CLI_FLAG(METADATA) | CLI_FLAG(MAX_BYTES) |
                 CLI_FLAG(MAX_TASKS) | CLI_FLAG(WRITES_PER_S) | CLI_FLAG(MAX_ANSWER_BYTES),
        .run = run_namespace_create,
    },
    {
        .group = "namespace",
        .name = "get",
        .operands = "NAME",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "show a namespace with its quotas and usage",
        .text = "The last rows show current usage: bytes counts toward max_bytes, answer_bytes "
                "toward max_answer_bytes, and queued and running tasks toward max_tasks.\n"
                "\n"
                "Examples:\n"
                "  holdfast namespace get blue\n"
                "  holdfast namespace get blue -o json | jq .stats.bytes\n",
        .flags = CLI_READ_FLAGS,
        .run = run_namespace_get,
    },
    {
        .group = "namespace",
        .name = "list",
        .operands = "",
        .summary = "list namespaces by name, size or quota usage",
        .text = "With --sort, the list shows the usage of the top 100 namespaces. Sorting by quota "
                "omits namespaces that have no quota.\n"
                "\n"
                "Examples:\n"
                "  holdfast namespace list\n"
                "  holdfast namespace list --sort bytes --limit 10\n",
        .flags = CLI_READ_FLAGS | CLI_LIST_FLAGS | CLI_FLAG(SORT),
        .run = run_namespace_list,
    },
    {
        .group = "namespace",
        .name = "patch",
        .operands = "NAME",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "update a namespace's quotas, metadata or mode",
        .text = "Settings that you do not specify are unchanged. A read-only namespace rejects all "
                "writes with 503, and clients retry them until the namespace is open again or has "
                "moved.\n"
                "\n"
                "Examples:\n"
                "  holdfast namespace patch blue --max-bytes 10G --max-tasks 50000\n"
                "  holdfast namespace patch blue --max-bytes none\n"
                "  holdfast namespace patch blue --mode read-only\n"
                "  holdfast namespace patch blue --mode open\n",
        .flags = CLI_FLAG(IF_MATCH) | CLI_FLAG(MODE) | CLI_FLAG(METADATA) | CLI_FLAG(MAX_BYTES) |
                 CLI_FLAG(MAX_TASKS) | CLI_FLAG(WRITES_PER_S) | CLI_FLAG(MAX_ANSWER_BYTES),
        .run = run_namespace_patch,
    },
    {
        .group = "namespace",
        .name = "delete",
        .operands = "NAME",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "delete a namespace and all its contents",
        .text = "All its items and sessions are deleted immediately and can be recovered only from "
                "the archive.\n"
                "\n"
                "Examples:\n"
                "  holdfast namespace delete blue\n",
        .flags = CLI_FLAG(IF_MATCH),
        .run = cli_resource_delete,
    },
    {.name = NULL},
};
