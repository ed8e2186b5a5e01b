/* holdfast task steps and task signal. */
#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "tools/agents/cli_agent_commands.h"
#include "tools/cli/cli_run.h"

struct ordered {
    json_int_t seq;
    json_t *record;
};

static int compare_seqs(const void *a, const void *b)
{
    json_int_t left = ((const struct ordered *)a)->seq;
    json_int_t right = ((const struct ordered *)b)->seq;

    return (left > right) - (left < right);
}

/* The API orders them by kind and name. */
static void sort_by_seq(struct cli *cli, json_t *page)
{
    json_t *records = json_object_get(page, "items");
    size_t n = json_array_size(records);
    struct ordered *list = memory_new_zeroed(n + 1, sizeof *list);

    (void)cli;
    for (size_t i = 0; i < n; i++) {
        list[i].record = json_incref(json_array_get(records, i));
        list[i].seq = cli_number_of(list[i].record, "seq");
    }
    qsort(list, n, sizeof *list, compare_seqs);
    for (size_t i = 0; i < n; i++) {
        CHECK(json_array_set_new(records, i, list[i].record) == 0);
    }
    free(list);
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
    print_records(cli, json_object_get(page, "items"));
}

static enum cli_exit run_steps(struct cli *cli)
{
    struct client_request request = cli_request_for(cli, "GET", "tasks/", "/steps");

    cli_add_query(&request, "limit", "500");
    if (cli->options->n_operands > 1) {
        cli_add_query(&request, "name", cli->options->operands[1]);
    }
    if (cli_given(cli->options, CLI_VALUES)) {
        cli_add_query(&request, "values", "true");
    }
    return cli_show_list(cli, &request, sort_by_seq, print_page);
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
        .text = "Examples:\n"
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
