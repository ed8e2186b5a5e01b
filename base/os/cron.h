/* When something happens again and again: five fields as in crontab(5), or "@every 90s".
 *
 * Clock changes count as they do for cron. A time that the clocks skip comes right after the jump,
 * and one that they repeat comes once; but if the hours begin with "*", each hour that passes
 * counts. Any thread. */
#ifndef HOLDFAST_BASE_CRON_H
#define HOLDFAST_BASE_CRON_H

#include <stdbool.h>
#include <stdint.h>

#include "base/core/error.h"
#include "base/core/slice.h"

struct cron {
    uint64_t every_ms; /* 0: by the fields, each a set of bits. */
    uint64_t minutes;
    uint32_t hours;
    uint32_t days;
    uint32_t months;
    uint32_t weekdays;
    bool has_days; /* Not "*": then one of the two has to fit, if both are given. */
    bool has_weekdays;
    bool is_hourly; /* The hours begin with "*". */
};

/* STATUS_INVALID: @error says what is wrong. */
MUST_USE enum status cron_parse(struct slice text, struct cron *cron, struct error *error);

/* May a new schedule have this time zone, like Europe/Berlin? STATUS_INVALID: @error says why not.
 * The functions below also work with the zones that only stored schedules can have. */
MUST_USE enum status cron_check_zone(struct slice name, struct error *error);

/* The first time after @after_ms. STATUS_END: there is none for years; STATUS_NOT_FOUND: the time
 * zone is unknown here. */
MUST_USE enum status cron_next(const struct cron *cron, struct slice zone_name, uint64_t after_ms,
                               uint64_t *next_ms);

/* What is to be done at @now_ms about something that was to happen at @due_ms: the last time that
 * has come (*run_ms), and the next one. Statuses as above. */
MUST_USE enum status cron_catch_up(const struct cron *cron, struct slice zone_name, uint64_t due_ms,
                                   uint64_t now_ms, uint64_t *run_ms, uint64_t *next_ms);

#endif
