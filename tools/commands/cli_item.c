/* holdfast get, put, delete, list: items. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/base64.h"
#include "storage/json/jsontext.h"
#include "tools/cli/cli_run.h"
#include "tools/commands/cli_catalog.h"

static struct client_request request_for(const struct cli *cli, const char *method)
{
    return cli_request(cli, method, "items/", cli->options->operands[0]);
}

static bool is_json(const char *content_type)
{
    return strncmp(content_type, "application/json", strlen("application/json")) == 0;
}

/* --- get
 * -------------------------------------------------------------------------------------------- */

static json_t *text_or_null(const char *text)
{
    return text[0] == '\0' ? json_null() : json_string(text);
}

/* The value keeps the bytes that it was written with, so the object is put together as text. */
static void print_item_json(struct cli *cli, const struct client_answer *answer)
{
    json_t *facts = json_object();
    struct buffer text = BUFFER_EMPTY;
    char *dumped;

    (void)json_object_set_new(facts, "key", json_string(cli->options->operands[0]));
    (void)json_object_set_new(facts, "revision",
                              json_integer((json_int_t)strtoll(answer->etag, NULL, 10)));
    (void)json_object_set_new(facts, "content_type", text_or_null(answer->content_type));
    (void)json_object_set_new(facts, "expires_at", text_or_null(answer->expires_at));
    dumped = json_dumps(facts, JSON_COMPACT);
    json_decref(facts);
    buffer_append(&text, dumped, strlen(dumped) - 1); /* Without the last brace. */
    free(dumped);
    if (is_json(answer->content_type)) {
        buffer_append_string(&text, ",\"value\":");
        buffer_append_slice(&text, buffer_slice(&answer->body));
    } else {
        buffer_append_string(&text, ",\"value_base64\":\"");
        base64_encode(BASE64_STANDARD, buffer_slice(&answer->body), &text);
        buffer_append_byte(&text, '"');
    }
    buffer_append_byte(&text, '}');
    cli_print_bytes_of_json(cli, buffer_slice(&text));
    buffer_close(&text);
}

static enum cli_exit print_item(struct cli *cli, const struct client_answer *answer)
{
    if (cli->options->as_json) {
        print_item_json(cli, answer);
    } else if (!cli->is_terminal) {
        buffer_append_slice(&cli->out, buffer_slice(&answer->body));
    } else if (is_json(answer->content_type)) {
        cli_print_bytes_of_json(cli, buffer_slice(&answer->body));
    } else {
        return cli_fail(cli, CLI_FAILURE,
                        "the value (%zu bytes) is not JSON and is not displayed on a terminal: "
                        "redirect the output to a file, or use -o json",
                        answer->body.size);
    }
    return CLI_OK;
}

static enum cli_exit run_get(struct cli *cli)
{
    struct client_request request = request_for(cli, "GET");
    struct client_answer answer;
    enum cli_exit code;

    cli_add_flags(cli, &request);
    code = cli_send(cli, &request, &answer);
    if (code == CLI_OK) {
        code = print_item(cli, &answer);
        client_answer_close(&answer);
    }
    return code;
}

/* --- put
 * -------------------------------------------------------------------------------------------- */

/* The bytes go as they are; looking at them here only makes for a better message. */
static enum cli_exit check_json(struct cli *cli, struct slice value)
{
    struct error why;

    if (jsontext_check(&value, &why) != STATUS_OK) {
        return cli_fail(cli, CLI_USAGE,
                        "the value is not valid JSON (%s): use --string for text, or "
                        "--content-type application/octet-stream",
                        why.text);
    }
    return CLI_OK;
}

static enum cli_exit set_value(struct cli *cli, struct client_request *request)
{
    const char *type = cli->options->values[CLI_CONTENT_TYPE];
    bool is_string = cli_given(cli->options, CLI_STRING);
    enum cli_exit code;

    request->content_type = type == NULL || is_string ? "application/json" : type;
    if (is_string) {
        return cli_read_json(cli, "value", cli->options->operands[1], true, &request->body);
    }
    if (!is_json(request->content_type)) {
        return cli_read_value(cli, cli->options->operands[1], &request->body);
    }
    code = cli_read_text(cli, "value", cli->options->operands[1], &request->body);
    return code == CLI_OK ? check_json(cli, buffer_slice(&request->body)) : code;
}

static enum cli_exit send_put(struct cli *cli, struct client_request *request)
{
    struct client_answer answer;
    enum cli_exit code = cli_send(cli, request, &answer);

    if (code != CLI_OK) {
        return code;
    }
    if (cli->options->as_json) {
        cli_print_bytes_of_json(cli, buffer_slice(&answer.body));
    } else {
        buffer_append_string(&cli->out, answer.status == 201 ? "created " : "replaced ");
        text_append_escaped(&cli->out, slice_of_string(cli->options->operands[0]), TEXT_LINE);
        buffer_append_string(&cli->out, " at revision ");
        text_append_escaped(&cli->out, slice_of_string(answer.etag), TEXT_LINE);
        buffer_append_byte(&cli->out, '\n');
    }
    client_answer_close(&answer);
    return CLI_OK;
}

static enum cli_exit run_put(struct cli *cli)
{
    struct client_request request = request_for(cli, "PUT");
    char ttl[32];
    enum cli_exit code = set_value(cli, &request);

    if (code != CLI_OK) {
        client_request_close(&request);
        return code;
    }
    if (cli->options->ttl_ms > 0) {
        (void)snprintf(ttl, sizeof ttl, "%" PRIu64, cli->options->ttl_ms);
        cli_add_query(&request, "ttl_ms", ttl);
    }
    if (cli_given(cli->options, CLI_USER)) {
        cli_add_query(&request, "user_id", cli->options->values[CLI_USER]);
    }
    cli_add_flags(cli, &request);
    return send_put(cli, &request);
}

/* --- delete and list
 * -------------------------------------------------------------------------------- */

static void print_deleted(struct cli *cli, json_int_t deleted)
{
    if (cli->options->as_json) {
        json_t *json = json_pack("{s:I}", "deleted", deleted);

        cli_print_json(cli, json);
        json_decref(json);
        return;
    }
    buffer_append_format(&cli->out, "deleted %" JSON_INTEGER_FORMAT " item%s\n", deleted,
                         deleted == 1 ? "" : "s");
}

/* The server deletes some at a time, so that other writes need not wait. */
static enum cli_exit delete_prefix(struct cli *cli)
{
    json_int_t deleted = 0;
    bool has_more = true;
    enum cli_exit code = CLI_OK;

    if (cli_given(cli->options, CLI_IF_MATCH)) {
        return cli_fail(cli, CLI_USAGE, "--prefix and --if-match cannot be used together");
    }
    while (code == CLI_OK && has_more) {
        struct client_request request = cli_request(cli, "DELETE", "items", NULL);
        json_t *answer;

        cli_add_query(&request, "prefix", cli->options->operands[0]);
        code = cli_send_for_json(cli, &request, &answer, NULL);
        if (code == CLI_OK) {
            deleted += json_integer_value(json_object_get(answer, "deleted"));
            has_more = json_is_true(json_object_get(answer, "more"));
            json_decref(answer);
        }
    }
    if (code == CLI_OK || deleted > 0) { /* What was deleted is told, whatever came then. */
        print_deleted(cli, deleted);
    }
    return code;
}

static enum cli_exit run_delete(struct cli *cli)
{
    struct client_request request;

    if (cli_given(cli->options, CLI_PREFIX)) {
        return delete_prefix(cli);
    }
    request = request_for(cli, "DELETE");
    return cli_delete(cli, &request);
}

static void print_items(struct cli *cli, const json_t *page)
{
    static const char *const names[] = {"KEY",     "REVISION", "BYTES",        "TYPE",
                                        "EXPIRES", "USER",     "LAST WRITTEN", NULL};
    struct table table;
    size_t i;
    json_t *row;

    table_init(&table, names);
    json_array_foreach(json_object_get(page, "items"), i, row)
    {
        const char *type = json_string_value(json_object_get(row, "content_type"));

        cli_add_cell(&table, row, "key");
        cli_add_cell(&table, row, "revision");
        cli_add_cell(&table, row, "size_bytes");
        table_add_string(&table, type != NULL && is_json(type) ? "json" : "bytes");
        cli_add_time(&table, row, "expires_at");
        cli_add_cell(&table, row, "user_id");
        cli_add_time(&table, row, "updated_at");
    }
    cli_print_table(cli, &table);
    cli_print_cursor(cli, page);
}

static enum cli_exit run_list(struct cli *cli)
{
    struct client_request request = cli_request(cli, "GET", "items", NULL);

    if (cli->options->n_operands > 0) {
        cli_add_query(&request, "prefix", cli->options->operands[0]);
    }
    return cli_show_list(cli, &request, NULL, print_items);
}

/* --- The commands --- */

const struct cli_command cli_item_commands[] = {
    {
        .name = "get",
        .operands = "KEY",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "print the value of an item",
        .text = "Prints only the value, byte for byte. On a terminal, control characters are "
                "escaped and non-JSON values are not displayed. With -o json, the output also "
                "includes the key, revision, content type and expiry time.\n"
                "\n"
                "Examples:\n"
                "  holdfast get settings/theme\n"
                "  holdfast get avatar.png >avatar.png\n"
                "  holdfast get --stale settings/theme        # from one node's local state\n",
        .flags = CLI_READ_FLAGS,
        .run = run_get,
    },
    {
        .name = "put",
        .operands = "KEY VALUE",
        .least_operands = 2,
        .most_operands = 2,
        .summary = "write an item",
        .text = "VALUE is JSON; - reads it from standard input and @FILE from a file. Put -- "
                "before a KEY or VALUE that starts with a dash.\n"
                "\n"
                "Examples:\n"
                "  holdfast put settings/theme '{\"dark\": true}'\n"
                "  holdfast put greeting --string 'hello, world'\n"
                "  holdfast put avatar.png @avatar.png --content-type application/octet-stream\n"
                "  holdfast put locks/nightly '\"me\"' --if-none-match --ttl 30s   # take a lock\n"
                "  holdfast put counter 8 --if-match 41      # if unchanged since revision 41\n",
        .flags = CLI_FLAG(TTL) | CLI_FLAG(IF_MATCH) | CLI_FLAG(IF_NONE_MATCH) |
                 CLI_FLAG(CONTENT_TYPE) | CLI_FLAG(STRING) | CLI_FLAG(USER),
        .run = run_put,
    },
    {
        .name = "delete",
        .operands = "KEY",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "delete an item",
        .text = "Examples:\n"
                "  holdfast delete settings/theme\n"
                "  holdfast delete locks/nightly --if-match 42  # release your own lock\n"
                "  holdfast delete --prefix cache/              # all items under cache/\n",
        .flags = CLI_FLAG(IF_MATCH) | CLI_FLAG(PREFIX),
        .run = run_delete,
    },
    {
        .name = "list",
        .operands = "[PREFIX]",
        .most_operands = 1,
        .summary = "list items in key order",
        .text = "Examples:\n"
                "  holdfast list settings/\n"
                "  holdfast list --all -o json\n",
        .flags = CLI_READ_FLAGS | CLI_LIST_FLAGS,
        .run = run_list,
    },
    {.name = NULL},
};
