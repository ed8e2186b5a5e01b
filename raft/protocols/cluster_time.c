#include "raft/protocols/cluster_time.h"

#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/mutation.h"

void clock_low_hear(struct clock_low *clock, uint64_t wall_ms, uint64_t now_ms)
{
    uint64_t period = now_ms / CLOCK_LOW_MS + 1;
    int64_t offset_ms = (int64_t)(wall_ms - now_ms);

    if (clock->period == 0 || period > clock->period + 1) {
        clock->since_ms = now_ms;
    }
    clock->heard_ms = now_ms;
    if (period != clock->period) {
        clock->offset_ms[1] =
            period == clock->period + 1 && clock->period != 0 ? clock->offset_ms[0] : offset_ms;
        clock->offset_ms[0] = offset_ms;
        clock->period = period;
    } else if (offset_ms < clock->offset_ms[0]) {
        clock->offset_ms[0] = offset_ms;
    }
}

uint64_t clock_low_wall(const struct clock_low *clock, uint64_t now_ms)
{
    int64_t low = clock->offset_ms[0];

    if (clock->period == 0) {
        return 0;
    }
    if (clock->offset_ms[1] < low) {
        low = clock->offset_ms[1];
    }
    return now_ms + (uint64_t)low;
}

size_t clock_low_comparable(const struct clock_low **clocks, size_t n)
{
    uint64_t latest_ms = 0;
    size_t n_kept = 0;

    for (size_t i = 0; i < n; i++) {
        latest_ms = clocks[i]->since_ms > latest_ms ? clocks[i]->since_ms : latest_ms;
    }
    for (size_t i = 0; i < n; i++) {
        if (clocks[i]->heard_ms >= latest_ms) {
            clocks[n_kept++] = clocks[i];
        }
    }
    return n_kept;
}

void cluster_time_init(struct cluster_time *time, uint64_t stamp_ms, uint64_t now_ms)
{
    *time = (struct cluster_time){.stamp_ms = stamp_ms, .at_ms = now_ms};
}

/* --- The majority clock --- */

/* Move it from @from_ms, minus the monotonic time, to between its bounds. */
static void place_majority(struct cluster_time *time, int64_t from_ms, uint64_t now_ms)
{
    time->majority_ms = from_ms < time->reached_ms    ? time->reached_ms
                        : from_ms > time->unpassed_ms ? time->unpassed_ms
                                                      : from_ms;
    time->is_unset = time->majority_ms + (int64_t)now_ms < CLUSTER_TIME_UNSET_MS;
}

static int compare_walls(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a;
    uint64_t right = *(const uint64_t *)b;

    return left < right ? -1 : left > right;
}

void cluster_time_hear_walls(struct cluster_time *time, uint64_t *walls_ms, size_t n,
                             size_t n_voters, uint64_t now_ms)
{
    const size_t majority = n_voters / 2 + 1;
    const int64_t own_ms = (int64_t)(cluster_time_now(time, now_ms) - now_ms);
    const bool has_begun = time->has_majority && !time->is_unset && time->is_running;

    CHECK(n >= majority && n <= n_voters);
    qsort(walls_ms, n, sizeof *walls_ms, compare_walls);
    time->reached_ms = (int64_t)(walls_ms[n - majority] - now_ms);
    time->unpassed_ms = (int64_t)(walls_ms[majority - 1] - now_ms);
    if (MUTATION(fastest_clock_followed)) {
        time->reached_ms = time->unpassed_ms = (int64_t)(walls_ms[n - 1] - now_ms);
    }
    if (MUTATION(earlier_of_two_followed)) {
        time->unpassed_ms = time->reached_ms;
    }
    place_majority(time, has_begun ? time->majority_ms : own_ms, now_ms);
    time->has_majority = true;
}

uint64_t cluster_time_majority(struct cluster_time *time, uint64_t now_ms)
{
    if (!time->has_majority) {
        return 0;
    }
    return time->is_unset ? cluster_time_now(time, now_ms) : now_ms + (uint64_t)time->majority_ms;
}

/* --- Cluster time --- */

void cluster_time_executed(struct cluster_time *time, uint64_t stamp_ms, bool is_current,
                           uint64_t now_ms)
{
    /* A stamp that is behind what was reached here was made before: it moves nothing. */
    if (stamp_ms > cluster_time_now(time, now_ms) || MUTATION(time_goes_back)) {
        time->stamp_ms = stamp_ms;
        time->carry = 0;
    }
    if (is_current && !time->is_running) {
        time->is_running = true;
        place_majority(time, (int64_t)(time->stamp_ms - now_ms), now_ms);
    }
}

uint64_t cluster_time_step(struct cluster_time *time, uint64_t consent_ms, uint64_t now_ms)
{
    const uint64_t majority_ms = cluster_time_majority(time, now_ms);
    const int64_t gap_ms = (int64_t)(majority_ms - cluster_time_now(time, now_ms));
    const bool is_start = !time->is_running;
    bool is_allowed =
        gap_ms <= CLUSTER_TIME_MOST_STEP_MS || majority_ms <= consent_ms || time->stamp_ms == 0;

    if (majority_ms == 0) {
        return 0;
    }
    if (MUTATION(step_unbounded) || (MUTATION(restart_ends_hold) && is_start)) {
        is_allowed = true;
    }
    time->is_running = true;
    if (!is_allowed || gap_ms <= (is_start ? 0 : CLUSTER_TIME_LEAST_STEP_MS)) {
        return 0;
    }
    time->stamp_ms = majority_ms;
    time->carry = 0;
    return (uint64_t)gap_ms;
}

bool cluster_time_is_running(const struct cluster_time *time)
{
    return time->is_running;
}

/* How far the clock goes while @passed_ms pass, to come closer to @target_ms. */
static uint64_t slewed(struct cluster_time *time, uint64_t passed_ms, uint64_t target_ms)
{
    uint64_t plain = time->stamp_ms + passed_ms;
    uint64_t most;
    uint64_t error;

    if (plain == target_ms) {
        return passed_ms;
    }
    time->carry += passed_ms;
    most = time->carry / CLUSTER_TIME_SLEW;
    time->carry %= CLUSTER_TIME_SLEW;
    error = plain < target_ms ? target_ms - plain : plain - target_ms;
    if (error < most) {
        most = error;
    }
    return plain < target_ms ? passed_ms + most : passed_ms - most;
}

/* Held time must not slew, or its gap would shrink into a step. */
static bool slews(int64_t gap_ms)
{
    return gap_ms >= -CLUSTER_TIME_MOST_STEP_MS &&
           (gap_ms <= CLUSTER_TIME_MOST_STEP_MS || MUTATION(held_time_slews));
}

uint64_t cluster_time_now(struct cluster_time *time, uint64_t now_ms)
{
    const uint64_t majority_ms = now_ms + (uint64_t)time->majority_ms;
    const uint64_t passed_ms = now_ms - time->at_ms;

    CHECK(now_ms >= time->at_ms);
    time->at_ms = now_ms;
    if (!time->is_running) {
        return time->stamp_ms;
    }
    if (time->has_majority && !time->is_unset &&
        slews((int64_t)(majority_ms - time->stamp_ms - passed_ms))) {
        time->stamp_ms += slewed(time, passed_ms, majority_ms);
    } else {
        time->stamp_ms += passed_ms;
    }
    return time->stamp_ms;
}

int64_t cluster_time_offset(struct cluster_time *time, uint64_t now_ms)
{
    if (!time->has_majority || !time->is_running) {
        return 0;
    }
    return (int64_t)(cluster_time_now(time, now_ms) - cluster_time_majority(time, now_ms));
}

uint64_t cluster_time_translate(uint64_t wall_ms, uint64_t majority_ms, int64_t lead_ms)
{
    if (lead_ms <= CLUSTER_TIME_LEAST_STEP_MS || wall_ms <= majority_ms) {
        return wall_ms;
    }
    if (slews(-lead_ms)) {
        lead_ms -= (int64_t)(wall_ms - majority_ms) / CLUSTER_TIME_SLEW;
    }
    return lead_ms > 0 ? wall_ms + (uint64_t)lead_ms : wall_ms;
}
