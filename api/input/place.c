#include "api/input/place.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/text/grammar.h"
#include "storage/state/merge.h"

#define MAX_PLACE 256

struct slice place_string(const json_t *string)
{
    return slice_of(json_string_value(string), json_string_length(string));
}

const json_t *place_get(const struct place *place, const char *name)
{
    const json_t *value = json_object_get(place->object, name);

    return value == NULL || json_is_null(value) ? NULL : value;
}

enum status place_refuse(const struct place *place, const char *name, const char *detail)
{
    char pointer[MAX_PLACE];

    /* Cannot be truncated: the pointer and the field name are short, and not client input. */
    (void)snprintf(pointer, sizeof pointer, "%s/%s", place->pointer, name);
    return input_refuse_body(place->input, PROBLEM_INVALID_FIELD, pointer, "%s", detail);
}

enum status place_number(const struct place *place, const char *name, uint64_t least, uint64_t most,
                         uint64_t *number)
{
    const json_t *value = place_get(place, name);
    char detail[128];

    if (value == NULL) {
        return STATUS_OK;
    }
    if (!json_is_integer(value) || json_integer_value(value) < 0 ||
        (uint64_t)json_integer_value(value) < least || (uint64_t)json_integer_value(value) > most) {
        (void)snprintf(detail, sizeof detail, "%s must be an integer from %" PRIu64 " to %" PRIu64,
                       name, least, most);
        return place_refuse(place, name, detail);
    }
    *number = (uint64_t)json_integer_value(value);
    return STATUS_OK;
}

enum status place_duration(const struct place *place, const char *name, struct duration_range range,
                           uint64_t *ms)
{
    const json_t *value = place_get(place, name);
    char detail[128];

    if (value == NULL || duration_of_json(value, range, ms)) {
        return STATUS_OK;
    }
    (void)snprintf(detail, sizeof detail, "%s must be a number from %" PRIu64 " to %" PRIu64, name,
                   range.least_ms, range.most_ms);
    return place_refuse(place, name, detail);
}

enum status place_bool(const struct place *place, const char *name, bool *value)
{
    const json_t *given = place_get(place, name);
    char detail[128];

    if (given == NULL) {
        return STATUS_OK;
    }
    if (!json_is_boolean(given)) {
        (void)snprintf(detail, sizeof detail, "%s must be true or false", name);
        return place_refuse(place, name, detail);
    }
    *value = json_is_true(given);
    return STATUS_OK;
}

enum status place_id(const struct place *place, const char *name, struct slice *id)
{
    const json_t *value = place_get(place, name);

    if (value == NULL) {
        return STATUS_OK;
    }
    if (!json_is_string(value) || !grammar_is_id(place_string(value))) {
        return place_refuse(place, name,
                            "an id must be 1 to 128 letters (A-Z, a-z), digits or . _ : @ -");
    }
    *id = place_string(value);
    return STATUS_OK;
}

enum status place_label(const struct place *place, const char *name, struct slice *label)
{
    const json_t *value = place_get(place, name);

    if (value == NULL) {
        return STATUS_OK;
    }
    if (!json_is_string(value) || !grammar_is_label(place_string(value))) {
        return place_refuse(
            place, name, "the value must be a string of 1 to 128 bytes without control characters");
    }
    *label = place_string(value);
    return STATUS_OK;
}

enum status place_metadata(const struct place *place, struct slice *metadata)
{
    const json_t *value = json_object_get(place->object, "metadata");
    struct error error;

    if (value == NULL) {
        return STATUS_OK;
    }
    if (slice_equals_string(place_string(value), "null")) {
        *metadata = slice_of_string("{}");
        return STATUS_OK;
    }
    if (json_string_value(value)[0] != '{') {
        return place_refuse(place, "metadata", "metadata must be an object of strings");
    }
    if (place->input->request->method != METHOD_PATCH &&
        merge_check_metadata(place_string(value), NULL, &error) != STATUS_OK) {
        return place_refuse(place, "metadata", error.text);
    }
    *metadata = place_string(value);
    return STATUS_OK;
}

enum status place_json(const struct place *place, const char *name, size_t most, struct slice *text)
{
    const json_t *value = json_object_get(place->object, name);
    char detail[64];

    if (value == NULL || slice_equals_string(place_string(value), "null")) {
        return STATUS_OK;
    }
    *text = place_string(value);
    if (text->size > most) {
        (void)snprintf(detail, sizeof detail, "%s is larger than %zu bytes", name, most);
        return place_refuse(place, name, detail);
    }
    return STATUS_OK;
}
