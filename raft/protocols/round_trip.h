/* Measures the round-trip time to one member. It is the minimum of the recent samples, which
 * filters out the queueing delays of single probes.
 *
 * A probe is due every second. While samples are missing, or the latest is well above the minimum,
 * one is due every 100 ms, so that a longer route is noticed in about two seconds instead of ten.
 * Zero-initialize the struct before use. For the consensus thread only. */
#ifndef HOLDFAST_RAFT_ROUND_TRIP_H
#define HOLDFAST_RAFT_ROUND_TRIP_H

#include <stdbool.h>
#include <stdint.h>

#define ROUND_TRIP_SAMPLES        10u
#define ROUND_TRIP_PERIOD_MS      1000u
#define ROUND_TRIP_FAST_PERIOD_MS 100u
#define ROUND_TRIP_MAX_MS         10000u /* Replies that take longer are ignored. */
#define ROUND_TRIP_NEAR_MS        5u     /* A member with a round trip up to this counts as near. */
#define ROUND_TRIP_MAX_TIMEOUT_MS 2000u

struct round_trip {
    /* Callers may read these fields. */
    unsigned n_samples; /* 0 while the round-trip time is unknown. */
    unsigned ms;
    /* Private. */
    uint16_t samples_ms[ROUND_TRIP_SAMPLES]; /* Newest first. */
    uint64_t probed_ms;
};

bool round_trip_is_due(const struct round_trip *round_trip, uint64_t now_ms);

/* Return the round number for a FRAME_READ_PROBE that is sent now. It cannot collide with the
 * round numbers of reads, which count up from the random @first_read_round. */
uint64_t round_trip_probe(struct round_trip *round_trip, uint64_t first_read_round,
                          uint64_t now_ms);

/* Record the member's reply to @round. Does nothing unless @round is a probe of this process. */
void round_trip_answer(struct round_trip *round_trip, uint64_t first_read_round, uint64_t round,
                       uint64_t now_ms);

/* Return the timeout for elections and reads: five round trips, capped at
 * ROUND_TRIP_MAX_TIMEOUT_MS, but at least @min_ms. */
unsigned round_trip_timeout_ms(unsigned round_trip_ms, unsigned min_ms);

/* Return the interval between pipelined batches of writes: an eighth of @round_trip_ms, but at
 * least 3 ms. Returns 0 if the members are near, which disables pipelining. */
unsigned round_trip_interval_ms(unsigned round_trip_ms);

#endif
