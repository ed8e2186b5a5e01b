/* Fields of one object in a body, by their kinds. What is wrong is refused with the field's place.
 *
 * A field that is absent or null leaves what it is read into untouched. Texts are borrowed from the
 * request. */
#ifndef HOLDFAST_API_PLACE_H
#define HOLDFAST_API_PLACE_H

#include "api/input/duration.h"
#include "api/input/fields.h"
#include "api/input/input.h"

struct place {
    struct input *input;
    const json_t *object;
    const char *pointer; /* JSON pointer; "" is the body itself. */
};

struct slice place_string(const json_t *string);

/* NULL: absent or null. */
const json_t *place_get(const struct place *place, const char *name);

MUST_USE enum status place_refuse(const struct place *place, const char *name, const char *detail);

/* From @least to @most. */
MUST_USE enum status place_number(const struct place *place, const char *name, uint64_t least,
                                  uint64_t most, uint64_t *number);
MUST_USE enum status place_duration(const struct place *place, const char *name,
                                    struct duration_range range, uint64_t *ms);
MUST_USE enum status place_bool(const struct place *place, const char *name, bool *value);
MUST_USE enum status place_id(const struct place *place, const char *name, struct slice *id);
MUST_USE enum status place_label(const struct place *place, const char *name, struct slice *label);
/* Null is an object without members. */
MUST_USE enum status place_metadata(const struct place *place, struct slice *metadata);
/* JSON that the outline left as text, of at most @most bytes. */
MUST_USE enum status place_json(const struct place *place, const char *name, size_t most,
                                struct slice *text);

#endif
