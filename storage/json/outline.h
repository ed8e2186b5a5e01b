/* JSON documents of which some parts stay text: Holdfast reads its own fields, and passes on what
 * clients keep in them (jsontext.h) without looking into it.
 *
 * An outline says which parts these are, and how large the others can be. So the tree of a request
 * is bounded by what its handler can accept, not by what a client sends. Pure, any thread. */
#ifndef HOLDFAST_STORAGE_OUTLINE_H
#define HOLDFAST_STORAGE_OUTLINE_H

#include <jansson.h>

#include "base/core/buffer.h"
#include "base/core/error.h"

/* More than any object of a request has fields. */
#define OUTLINE_FIELDS 32u

enum outline_kind { OUTLINE_IS_TEXT, OUTLINE_IS_OBJECT, OUTLINE_IS_ARRAY };

/* A member of an object. A list of them ends with {0}, and leaves out the members that are strings,
 * numbers, booleans or null. */
struct outline {
    const char *name;
    enum outline_kind kind;
    size_t most;                  /* Members of the object, or elements of the array. */
    const struct outline *inside; /* Of the object, or of each one in the array. May be NULL. */
};

/* clang-format off */
#define OUTLINE_TEXT(name)                {(name), OUTLINE_IS_TEXT, 0, NULL}
#define OUTLINE_OBJECT(name, inside)      {(name), OUTLINE_IS_OBJECT, OUTLINE_FIELDS, (inside)}
#define OUTLINE_MAP(name, most)           {(name), OUTLINE_IS_OBJECT, (most), NULL}
#define OUTLINE_ARRAY(name, most, inside) {(name), OUTLINE_IS_ARRAY, (most), (inside)}
/* clang-format on */

/* Parse @text, an object whose members @outline describes; it may be NULL. What stays text is there
 * as a string that holds compact JSON. Of the rest, a whole number that fits is an integer, however
 * it is written, and a string is as jsontext_decode() gives it.
 *
 * An object or array gets at most one member more than it may have, so that the caller sees that
 * it is too large. One that the outline does not expect is there, but empty. The grammar of all
 * that is left out is checked: STATUS_INVALID. */
MUST_USE enum status outline_parse(struct slice text, const struct outline *outline, json_t **value,
                                   struct error *error);

/* The same without bounds: nothing is left out. */
MUST_USE enum status outline_parse_all(struct slice text, const struct outline *outline,
                                       json_t **value, struct error *error);

/* outline_parse_all() for a response of a node, which may be deeper than a request. */
MUST_USE enum status outline_parse_response(struct slice text, const struct outline *outline,
                                            json_t **value, struct error *error);

/* Append @value, which has text where @outline says so, as compact JSON. */
void outline_write(const json_t *value, const struct outline *outline, struct buffer *text);

#endif
