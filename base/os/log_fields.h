/* The named values of a log line, for the ecs log format.
 *
 * Names come only from the program: from a format string, or from the caller. A formatted message
 * is never parsed, so text from a client or a peer cannot add a field. In a format string:
 *
 *   name=%s, name="%s"   produce the field "name";
 *   {name}%s             does so too, but the message does not show "{name}";
 *   ...: %s, or only %s  at the end produces "error.message".
 *
 * %d and %u produce numbers, and %s and %x strings. A name with a dot is a field of the Elastic
 * Common Schema. Others are our own, except for a few that log_ecs.c translates. Each name must
 * have the same type in all lines.
 *
 * Nothing here allocates or locks. */
#ifndef HOLDFAST_BASE_LOG_FIELDS_H
#define HOLDFAST_BASE_LOG_FIELDS_H

#include <stdarg.h>

#include "base/core/slice.h"
#include "base/text/hex.h"

#define LOG_MAX_FIELDS   24U /* Further fields are dropped. */
#define LOG_FORMAT_BYTES 512U

struct log_field {
    struct slice name;
    bool is_number;
    int64_t number;
    struct slice text;
    char digits[HEX_NUMBER_BYTES]; /* Storage for @text if the conversion was %x. */
};

/* Initialize by setting n to 0. Names and texts are borrowed, not copied. */
struct log_fields {
    unsigned n;
    struct log_field list[LOG_MAX_FIELDS];
};

/* An empty @text adds nothing. */
void log_fields_add_text(struct log_fields *fields, const char *name, struct slice text);

/* @number is clamped to INT64_MAX, because Elasticsearch rejects larger values. */
void log_fields_add_number(struct log_fields *fields, const char *name, uint64_t number);

/* Add the arguments that have a name in @format. Stops at the first conversion other than %s,
 * %d, %u, %x or %%. */
void log_fields_add_formatted(struct log_fields *fields, const char *format, va_list args);

/* Returns @format without its "{name}" marks, for printf(): a copy in @plain, or @format itself.
 * A format that is too long for @plain keeps its marks. */
const char *log_fields_plain_format(const char *format, char plain[LOG_FORMAT_BYTES]);

#endif
