/* Typed field readers for JSON request bodies. Errors carry the field's JSON pointer.
 *
 * If a field is absent or null, the output argument is left unchanged. Returned strings are
 * borrowed from the request. */
#ifndef HOLDFAST_API_PLACE_H
#define HOLDFAST_API_PLACE_H

#include "api/input/duration.h"
#include "api/input/fields.h"
#include "api/input/input.h"

struct place {
    struct input *input;
    const json_t *object;
    const char *pointer; /* JSON pointer to the object; "" for the top level of the body. */
};

struct slice place_string(const json_t *string);

/* Return the field @name, or NULL if it is absent or null. */
const json_t *place_get(const struct place *place, const char *name);

MUST_USE enum status place_refuse(const struct place *place, const char *name, const char *detail);

/* Read an integer from @least to @most, inclusive. */
MUST_USE enum status place_number(const struct place *place, const char *name, uint64_t least,
                                  uint64_t most, uint64_t *number);
MUST_USE enum status place_duration(const struct place *place, const char *name,
                                    struct duration_range range, uint64_t *ms);
MUST_USE enum status place_bool(const struct place *place, const char *name, bool *value);
MUST_USE enum status place_id(const struct place *place, const char *name, struct slice *id);
MUST_USE enum status place_label(const struct place *place, const char *name, struct slice *label);
/* Read the field "metadata". Unlike in other fields, null is read as an empty object. */
MUST_USE enum status place_metadata(const struct place *place, struct slice *metadata);
/* Read a field that the outline parser kept as JSON text. Rejects more than @most bytes. */
MUST_USE enum status place_json(const struct place *place, const char *name, size_t most,
                                struct slice *text);

#endif
