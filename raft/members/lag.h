/* Replication lag as a time: since when this node has known that each log entry is committed, and
 * whether a standby is too far behind to serve clients.
 *
 * Only this node's monotonic clock is used. Pure; zero the structs first. */
#ifndef HOLDFAST_RAFT_LAG_H
#define HOLDFAST_RAFT_LAG_H

#include <stdbool.h>
#include <stdint.h>

#define LAG_CURRENT_MS 1000u  /* A member with less lag is current. */
#define LAG_UNREADY_MS 5000u  /* A standby with this much is unready until it is current. */
#define LAG_WARNING_MS 10000u /* A member with this much causes a warning. */

#define LAG_MARKS 4096u

struct lag_history {
    uint64_t index; /* The highest that is known to be committed. */
    /* Private. */
    unsigned n_marks;
    struct lag_mark {
        uint64_t after_index; /* The entries between this and the next mark ... */
        uint64_t first_ms;    /* ... became known from this time ... */
        uint64_t last_ms;     /* ... to this one. */
    } marks[LAG_MARKS];
};

/* All entries through @index are committed. */
void lag_record(struct lag_history *history, uint64_t index, uint64_t now_ms);

/* How long the entry after @index has been known, overestimated by at most 2%; 0 if it is not. */
uint64_t lag_after_ms(const struct lag_history *history, uint64_t index, uint64_t now_ms);

struct lag_readiness {
    bool is_lagging;
    /* Private. */
    uint64_t unknown_until_ms;
};

/* Call regularly on a standby that is @lag_ms behind, and last heard a leader @silent_ms ago. */
void lag_judge(struct lag_readiness *readiness, uint64_t lag_ms, uint64_t silent_ms,
               uint64_t now_ms);

#endif
