/* Tracks whether a member may need this node's journal, based on its status reports. No I/O. */
#ifndef HOLDFAST_RAFT_JOURNAL_NEED_H
#define HOLDFAST_RAFT_JOURNAL_NEED_H

#include <stdbool.h>
#include <stdint.h>

#include "base/core/limits.h"

/* A member no longer needs the journal once it has reported for this long that it needs no state
 * transfer. This is longer than the Raft log is retained for it (LIMIT_HOLD_MS), so if the member
 * falls behind the log after all, the journal is still available. */
#define JOURNAL_NEED_MS (LIMIT_HOLD_MS + 10000u)
/* After a silence this long, the member may have restarted and not know yet whether it needs a
 * state transfer. The JOURNAL_NEED_MS period then restarts. */
#define JOURNAL_NEED_GAP_MS 5000u
/* A member that is silent for this long no longer needs the journal. By then, the snapshot whose
 * download it could have resumed has expired too. */
#define JOURNAL_NEED_SILENCE_MS LIMIT_SPOOL_KEEP_MS

/* One member's need for the journal. A zeroed struct means that there is none. */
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
