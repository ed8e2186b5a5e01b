#include "api/workers/schedule_fields.h"

#include "api/input/place.h"
#include "api/workers/task_fields.h"
#include "base/os/cron.h"

const struct outline schedule_fields_outline[] = {OUTLINE_OBJECT("task", task_fields_one_outline),
                                                  {0}};

/* A text that is given, or empty. */
static enum status take_text(const struct place *place, const char *name, struct slice *text)
{
    const json_t *value = place_get(place, name);

    if (value == NULL) {
        return STATUS_OK;
    }
    if (!json_is_string(value) || json_string_length(value) > LIMIT_SCHEDULE_TIMING_BYTES) {
        return place_refuse(place, name, "it must be a short string");
    }
    *text = slice_trim(place_string(value));
    return STATUS_OK;
}

static enum status take_timing(const struct place *place, struct schedule_operation *schedule)
{
    const json_t *zone = json_object_get(place->object, "time_zone");
    struct error error;
    struct cron cron;
    enum status status = take_text(place, "cron", &schedule->cron);

    if (status == STATUS_OK && schedule->cron.size > 0 &&
        cron_parse(schedule->cron, &cron, &error) != STATUS_OK) {
        return place_refuse(place, "cron", error.text);
    }
    if (status == STATUS_OK) {
        status = take_text(place, "time_zone", &schedule->time_zone);
    }
    if (status == STATUS_OK && json_is_null(zone)) {
        schedule->time_zone = slice_of_string("UTC");
    }
    if (status == STATUS_OK && schedule->time_zone.size > 0 &&
        cron_check_zone(schedule->time_zone, &error) != STATUS_OK) {
        return place_refuse(place, "time_zone", error.text);
    }
    return status;
}

/* By default, its tasks are in a lane of their own, where one at a time waits. */
static enum status take_scheduled_task(const struct place *place, struct slice id,
                                       struct slice *encoded)
{
    static const char *const names[] = {
        "agent_id",   "type",       "payload",      "session_id", "user_id",
        "lane",       "parallel",   "when_busy",    "priority",   "max_attempts",
        "backoff_ms", "timeout_ms", "retention_ms", NULL};
    const struct place inner = {place->input, json_object_get(place->object, "task"), "/task"};
    struct buffer buffer = BUFFER_EMPTY;
    struct new_task task;
    enum status status;

    if (inner.object == NULL) {
        return STATUS_OK;
    }
    if (!json_is_object(inner.object)) {
        return place_refuse(place, "task", "task must be an object with the fields of a task");
    }
    status = task_fields_one(&inner, names, &task);
    if (status != STATUS_OK) {
        return status;
    }
    task.id = id;
    if (json_object_get(inner.object, "lane") == NULL) {
        task.lane = id;
    }
    if (place_get(&inner, "when_busy") == NULL) {
        task.when_busy = WHEN_BUSY_REPLACE;
    }
    new_task_encode(&task, &buffer);
    *encoded = arena_copy(&place->input->arena, buffer_slice(&buffer));
    buffer_close(&buffer);
    return STATUS_OK;
}

enum status schedule_fields(struct input *input, const json_t *object,
                            struct schedule_operation *schedule)
{
    static const char *const names[] = {"cron", "time_zone", "task", "paused", NULL};
    const struct place place = {input, object, ""};
    const json_t *paused = json_object_get(object, "paused");
    enum status status = fields_allow(input, object, "", names);

    if (status == STATUS_OK) {
        status = take_timing(&place, schedule);
    }
    if (status == STATUS_OK) {
        status = take_scheduled_task(&place, schedule->id, &schedule->task);
    }
    if (status != STATUS_OK || paused == NULL) {
        return status;
    }
    if (!json_is_boolean(paused) && !json_is_null(paused)) {
        return place_refuse(&place, "paused", "paused must be true or false");
    }
    schedule->has_paused = true;
    schedule->is_paused = json_is_true(paused);
    return STATUS_OK;
}
