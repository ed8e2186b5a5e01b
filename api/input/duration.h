/* Parses durations in milliseconds, in both bodies and query strings. Clients compute these
 * values, so they may be fractional, or negative if a deadline has just passed. No side effects. */
#ifndef HOLDFAST_API_DURATION_H
#define HOLDFAST_API_DURATION_H

#include <jansson.h>

#include "base/core/limits.h"
#include "base/core/slice.h"

struct duration_range {
    uint64_t least_ms;
    uint64_t most_ms;
    bool may_be_past; /* If true, a negative number is accepted as 0. */
};

/* Valid ranges for a time-to-live (POSITIVE), and for a delay, pause or timeout (DELAY). */
#define DURATION_POSITIVE ((struct duration_range){1, LIMIT_TTL_MS, false})
#define DURATION_DELAY    ((struct duration_range){0, LIMIT_TTL_MS, true})
/* Valid range for wait_ms, the longest time that a long poll may wait. */
#define DURATION_WAIT ((struct duration_range){0, 30000, true})

/* Round @value to whole milliseconds. A positive value rounds up to 1 if @range excludes 0.
 * Returns false if @value is not a number or is outside @range. */
bool duration_of_json(const json_t *value, struct duration_range range, uint64_t *ms);
/* Like duration_of_json(), for a JSON number given as text. */
bool duration_of_text(struct slice text, struct duration_range range, uint64_t *ms);

#endif
