/* holdfast task and holdfast schedule: the operations that operators and scripts need. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/os/clock.h"
#include "base/text/quantity.h"
#include "storage/schema/tasks/new_task.h"
#include "tools/agents/cli_task_output.h"
#include "tools/cli/cli_run.h"
#include "tools/commands/cli_catalog.h"

/* Longest wait_ms of a long poll. It must stay below the 3 s of silence after which the client
 * fails over to another node. */
#define MOST_WAIT_MS 2000u
#define ANSWER_MS    500u /* Time reserved for the round trip of a request. */

/* --- Table output --- */

static void print_schedule_warnings(struct cli *cli, const json_t *row)
{
    const char *id = json_string_value(json_object_get(row, "id"));
    size_t i;
    json_t *warning;

    json_array_foreach(json_object_get(row, "warnings"), i, warning)
    {
        if (id != NULL && json_is_string(warning)) {
            buffer_append_string(&cli->out, "warning: ");
            text_append_escaped(&cli->out, slice_of_string(id), TEXT_LINE);
            buffer_append_string(&cli->out, ": ");
            text_append_escaped(&cli->out, slice_of_string(json_string_value(warning)), TEXT_LINE);
            buffer_append_byte(&cli->out, '\n');
        }
    }
}

static void print_schedules(struct cli *cli, const json_t *rows)
{
    static const char *const names[] = {"ID",     "CRON", "TIME ZONE", "AGENT",
                                        "PAUSED", "NEXT", "LAST",      NULL};
    struct table table;
    size_t i;
    json_t *row;

    table_init(&table, names);
    json_array_foreach(rows, i, row)
    {
        cli_add_cell(&table, row, "id");
        cli_add_cell(&table, row, "cron");
        cli_add_cell(&table, row, "time_zone");
        cli_add_cell(&table, json_object_get(row, "task"), "agent_id");
        table_add_string(&table, json_is_true(json_object_get(row, "paused")) ? "yes" : "-");
        cli_add_time(&table, row, "next_at");
        cli_add_time(&table, row, "last_at");
    }
    cli_print_table(cli, &table);
    json_array_foreach(rows, i, row)
    {
        print_schedule_warnings(cli, row);
    }
}

static void print_task_page(struct cli *cli, const json_t *page)
{
    cli_print_tasks(cli, json_object_get(page, "items"));
    cli_print_cursor(cli, page);
    if (cli_given(cli->options, CLI_USER) || cli_given(cli->options, CLI_SESSION)) {
        cli_note_task_errors(cli, json_object_get(page, "items"));
    }
}

static void print_schedule_page(struct cli *cli, const json_t *page)
{
    print_schedules(cli, json_object_get(page, "items"));
    cli_print_cursor(cli, page);
}

/* --- Tasks --- */

/* Parse @text as a value of type @form. Returns NULL if it is invalid; *@expected describes the
 * valid syntax. The server checks the limits. */
static json_t *parse_value(enum task_form form, const char *text, const char **expected)
{
    uint64_t number = 0;
    enum status status;

    if (form == TASK_FORM_NUMBER) {
        *expected = "a whole number";
        status = quantity_parse_count(text, &number);
    } else if (form == TASK_FORM_DURATION || form == TASK_FORM_DELAY) {
        *expected = QUANTITY_TIMES;
        status = quantity_parse_duration(text, QUANTITY_MS, &number);
    } else {
        *expected = "UTF-8";
        return text[0] == '\0' ? json_null() : json_string(text);
    }
    return status == STATUS_OK && number <= INT64_MAX ? json_integer((json_int_t)number) : NULL;
}

/* Apply one --set argument, @text (FIELD=VALUE), to @task. */
static enum cli_exit set_field(struct cli *cli, const char *text, json_t *task)
{
    const struct task_field *field = task_fields;
    size_t size = strcspn(text, "=");
    const char *expected;
    json_t *value;

    if (text[size] != '=') {
        return cli_fail(cli, CLI_USAGE, "--set: \"%s\" is not FIELD=VALUE", text);
    }
    while (field->name != NULL &&
           (strlen(field->name) != size || strncasecmp(field->name, text, size) != 0)) {
        field++;
    }
    if (field->name == NULL || !cli_field_fits(field, cli->options->command)) {
        return cli_fail(cli, CLI_USAGE, "--set: cannot set \"%.*s\" (--help lists the fields)",
                        (int)size, text);
    }
    if (json_object_get(task, field->name) != NULL) {
        return cli_fail(cli, CLI_USAGE, "--set: %s is given twice", field->name);
    }
    value = parse_value(field->form, text + size + 1, &expected);
    return json_object_set_new(task, field->name, value) == 0
               ? CLI_OK
               : cli_fail(cli, CLI_USAGE, "--set: %s must be %s", field->name, expected);
}

/* Build a task for @agent from the flags. @payload may be NULL. */
static enum cli_exit make_task(struct cli *cli, const char *agent, const char *payload,
                               json_t **task)
{
    static const struct {
        enum cli_flag flag;
        const char *name;
    } texts[] = {{CLI_EVENT_ID, "id"},
                 {CLI_TYPE, "type"},
                 {CLI_USER, "user_id"},
                 {CLI_SESSION, "session_id"}};
    const struct cli_options *options = cli->options;
    struct buffer json = BUFFER_EMPTY;
    enum cli_exit code = CLI_OK;

    *task = json_pack("{s:s}", "agent_id", agent);
    if (*task == NULL) {
        return cli_fail(cli, CLI_USAGE, "the agent id must be UTF-8");
    }
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        if (cli_given(options, texts[i].flag) &&
            json_object_set_new(*task, texts[i].name,
                                json_string(options->values[texts[i].flag])) != 0) {
            code = cli_fail(cli, CLI_USAGE, "--%s must be UTF-8", cli_flags[texts[i].flag].name);
        }
    }
    for (size_t i = 0; i < options->task_fields.count && code == CLI_OK; i++) {
        code = set_field(cli, options->task_fields.list[i], *task);
    }
    if (code == CLI_OK && payload != NULL) {
        code = cli_read_json(cli, "payload", payload, cli_given(options, CLI_STRING), &json);
        if (code == CLI_OK) {
            (void)json_object_set_new(*task, "payload", cli_text(&json));
        }
    }
    if (code != CLI_OK) {
        json_decref(*task);
    }
    return code;
}

static void print_created(struct cli *cli, const json_t *rows)
{
    if (json_is_true(json_object_get(json_array_get(rows, 0), "duplicate"))) {
        cli_warn("nothing was created: a task with this id already exists");
    }
    cli_print_tasks(cli, rows);
}

static enum cli_exit run_task_create(struct cli *cli)
{
    const struct cli_options *options = cli->options;
    struct client_request request;
    json_t *task;
    enum cli_exit code = make_task(cli, options->operands[0],
                                   options->n_operands > 1 ? options->operands[1] : NULL, &task);

    if (code != CLI_OK) {
        return code;
    }
    request = cli_request(cli, "POST", "tasks", NULL);
    cli_set_json(&request, json_pack("{s:[o]}", "tasks", task));
    return cli_show_row(cli, &request, print_created);
}

static bool has_ended(const json_t *task)
{
    const char *status = json_string_value(json_object_get(task, "status"));

    return status == NULL || (strcmp(status, "queued") != 0 && strcmp(status, "running") != 0);
}

/* The wait_ms for the next long poll, chosen so that the response arrives before @end_ms. */
static uint64_t next_wait_ms(uint64_t end_ms)
{
    uint64_t now_ms = clock_ms();
    uint64_t left_ms = end_ms > now_ms + ANSWER_MS ? end_ms - now_ms - ANSWER_MS : 0;

    return left_ms > MOST_WAIT_MS ? MOST_WAIT_MS : left_ms;
}

/* GET the task. With --wait, long-poll until it has finished. */
static enum cli_exit fetch_task(struct cli *cli, json_t **task, struct buffer *bytes)
{
    bool waits = cli_given(cli->options, CLI_WAIT);
    uint64_t end_ms = clock_ms() + cli->options->timeout_ms;
    uint64_t wait_ms = next_wait_ms(end_ms);

    for (;;) {
        struct client_request request = cli_request_for(cli, "GET", "tasks/", "");
        char text[32];
        enum cli_exit code;

        cli_add_flags(cli, &request);
        (void)snprintf(text, sizeof text, "%llu", (unsigned long long)wait_ms);
        if (waits) {
            cli_add_query(&request, "wait_ms", text);
        }
        code = cli_send_for_json(cli, &request, task, bytes);
        if (code != CLI_OK || !waits || has_ended(*task)) {
            return code;
        }
        json_decref(*task);
        buffer_close(bytes);
        wait_ms = next_wait_ms(end_ms);
        if (wait_ms == 0) {
            return cli_fail(cli, CLI_UNAVAILABLE,
                            "the task has not finished yet; use --timeout to wait longer");
        }
    }
}

static enum cli_exit run_task_get(struct cli *cli)
{
    struct buffer bytes = BUFFER_EMPTY;
    json_t *task;
    enum cli_exit code = fetch_task(cli, &task, &bytes);

    if (code != CLI_OK) {
        return code;
    }
    if (cli->options->as_json) {
        cli_print_bytes_of_json(cli, buffer_slice(&bytes));
    } else {
        cli_print_task(cli, task);
    }
    buffer_close(&bytes);
    json_decref(task);
    return CLI_OK;
}

static enum cli_exit run_task_list(struct cli *cli)
{
    static const struct {
        enum cli_flag flag;
        const char *name;
    } filters[] = {{CLI_AGENT, "agent_id"}, {CLI_USER, "user_id"},  {CLI_SESSION, "session_id"},
                   {CLI_BLOCKS, "blocks"},  {CLI_PARENT, "parent"}, {CLI_STATUS, "status"}};
    struct client_request request = cli_request(cli, "GET", "tasks", NULL);

    for (size_t i = 0; i < sizeof filters / sizeof *filters; i++) {
        if (cli_given(cli->options, filters[i].flag)) {
            cli_add_query(&request, filters[i].name, cli->options->values[filters[i].flag]);
        }
    }
    return cli_show_list(cli, &request, NULL, print_task_page);
}

static bool has_status(const json_t *task, const char *status)
{
    return strcmp(cli_text_of(task, "status"), status) == 0;
}

static void explain_cancel(const json_t *task, const json_t *after)
{
    (void)after;
    if (has_status(task, "succeeded") || has_status(task, "failed")) {
        cli_warn("nothing was changed: the task has already %s", cli_text_of(task, "status"));
    } else if (has_status(task, "running")) {
        cli_warn("the task keeps running until its worker stops it, for at most 30 s");
    }
}

static void explain_retry(const json_t *task, const json_t *after)
{
    if (has_status(task, "cancelled") && has_status(after, "cancelled")) {
        cli_warn("nothing was changed: the task committed its effects after it was cancelled, and "
                 "a retry would commit them again");
    } else if (json_is_true(json_object_get(task, "waits_for_children"))) {
        cli_warn("nothing was changed: the task is waiting for its children");
    } else if (json_is_string(json_object_get(task, "suspended_on"))) {
        cli_warn("nothing was changed: the task is waiting for a signal");
    } else if (has_status(task, "queued")) {
        cli_warn("nothing was changed: the task has not failed permanently and is queued to run at "
                 "%s. To skip a backoff or delay, add --now",
                 cli_text_of(task, "run_at"));
    } else if (!has_status(task, "failed") && !has_status(task, "cancelled")) {
        cli_warn("nothing was changed: only failed or cancelled tasks can be retried, and this "
                 "task's status is %s",
                 cli_text_of(task, "status"));
    }
}

static void explain_retry_now(const json_t *task, const json_t *after)
{
    const char *reason = cli_text_of(json_object_get(task, "waiting"), "reason");

    if (!has_status(task, "queued")) {
        explain_retry(task, after);
    } else if (strcmp(reason, "suspended") == 0) {
        cli_warn("the handler runs again, but its wait continues until a signal or the deadline");
    } else if (reason[0] != '\0' && strcmp(reason, "backoff") != 0 &&
               strcmp(reason, "scheduled") != 0) {
        cli_warn("the task is waiting for another reason (%s), which --now does not skip", reason);
    }
}

/* POST the action @step ("/cancel" or "/retry") and print the task. The response does not show
 * whether the action had an effect. So the task is read first, and @explain warns if its states
 * before and after show that the action was ineffective. */
static enum cli_exit take_step(struct cli *cli, const char *step,
                               void (*explain)(const json_t *task, const json_t *after))
{
    struct client_request request = cli_request_for(cli, "GET", "tasks/", "");
    json_t *before;
    json_t *after;
    enum cli_exit code = cli_send_for_json(cli, &request, &before, NULL);

    if (code != CLI_OK) {
        return code;
    }
    request = cli_request_for(cli, "POST", "tasks/", step);
    if (cli_given(cli->options, CLI_NOW)) {
        cli_set_json(&request, json_pack("{s:b}", "now", true));
    }
    code = cli_show_and_keep_row(cli, &request, cli_print_tasks, &after);
    if (code == CLI_OK) {
        explain(before, after);
        json_decref(after);
    }
    json_decref(before);
    return code;
}

static enum cli_exit run_task_cancel(struct cli *cli)
{
    return take_step(cli, "/cancel", explain_cancel);
}

static enum cli_exit run_task_retry(struct cli *cli)
{
    return take_step(cli, "/retry",
                     cli_given(cli->options, CLI_NOW) ? explain_retry_now : explain_retry);
}

/* --- Schedules --- */

static enum cli_exit run_schedule_create(struct cli *cli)
{
    const struct cli_options *options = cli->options;
    const char *zone = options->values[CLI_TIME_ZONE];
    struct client_request request;
    json_t *schedule;
    json_t *task;
    enum cli_exit code = make_task(cli, options->operands[2],
                                   options->n_operands > 3 ? options->operands[3] : NULL, &task);

    if (code != CLI_OK) {
        return code;
    }
    schedule = json_pack("{s:s, s:o, s:s*}", "cron", options->operands[1], "task", task,
                         "time_zone", zone);
    if (schedule == NULL) {
        return cli_fail(cli, CLI_USAGE, "CRON and --time-zone must be UTF-8");
    }
    request = cli_request_for(cli, "PUT", "schedules/", "");
    cli_set_json(&request, schedule);
    cli_add_flags(cli, &request);
    return cli_show_row(cli, &request, print_schedules);
}

static void print_schedule_fields(struct cli *cli, const json_t *rows)
{
    cli_print_document(cli, json_array_get(rows, 0));
}

static enum cli_exit run_schedule_get(struct cli *cli)
{
    struct client_request request = cli_request_for(cli, "GET", "schedules/", "");

    cli_add_flags(cli, &request);
    return cli_show_row(cli, &request, print_schedule_fields);
}

static enum cli_exit run_schedule_list(struct cli *cli)
{
    struct client_request request = cli_request(cli, "GET", "schedules", NULL);

    return cli_show_list(cli, &request, NULL, print_schedule_page);
}

static enum cli_exit set_paused(struct cli *cli, bool is_paused)
{
    struct client_request request = cli_request_for(cli, "PATCH", "schedules/", "");

    cli_set_json(&request, json_pack("{s:b}", "paused", is_paused));
    return cli_show_row(cli, &request, print_schedules);
}

static enum cli_exit run_schedule_pause(struct cli *cli)
{
    return set_paused(cli, true);
}

static enum cli_exit run_schedule_resume(struct cli *cli)
{
    return set_paused(cli, false);
}

static enum cli_exit run_schedule_delete(struct cli *cli)
{
    struct client_request request = cli_request_for(cli, "DELETE", "schedules/", "");

    return cli_delete(cli, &request);
}

/* --- Argument checks and command tables --- */

static enum status check_task_create(const struct cli_options *options, struct error *error)
{
    if (options->event_ids.count > 1) {
        return error_set(error, STATUS_INVALID, "--id can be given only once for a task");
    }
    if (options->sessions.count > 1) {
        return error_set(error, STATUS_INVALID, "--session can be given only once for a task");
    }
    return STATUS_OK;
}

const struct cli_command cli_task_commands[] = {
    {
        .group = "task",
        .name = "create",
        .operands = "AGENT [PAYLOAD]",
        .least_operands = 1,
        .most_operands = 2,
        .summary = "create a task for an agent",
        .text = "PAYLOAD is JSON; - reads it from standard input and @FILE from a file. With --id, "
                "the task is not created again if it already exists.\n"
                "\n"
                "Examples:\n"
                "  holdfast task create greeter '{\"name\": \"Ada\"}' --id hello\n"
                "  holdfast task create assistant '\"hi\"' --session chat-1\n"
                "  holdfast task create mailer --set priority=5 --set delay_ms=10m\n"
                "  holdfast task get hello --wait -o json | jq .result\n",
        .flags = CLI_FLAG(STRING) | CLI_FLAG(USER) | CLI_FLAG(TYPE) | CLI_FLAG(EVENT_ID) |
                 CLI_FLAG(SESSION) | CLI_FLAG(SET),
        .check = check_task_create,
        .run = run_task_create,
    },
    {
        .group = "task",
        .name = "get",
        .operands = "ID",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "show a task, its wait reason and past attempts",
        .text =
            "With --wait, the command returns when the task has finished, whatever its outcome.\n"
            "\n"
            "Examples:\n"
            "  holdfast task get hello\n"
            "  holdfast task get hello --wait --timeout 10m\n",
        .flags = CLI_READ_FLAGS | CLI_FLAG(WAIT),
        .run = run_task_get,
    },
    {
        .group = "task",
        .name = "list",
        .operands = "",
        .summary = "list tasks, newest first",
        .text = "With --user or --session, the error messages of the newest five unsuccessful\n"
                "tasks follow the table, on standard error.\n"
                "\n"
                "Examples:\n"
                "  holdfast task list --agent coder --status failed\n"
                "  holdfast task list --user ann\n"
                "  holdfast task list --blocks sum\n"
                "  holdfast task list --parent hello\n",
        .flags = CLI_READ_FLAGS | CLI_LIST_FLAGS | CLI_FLAG(AGENT) | CLI_FLAG(USER) |
                 CLI_FLAG(SESSION) | CLI_FLAG(BLOCKS) | CLI_FLAG(PARENT) | CLI_FLAG(STATUS),
        .run = run_task_list,
    },
    {
        .group = "task",
        .name = "cancel",
        .operands = "ID",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "cancel a task",
        .text = "If the task is running, its worker is notified and has 30 seconds to stop it.\n"
                "\n"
                "Examples:\n"
                "  holdfast task cancel hello\n",
        .run = run_task_cancel,
    },
    {
        .group = "task",
        .name = "retry",
        .operands = "ID",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "retry a failed or cancelled task",
        .text = "Examples:\n"
                "  holdfast task retry hello\n"
                "  holdfast task retry hello --now\n",
        .flags = CLI_FLAG(NOW),
        .run = run_task_retry,
    },
    {.name = NULL},
};

const struct cli_command cli_schedule_commands[] = {
    {
        .group = "schedule",
        .name = "create",
        .operands = "ID CRON AGENT [PAYLOAD]",
        .least_operands = 3,
        .most_operands = 4,
        .summary = "create tasks on a schedule",
        .text = "CRON is a five-field crontab expression, or an interval such as \"@every 90s\". "
                "An existing schedule with this ID is replaced.\n"
                "\n"
                "Examples:\n"
                "  holdfast schedule create r '0 9 * * mon-fri' reporter --time-zone Asia/Tokyo\n"
                "  holdfast schedule create tidy '@every 10m' janitor '{\"deep\": true}'\n",
        .flags = CLI_FLAG(STRING) | CLI_FLAG(USER) | CLI_FLAG(TYPE) | CLI_FLAG(TIME_ZONE) |
                 CLI_FLAG(SET),
        .run = run_schedule_create,
    },
    {
        .group = "schedule",
        .name = "get",
        .operands = "ID",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "show a schedule and the task that it creates",
        .text = "Examples:\n"
                "  holdfast schedule get report\n",
        .flags = CLI_READ_FLAGS,
        .run = run_schedule_get,
    },
    {
        .group = "schedule",
        .name = "list",
        .operands = "",
        .summary = "list schedules and their next run times",
        .text = "Examples:\n"
                "  holdfast schedule list\n",
        .flags = CLI_READ_FLAGS | CLI_LIST_FLAGS,
        .run = run_schedule_list,
    },
    {
        .group = "schedule",
        .name = "pause",
        .operands = "ID",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "pause a schedule",
        .text = "Examples:\n"
                "  holdfast schedule pause report\n",
        .run = run_schedule_pause,
    },
    {
        .group = "schedule",
        .name = "resume",
        .operands = "ID",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "resume a paused schedule",
        .text = "Runs that were missed while the schedule was paused are skipped.\n"
                "\n"
                "Examples:\n"
                "  holdfast schedule resume report\n",
        .run = run_schedule_resume,
    },
    {
        .group = "schedule",
        .name = "delete",
        .operands = "ID",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "delete a schedule but keep its tasks",
        .text = "Examples:\n"
                "  holdfast schedule delete report\n",
        .run = run_schedule_delete,
    },
    {.name = NULL},
};
