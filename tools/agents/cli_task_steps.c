/* holdfast task steps and task signal. */
#include <stdlib.h>
#include <string.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "tools/agents/cli_agent_commands.h"
#include "tools/cli/cli_run.h"

/* Client libraries store internal data in records with these name prefixes (docs/api/steps.md). */
#define OWN_PREFIX     "$holdfast/"
#define FAILURE_PREFIX OWN_PREFIX "failure/"

struct ordered {
    /* Sort key: the record's seq or, for a failure record, the seq of the step that failed. */
    json_int_t place;
    /* Tie-breaker: the record's own seq if @place is that of its step; otherwise 0. */
    json_int_t rank;
    json_t *record;
};

static int compare_places(const void *a, const void *b)
{
    const struct ordered *left = a;
    const struct ordered *right = b;
    json_int_t difference =
        left->place != right->place ? left->place - right->place : left->rank - right->rank;

    return (difference > 0) - (difference < 0);
}

static bool has_prefix(const json_t *record, const char *prefix)
{
    return strncmp(cli_text_of(record, "name"), prefix, strlen(prefix)) == 0;
}

static bool has_kind(const json_t *record, const char *kind)
{
    return strcmp(cli_text_of(record, "kind"), kind) == 0;
}

/* Sort @records by seq, with each failure after its step. The API sorts them by kind and name. */
static void sort_records(json_t *records)
{
    size_t n = json_array_size(records);
    struct ordered *list = memory_new_zeroed(n + 1, sizeof *list);
    json_t *steps = json_object();

    for (size_t i = 0; i < n; i++) {
        json_t *record = json_array_get(records, i);

        if (has_kind(record, "step")) {
            CHECK(json_object_set_nocheck(steps, cli_text_of(record, "name"), record) == 0);
        }
    }
    for (size_t i = 0; i < n; i++) {
        json_t *record = json_incref(json_array_get(records, i));
        const json_t *step = json_object_get(steps, cli_text_of(record, "name"));
        json_int_t seq = cli_number_of(record, "seq");

        list[i] = has_kind(record, "failure") && step != NULL
                      ? (struct ordered){cli_number_of(step, "seq"), seq, record}
                      : (struct ordered){seq, 0, record};
    }
    qsort(list, n, sizeof *list, compare_places);
    for (size_t i = 0; i < n; i++) {
        CHECK(json_array_set_new(records, i, list[i].record) == 0);
    }
    json_decref(steps);
    free(list);
}

/* Build a table row from a failure record, whose value holds the step name and the error.
 * Returns NULL if the value does not describe a failure. */
static json_t *describe_failure(const json_t *record)
{
    json_t *value = json_loads(cli_text_of(record, "value"), JSON_ALLOW_NUL, NULL);
    const char *status = json_is_true(json_object_get(value, "final")) ? "final" : "retried";
    json_t *row =
        json_pack("{s:s, s:O, s:O, s:s, s:O, s:O}", "kind", "failure", "name",
                  json_object_get(value, "step"), "seq", json_object_get(record, "seq"), "status",
                  json_is_true(json_object_get(value, "discarded")) ? "discarded" : status, "error",
                  json_object_get(value, "error"), "ended_at", json_object_get(record, "ended_at"));

    json_decref(value);
    return row;
}

static void print_records(struct cli *cli, const json_t *records)
{
    bool with_values = cli_given(cli->options, CLI_VALUES);
    const char *const names[] = {
        "SEQ", "KIND", "NAME", "STATUS", "ENDED OR DUE", "ERROR", with_values ? "VALUE" : NULL,
        NULL};
    struct table table;

    table_init(&table, names);
    table.ends_with_text = true;
    for (size_t i = 0; i < json_array_size(records); i++) {
        const json_t *record = json_array_get(records, i);

        cli_add_cell(&table, record, "seq");
        cli_add_cell(&table, record, "kind");
        cli_add_cell(&table, record, "name");
        cli_add_cell(&table, record, "status");
        cli_add_time(&table, record,
                     json_is_null(json_object_get(record, "ended_at")) ? "until" : "ended_at");
        cli_add_cell(&table, json_object_get(record, "error"), "type");
        if (with_values) {
            cli_add_text_cell(&table, record, "value");
        }
    }
    cli_print_table(cli, &table);
}

static void print_page(struct cli *cli, const json_t *page)
{
    json_t *rows = json_copy(json_object_get(page, "items"));

    /* Fails harmlessly if the page has no "failures". */
    (void)json_array_extend(rows, json_object_get(page, "failures"));
    sort_records(rows);
    print_records(cli, rows);
    json_decref(rows);
}

/* Fetch the task's step records named @name, or all of them if @name is NULL. */
static enum cli_exit fetch_records(struct cli *cli, const char *name, bool with_values,
                                   json_t **page)
{
    struct client_request request = cli_request_for(cli, "GET", "tasks/", "/steps");

    cli_add_query(&request, "limit", "500");
    if (name != NULL) {
        cli_add_query(&request, "name", name);
    }
    if (with_values) {
        cli_add_query(&request, "values", "true");
    }
    cli_add_list_flags(cli, &request);
    return cli_fetch_list(cli, &request, page);
}

static bool has_failures(const json_t *page)
{
    const json_t *records = json_object_get(page, "items");

    for (size_t i = 0; i < json_array_size(records); i++) {
        if (has_prefix(json_array_get(records, i), FAILURE_PREFIX)) {
            return true;
        }
    }
    return false;
}

/* Move the failure records of @page from "items" to "failures", and sort both arrays. Keep only
 * records named @name. If @name is NULL, drop only the client library's other internal records. */
static void arrange(const struct cli *cli, const char *name, json_t *page)
{
    const json_t *records = json_object_get(page, "items");
    json_t *failures = json_array();
    json_t *items = json_array();

    for (size_t i = 0; i < json_array_size(records); i++) {
        json_t *record = json_array_get(records, i);
        json_t *failure = has_prefix(record, FAILURE_PREFIX) ? describe_failure(record) : NULL;
        json_t *row = failure != NULL ? failure : record;
        bool is_wanted = name != NULL ? strcmp(name, cli_text_of(row, "name")) == 0
                                      : !has_prefix(row, OWN_PREFIX);

        if (!cli_given(cli->options, CLI_VALUES)) {
            (void)json_object_del(record, "value"); /* The member may be absent. */
        }
        if (is_wanted) {
            CHECK(json_array_append(failure != NULL ? failures : items, row) == 0);
        }
        json_decref(failure);
    }
    sort_records(items);
    sort_records(failures);
    if (json_array_size(failures) > 0) {
        CHECK(json_object_set(page, "failures", failures) == 0);
    }
    json_decref(failures);
    CHECK(json_object_set_new(page, "items", items) == 0);
}

static enum cli_exit run_steps(struct cli *cli)
{
    const char *name = cli->options->n_operands > 1 ? cli->options->operands[1] : NULL;
    bool with_values = cli_given(cli->options, CLI_VALUES);
    json_t *page;
    enum cli_exit code = fetch_records(cli, NULL, false, &page);

    /* Values can be large, so the first request omits them. Fetch again with values for --values,
     * or if there are failure records, which name their step only in their value. */
    if (code == CLI_OK && (with_values || has_failures(page))) {
        const char *only = has_failures(page) ? NULL : name;

        json_decref(page);
        code = fetch_records(cli, only, true, &page);
    }
    if (code == CLI_OK) {
        arrange(cli, name, page);
        cli_show_page(cli, page, print_page);
    }
    return code;
}

static void print_signal(struct cli *cli, const json_t *records)
{
    if (json_is_null(json_object_get(json_array_get(records, 0), "until"))) {
        cli_warn("the task is not waiting for this name yet; the signal is kept until it does");
    }
    print_records(cli, records);
}

static enum cli_exit run_signal(struct cli *cli)
{
    const struct cli_options *options = cli->options;
    json_t *body = json_pack("{s:s}", "name", options->operands[1]);
    struct client_request request;

    if (body == NULL) {
        return cli_fail(cli, CLI_USAGE, "NAME must be UTF-8");
    }
    if (options->n_operands > 2) {
        struct buffer value = BUFFER_EMPTY;
        enum cli_exit code = cli_read_json(cli, "value", options->operands[2],
                                           cli_given(options, CLI_STRING), &value);

        if (code != CLI_OK) {
            json_decref(body);
            return code;
        }
        CHECK(json_object_set_new(body, "value", cli_text(&value)) == 0);
    }
    request = cli_request_for(cli, "POST", "tasks/", "/signal");
    cli_set_json(&request, body);
    return cli_show_row(cli, &request, print_signal);
}

const struct cli_command cli_step_commands[] = {
    {
        .group = "task",
        .name = "steps",
        .operands = "ID [NAME]",
        .least_operands = 1,
        .most_operands = 2,
        .summary = "list a task's steps and waits, oldest first",
        .text = "A step's failed executions follow it, with the kind \"failure\". With -o json, "
                "they are in \"failures\".\n"
                "\n"
                "Examples:\n"
                "  holdfast task steps hello\n"
                "  holdfast task steps hello approval --values -o json\n",
        .flags = CLI_READ_FLAGS | CLI_FLAG(VALUES),
        .lists_all = true,
        .run = run_steps,
    },
    {
        .group = "task",
        .name = "signal",
        .operands = "ID NAME [VALUE]",
        .least_operands = 2,
        .most_operands = 3,
        .summary = "send a signal to a waiting task",
        .text = "VALUE is JSON; - reads it from standard input and @FILE from a file. Only the "
                "first signal with a name counts. A signal that comes before its wait is kept.\n"
                "\n"
                "Examples:\n"
                "  holdfast task create refunds --id refund-7\n"
                "  holdfast task signal refund-7 approval true\n",
        .flags = CLI_FLAG(STRING),
        .run = run_signal,
    },
    {.name = NULL},
};
