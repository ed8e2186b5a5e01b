/* Which retention applies to a chain, given the marks that record each change of the setting.
 *
 * A replaced value still applies for as long as it was set, and at most for RETENTION_DELAY_MS. The
 * largest value that applies counts. So a higher setting applies at once, a lower one after a week,
 * and a mistyped high one does not stay for long. Times are cluster time. Pure. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_RETENTION_DELAY_H
#define HOLDFAST_STORAGE_ARCHIVE_RETENTION_DELAY_H

#include "storage/archive/retention/retention.h"

#define RETENTION_DELAY_MS (7 * RETENTION_DAY_MS)

struct retention_delay {
    unsigned days;     /* That apply. */
    uint64_t until_ms; /* When they stop applying; 0: they are the setting. */
};

/* True if the setting @days is not in the newest mark; @mark then records it. */
bool retention_delay_next_mark(const struct catalog *catalog, unsigned days, uint64_t now_ms,
                               struct names_retention *mark);

/* A setting @days that has no mark yet counts as made at @now_ms. */
struct retention_delay retention_delay_at(const struct catalog *catalog, unsigned days,
                                          uint64_t now_ms);

#endif
