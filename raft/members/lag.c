#include "raft/members/lag.h"

#include "base/core/check.h"

/* thin_out() merges adjacent marks whose time span is at most 1/RESOLUTION of their age. The number
 * of marks then grows logarithmically with uptime, and stays below LAG_MARKS for 1000 years. */
#define RESOLUTION 64u

static void thin_out(struct lag_history *history, uint64_t now_ms)
{
    unsigned n_kept = 1;

    for (unsigned i = 1; i < history->n_marks; i++) {
        struct lag_mark *kept = &history->marks[n_kept - 1];
        uint64_t last_ms = history->marks[i].last_ms;

        if (last_ms - kept->first_ms <= (now_ms - last_ms) / RESOLUTION) {
            kept->last_ms = last_ms;
        } else {
            history->marks[n_kept++] = history->marks[i];
        }
    }
    history->n_marks = n_kept;
}

void lag_record(struct lag_history *history, uint64_t index, uint64_t now_ms)
{
    if (index <= history->index) {
        return;
    }
    if (history->n_marks == LAG_MARKS) {
        thin_out(history, now_ms);
    }
    CHECK(history->n_marks < LAG_MARKS);
    history->marks[history->n_marks++] = (struct lag_mark){history->index, now_ms, now_ms};
    history->index = index;
}

uint64_t lag_after_ms(const struct lag_history *history, uint64_t index, uint64_t now_ms)
{
    unsigned low = 0;
    unsigned high = history->n_marks;

    if (index >= history->index) {
        return 0;
    }
    while (high - low > 1) {
        unsigned middle = low + (high - low) / 2;

        if (history->marks[middle].after_index <= index) {
            low = middle;
        } else {
            high = middle;
        }
    }
    return now_ms - history->marks[low].first_ms;
}

void lag_judge(struct lag_readiness *readiness, uint64_t lag_ms, uint64_t silent_ms,
               uint64_t now_ms)
{
    if (silent_ms >= LAG_UNREADY_MS) {
        /* Stay unready for a while after the leader is heard again, because lag is measured from
         * when this node learns of an entry, so missed entries show no lag at first. Allow one
         * LAG_CURRENT_MS to learn of them, and another for their lag to reach that threshold. */
        readiness->unknown_until_ms = now_ms + 2 * (uint64_t)LAG_CURRENT_MS;
    }
    if (lag_ms >= LAG_UNREADY_MS || now_ms < readiness->unknown_until_ms) {
        readiness->is_lagging = true;
    } else if (lag_ms < LAG_CURRENT_MS) {
        readiness->is_lagging = false;
    }
}
