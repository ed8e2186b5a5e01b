#include "storage/archive/retention/retention_delay.h"

/* Return the timestamp for a new mark: @now_ms, but at least 1 ms after the newest mark, in case
 * the clock of the node that wrote that mark was ahead. */
static uint64_t next_mark_ms(const struct catalog *catalog, uint64_t now_ms)
{
    const uint64_t newest_ms = catalog->retentions[catalog->n_retentions - 1].time_ms;

    return now_ms > newest_ms ? now_ms : newest_ms + 1;
}

bool retention_delay_next_mark(const struct catalog *catalog, unsigned days, uint64_t now_ms,
                               struct names_retention *mark)
{
    const size_t n = catalog->n_retentions;

    if (n > 0 && catalog->retentions[n - 1].days == days) {
        return false;
    }
    mark->time_ms = n == 0 ? 0 : next_mark_ms(catalog, now_ms);
    mark->days = days;
    return true;
}

struct retention_delay retention_delay_at(const struct catalog *catalog, unsigned days,
                                          uint64_t now_ms)
{
    struct retention_delay delay = {.days = days};

    for (size_t i = 0; i < catalog->n_retentions; i++) {
        const struct names_retention *mark = &catalog->retentions[i];
        const uint64_t replaced_ms =
            i + 1 < catalog->n_retentions ? mark[1].time_ms : next_mark_ms(catalog, now_ms);
        const uint64_t set_ms = replaced_ms - mark->time_ms;
        const uint64_t until_ms =
            replaced_ms + (set_ms < RETENTION_DELAY_MS ? set_ms : RETENTION_DELAY_MS);

        if (mark->days <= days || until_ms <= now_ms) {
            continue;
        }
        if (mark->days > delay.days || (mark->days == delay.days && until_ms > delay.until_ms)) {
            delay = (struct retention_delay){.days = mark->days, .until_ms = until_ms};
        }
    }
    return delay;
}
