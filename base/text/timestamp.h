/* Moments as clients and people write them. Pure. */
#ifndef HOLDFAST_BASE_TIMESTAMP_H
#define HOLDFAST_BASE_TIMESTAMP_H

#include <stdbool.h>
#include <stdint.h>

/* For messages: "... is not a time like ...". */
#define TIMESTAMP_EXAMPLE "2030-01-31T09:00:00Z"

/* RFC 3339 with any offset, "2030-01-31T10:00:00.5+01:00", in milliseconds since 1970; what is
 * shorter than one is cut off. The offset may also be "+0100" or "+01", as date and PostgreSQL
 * print it, and the seconds may be left out. What JavaScript's Date prints is read too. False:
 * anything else, a time without an offset, a day that there is not, or before 1970. */
bool timestamp_parse(const char *text, uint64_t *ms);
/* The same, but times before 1970 are negative. */
bool timestamp_parse_signed(const char *text, int64_t *ms);

#define TIMESTAMP_BYTES 32 /* For any year, with the NUL. */

/* @ms since 1970 in UTC, like "2030-01-31T09:00:00.500Z". */
void timestamp_format(uint64_t ms, char text[TIMESTAMP_BYTES]);

#endif
