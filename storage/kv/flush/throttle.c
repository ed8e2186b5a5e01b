#include "storage/kv/flush/throttle.h"

/* Lower bound for the memtable's free fraction, so that dividing by it is safe. */
#define LEAST_ROOM 0.01
/* Cap on a single delay, to limit the latency that waiting clients see. */
#define LONGEST_REST_NS 100e6

#define LEAST_DELAY_MS 8000U
#define MOST_DELAY_MS  60000U
/* Flush delay per page. This averages 250 page writes per second, a light load for any disk. */
#define MS_PER_PAGE 4U

uint64_t throttle_flush_delay_ms(uint64_t pages)
{
    const uint64_t delay_ms = pages * MS_PER_PAGE;

    if (delay_ms < LEAST_DELAY_MS) {
        return LEAST_DELAY_MS;
    }
    return delay_ms < MOST_DELAY_MS ? delay_ms : MOST_DELAY_MS;
}

uint64_t throttle_checkpoint_delay_ms(uint64_t pages)
{
    return pages < LEAST_DELAY_MS ? pages : LEAST_DELAY_MS; /* 1 ms per page. */
}

uint64_t throttle_rest_ns(double added, double used, uint64_t took_ns, uint64_t flush_ns,
                          uint64_t expected_ns)
{
    /* Estimate the flush's remaining time from the previous flush, but assume at least half of
     * the time that it has already run. */
    double left_ns = (double)flush_ns / 2;
    double planned_ns = (double)expected_ns / THROTTLE_AIM;
    double room = used < 1 - LEAST_ROOM ? 1 - used : LEAST_ROOM;
    double rest_ns;

    if (used <= THROTTLE_FROM) {
        return 0;
    }
    if (planned_ns > (double)flush_ns + left_ns) {
        left_ns = planned_ns - (double)flush_ns;
    }
    rest_ns = left_ns * added / room - (double)took_ns;
    if (rest_ns <= 0) {
        return 0;
    }
    return (uint64_t)(rest_ns < LONGEST_REST_NS ? rest_ns : LONGEST_REST_NS);
}
