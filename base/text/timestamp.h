/* Parsing and formatting of timestamps. Pure functions. */
#ifndef HOLDFAST_BASE_TIMESTAMP_H
#define HOLDFAST_BASE_TIMESTAMP_H

#include <stdbool.h>
#include <stdint.h>

/* A valid timestamp, to show as an example in error messages. */
#define TIMESTAMP_EXAMPLE "2030-01-31T09:00:00Z"

/* Parse RFC 3339 ("2030-01-31T10:00:00.5+01:00"), truncated to milliseconds since 1970. Seconds
 * are optional, and the offset may be "+0100" or "+01", as date(1) and PostgreSQL print it. The
 * formats of JavaScript's Date are accepted too. Returns false for other text, a missing offset, a
 * nonexistent date, or a time before 1970. */
bool timestamp_parse(const char *text, uint64_t *ms);
/* Like timestamp_parse(), but accepts times before 1970, which are negative. */
bool timestamp_parse_signed(const char *text, int64_t *ms);

#define TIMESTAMP_BYTES 32 /* Enough for any year, including the NUL. */

/* Format @ms since 1970 as UTC, like "2030-01-31T09:00:00.500Z". */
void timestamp_format(uint64_t ms, char text[TIMESTAMP_BYTES]);

#endif
