/* Cluster time, with which the leader stamps entries, and the majority clock, which it follows.
 *
 * The majority clock lies between the latest time that a majority of the voters' clocks has reached
 * and the earliest that a majority has not passed. It moves only as far as that requires, so a
 * wrong minority does not move it. It may go back.
 *
 * Cluster time never goes back. The gap, which is the majority clock minus cluster time, decides:
 *
 *   above 7 days      it is held: it runs at normal speed until a person consents to the step
 *   10 s to 7 days    the leader steps to the majority clock
 *   -7 days to 10 s   it slews by a tenth; a start closes a positive gap at once
 *   below -7 days     it runs at normal speed
 *
 * Pure; one thread. @now_ms is monotonic time. */
#ifndef HOLDFAST_RAFT_CLUSTER_TIME_H
#define HOLDFAST_RAFT_CLUSTER_TIME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raft/model/status.h"

/* So long the lowest reading of a clock counts; twice that at most. */
#define CLOCK_LOW_MS 1000u

/* One voter's wall clock, as the lowest that it showed of late. Clocks are read at different
 * moments: one that jumps while another is set right must not make two wrong ones of one. */
struct clock_low {
    /* Private. The lowest of this period and of the one before, minus the monotonic time. */
    int64_t offset_ms[2];
    uint64_t period;   /* Counts from 1; 0: nothing was heard. */
    uint64_t since_ms; /* The first reading after the last long silence ... */
    uint64_t heard_ms; /* ... and the last one. */
};

void clock_low_hear(struct clock_low *clock, uint64_t wall_ms, uint64_t now_ms);

/* What it shows at @now_ms, by its lowest reading; 0 if none was heard. */
uint64_t clock_low_wall(const struct clock_low *clock, uint64_t now_ms);

/* How many of @n clocks, which it moves to the front, were read at some moment that all of them
 * were read around: since each of them is heard, they were heard again. What others showed may be
 * of a moment before any of these was heard: one clock is set right, another one jumps, and by
 * readings from both sides of that two would be wrong. */
size_t clock_low_comparable(const struct clock_low **clocks, size_t n);

struct cluster_time {
    /* Private. */
    uint64_t stamp_ms; /* Cluster time ... */
    uint64_t at_ms;    /* ... at this monotonic time. */
    uint64_t carry; /* Slewed time that was not a whole millisecond, in 1/CLUSTER_TIME_SLEW ms. */
    bool is_running; /* Otherwise stamp_ms is only a floor, and stands still. */
    /* The majority clock and its two bounds, each minus the monotonic time. */
    int64_t majority_ms;
    int64_t reached_ms;
    int64_t unpassed_ms;
    bool has_majority; /* The clocks of a majority were heard, ... */
    bool is_unset;     /* ... but cluster time stands in for them. */
};

/* @stamp_ms is the state's time, or 0 for a new state. */
void cluster_time_init(struct cluster_time *time, uint64_t stamp_ms, uint64_t now_ms);

/* An entry with this stamp is committed, or another node reports it. @is_current: the cluster has
 * been running since then. Entries that are replayed after a stop only raise the floor. */
void cluster_time_executed(struct cluster_time *time, uint64_t stamp_ms, bool is_current,
                           uint64_t now_ms);

/* The clocks of @n of all @n_voters as of @now_ms, which must be a majority. Reorders @walls_ms. */
void cluster_time_hear_walls(struct cluster_time *time, uint64_t *walls_ms, size_t n,
                             size_t n_voters, uint64_t now_ms);

/* For the leader, when it has just heard a majority: start cluster time, and take the step that is
 * due. @consent_ms: any step may lead up to this time. Returns the length of the step, or 0. A new
 * cluster does not start while the clocks are unset. */
uint64_t cluster_time_step(struct cluster_time *time, uint64_t consent_ms, uint64_t now_ms);

bool cluster_time_is_running(const struct cluster_time *time);

/* Never less than any result before. */
uint64_t cluster_time_now(struct cluster_time *time, uint64_t now_ms);

/* The majority clock. 0: no majority was heard yet. */
uint64_t cluster_time_majority(struct cluster_time *time, uint64_t now_ms);

/* How far cluster time is ahead of the majority clock, or behind it (negative); 0: not known. */
int64_t cluster_time_offset(struct cluster_time *time, uint64_t now_ms);

/* The cluster time at which the majority clock will show @wall_ms, if cluster time is @lead_ms
 * ahead of it now, and it shows @majority_ms. */
uint64_t cluster_time_translate(uint64_t wall_ms, uint64_t majority_ms, int64_t lead_ms);

#endif
