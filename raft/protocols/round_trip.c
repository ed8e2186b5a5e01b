#include "raft/protocols/round_trip.h"

#include <string.h>

#define TIMEOUT_ROUND_TRIPS 5u
#define BATCHES_PER_TRIP    8u
#define MIN_INTERVAL_MS     3u

bool round_trip_is_due(const struct round_trip *round_trip, uint64_t now_ms)
{
    const bool is_settled =
        round_trip->n_samples == ROUND_TRIP_SAMPLES &&
        round_trip->samples_ms[0] <= round_trip->ms + round_trip->ms / 4 + ROUND_TRIP_NEAR_MS;

    return now_ms - round_trip->probed_ms >=
           (is_settled ? ROUND_TRIP_PERIOD_MS : ROUND_TRIP_FAST_PERIOD_MS);
}

/* Return the round number of a probe sent at @now_ms. It encodes the send time, so probes need
 * no per-probe state. The sum may wrap. */
static uint64_t round_at(uint64_t first_read_round, uint64_t now_ms)
{
    return first_read_round + (UINT64_C(1) << 63) + now_ms;
}

uint64_t round_trip_probe(struct round_trip *round_trip, uint64_t first_read_round, uint64_t now_ms)
{
    round_trip->probed_ms = now_ms;
    return round_at(first_read_round, now_ms);
}

void round_trip_answer(struct round_trip *round_trip, uint64_t first_read_round, uint64_t round,
                       uint64_t now_ms)
{
    const uint64_t sample_ms = round_at(first_read_round, now_ms) - round;
    uint16_t *samples_ms = round_trip->samples_ms;

    if (sample_ms > ROUND_TRIP_MAX_MS) {
        return;
    }
    memmove(samples_ms + 1, samples_ms, (ROUND_TRIP_SAMPLES - 1) * sizeof *samples_ms);
    samples_ms[0] = (uint16_t)sample_ms;
    if (round_trip->n_samples < ROUND_TRIP_SAMPLES) {
        round_trip->n_samples++;
    }
    round_trip->ms = samples_ms[0];
    for (unsigned i = 1; i < round_trip->n_samples; i++) {
        round_trip->ms = samples_ms[i] < round_trip->ms ? samples_ms[i] : round_trip->ms;
    }
}

unsigned round_trip_timeout_ms(unsigned round_trip_ms, unsigned min_ms)
{
    unsigned ms = TIMEOUT_ROUND_TRIPS * round_trip_ms;

    ms = ms < ROUND_TRIP_MAX_TIMEOUT_MS ? ms : ROUND_TRIP_MAX_TIMEOUT_MS;
    return ms > min_ms ? ms : min_ms;
}

unsigned round_trip_interval_ms(unsigned round_trip_ms)
{
    const unsigned ms = round_trip_ms / BATCHES_PER_TRIP;

    if (round_trip_ms <= ROUND_TRIP_NEAR_MS) {
        return 0;
    }
    return ms > MIN_INTERVAL_MS ? ms : MIN_INTERVAL_MS;
}
