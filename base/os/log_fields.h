/* The values of a line of the log, each with a name, for the ecs format.
 *
 * Names come only from the program: from a format string, or from the caller. A finished message is
 * never parsed, so no text of a client or a peer can add a field. In a format,
 *
 *   name=%s, name="%s"   give the field "name";
 *   {name}%s             does so too, but the message does not show "{name}";
 *   ...: %s, or only %s  at the end gives "error.message".
 *
 * %d and %u give numbers, and %s and %x give texts. A name with a dot is a field of the Elastic
 * Common Schema. Others are our own, except for a few that log_ecs.c translates. Each name must
 * have the same type in all lines.
 *
 * Nothing here allocates or locks. */
#ifndef HOLDFAST_BASE_LOG_FIELDS_H
#define HOLDFAST_BASE_LOG_FIELDS_H

#include <stdarg.h>

#include "base/core/slice.h"
#include "base/text/hex.h"

#define LOG_MAX_FIELDS   24U /* Further ones are left out. */
#define LOG_FORMAT_BYTES 512U

struct log_field {
    struct slice name;
    bool is_number;
    int64_t number;
    struct slice text;
    char digits[HEX_NUMBER_BYTES]; /* The text of a %x. */
};

/* Set n to 0 first. Names and texts are borrowed. */
struct log_fields {
    unsigned n;
    struct log_field list[LOG_MAX_FIELDS];
};

/* An empty @text adds nothing. */
void log_fields_add_text(struct log_fields *fields, const char *name, struct slice text);

/* Elasticsearch refuses numbers above INT64_MAX, so they become that. */
void log_fields_add_number(struct log_fields *fields, const char *name, uint64_t number);

/* Add the values that have a name in @format, up to the first conversion that is not listed
 * above. */
void log_fields_add_formatted(struct log_fields *fields, const char *format, va_list args);

/* @format without its "{name}" marks, for printf(). The result is @plain or @format. */
const char *log_fields_plain_format(const char *format, char plain[LOG_FORMAT_BYTES]);

#endif
