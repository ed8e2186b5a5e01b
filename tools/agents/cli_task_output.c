#include "tools/agents/cli_task_output.h"

#include <string.h>

void cli_print_tasks(struct cli *cli, const json_t *rows)
{
    static const char *const names[] = {"ID",    "AGENT",  "TYPE",   "STATUS", "WAITING", "ATTEMPT",
                                        "ERROR", "HOLDER", "RUN AT", "ENDED",  NULL};
    struct table table;

    table_init(&table, names);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        /* A task that succeeded keeps the error of an earlier attempt. */
        bool has_succeeded = strcmp(cli_text_of(row, "status"), "succeeded") == 0;

        cli_add_cell(&table, row, "id");
        cli_add_cell(&table, row, "agent_id");
        cli_add_cell(&table, row, "type");
        cli_add_cell(&table, row, "status");
        cli_add_cell(&table, json_object_get(row, "waiting"), "reason");
        cli_add_cell(&table, row, "attempt");
        cli_add_cell(&table, has_succeeded ? NULL : json_object_get(row, "error"), "type");
        cli_add_cell(&table, row, "holder");
        cli_add_time(&table, row, "run_at");
        cli_add_time(&table, row, "ended_at");
    }
    cli_print_table(cli, &table);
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

/* Nothing if @object has no such text. */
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

    (void)json_object_del(fields, "waiting"); /* Either may be absent. */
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
