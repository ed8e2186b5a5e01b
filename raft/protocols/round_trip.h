/* The round-trip time to one member: the minimum of the last samples, which leaves out the time
 * that single probes spend in queues.
 *
 * A probe is due every second. While samples are missing, or the latest is well above the minimum,
 * one is due every 100 ms, so that a longer route shows in about two seconds instead of ten.
 * Zero it before use. The consensus thread. */
#ifndef HOLDFAST_RAFT_ROUND_TRIP_H
#define HOLDFAST_RAFT_ROUND_TRIP_H

#include <stdbool.h>
#include <stdint.h>

#define ROUND_TRIP_SAMPLES        10u
#define ROUND_TRIP_PERIOD_MS      1000u
#define ROUND_TRIP_FAST_PERIOD_MS 100u
#define ROUND_TRIP_MAX_MS         10000u /* A later answer is ignored. */
#define ROUND_TRIP_NEAR_MS        5u     /* A member is far if its round trip is longer. */
#define ROUND_TRIP_MAX_TIMEOUT_MS 2000u

struct round_trip {
    /* For reading. */
    unsigned n_samples; /* 0: the time is unknown. */
    unsigned ms;
    /* Private. */
    uint16_t samples_ms[ROUND_TRIP_SAMPLES]; /* The latest first. */
    uint64_t probed_ms;
};

bool round_trip_is_due(const struct round_trip *round_trip, uint64_t now_ms);

/* Returns the round number for a FRAME_READ_PROBE that is sent now. No read has that number, if
 * reads count up from the random @first_read_round. */
uint64_t round_trip_probe(struct round_trip *round_trip, uint64_t first_read_round,
                          uint64_t now_ms);

/* The member has answered @round. Does nothing unless that was a probe of this process. */
void round_trip_answer(struct round_trip *round_trip, uint64_t first_read_round, uint64_t round,
                       uint64_t now_ms);

/* The timeout for elections and reads: five round trips up to the maximum, but at least @min_ms. */
unsigned round_trip_timeout_ms(unsigned round_trip_ms, unsigned min_ms);

/* The pause between two batches of writes that take @round_trip_ms: an eighth of it, and at least
 * 3 ms. 0: the members are near, and batches are not pipelined. */
unsigned round_trip_interval_ms(unsigned round_trip_ms);

#endif
