/* Durations, sizes and counts as people write them: one grammar for the daemon's settings and the
 * command lines of the tools. Letter case and blanks do not matter. Pure.
 *
 * A number is "30" or "1.5". Of a duration, several parts may follow each other: "1h30m". */
#ifndef HOLDFAST_BASE_QUANTITY_H
#define HOLDFAST_BASE_QUANTITY_H

#include <stdint.h>

#include "base/core/error.h"

#define QUANTITY_MS     1ull
#define QUANTITY_SECOND 1000ull
#define QUANTITY_DAY    86400000ull

/* For messages: "... is not a time like ...". */
#define QUANTITY_TIMES "a time like 500ms, 30s, 5m, 2h or 7d"
#define QUANTITY_SIZES "a size like 512K, 64M or 10G"

/* 500ms, 30s, 5m, 2h, 7d, 2w, or as words ("5 min"), in milliseconds, to the nearest. A number
 * alone counts @alone_ms each. STATUS_INVALID, and as the next ones STATUS_TOO_LARGE if it does not
 * fit. */
MUST_USE enum status quantity_parse_duration(const char *text, uint64_t alone_ms, uint64_t *ms);

/* 64M, 64MiB and 64MB are the same: K, M, G, T and P are powers of 1024. A number alone is bytes.
 */
MUST_USE enum status quantity_parse_size(const char *text, uint64_t *bytes);

/* A whole number, however it is written: 1000000, 1e6. */
MUST_USE enum status quantity_parse_count(const char *text, uint64_t *count);

/* The shortest of these forms that is exact, as in "30s" and "256M"; both give @text. */
#define QUANTITY_TEXT_BYTES 32
char *quantity_format_duration(uint64_t ms, char text[QUANTITY_TEXT_BYTES]);
char *quantity_format_size(uint64_t bytes, char text[QUANTITY_TEXT_BYTES]);

#endif
