/* The export lines for agents, tasks, steps and schedules: see kinds.h. */
#include <pthread.h>
#include <stdio.h>

#include "base/core/wire.h"
#include "base/os/cron.h"
#include "base/text/grammar.h"
#include "storage/export/kinds.h"
#include "storage/json/jsontext.h"
#include "storage/schema/tasks/new_task.h"
#include "storage/tasks/attempts.h"

/* make_tables() fills these from task_fields[]. */
static struct export_field task_line_fields[EXPORT_MEMBERS];
static struct export_field template_fields[TASK_MAX_FIELDS + 1];

/* --- The "error" and "holder" members of a task or an attempt --- */

struct failure {
    struct slice type;
    struct slice message;
};

static bool is_message(struct slice text)
{
    return text.size <= LIMIT_TASK_ERROR_BYTES;
}

static const struct export_text_rule message_rule = {is_message, "a string of at most 2048 bytes"};

#define FIELD_BASE struct failure
static const struct export_field failure_fields[] = {
    FIELD_LABEL("type", type),
    FIELD("message", FORM_TEXT, message, .rule = &message_rule),
    {0},
};
#undef FIELD_BASE

static bool write_error(struct failure failure, struct buffer *text)
{
    if (failure.type.size == 0 && failure.message.size == 0) {
        buffer_append_string(text, "null");
    } else {
        export_write_object(failure_fields, &failure, text);
    }
    return true;
}

static bool parse_error(const struct export_object *object, struct slice *type,
                        struct slice *message)
{
    struct slice value = export_object_get(object, "error");
    struct failure failure = {.type = slice_of(NULL, 0)};

    if (value.size > 0 && !export_object_parse(object, "error", value, failure_fields, &failure)) {
        return false;
    }
    *type = failure.type;
    *message = failure.message;
    return true;
}

/* Write "AGENT/INSTANCE", or null if there is no holder. Ids never need JSON escaping. */
static bool write_holder(struct slice agent_id, struct slice instance_id, struct buffer *text)
{
    if (instance_id.size == 0) {
        buffer_append_string(text, "null");
        return true;
    }
    buffer_append_byte(text, '"');
    buffer_append_slice(text, agent_id);
    buffer_append_byte(text, '/');
    buffer_append_slice(text, instance_id);
    buffer_append_byte(text, '"');
    return true;
}

/* Extract the instance id from "AGENT/INSTANCE". The agent part is not compared with the task's
 * agent, so that an edited file can reassign the task to another agent. */
static bool parse_holder(const struct export_object *object, struct slice *instance_id)
{
    const uint8_t *slash = NULL;
    struct slice holder;

    if (export_object_get(object, "holder").size == 0) {
        return true;
    }
    if (export_object_string(object, "holder", &holder) && holder.size > 0) {
        slash = memchr(holder.data, '/', holder.size);
    }
    if (slash != NULL) {
        *instance_id = slice_from(holder, (size_t)(slash - holder.data) + 1);
    }
    return grammar_is_id(*instance_id) ||
           export_refuse(object, "holder", "must be a string like \"AGENT/INSTANCE\"");
}

/* --- The attempts of a task --- */

struct attempt {
    struct slice agent_id;
    struct attempt_row row;
};

static bool write_attempt_holder(const void *base, struct buffer *text)
{
    const struct attempt *attempt = base;

    return write_holder(attempt->agent_id, attempt->row.holder, text);
}

static bool write_attempt_error(const void *base, struct buffer *text)
{
    const struct attempt_row *row = &((const struct attempt *)base)->row;

    return write_error((struct failure){row->error_type, row->error_message}, text);
}

#define FIELD_BASE struct attempt
static const struct export_field attempt_fields[] = {
    FIELD("attempt", FORM_NUMBER, row.attempt, .most = LIMIT_TASK_ATTEMPTS),
    FIELD_OTHER("holder", write_attempt_holder),
    FIELD("started_at", FORM_TIME, row.started_at_ms),
    FIELD("ended_at", FORM_TIME, row.ended_at_ms),
    FIELD_OTHER("error", write_attempt_error),
    {0},
};
#undef FIELD_BASE

static bool write_attempts(const void *base, struct buffer *text)
{
    const struct import_task *task = &((const struct import_record *)base)->task;
    struct attempt attempt = {.agent_id = task->row.agent_id};
    struct slice walk = task->texts[TASK_ATTEMPTS];
    const char *separator = "";

    buffer_append_byte(text, '[');
    while (attempts_next(&walk, &attempt.row)) {
        buffer_append_string(text, separator);
        export_write_object(attempt_fields, &attempt, text);
        separator = ",";
    }
    buffer_append_byte(text, ']');
    return true;
}

/* Parse the attempt @value and append it to @stored, encoded as described in attempts.h. */
static bool parse_attempt(const struct export_object *task, struct slice value, unsigned index,
                          struct buffer *stored)
{
    struct attempt attempt = {.agent_id = slice_of(NULL, 0)};
    struct export_object object;
    struct buffer *encoded;
    char name[32];

    (void)snprintf(name, sizeof name, "attempts[%u]", index); /* Cannot be truncated. */
    if (!export_object_enter(&object, task, name, value) ||
        !export_fields_parse(&object, attempt_fields, &attempt) ||
        !parse_holder(&object, &attempt.row.holder) ||
        !parse_error(&object, &attempt.row.error_type, &attempt.row.error_message)) {
        return false;
    }
    encoded = export_object_buffer(task);
    attempt_row_encode(&attempt.row, encoded);
    wire_put_bytes(stored, buffer_slice(encoded));
    return true;
}

static bool parse_attempts(const struct export_object *object, struct slice *attempts)
{
    struct slice list = export_object_get(object, "attempts");
    struct buffer *stored = export_object_buffer(object);
    struct jsontext_inside inside;
    struct jsontext reader;
    struct slice name;
    bool is_valid = true;

    if (list.size == 0) {
        return true;
    }
    if (list.data[0] != '[') {
        return export_refuse(object, "attempts", "must be an array");
    }
    jsontext_begin(&reader, list);
    inside = jsontext_enter(&reader);
    for (unsigned i = 0; is_valid && jsontext_next(&reader, &inside, &name); i++) {
        is_valid = i < LIMIT_KEPT_ATTEMPTS
                       ? parse_attempt(object, jsontext_skip(&reader), i, stored)
                       : export_refuse(object, "attempts", "has more than %u elements",
                                       LIMIT_KEPT_ATTEMPTS);
    }
    *attempts = buffer_slice(stored);
    return jsontext_finish(&reader, NULL) == STATUS_OK && is_valid;
}

/* --- The task template of a schedule --- */

static bool write_template(const void *base, struct buffer *text)
{
    struct new_task task;

    if (new_task_decode(((const struct import_record *)base)->schedule.task, &task) != STATUS_OK) {
        return false;
    }
    export_write_object(template_fields, &task, text);
    return true;
}

static bool parse_template(const struct export_object *object, struct schedule_row *schedule)
{
    struct new_task task = {.id = schedule->id};
    struct export_object inner;
    struct buffer *encoded;

    if (!export_object_enter(&inner, object, "task", export_object_get(object, "task")) ||
        !export_fields_parse(&inner, template_fields, &task)) {
        return false;
    }
    if (!export_object_has(&inner, "lane")) {
        task.lane = schedule->id;
    }
    if (export_object_get(&inner, "when_busy").size == 0) {
        task.when_busy = WHEN_BUSY_REPLACE;
    }
    encoded = export_object_buffer(object);
    new_task_encode(&task, encoded);
    schedule->task = buffer_slice(encoded);
    return true;
}

#define FIELD_BASE struct import_record

/* --- agent --- */

static const struct export_field agent_fields[] = {
    FIELD_KIND,
    FIELD_OWN_ID("id", agent.id),
    FIELD("metadata", FORM_METADATA, agent.metadata),
    FIELD("max_running", FORM_NUMBER, agent.max_running, .least = 1, .most = UINT32_MAX),
    FIELD("max_starts_per_minute", FORM_NUMBER, agent.max_starts_per_minute, .least = 1,
          .most = LIMIT_STARTS_PER_MINUTE),
    FIELD("manual", FORM_BOOL, agent.is_manual),
    FIELD("paused_until", FORM_TIME, agent.paused_until_ms),
    FIELD_COUNT("revision", agent.revision),
    FIELD("created_at", FORM_TIME, agent.created_at_ms),
    FIELD_IGNORED("instances"),
    FIELD_IGNORED("queued"),
    FIELD_IGNORED("running"),
    FIELD_IGNORED("succeeded"),
    FIELD_IGNORED("failed"),
    FIELD_IGNORED("cancelled"),
    FIELD_IGNORED("last_failed_at"),
    {0},
};

const struct export_kind export_kind_agent = {"agent", agent_fields, NULL, NULL};

/* --- task --- */

static const struct task_row *task_of(const void *base)
{
    return &((const struct import_record *)base)->task.row;
}

static bool write_task_holder(const void *base, struct buffer *text)
{
    return write_holder(task_of(base)->agent_id, task_of(base)->holder, text);
}

static bool write_task_error(const void *base, struct buffer *text)
{
    const struct task_row *row = task_of(base);

    return write_error((struct failure){row->error_type, row->error_message}, text);
}

static bool write_cancelling(const void *base, struct buffer *text)
{
    buffer_append_string(text, task_of(base)->cancelled_at_ms != 0 ? "true" : "false");
    return true;
}

/* The remaining fields of a task's line. They follow the creation fields from task_fields[]. */
static const struct export_field progress_fields[] = {
    FIELD_COUNT("blocked_by", task.row.blocked_by),
    FIELD("status", FORM_WORD, task.row.status, .words = task_statuses),
    FIELD("attempt", FORM_NUMBER, task.row.attempt, .most = LIMIT_TASK_ATTEMPTS),
    FIELD_COUNT("epoch", task.row.epoch),
    FIELD_OTHER("holder", write_task_holder),
    FIELD_OTHER("cancelling", write_cancelling),
    FIELD("cancel_requested_at", FORM_TIME, task.row.cancelled_at_ms),
    FIELD_OTHER("error", write_task_error),
    FIELD("run_at", FORM_TIME, task.row.run_at_ms),
    FIELD("created_at", FORM_TIME, task.row.created_at_ms),
    FIELD("started_at", FORM_TIME, task.row.started_at_ms),
    FIELD("ended_at", FORM_TIME, task.row.ended_at_ms),
    FIELD_COUNT("revision", task.row.revision),
    FIELD_OTHER("attempts", write_attempts),
    FIELD("payload", FORM_JSON, task.texts[TASK_PAYLOAD], .most = LIMIT_TASK_BYTES),
    FIELD("progress", FORM_JSON, task.texts[TASK_PROGRESS], .most = LIMIT_PROGRESS_BYTES),
    FIELD("result", FORM_JSON, task.texts[TASK_RESULT], .most = LIMIT_TASK_BYTES),
    FIELD("suspended_on", FORM_TEXT, task.row.suspended_on, .rule = &export_rule_label,
          .flags = FIELD_IS_RARE),
    FIELD("waits_for_children", FORM_BOOL, task.row.waits_for_children, .flags = FIELD_IS_RARE),
    FIELD_IGNORED("children"),
    FIELD_IGNORED("steps"),
    FIELD_IGNORED("step_bytes"),
    FIELD_IGNORED("waiting"),
    {0},
};

static struct export_field field_at(const struct task_field *field, size_t offset)
{
    static const enum export_form forms[] = {
        [TASK_FORM_ID] = FORM_TEXT,       [TASK_FORM_LABEL] = FORM_TEXT,
        [TASK_FORM_JSON] = FORM_JSON,     [TASK_FORM_WORD] = FORM_WORD,
        [TASK_FORM_NUMBER] = FORM_NUMBER, [TASK_FORM_DURATION] = FORM_NUMBER,
        [TASK_FORM_DELAY] = FORM_NUMBER,  [TASK_FORM_TIME] = FORM_TIME};

    return (struct export_field){
        .name = field->name,
        .form = forms[field->form],
        .flags = ((field->flags & TASK_IS_REQUIRED) != 0 ? FIELD_IS_REQUIRED : 0) |
                 ((field->flags & TASK_IS_RARE_IN_EXPORT) != 0 ? FIELD_IS_RARE : 0),
        .offset = offset,
        .least = field->least,
        .most = field->most,
        .otherwise = field->otherwise,
        .rule = field->form == TASK_FORM_ID ? &export_rule_id : &export_rule_label,
        .words = field->words,
    };
}

_Static_assert(1 + TASK_MAX_FIELDS + sizeof progress_fields / sizeof *progress_fields <=
                   EXPORT_MEMBERS,
               "the fields of a task fit into a table");

static void make_tables(void)
{
    struct export_field *line = task_line_fields;
    struct export_field *scheduled = template_fields;

    *line++ = (struct export_field)FIELD_KIND;
    for (const struct task_field *field = task_fields; field->name != NULL; field++) {
        if (field->is_in_row) {
            *line++ = field_at(field, offsetof(struct import_record, task.row) + field->row_offset);
        }
        if ((field->flags & TASK_IN_SCHEDULE) != 0) {
            *scheduled++ = field_at(field, field->offset);
        }
    }
    memcpy(line, progress_fields, sizeof progress_fields);
}

void export_prepare_task_kinds(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    CHECK(pthread_once(&once, make_tables) == 0);
}

static bool finish_task(const struct export_object *object, struct import_record *record)
{
    struct task_row *row = &record->task.row;
    const char *conflict = task_child_conflict(row->parent, row->blocks, row->lane);

    if (row->status == TASK_QUEUED && row->attempt == LIMIT_TASK_ATTEMPTS) {
        return export_refuse(object, "attempt", "must be less than %u if the task is queued",
                             LIMIT_TASK_ATTEMPTS);
    }
    if (conflict != NULL) {
        return export_refuse(object, conflict, "must be null if the task has a parent");
    }
    if (!export_object_has(object, "lane") && row->parent.size == 0) {
        row->lane = row->session_id;
    }
    /* A task copied from an API response has "cancelling" but no "cancel_requested_at". Any
     * nonzero cancelled_at_ms marks the task as being cancelled, so use 1. */
    if (row->cancelled_at_ms == 0 &&
        slice_equals_string(export_object_get(object, "cancelling"), "true")) {
        row->cancelled_at_ms = 1;
    }
    return parse_holder(object, &row->holder) &&
           parse_error(object, &row->error_type, &row->error_message) &&
           parse_attempts(object, &record->task.texts[TASK_ATTEMPTS]);
}

const struct export_kind export_kind_task = {"task", task_line_fields, finish_task, NULL};

/* --- step --- */

static bool write_step_error(const void *base, struct buffer *text)
{
    const struct step_row *row = &((const struct import_record *)base)->step.row;

    return write_error((struct failure){row->error_type, row->error_message}, text);
}

static const struct export_field step_fields[] = {
    FIELD_KIND,
    FIELD_OWN_ID("task_id", step.task_id),
    FIELD("step_kind", FORM_WORD, step.row.kind, .words = step_kinds),
    FIELD("name", FORM_TEXT, step.row.name, .rule = &export_rule_label, .flags = FIELD_IS_REQUIRED),
    FIELD("seq", FORM_NUMBER, step.row.seq, .least = 1, .most = LIMIT_TASK_STEPS),
    FIELD("status", FORM_WORD, step.row.status, .words = step_statuses),
    FIELD_OTHER("error", write_step_error),
    FIELD("until", FORM_TIME, step.row.until_ms),
    FIELD("created_at", FORM_TIME, step.row.created_at_ms),
    FIELD("ended_at", FORM_TIME, step.row.ended_at_ms),
    FIELD("value", FORM_JSON, step.row.value, .most = LIMIT_BODY_BYTES),
    {0},
};

static bool finish_step(const struct export_object *object, struct import_record *record)
{
    struct step_row *row = &record->step.row;
    const char *contradiction;

    if (!parse_error(object, &row->error_type, &row->error_message)) {
        return false;
    }
    contradiction = import_step_contradiction(row);
    return contradiction == NULL || export_refuse(object, "status", "%s", contradiction);
}

const struct export_kind export_kind_step = {"step", step_fields, finish_step, NULL};

/* --- schedule --- */

static bool is_schedule_id(struct slice text)
{
    return grammar_is_id(text) && text.size <= LIMIT_SCHEDULE_ID_BYTES;
}

static bool is_timing(struct slice text)
{
    return text.size > 0 && text.size <= LIMIT_SCHEDULE_TIMING_BYTES;
}

static const struct export_text_rule schedule_id_rule = {
    is_schedule_id, "a string of 1 to 100 letters, digits and the characters . _ : @ -"};
static const struct export_text_rule timing_rule = {is_timing, "a string of 1 to 256 bytes"};

static const struct export_field schedule_fields[] = {
    FIELD_KIND,
    FIELD("id", FORM_TEXT, schedule.id, .rule = &schedule_id_rule, .flags = FIELD_IS_REQUIRED),
    FIELD("cron", FORM_TEXT, schedule.cron, .rule = &timing_rule, .flags = FIELD_IS_REQUIRED),
    FIELD("time_zone", FORM_TEXT, schedule.time_zone, .rule = &timing_rule),
    {.name = "task", .form = FORM_OTHER, .flags = FIELD_IS_REQUIRED, .write = write_template},
    FIELD("paused", FORM_BOOL, schedule.is_paused),
    FIELD("next_at", FORM_TIME, schedule.next_at_ms),
    FIELD("last_at", FORM_TIME, schedule.last_at_ms),
    FIELD_IGNORED("warnings"),
    FIELD_COUNT("revision", schedule.revision),
    FIELD("created_at", FORM_TIME, schedule.created_at_ms),
    {0},
};

static bool finish_schedule(const struct export_object *object, struct import_record *record)
{
    struct schedule_row *schedule = &record->schedule;
    struct zone_names names;
    struct error error;
    struct cron cron;
    uint64_t next_ms;

    if (schedule->time_zone.size == 0) {
        schedule->time_zone = slice_of_string("UTC");
    }
    if (cron_parse(schedule->cron, schedule->id, &cron, &error) != STATUS_OK) {
        return export_refuse(object, "cron", "%s", error.text);
    }
    /* Older versions stored time zones that are now rejected for new schedules. Accept such a zone
     * if it can still be resolved. */
    if (cron_check_zone(schedule->time_zone, &names, &error) != STATUS_OK &&
        cron_next(&cron, schedule->time_zone, 0, &next_ms) == STATUS_NOT_FOUND) {
        return export_refuse(object, "time_zone", "%s", error.text);
    }
    return parse_template(object, schedule);
}

const struct export_kind export_kind_schedule = {"schedule", schedule_fields, finish_schedule,
                                                 NULL};
