/* Parses JSON into a jansson tree in which some members remain JSON text. Holdfast interprets its
 * own fields, but passes the clients' data through without converting it (jsontext.h).
 *
 * An outline is a table that lists the members that remain text, and the maximum size of nested
 * objects and arrays. A request's tree is thus bounded by what its handler accepts, not by what a
 * client sends. No I/O or global state; usable on any thread. */
#ifndef HOLDFAST_STORAGE_OUTLINE_H
#define HOLDFAST_STORAGE_OUTLINE_H

#include <jansson.h>

#include "base/core/buffer.h"
#include "base/core/error.h"

/* Must exceed the number of fields of any object in a request. */
#define OUTLINE_FIELDS 32u

enum outline_kind { OUTLINE_IS_TEXT, OUTLINE_IS_OBJECT, OUTLINE_IS_ARRAY };

/* Describes one member of an object. A list of these ends with {0}, and omits members that are
 * parsed as strings, numbers, booleans or null. */
struct outline {
    const char *name;
    enum outline_kind kind;
    size_t most;                  /* Maximum number of members or elements. */
    const struct outline *inside; /* Describes the object or each element; may be NULL. */
};

/* clang-format off */
#define OUTLINE_TEXT(name)                {(name), OUTLINE_IS_TEXT, 0, NULL}
#define OUTLINE_OBJECT(name, inside)      {(name), OUTLINE_IS_OBJECT, OUTLINE_FIELDS, (inside)}
#define OUTLINE_MAP(name, most)           {(name), OUTLINE_IS_OBJECT, (most), NULL}
#define OUTLINE_ARRAY(name, most, inside) {(name), OUTLINE_IS_ARRAY, (most), (inside)}
/* clang-format on */

/* Parse @text, an object whose members are described by @outline (which may be NULL). A member
 * marked OUTLINE_TEXT becomes a string that holds its compact JSON. In other members, strings are
 * decoded by jsontext_decode(), and a whole number in int64_t range becomes an integer, even if it
 * is written as 1.0 or 1e3.
 *
 * An object or array is truncated to its limit plus one member, so that the caller can detect the
 * excess. An object or array that the outline does not expect is parsed as empty. Syntax errors
 * return STATUS_INVALID, even in the parts that are dropped. */
MUST_USE enum status outline_parse(struct slice text, const struct outline *outline, json_t **value,
                                   struct error *error);

/* Like outline_parse(), but without size limits: nothing is dropped. */
MUST_USE enum status outline_parse_all(struct slice text, const struct outline *outline,
                                       json_t **value, struct error *error);

/* Like outline_parse_all(), for a node's response, which may be nested deeper than a request. */
MUST_USE enum status outline_parse_response(struct slice text, const struct outline *outline,
                                            json_t **value, struct error *error);

/* Append @value as compact JSON. Members that @outline marks as text are copied verbatim. */
void outline_write(const json_t *value, const struct outline *outline, struct buffer *text);

#endif
