/* Measures replication lag as a time, by recording when this node learned that each log entry was
 * committed. Also decides whether a standby is too far behind to serve clients.
 *
 * Only this node's monotonic clock is used. Pure functions; zero the structs before use. */
#ifndef HOLDFAST_RAFT_LAG_H
#define HOLDFAST_RAFT_LAG_H

#include <stdbool.h>
#include <stdint.h>

#define LAG_CURRENT_MS 1000u  /* A member with less lag counts as caught up. */
#define LAG_UNREADY_MS 5000u  /* At this lag, a standby is unready until it has caught up. */
#define LAG_WARNING_MS 10000u /* At this lag, a member causes a warning. */

#define LAG_MARKS 4096u

struct lag_history {
    uint64_t index; /* The highest index that is known to be committed. */
    /* Private. */
    unsigned n_marks;
    struct lag_mark {
        uint64_t after_index; /* Covers the entries after this index, up to the next mark. */
        uint64_t first_ms;    /* When the first of these entries was known to be committed. */
        uint64_t last_ms;     /* When the last of these entries was known to be committed. */
    } marks[LAG_MARKS];
};

/* Record that all entries through @index are committed. */
void lag_record(struct lag_history *history, uint64_t index, uint64_t now_ms);

/* How long the entry after @index has been known to be committed, overestimated by at most 2%.
 * Returns 0 if it is not known to be committed. */
uint64_t lag_after_ms(const struct lag_history *history, uint64_t index, uint64_t now_ms);

struct lag_readiness {
    bool is_lagging;
    /* Private. */
    uint64_t unknown_until_ms;
};

/* Update @readiness->is_lagging. Call it regularly on a standby, with the standby's lag and the
 * time since it last heard from a leader. */
void lag_judge(struct lag_readiness *readiness, uint64_t lag_ms, uint64_t silent_ms,
               uint64_t now_ms);

#endif
