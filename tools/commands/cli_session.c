/* holdfast session create, patch, touch, get, list, append, events, delete. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/cli_run.h"
#include "tools/commands/cli_catalog.h"
#include "tools/commands/cli_follow.h"

static struct client_request request_for(const struct cli *cli, const char *method,
                                         const char *what)
{
    struct client_request request =
        cli_request(cli, method, "sessions/", cli->options->operands[0]);

    buffer_append_string(&request.path, what);
    return request;
}

static json_t *count_of(const char *text)
{
    return json_integer((json_int_t)strtoull(text, NULL, 10)); /* Checked when it was parsed. */
}

static void print_sessions(struct cli *cli, const json_t *rows)
{
    static const struct cli_column columns[] = {
        {"ID", "id", false},
        {"STATUS", "status", false},
        {"AGENT", "agent_id", false},
        {"USER", "user_id", false},
        {"EVENTS", "event_count", false},
        {"REVISION", "revision", false},
        {"EXPIRES", "expires_at", true},
        {"UPDATED", "updated_at", true},
        {NULL, NULL, false},
    };

    cli_print_rows(cli, rows, columns);
}

/* --- create
 * ----------------------------------------------------------------------------------------- */

static enum cli_exit add_text(struct cli *cli, json_t *document, const char *name,
                              enum cli_flag flag)
{
    if (cli_given(cli->options, flag) &&
        json_object_set_new(document, name, json_string(cli->options->values[flag])) != 0) {
        return cli_fail(cli, CLI_USAGE, "--%s must be UTF-8", cli_flags[flag].name);
    }
    return CLI_OK;
}

static enum cli_exit make_document(struct cli *cli, json_t *document)
{
    const char *state = cli->options->values[CLI_STATE];
    enum cli_exit code = add_text(cli, document, "agent_id", CLI_AGENT);
    struct buffer json = BUFFER_EMPTY;

    if (code == CLI_OK) {
        code = add_text(cli, document, "user_id", CLI_USER);
    }
    if (code == CLI_OK) {
        code = add_text(cli, document, "status", CLI_STATUS);
    }
    if (code == CLI_OK) {
        code = cli_add_metadata(cli, document);
    }
    if (code == CLI_OK && state != NULL) {
        code = cli_read_json(cli, "state", state, false, &json);
        if (code == CLI_OK) {
            (void)json_object_set_new(document, "state", cli_text(&json));
        }
    }
    if (cli->options->ttl_ms > 0) {
        (void)json_object_set_new(document, "ttl_ms",
                                  json_integer((json_int_t)cli->options->ttl_ms));
    }
    return code;
}

/* Send it, and print the row that comes back. */
static enum cli_exit send_document(struct cli *cli, struct client_request *request)
{
    struct buffer bytes = BUFFER_EMPTY;
    enum cli_exit code;
    json_t *row;

    cli_add_flags(cli, request);
    code = cli_send_for_json(cli, request, &row, &bytes);
    if (code != CLI_OK) {
        return code;
    }
    if (cli->options->as_json) {
        cli_print_bytes_of_json(cli, buffer_slice(&bytes));
    } else {
        json_t *rows = json_pack("[O]", row);

        print_sessions(cli, rows);
        json_decref(rows);
    }
    buffer_close(&bytes);
    json_decref(row);
    return CLI_OK;
}

static enum cli_exit run_session_create(struct cli *cli)
{
    bool has_id = cli->options->n_operands > 0;
    struct client_request request;
    json_t *document = json_object();
    enum cli_exit code = make_document(cli, document);

    if (code != CLI_OK) {
        json_decref(document);
        return code;
    }
    request = has_id ? request_for(cli, "PUT", "") : cli_request(cli, "POST", "sessions", NULL);
    cli_set_json(&request, document);
    return send_document(cli, &request);
}

/* --- patch and touch
 * -------------------------------------------------------------------------------- */

/* A merge patch: what the operand says, and what the flags say. */
static enum cli_exit make_patch(struct cli *cli, json_t **patch)
{
    const struct cli_options *options = cli->options;
    enum cli_exit code = CLI_OK;

    *patch = NULL;
    if (options->n_operands > 1) {
        code = cli_read_document(cli, "patch", options->operands[1], patch);
    } else {
        *patch = json_object();
    }
    if (code == CLI_OK && !json_is_object(*patch)) {
        code = cli_fail(cli, CLI_USAGE,
                        "the patch must be a JSON object, such as '{\"status\": null}'");
    }
    if (code == CLI_OK) {
        code = make_document(cli, *patch);
    }
    if (code == CLI_OK && json_object_size(*patch) == 0) {
        code = cli_fail(cli, CLI_USAGE,
                        "nothing to change: specify a PATCH, or flags such as --status");
    }
    return code;
}

static enum cli_exit run_session_patch(struct cli *cli)
{
    struct client_request request;
    json_t *patch;
    enum cli_exit code = make_patch(cli, &patch);

    if (code != CLI_OK) {
        json_decref(patch);
        return code;
    }
    request = request_for(cli, "PATCH", "");
    cli_set_json(&request, patch);
    return send_document(cli, &request);
}

static enum cli_exit run_session_touch(struct cli *cli)
{
    uint64_t ttl_ms = cli->options->ttl_ms;
    struct client_request request = request_for(cli, "POST", "/touch");
    struct client_answer answer;
    enum cli_exit code;

    cli_set_json(&request, ttl_ms == 0 ? json_object()
                                       : json_pack("{s:I}", "ttl_ms", (json_int_t)ttl_ms));
    cli_add_flags(cli, &request);
    code = cli_send(cli, &request, &answer);
    if (code == CLI_OK) {
        client_answer_close(&answer);
        if (!cli->options->as_json) {
            buffer_append_string(&cli->out, "touched ");
            text_append_escaped(&cli->out, slice_of_string(cli->options->operands[0]), TEXT_LINE);
            buffer_append_byte(&cli->out, '\n');
        }
    }
    return code;
}

/* --- get and list
 * ----------------------------------------------------------------------------------- */

static enum cli_exit run_session_get(struct cli *cli)
{
    struct client_request request = request_for(cli, "GET", "");
    struct buffer bytes = BUFFER_EMPTY;
    json_t *document;
    enum cli_exit code;

    cli_add_flags(cli, &request);
    code = cli_send_for_json(cli, &request, &document, &bytes);
    if (code != CLI_OK) {
        return code;
    }
    if (cli->options->as_json) {
        cli_print_bytes_of_json(cli, buffer_slice(&bytes));
    } else {
        cli_print_document(cli, document);
    }
    buffer_close(&bytes);
    json_decref(document);
    return CLI_OK;
}

static void print_session_page(struct cli *cli, const json_t *page)
{
    print_sessions(cli, json_object_get(page, "items"));
    cli_print_cursor(cli, page);
}

static enum cli_exit run_session_list(struct cli *cli)
{
    static const struct {
        enum cli_flag flag;
        const char *name;
    } filters[] = {
        {CLI_AGENT, "agent_id"}, {CLI_USER, "user_id"}, {CLI_STATUS, "status"}, {CLI_SORT, "sort"}};
    struct client_request request = cli_request(cli, "GET", "sessions", NULL);

    for (size_t i = 0; i < sizeof filters / sizeof filters[0]; i++) {
        if (cli_given(cli->options, filters[i].flag)) {
            cli_add_query(&request, filters[i].name, cli->options->values[filters[i].flag]);
        }
    }
    return cli_show_list(cli, &request, NULL, print_session_page);
}

/* --- append
 * ----------------------------------------------------------------------------------------- */

static enum cli_exit add_event(struct cli *cli, json_t *events, size_t nth)
{
    const struct cli_options *options = cli->options;
    const char *type = cli_given(options, CLI_TYPE) ? options->values[CLI_TYPE] : "message";
    struct buffer data = BUFFER_EMPTY;
    json_t *event;
    enum cli_exit code = cli_read_json(cli, "event", options->operands[nth + 1],
                                       cli_given(options, CLI_STRING), &data);

    if (code != CLI_OK) {
        return code;
    }
    event = json_pack("{s:s}", "type", type);
    if (event == NULL) {
        buffer_close(&data);
        return cli_fail(cli, CLI_USAGE, "--type must be UTF-8");
    }
    (void)json_object_set_new(event, "data", cli_text(&data));
    if (options->event_ids.count > 0 &&
        json_object_set_new(event, "id", json_string(options->event_ids.list[nth])) != 0) {
        json_decref(event);
        return cli_fail(cli, CLI_USAGE, "--id must be UTF-8");
    }
    (void)json_array_append_new(events, event);
    return CLI_OK;
}

static enum cli_exit make_append(struct cli *cli, json_t *body)
{
    const struct cli_options *options = cli->options;
    json_t *events = json_array();

    (void)json_object_set_new(body, "events", events); /* @body owns it from here on. */
    for (size_t i = 0; i + 1 < options->n_operands; i++) {
        enum cli_exit code = add_event(cli, events, i);

        if (code != CLI_OK) {
            return code;
        }
    }
    if (cli_given(options, CLI_EXPECTED_SEQ)) {
        (void)json_object_set_new(body, "expected_seq",
                                  count_of(options->values[CLI_EXPECTED_SEQ]));
    }
    if (cli_given(options, CLI_TRUNCATE_AFTER)) {
        (void)json_object_set_new(body, "truncate_after",
                                  count_of(options->values[CLI_TRUNCATE_AFTER]));
    }
    if (cli_given(options, CLI_CREATE)) {
        (void)json_object_set_new(body, "create", json_object());
    }
    return CLI_OK;
}

static void print_append(struct cli *cli, const json_t *answer)
{
    json_int_t first = json_integer_value(json_object_get(answer, "first_seq"));
    json_int_t last = json_integer_value(json_object_get(answer, "last_seq"));

    if (first == last) {
        buffer_append_format(&cli->out, "appended event %" JSON_INTEGER_FORMAT " to ", last);
    } else {
        buffer_append_format(
            &cli->out, "appended events %" JSON_INTEGER_FORMAT "-%" JSON_INTEGER_FORMAT " to ",
            first, last);
    }
    text_append_escaped(&cli->out, slice_of_string(cli->options->operands[0]), TEXT_LINE);
    buffer_append_string(&cli->out, json_is_true(json_object_get(answer, "session_created"))
                                        ? ", which was created"
                                        : "");
    buffer_append_string(&cli->out, json_is_true(json_object_get(answer, "duplicate"))
                                        ? " (by an earlier attempt)\n"
                                        : "\n");
}

static enum cli_exit run_session_append(struct cli *cli)
{
    struct client_request request;
    struct buffer bytes = BUFFER_EMPTY;
    json_t *body = json_object();
    json_t *answer;
    enum cli_exit code = make_append(cli, body);

    if (code != CLI_OK) {
        json_decref(body);
        return code;
    }
    request = request_for(cli, "POST", "/events");
    cli_set_json(&request, body);
    code = cli_send_for_json(cli, &request, &answer, &bytes);
    if (code != CLI_OK) {
        return code;
    }
    if (cli->options->as_json) {
        cli_print_bytes_of_json(cli, buffer_slice(&bytes));
    } else {
        print_append(cli, answer);
    }
    buffer_close(&bytes);
    json_decref(answer);
    return CLI_OK;
}

/* --- events and delete
 * ------------------------------------------------------------------------------ */

static void print_events(struct cli *cli, const json_t *page)
{
    static const char *const names[] = {"SEQ", "TYPE", "CREATED", "DATA", NULL};
    struct table table;
    size_t i;
    json_t *event;

    table_init(&table, names);
    table.ends_with_text = true;
    json_array_foreach(json_object_get(page, "items"), i, event)
    {
        cli_add_cell(&table, event, "seq");
        cli_add_cell(&table, event, "type");
        cli_add_cell(&table, event, "created_at");
        cli_add_text_cell(&table, event, "data");
    }
    cli_print_table(cli, &table);
    if (!cli_given(cli->options, CLI_LAST)) {
        cli_print_cursor(cli, page);
    }
}

/* The last events come newest first. */
static void reverse_last(struct cli *cli, json_t *page)
{
    json_t *array = json_object_get(page, "items");
    json_t *reversed;

    if (!cli_given(cli->options, CLI_LAST)) {
        return;
    }
    reversed = json_array();
    for (size_t i = json_array_size(array); i > 0; i--) {
        (void)json_array_append(reversed, json_array_get(array, i - 1));
    }
    (void)json_array_clear(array);
    (void)json_array_extend(array, reversed);
    json_decref(reversed);
}

static enum cli_exit run_session_events(struct cli *cli)
{
    const char *const *values = cli->options->values;
    struct client_request request = request_for(cli, "GET", "/events");

    if (values[CLI_AFTER] != NULL) {
        cli_add_query(&request, "after_seq", values[CLI_AFTER]);
    }
    if (values[CLI_BEFORE] != NULL) {
        cli_add_query(&request, "before_seq", values[CLI_BEFORE]);
    }
    if (values[CLI_LAST] != NULL) {
        cli_add_query(&request, "order", "desc");
    }
    return cli_given(cli->options, CLI_FOLLOW)
               ? cli_follow(cli, &request, CLI_STREAM_EVENTS)
               : cli_show_list(cli, &request, reverse_last, print_events);
}

static enum cli_exit run_session_delete(struct cli *cli)
{
    struct client_request request = request_for(cli, "DELETE", "");

    return cli_delete(cli, &request);
}

/* --- The commands --- */

static enum status check_session_append(const struct cli_options *options, struct error *error)
{
    if (options->event_ids.count != 0 && options->event_ids.count != options->n_operands - 1) {
        return error_set(error, STATUS_INVALID, "specify --id once for each event, or not at all");
    }
    return STATUS_OK;
}

const struct cli_command cli_session_commands[] = {
    {
        .group = "session",
        .name = "create",
        .operands = "[ID]",
        .most_operands = 1,
        .summary = "create a session",
        .text =
            "If you omit ID, the server generates one. If a session with this ID already exists, "
            "its document is replaced and its log and user are kept, unless you specify "
            "--if-none-match. A session of another user than --user is refused.\n"
            "\n"
            "Examples:\n"
            "  holdfast session create --agent support --user u7\n"
            "  holdfast session create s1 --metadata team=blue --state '{\"n\": 1}'\n",
        .flags = CLI_FLAG(TTL) | CLI_FLAG(IF_MATCH) | CLI_FLAG(IF_NONE_MATCH) | CLI_FLAG(AGENT) |
                 CLI_FLAG(USER) | CLI_FLAG(METADATA) | CLI_FLAG(STATE) | CLI_FLAG(STATUS),
        .run = run_session_create,
    },
    {
        .group = "session",
        .name = "get",
        .operands = "ID",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "show a session's document",
        .text = "Examples:\n"
                "  holdfast session get s1\n"
                "  holdfast session get s1 -o json | jq .state\n",
        .flags = CLI_READ_FLAGS,
        .run = run_session_get,
    },
    {
        .group = "session",
        .name = "list",
        .operands = "",
        .summary = "list sessions, newest first",
        .text = "Examples:\n"
                "  holdfast session list --agent support --status active\n"
                "  holdfast session list --sort updated --limit 10\n",
        .flags = CLI_READ_FLAGS | CLI_LIST_FLAGS | CLI_FLAG(AGENT) | CLI_FLAG(USER) |
                 CLI_FLAG(STATUS) | CLI_FLAG(SORT),
        .run = run_session_list,
    },
    {
        .group = "session",
        .name = "patch",
        .operands = "ID [PATCH]",
        .least_operands = 1,
        .most_operands = 2,
        .summary = "update fields of a session",
        .text = "PATCH is a JSON merge patch: null resets a field, or removes a key from state or "
                "metadata. Use - to read the patch from standard input, or @FILE to read it from a "
                "file. The flags set individual fields.\n"
                "\n"
                "Examples:\n"
                "  holdfast session patch s1 --status paused\n"
                "  holdfast session patch s1 '{\"state\": {\"step\": 4}}' --if-match 41\n",
        .flags = CLI_FLAG(TTL) | CLI_FLAG(IF_MATCH) | CLI_FLAG(AGENT) | CLI_FLAG(USER) |
                 CLI_FLAG(METADATA) | CLI_FLAG(STATE) | CLI_FLAG(STATUS),
        .run = run_session_patch,
    },
    {
        .group = "session",
        .name = "touch",
        .operands = "ID",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "reset a session's expiry timer",
        .text = "Examples:\n"
                "  holdfast session touch s1\n"
                "  holdfast session touch s1 --ttl 1h\n",
        .flags = CLI_FLAG(TTL) | CLI_FLAG(IF_MATCH),
        .run = run_session_touch,
    },
    {
        .group = "session",
        .name = "append",
        .operands = "ID DATA...",
        .least_operands = 2,
        .most_operands = 257,
        .summary = "append events to a session's log",
        .text = "Each DATA is the JSON data of one event; - reads it from standard input and @FILE "
                "from a file. The events are appended atomically: all or none.\n"
                "\n"
                "Examples:\n"
                "  holdfast session append s1 '{\"role\": \"user\", \"text\": \"hi\"}'\n"
                "  holdfast session append s2 --create --string 'first words'\n"
                "  holdfast session append s1 '{\"n\": 2}' --expected-seq 1  # after event 1\n",
        .flags = CLI_FLAG(STRING) | CLI_FLAG(TYPE) | CLI_FLAG(CREATE) | CLI_FLAG(EVENT_ID) |
                 CLI_FLAG(EXPECTED_SEQ) | CLI_FLAG(TRUNCATE_AFTER),
        .check = check_session_append,
        .run = run_session_append,
    },
    {
        .group = "session",
        .name = "events",
        .operands = "ID",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "show a session's log",
        .text = "Examples:\n"
                "  holdfast session events s1 --last 20\n"
                "  holdfast session events s1 --after 100 --all -o json\n"
                "  holdfast session events s1 --follow\n",
        .flags = CLI_READ_FLAGS | CLI_LIST_FLAGS | CLI_FLAG(AFTER) | CLI_FLAG(BEFORE) |
                 CLI_FLAG(LAST) | CLI_FLAG(FOLLOW),
        .run = run_session_events,
    },
    {
        .group = "session",
        .name = "delete",
        .operands = "ID",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "delete a session and its log",
        .text = "Examples:\n"
                "  holdfast session delete s1\n",
        .flags = CLI_FLAG(IF_MATCH),
        .run = run_session_delete,
    },
    {.name = NULL},
};
