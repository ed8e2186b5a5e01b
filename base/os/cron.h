/* Computes when a cron expression fires in a time zone. Any thread may call these functions.
 *
 * Clock changes are handled as in cron: a skipped local time fires right after the change, and a
 * repeated one fires once. But if the hour field begins with "*", "?" or "/", a skipped time does
 * not fire, and a repeated one fires twice. */
#ifndef HOLDFAST_BASE_CRON_H
#define HOLDFAST_BASE_CRON_H

#include <stdbool.h>
#include <stdint.h>

#include "base/os/zone.h"
#include "base/text/cron/cron_expression.h"

/* Check that a new schedule may use the time zone @name, such as Europe/Berlin, and fill in
 * @names. Returns STATUS_INVALID if not. The functions below also accept some zones that are
 * rejected here, because stored schedules may use them. */
MUST_USE enum status cron_check_zone(struct slice name, struct zone_names *names,
                                     struct error *error);

/* Find the first matching time after @after_ms. Returns STATUS_END if there is none within the
 * search horizon, and STATUS_NOT_FOUND if this node does not know the time zone. */
MUST_USE enum status cron_next(const struct cron *cron, struct slice zone_name, uint64_t after_ms,
                               uint64_t *next_ms);

/* For a schedule that was due at @due_ms, set *@run_ms to the latest matching time up to
 * @now_ms, and *@next_ms to the following one. Returns the same statuses as cron_next(). */
MUST_USE enum status cron_catch_up(const struct cron *cron, struct slice zone_name, uint64_t due_ms,
                                   uint64_t now_ms, uint64_t *run_ms, uint64_t *next_ms);

#endif
