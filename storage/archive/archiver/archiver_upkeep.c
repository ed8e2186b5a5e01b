/* When a test restore is due, and to which point. */
#include <stdlib.h>

#include "base/os/clock.h"
#include "storage/archive/archiver/archiver_private.h"

#define VERIFY_RANGE_MS (24ull * 3600 * 1000)

/* A point of the last day, so that every kind of way there is tried at some time. */
uint64_t archiver_draw_point_ms(struct archiver *archiver)
{
    const struct catalog *catalog = &archiver->catalog;
    uint64_t end_ms = archiver->status.time_ms;
    uint64_t begin_ms = end_ms > VERIFY_RANGE_MS ? end_ms - VERIFY_RANGE_MS : 0;

    for (size_t i = catalog->n_fulls; i > 0; i--) {
        if (catalog->fulls[i - 1].is_whole && catalog->fulls[i - 1].time_ms <= begin_ms) {
            break;
        }
        if (i == 1) { /* None is so old. */
            begin_ms = catalog->fulls[0].time_ms;
        }
    }
    return begin_ms >= end_ms
               ? end_ms
               : begin_ms + (uint64_t)rand_r(&archiver->random) % (end_ms - begin_ms + 1);
}

bool archiver_verify_is_due(struct archiver *archiver)
{
    uint64_t interval_ms = archiver->options.schedule.verify_ms;
    uint64_t last_ms = archiver->status.verified_ms;
    uint64_t age_ms = archiver_age_ms(archiver, last_ms);

    if (clock_ms() < archiver->verify_due_ms) {
        return false;
    }
    if (last_ms != 0 && age_ms < interval_ms && archiver->jobs.test_failure[0] == '\0') {
        archiver->verify_due_ms = archiver_later(clock_ms(), interval_ms - age_ms);
        return false;
    }
    return true;
}
