#include "storage/archive/archiver/full_due.h"

/* Deltas that are executed so soon need no full. */
#define LEAST_REPLAY_MS 10000u

/* At most one fifth of the time goes into fulls: they take processor time and disk from writes. */
#define REST_FACTOR 4u

bool full_is_due(const struct archiver_schedule *schedule, const struct full_costs *costs)
{
    /* Executing deltas takes longer than importing what they lead to. */
    uint64_t least_ms =
        costs->import_ms / 3 > LEAST_REPLAY_MS ? costs->import_ms / 3 : LEAST_REPLAY_MS;

    return costs->age_ms >= schedule->full_ms ||
           (costs->import_ms + costs->replay_ms > schedule->restore_ms &&
            costs->replay_ms > least_ms && costs->age_ms >= REST_FACTOR * costs->making_ms);
}
