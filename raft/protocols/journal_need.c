#include "raft/protocols/journal_need.h"

void journal_need_hear(struct journal_need *need, bool needs_state, uint64_t now_ms)
{
    if (needs_state || now_ms - need->heard_ms >= JOURNAL_NEED_GAP_MS) {
        need->since_ms = now_ms;
    }
    need->exists = needs_state ||
                   (journal_need_exists(need, now_ms) && now_ms - need->since_ms < JOURNAL_NEED_MS);
    need->heard_ms = now_ms;
}

bool journal_need_exists(const struct journal_need *need, uint64_t now_ms)
{
    return need->exists && now_ms - need->heard_ms < JOURNAL_NEED_SILENCE_MS;
}
