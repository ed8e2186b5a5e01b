/* Parses and formats durations, sizes and counts, for the daemon's settings and the tools' command
 * lines. Letter case and blanks around numbers and units are ignored. Pure functions.
 *
 * Numbers may have a fraction ("1.5"), and durations may have several parts ("1h30m"). */
#ifndef HOLDFAST_BASE_QUANTITY_H
#define HOLDFAST_BASE_QUANTITY_H

#include <stdint.h>

#include "base/core/error.h"

#define QUANTITY_MS     1ull
#define QUANTITY_SECOND 1000ull
#define QUANTITY_DAY    86400000ull

/* Examples of valid values, for error messages of the form "X is not a time like ...". */
#define QUANTITY_TIMES "a time like 500ms, 30s, 5m, 2h or 7d"
#define QUANTITY_SIZES "a size like 512K, 64M or 10G"

/* Parse 500ms, 30s, 5m, 2h, 7d, 2w or "5 min", rounded to the nearest millisecond. A bare number
 * is in units of @alone_ms. All three parsers return STATUS_INVALID for malformed text, and
 * STATUS_TOO_LARGE on overflow. */
MUST_USE enum status quantity_parse_duration(const char *text, uint64_t alone_ms, uint64_t *ms);

/* Parse a size. K, M, G, T and P are powers of 1024, so 64M, 64MiB and 64MB are equal. A bare
 * number is in bytes. */
MUST_USE enum status quantity_parse_size(const char *text, uint64_t *bytes);

/* Parse a whole number, such as 1000000 or 1e6. */
MUST_USE enum status quantity_parse_count(const char *text, uint64_t *count);

/* Format a value in the largest unit that divides it exactly: "30s", "256M". The largest units
 * are days and P (2^50 bytes). Returns @text. */
#define QUANTITY_TEXT_BYTES 32
char *quantity_format_duration(uint64_t ms, char text[QUANTITY_TEXT_BYTES]);
char *quantity_format_size(uint64_t bytes, char text[QUANTITY_TEXT_BYTES]);

#endif
