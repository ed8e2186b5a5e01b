/* Computes a chain's effective retention from its marks: objects in the repository that each record
 * a change of --archive-retention.
 *
 * A value that was set for a time T stays valid for another T after it is replaced, up to
 * RETENTION_DELAY_MS. The largest valid value wins. So a higher setting applies at once, a lower
 * one within a week, and a mistyped high one expires soon. Times are in cluster time. No I/O. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_RETENTION_DELAY_H
#define HOLDFAST_STORAGE_ARCHIVE_RETENTION_DELAY_H

#include "storage/archive/retention/retention.h"

#define RETENTION_DELAY_MS (7 * RETENTION_DAY_MS)

struct retention_delay {
    unsigned days;     /* The effective retention. */
    uint64_t until_ms; /* When that value expires; 0 if it is the current setting. */
};

/* Return true and fill in the @mark to write, unless the newest mark already records @days. */
bool retention_delay_next_mark(const struct catalog *catalog, unsigned days, uint64_t now_ms,
                               struct names_retention *mark);

/* Return the effective retention at @now_ms. If the setting @days has no mark yet, it counts as
 * changed at @now_ms. */
struct retention_delay retention_delay_at(const struct catalog *catalog, unsigned days,
                                          uint64_t now_ms);

#endif
