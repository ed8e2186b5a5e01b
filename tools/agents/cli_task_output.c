#include "tools/agents/cli_task_output.h"

#include <string.h>

#define MOST_NOTED_ERRORS 5U

/* The error of @task, if any. Returns NULL for a succeeded task, whose error can only be that of
 * an earlier attempt. */
static const json_t *error_of(const json_t *task)
{
    bool has_succeeded = strcmp(cli_text_of(task, "status"), "succeeded") == 0;

    return has_succeeded ? NULL : json_object_get(task, "error");
}

void cli_print_tasks(struct cli *cli, const json_t *rows)
{
    static const char *const names[] = {"ID",    "AGENT",  "TYPE",   "STATUS", "WAITING", "ATTEMPT",
                                        "ERROR", "HOLDER", "RUN AT", "ENDED",  NULL};
    struct table table;

    table_init(&table, names);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);

        cli_add_cell(&table, row, "id");
        cli_add_cell(&table, row, "agent_id");
        cli_add_cell(&table, row, "type");
        cli_add_cell(&table, row, "status");
        cli_add_cell(&table, json_object_get(row, "waiting"), "reason");
        cli_add_cell(&table, row, "attempt");
        cli_add_cell(&table, error_of(row), "type");
        cli_add_cell(&table, row, "holder");
        cli_add_time(&table, row, "run_at");
        cli_add_time(&table, row, "ended_at");
    }
    cli_print_table(cli, &table);
}

static void note_member(struct cli *cli, const char *lead, const json_t *object, const char *name)
{
    const json_t *text = json_object_get(object, name);

    buffer_append_string(&cli->notes, lead);
    text_append_escaped(&cli->notes, slice_of(json_string_value(text), json_string_length(text)),
                        TEXT_LINE);
}

void cli_note_task_errors(struct cli *cli, const json_t *rows)
{
    const char *order = cli->options->values[CLI_ORDER];
    const bool is_oldest_first = order != NULL && strcmp(order, "asc") == 0;
    const size_t n_rows = json_array_size(rows);
    unsigned n_noted = 0;

    for (size_t i = 0; i < n_rows && n_noted < MOST_NOTED_ERRORS; i++) {
        const json_t *row = json_array_get(rows, is_oldest_first ? n_rows - 1 - i : i);
        const json_t *error = error_of(row);

        if (json_string_length(json_object_get(error, "message")) == 0) {
            continue;
        }
        note_member(cli, "holdfast: task ", row, "id");
        note_member(cli, " (", row, "status");
        note_member(cli, "): ", error, "message");
        buffer_append_byte(&cli->notes, '\n');
        n_noted++;
    }
}

/* --- One task --- */

static const char *explain(const char *reason)
{
    static const char *const reasons[][2] = {
        {"blocked", "the tasks that block it have not finished"},
        {"lane", "another task is ahead of it in its lane"},
        {"suspended", "its handler waits for a signal or a deadline"},
        {"backoff", "an attempt failed and its backoff has not elapsed"},
        {"scheduled", "it is scheduled for later"},
        {"read-only", "its namespace is read-only"},
        {"paused", "its agent is paused"},
        {"no-worker", "its agent has no live workers"},
        {"max-running", "its agent has reached max_running"},
        {"rate", "its agent has reached max_starts_per_minute"},
        {"busy",
         "no worker has claimed it yet: the workers are busy, or other tasks are ahead of it"},
    };

    for (size_t i = 0; i < sizeof reasons / sizeof *reasons; i++) {
        if (strcmp(reason, reasons[i][0]) == 0) {
            return reasons[i][1];
        }
    }
    return "of a reason that this version does not recognize";
}

/* Print @lead and the string member @name of @object; print nothing if there is no such string. */
static void print_member(struct cli *cli, const char *lead, const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));

    if (text != NULL) {
        buffer_append_string(&cli->out, lead);
        text_append_escaped(&cli->out, slice_of_string(text), TEXT_LINE);
    }
}

static void print_waiting(struct cli *cli, const json_t *task)
{
    const json_t *waiting = json_object_get(task, "waiting");
    const char *reason = json_string_value(json_object_get(waiting, "reason"));
    size_t start = cli->out.size;

    if (reason == NULL) {
        return;
    }
    buffer_append_format(&cli->out, "\nThe task is waiting because %s",
                         json_is_true(json_object_get(task, "waits_for_children"))
                             ? "it has unfinished children"
                             : explain(reason));
    print_member(cli, " (", waiting, "reason");
    print_member(cli, ", task ", waiting, "task_id");
    print_member(cli, ", until ", waiting, "until");
    buffer_append_string(&cli->out, ").\n");
    cli_wrap_lines(cli, start);
}

static void print_attempts(struct cli *cli, const json_t *attempts)
{
    static const char *const names[] = {"ATTEMPT", "HOLDER",  "STARTED", "ENDED",
                                        "ERROR",   "MESSAGE", NULL};
    struct table table;

    if (json_array_size(attempts) == 0) {
        return;
    }
    buffer_append_string(&cli->out, "\nUnsuccessful attempts:\n");
    table_init(&table, names);
    table.ends_with_text = true;
    for (size_t i = 0; i < json_array_size(attempts); i++) {
        const json_t *attempt = json_array_get(attempts, i);

        cli_add_cell(&table, attempt, "attempt");
        cli_add_cell(&table, attempt, "holder");
        cli_add_time(&table, attempt, "started_at");
        cli_add_time(&table, attempt, "ended_at");
        cli_add_cell(&table, json_object_get(attempt, "error"), "type");
        cli_add_cell(&table, json_object_get(attempt, "error"), "message");
    }
    cli_print_table(cli, &table);
}

void cli_print_task(struct cli *cli, json_t *task)
{
    json_t *fields = json_copy(task);

    (void)json_object_del(fields, "waiting"); /* Either member may be absent. */
    (void)json_object_del(fields, "attempts");
    cli_print_document(cli, fields);
    json_decref(fields);
    print_waiting(cli, task);
    print_attempts(cli, json_object_get(task, "attempts"));
}

/* --- The summary of an agent --- */

static void add_waiting_group(struct table *table, const json_t *group)
{
    cli_add_cell(table, group, "reason");
    cli_add_cell(table, group, "count");
    cli_add_time(table, group, "until");
    cli_add_time(table, json_object_get(group, "oldest"), "since");
    cli_add_cell(table, json_object_get(group, "oldest"), "id");
}

static void add_failure_group(struct table *table, const json_t *group)
{
    if (json_is_string(json_object_get(group, "type"))) {
        cli_add_cell(table, group, "type");
    } else {
        table_add_string(table, "(no type)");
    }
    cli_add_cell(table, group, "count");
    cli_add_time(table, json_object_get(group, "newest"), "ended_at");
    cli_add_cell(table, json_object_get(group, "newest"), "id");
    cli_add_cell(table, json_object_get(group, "newest"), "message");
}

static void print_groups(struct cli *cli, const char *title, const json_t *part,
                         const char *const *names,
                         void (*add)(struct table *table, const json_t *group))
{
    const json_t *groups = json_object_get(part, "items");
    bool is_partial = json_is_false(json_object_get(part, "complete"));
    struct table table;

    if (json_array_size(groups) == 0) {
        return;
    }
    buffer_append_format(&cli->out, "\n%s%s:\n", title,
                         is_partial ? " (not all were counted)" : "");
    table_init(&table, names);
    table.ends_with_text = true;
    for (size_t i = 0; i < json_array_size(groups); i++) {
        add(&table, json_array_get(groups, i));
    }
    cli_print_table(cli, &table);
}

void cli_print_summary(struct cli *cli, const json_t *summary)
{
    static const char *const waiting[] = {"REASON", "TASKS", "UNTIL", "SINCE", "OLDEST", NULL};
    static const char *const failures[] = {"ERROR", "TASKS", "LAST", "NEWEST", "MESSAGE", NULL};

    print_groups(cli, "Queued tasks", json_object_get(summary, "waiting"), waiting,
                 add_waiting_group);
    print_groups(cli, "Failed tasks", json_object_get(summary, "failures"), failures,
                 add_failure_group);
}
