#include "storage/archive/archiver/full_due.h"

/* A replay time below this never triggers a full backup. */
#define LEAST_REPLAY_MS 10000u

/* An early full backup waits until the last one is this many times as old as making one takes. This
 * limits them to a fifth of the time, because they compete with writes for CPU and disk. */
#define REST_FACTOR 4u

bool full_is_due(const struct archiver_schedule *schedule, const struct full_costs *costs)
{
    /* Make an early full backup only if the replay takes over a third of the import time. A third
     * is enough to pay off, because importing data is faster than replaying it. */
    uint64_t least_ms =
        costs->import_ms / 3 > LEAST_REPLAY_MS ? costs->import_ms / 3 : LEAST_REPLAY_MS;

    return costs->age_ms >= schedule->full_ms ||
           (costs->import_ms + costs->replay_ms > schedule->restore_ms &&
            costs->replay_ms > least_ms && costs->age_ms >= REST_FACTOR * costs->making_ms);
}
