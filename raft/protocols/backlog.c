#include "raft/protocols/backlog.h"

unsigned backlog_needed_ms(uint64_t waited_ms)
{
    unsigned excess_ms;

    if (waited_ms <= BACKLOG_HARMLESS_MS || waited_ms >= BACKLOG_HOPELESS_MS) {
        return 0;
    }
    excess_ms = (unsigned)waited_ms - BACKLOG_HARMLESS_MS;
    return excess_ms < BACKLOG_LONGEST_DELAY_MS ? excess_ms : BACKLOG_LONGEST_DELAY_MS;
}

void backlog_hear(struct backlog *backlog, uint64_t waited_ms, uint64_t now_ms)
{
    unsigned needed_ms = backlog_needed_ms(waited_ms);

    if (needed_ms >= backlog_delay_ms(backlog, now_ms)) {
        *backlog = (struct backlog){.delay_ms = needed_ms, .until_ms = now_ms + BACKLOG_VALID_MS};
    }
}

unsigned backlog_delay_ms(const struct backlog *backlog, uint64_t now_ms)
{
    return now_ms < backlog->until_ms ? backlog->delay_ms : 0;
}
