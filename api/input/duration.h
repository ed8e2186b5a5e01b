/* Durations in milliseconds as programs compute them: with a fraction, or negative because the time
 * has just passed. One rule for bodies and queries. Pure. */
#ifndef HOLDFAST_API_DURATION_H
#define HOLDFAST_API_DURATION_H

#include <jansson.h>

#include "base/core/limits.h"
#include "base/core/slice.h"

struct duration_range {
    uint64_t least_ms;
    uint64_t most_ms;
    bool may_be_past; /* A negative number counts as 0. */
};

/* Of a time-to-live or a limit, and of how long to wait. */
#define DURATION_POSITIVE ((struct duration_range){1, LIMIT_TTL_MS, false})
#define DURATION_DELAY    ((struct duration_range){0, LIMIT_TTL_MS, true})
/* Of wait_ms: how long an answer may wait. */
#define DURATION_WAIT ((struct duration_range){0, 30000, true})

/* Round the number @value to whole milliseconds; a positive one does not become 0 where 0 is not
 * allowed. False: it is no number, or not in @range. */
bool duration_of_json(const json_t *value, struct duration_range range, uint64_t *ms);
/* The same for the text of a JSON number. */
bool duration_of_text(struct slice text, struct duration_range range, uint64_t *ms);

#endif
