/* Tracks whether a member may need this node's journal, based on its status reports. No I/O. */
#ifndef HOLDFAST_RAFT_JOURNAL_NEED_H
#define HOLDFAST_RAFT_JOURNAL_NEED_H

#include <stdbool.h>
#include <stdint.h>

#include "base/core/limits.h"

/* The need ends after the member has reported for this long that it needs no state transfer.
 * This exceeds the time for which the Raft log is retained, so a member that still falls behind the
 * log can use the journal again. */
#define JOURNAL_NEED_MS (LIMIT_HOLD_MS + 10000u)
/* After a silence this long, the member may have restarted and not know yet whether it needs a
 * state transfer. The JOURNAL_NEED_MS period then restarts. */
#define JOURNAL_NEED_GAP_MS 5000u
/* The need also ends after this much silence, when the member's resumable snapshot expires too. */
#define JOURNAL_NEED_SILENCE_MS LIMIT_SPOOL_KEEP_MS

/* Zero-initialized, this means that the member does not need the journal. */
struct journal_need {
    /* Private. */
    bool exists;
    uint64_t since_ms; /* When the JOURNAL_NEED_MS period began. */
    uint64_t heard_ms;
};

/* Call for each status report from the member. */
void journal_need_hear(struct journal_need *need, bool needs_state, uint64_t now_ms);

bool journal_need_exists(const struct journal_need *need, uint64_t now_ms);

#endif
