/* The times of a cron expression in a time zone.
 *
 * Clock changes count as they do for cron. A time that the clocks skip comes right after the jump,
 * and one that they repeat comes once; but if the hours begin with "*", each hour that passes
 * counts. Any thread. */
#ifndef HOLDFAST_BASE_CRON_H
#define HOLDFAST_BASE_CRON_H

#include <stdbool.h>
#include <stdint.h>

#include "base/os/zone.h"
#include "base/text/cron_expression.h"

/* May a new schedule have this time zone, like Europe/Berlin? If so, @names gets its names.
 * STATUS_INVALID: @error says why not. The functions below also work with the zones that only
 * stored schedules can have. */
MUST_USE enum status cron_check_zone(struct slice name, struct zone_names *names,
                                     struct error *error);

/* The first time after @after_ms. STATUS_END: there is none for years; STATUS_NOT_FOUND: the time
 * zone is unknown here. */
MUST_USE enum status cron_next(const struct cron *cron, struct slice zone_name, uint64_t after_ms,
                               uint64_t *next_ms);

/* What is to be done at @now_ms about something that was to happen at @due_ms: the last time that
 * has come (*run_ms), and the next one. Statuses as above. */
MUST_USE enum status cron_catch_up(const struct cron *cron, struct slice zone_name, uint64_t due_ms,
                                   uint64_t now_ms, uint64_t *run_ms, uint64_t *next_ms);

#endif
