/* Whether another member may need the journal of this node, judged by its statuses. Pure. */
#ifndef HOLDFAST_RAFT_JOURNAL_NEED_H
#define HOLDFAST_RAFT_JOURNAL_NEED_H

#include <stdbool.h>
#include <stdint.h>

#include "base/core/limits.h"

/* The need ends when the member has been heard for so long without needing the state. That is
 * longer than logs are held: a member that loses the log then can use the journal again. */
#define JOURNAL_NEED_MS (LIMIT_HOLD_MS + 10000u)
/* A member that was silent for so long may have restarted. It does not know yet whether it needs
 * the state, so JOURNAL_NEED_MS begins again. */
#define JOURNAL_NEED_GAP_MS 5000u
/* The need also ends after this silence, as does the snapshot that the member could continue. */
#define JOURNAL_NEED_SILENCE_MS LIMIT_SPOOL_KEEP_MS

/* Zeroed: there is none. */
struct journal_need {
    /* Private. */
    bool exists;
    uint64_t since_ms; /* The start of JOURNAL_NEED_MS. */
    uint64_t heard_ms;
};

/* A status of the member has arrived. */
void journal_need_hear(struct journal_need *need, bool needs_state, uint64_t now_ms);

bool journal_need_exists(const struct journal_need *need, uint64_t now_ms);

#endif
