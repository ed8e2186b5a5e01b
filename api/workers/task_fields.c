#include "api/workers/task_fields.h"

#include <stdio.h>
#include <string.h>

#include "api/input/params.h"
#include "base/os/clock.h"
#include "base/text/grammar.h"
#include "base/text/timestamp.h"
#include "base/text/utf8.h"
#include "base/text/uuid.h"
#include "storage/schema/feature.h"

const struct outline task_fields_one_outline[] = {OUTLINE_TEXT("payload"), {0}};
const struct outline task_fields_outline[] = {
    OUTLINE_ARRAY("tasks", LIMIT_CREATED_TASKS, task_fields_one_outline),
    OUTLINE_OBJECT("error", NULL),
    OUTLINE_TEXT("progress"),
    OUTLINE_TEXT("result"),
    {0}};

static enum status take_when_busy(const struct place *place, struct new_task *task)
{
    static const char *const names[WHEN_BUSY_KINDS] = {"queue", "replace", "interrupt", "reject"};
    const json_t *value = place_get(place, "when_busy");

    for (unsigned i = 0; i < WHEN_BUSY_KINDS && json_is_string(value); i++) {
        if (slice_equals_string(place_string(value), names[i])) {
            task->when_busy = (enum when_busy)i;
            return STATUS_OK;
        }
    }
    return value == NULL ? STATUS_OK
                         : place_refuse(place, "when_busy",
                                        "when_busy must be queue, replace, interrupt or reject");
}

static enum status take_run_at(const struct place *place, uint64_t *run_at_ms)
{
    const json_t *value = place_get(place, "run_at");
    int64_t ms;

    if (value == NULL) {
        return STATUS_OK;
    }
    if (!json_is_string(value) || !timestamp_parse_signed(json_string_value(value), &ms)) {
        return place_refuse(place, "run_at",
                            "run_at must be a time with a UTC offset, like " TIMESTAMP_EXAMPLE
                            "; for a local time, append its offset, like +01:00");
    }
    *run_at_ms = ms < 0 ? 0 : (uint64_t)ms;
    return *run_at_ms <= LIMIT_TIME_MS
               ? STATUS_OK
               : place_refuse(place, "run_at", "run_at must be before the year 10000 in UTC");
}

static struct slice make_id(struct input *input)
{
    char text[UUID_TEXT_BYTES + 1];

    uuid_make_ordered(clock_wall_ms(), text);
    return arena_copy(&input->arena, slice_of(text, UUID_TEXT_BYTES));
}

/* Each of these is a segment of some path. */
static enum status refuse_dot_segments(const struct place *place, const struct new_task *task)
{
    const char *const names[] = {"id", "agent_id", "session_id", "user_id"};
    const struct slice values[] = {task->id, task->agent_id, task->session_id, task->user_id};
    enum status status = STATUS_OK;

    for (size_t i = 0; i < sizeof names / sizeof *names && status == STATUS_OK; i++) {
        status = fields_no_dot_segment(place->input, place->pointer, names[i], values[i]);
    }
    return status;
}

static enum status take_names(const struct place *place, struct new_task *task)
{
    const json_t *lane = json_object_get(place->object, "lane");
    enum status status = place_id(place, "id", &task->id);

    if (status == STATUS_OK) {
        status = place_id(place, "agent_id", &task->agent_id);
    }
    if (status == STATUS_OK) {
        status = place_label(place, "type", &task->type);
    }
    if (status == STATUS_OK) {
        status = place_id(place, "session_id", &task->session_id);
    }
    if (status == STATUS_OK) {
        status = place_label(place, "user_id", &task->user_id);
    }
    if (status == STATUS_OK) {
        status = place_id(place, "blocks", &task->blocks);
    }
    if (status == STATUS_OK) {
        status = refuse_dot_segments(place, task);
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (lane == NULL) {
        task->lane = task->session_id; /* null: none. */
    }
    return place_label(place, "lane", &task->lane);
}

static enum status take_backoff(const struct place *place, struct new_task *task)
{
    enum status status = place_duration(place, "backoff_ms", DURATION_DELAY, &task->backoff_ms);

    if (status == STATUS_OK) {
        status = place_duration(place, "max_backoff_ms", DURATION_POSITIVE, &task->max_backoff_ms);
    }
    if (status != STATUS_OK || task->max_backoff_ms == 0) {
        return status;
    }
    if (task->max_backoff_ms < task->backoff_ms && place_get(place, "backoff_ms") != NULL) {
        return place_refuse(place, "max_backoff_ms",
                            "max_backoff_ms must not be less than backoff_ms");
    }
    if (place->input->feature_level < FEATURE_LEVEL_LONG_BACKOFF) {
        place->input->feature_level = FEATURE_LEVEL_LONG_BACKOFF;
    }
    return STATUS_OK;
}

static enum status take_times(const struct place *place, struct new_task *task)
{
    /* Not negative: -1 often means "for ever", and must not remove the task at once. */
    const struct duration_range retention = {0, LIMIT_TTL_MS, false};
    enum status status = place_number(place, "parallel", 1, LIMIT_LANE_PARALLEL, &task->parallel);

    if (status == STATUS_OK) {
        status = place_number(place, "priority", 0, LIMIT_TASK_PRIORITY, &task->priority);
    }
    if (status == STATUS_OK) {
        status = place_duration(place, "delay_ms", DURATION_DELAY, &task->delay_ms);
    }
    if (status == STATUS_OK) {
        status = take_run_at(place, &task->run_at_ms);
    }
    if (status == STATUS_OK) {
        status = place_number(place, "max_attempts", 1, LIMIT_TASK_ATTEMPTS, &task->max_attempts);
    }
    if (status == STATUS_OK) {
        status = take_backoff(place, task);
    }
    if (status == STATUS_OK) {
        status = place_duration(place, "timeout_ms", DURATION_POSITIVE, &task->timeout_ms);
    }
    return status == STATUS_OK
               ? place_duration(place, "retention_ms", retention, &task->retention_ms)
               : status;
}

enum status task_fields_one(const struct place *place, const char *const *names,
                            struct new_task *task)
{
    enum status status = fields_allow(place->input, place->object, place->pointer, names);

    *task = (struct new_task){
        .parallel = 1,
        .max_attempts = TASK_DEFAULT_ATTEMPTS,
        .backoff_ms = TASK_DEFAULT_BACKOFF_MS,
        .retention_ms = TASK_DEFAULT_RETENTION_MS,
    };
    if (status == STATUS_OK) {
        status = take_names(place, task);
    }
    if (status == STATUS_OK && task->agent_id.size == 0) {
        return place_refuse(place, "agent_id",
                            "a task requires an agent_id: the agent that should run it");
    }
    if (status == STATUS_OK) {
        status = place_json(place, "payload", LIMIT_TASK_BYTES, &task->payload);
    }
    if (status == STATUS_OK) {
        status = take_when_busy(place, task);
    }
    if (task->id.size == 0) {
        task->id = make_id(place->input);
    }
    return status == STATUS_OK ? take_times(place, task) : status;
}

enum status task_fields_create(struct input *input, const json_t *object,
                               struct tasks_operation *tasks)
{
    static const char *const names[] = {"tasks", NULL};
    static const char *const task_names[] = {
        "id",     "agent_id",     "type",       "payload",    "session_id",   "user_id",
        "lane",   "parallel",     "when_busy",  "blocks",     "priority",     "delay_ms",
        "run_at", "max_attempts", "backoff_ms", "timeout_ms", "retention_ms", "max_backoff_ms",
        NULL};
    const json_t *list = json_object_get(object, "tasks");
    size_t n = json_array_size(list);
    enum status status = fields_allow(input, object, "", names);
    char pointer[32];

    if (status != STATUS_OK) {
        return status;
    }
    if (!json_is_array(list) || n < 1 || n > LIMIT_CREATED_TASKS) {
        return input_refuse_body(input, PROBLEM_INVALID_FIELD, "/tasks",
                                 "tasks must be an array of 1 to %u tasks", LIMIT_CREATED_TASKS);
    }
    tasks->tasks = arena_take(&input->arena, n * sizeof *tasks->tasks);
    tasks->n_tasks = (uint32_t)n;
    for (size_t i = 0; i < n && status == STATUS_OK; i++) {
        const struct place place = {input, json_array_get(list, i), pointer};

        (void)snprintf(pointer, sizeof pointer, "/tasks/%zu", i);
        status = json_is_object(place.object)
                     ? task_fields_one(&place, task_names, &tasks->tasks[i])
                     : input_refuse_body(input, PROBLEM_INVALID_FIELD, pointer,
                                         "a task must be an object");
    }
    return status;
}

/* @text as a label: cut, and with a space in place of each control character. */
static struct slice make_label(struct input *input, struct slice text)
{
    struct buffer repaired = BUFFER_EMPTY;
    struct buffer label = BUFFER_EMPTY;
    struct slice rest;

    utf8_append_repaired(&repaired, utf8_cut(text, LIMIT_ID_BYTES));
    rest = utf8_cut(buffer_slice(&repaired), LIMIT_ID_BYTES);
    while (rest.size > 0) {
        uint32_t ignored;
        struct slice character = slice_of(rest.data, utf8_decode(rest, &ignored));

        buffer_append_slice(&label, grammar_is_label(character) ? character : slice_of_string(" "));
        rest = slice_from(rest, character.size);
    }
    text = label.size == 0 ? slice_of(NULL, 0) : arena_copy(&input->arena, buffer_slice(&label));
    buffer_close(&repaired);
    buffer_close(&label);
    return text;
}

/* No text is refused for its size or content: the attempt would not end, and run again. */
static enum status take_error(const struct place *place, struct task_operation *task)
{
    static const char *const names[] = {"type", "message", NULL};
    const json_t *error = place_get(place, "error");
    const struct place inside = {place->input, error, "/error"};
    const json_t *message;
    const json_t *type;
    enum status status;

    if (error == NULL) {
        return STATUS_OK;
    }
    if (!json_is_object(error)) {
        return place_refuse(place, "error", "error must be an object {type, message}");
    }
    status = fields_allow(place->input, error, "/error", names);
    if (status != STATUS_OK) {
        return status;
    }
    type = place_get(&inside, "type");
    message = place_get(&inside, "message");
    if (type != NULL && !json_is_string(type)) {
        return place_refuse(&inside, "type", "type must be a string");
    }
    if (message != NULL && !json_is_string(message)) {
        return place_refuse(&inside, "message", "message must be a string");
    }
    task->error_type = make_label(place->input, place_string(type));
    task->error_message = utf8_cut(place_string(message), LIMIT_TASK_ERROR_BYTES);
    return STATUS_OK;
}

static enum status take_delay(const struct place *place, struct task_operation *task)
{
    task->has_delay = place_get(place, "delay_ms") != NULL;
    return place_duration(place, "delay_ms", DURATION_DELAY, &task->delay_ms);
}

static enum status take_retry(const struct place *place, struct task_operation *task)
{
    bool retry = true;
    enum status status = place_bool(place, "retry", &retry);

    task->is_final = !retry;
    return status;
}

static const char *const *names_of(enum operation_kind kind)
{
    static const char *const progress[] = {"epoch", "progress", NULL};
    static const char *const complete[] = {"epoch", "result", NULL};
    static const char *const fail[] = {"epoch", "error", "retry", "delay_ms", NULL};
    static const char *const release[] = {"epoch", "delay_ms", NULL};
    static const char *const retry[] = {"now", NULL};
    static const char *const none[] = {NULL};

    switch (kind) {
    case OPERATION_TASK_PROGRESS:
        return progress;
    case OPERATION_TASK_COMPLETE:
        return complete;
    case OPERATION_TASK_FAIL:
        return fail;
    case OPERATION_TASK_RELEASE:
        return release;
    case OPERATION_TASK_RETRY:
        return retry;
    default:
        return none;
    }
}

enum status task_fields_step(struct input *input, const json_t *object, enum operation_kind kind,
                             struct task_operation *task)
{
    const char *const *names = names_of(kind);
    const struct place place = {input, object, ""};
    enum status status = fields_allow(input, object, "", names);

    if (status != STATUS_OK || names[0] == NULL) {
        return status;
    }
    if (kind == OPERATION_TASK_RETRY) {
        return place_bool(&place, "now", &task->is_now);
    }
    if (place_get(&place, "epoch") == NULL) {
        return place_refuse(&place, "epoch",
                            "epoch is missing: send the epoch that came with the task");
    }
    status = place_number(&place, "epoch", 0, INT64_MAX, &task->epoch);
    if (status == STATUS_OK && kind == OPERATION_TASK_PROGRESS) {
        status = place_json(&place, "progress", LIMIT_PROGRESS_BYTES, &task->value);
    }
    if (status == STATUS_OK && kind == OPERATION_TASK_COMPLETE) {
        status = place_json(&place, "result", LIMIT_TASK_BYTES, &task->value);
    }
    if (status == STATUS_OK && kind == OPERATION_TASK_FAIL) {
        status = take_error(&place, task);
    }
    if (status == STATUS_OK && kind == OPERATION_TASK_FAIL) {
        status = take_retry(&place, task);
    }
    return status == STATUS_OK ? take_delay(&place, task) : status;
}

enum status task_fields_path_id(struct input *input, struct slice *id)
{
    static const struct id_kind task = {"task", "a task id", LIMIT_ID_BYTES};

    return param_id(input, 0, &task, id);
}
