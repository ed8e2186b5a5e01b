/* The errors that wait to be sent. Repeats of a cause share one entry, so they take no room from
 * other causes.
 *
 * A cause gives at most BACKLOG_BURST reports in BACKLOG_PERIOD_MS. Further repeats are counted,
 * and become one report when the period is over. One thread at a time; a zeroed struct is empty. */
#ifndef HOLDFAST_DAEMON_SENTRY_BACKLOG_H
#define HOLDFAST_DAEMON_SENTRY_BACKLOG_H

#include "daemon/sentry/report.h"

#define BACKLOG_CAUSES    32u
#define BACKLOG_BURST     3u
#define BACKLOG_PERIOD_MS 60000u

struct backlog {
    /* Private. */
    struct backlog_entry {
        struct report report; /* Its count is 0 if nothing waits. */
        uint64_t period_end_ms;
        unsigned n_taken; /* In this period. */
    } entries[BACKLOG_CAUSES];
};

/* Copies @report. False: BACKLOG_CAUSES other causes are waiting. */
bool backlog_add(struct backlog *backlog, const struct report *report);

/* Take a report that is due. Otherwise return false, and set @due_ms to when one will be, or to
 * UINT64_MAX. */
bool backlog_take(struct backlog *backlog, uint64_t now_ms, struct report *report,
                  uint64_t *due_ms);

#endif
