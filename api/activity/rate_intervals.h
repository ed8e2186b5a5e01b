/* Counts of requests and finished tasks in 10 s intervals: one node's last hour, its encoding in
 * reports, and the sum over several nodes. An interval is encoded as:
 *
 *   varints: number, the counts, term; u8 is_leader; the leader's name with a varint length
 *
 * Intervals are numbered by cluster time, so they begin at the same moment on all nodes. A report
 * is a sequence of intervals, oldest first; the last one is still in progress. Not thread-safe. */
#ifndef HOLDFAST_API_RATE_INTERVALS_H
#define HOLDFAST_API_RATE_INTERVALS_H

#include "base/core/buffer.h"
#include "base/core/limits.h"

#define RATE_INTERVAL_MS 10000U
#define RATE_INTERVALS   360U
#define RATE_BOUNDS      12U

/* Upper bounds of the response time buckets. An extra bucket counts slower responses. */
extern const unsigned rate_bounds_ms[RATE_BOUNDS];

/* Part of the wire protocol: never change the order. */
enum rate_count {
    RATE_READS,
    RATE_WRITES,
    RATE_ERRORS,
    RATE_FIRST_BUCKET,
    /* The counts above are per node. The task counts below cover the whole cluster. */
    RATE_REQUEST_COUNTS = RATE_FIRST_BUCKET + RATE_BOUNDS + 1,
    RATE_TASKS_SUCCEEDED = RATE_REQUEST_COUNTS,
    RATE_TASKS_FAILED,
    RATE_COUNTS
};

struct rate_interval {
    uint64_t number; /* The interval's start time divided by RATE_INTERVAL_MS. */
    uint64_t counts[RATE_COUNTS];
    /* The Raft state on this node at the end of the interval: */
    uint64_t term;
    bool is_leader;
    char leader[LIMIT_NAME_BYTES + 1]; /* The leader's name; "" if there was no leader. */
};

/* A ring of the last RATE_INTERVALS complete intervals and the current one. Initialize with zeros.
 */
struct rate_history {
    /* Private. */
    unsigned n_intervals;
    unsigned newest;
    struct rate_interval intervals[RATE_INTERVALS + 1];
};

/* The counts of all nodes combined, for a range of completed 10 s intervals. */
struct rate_sum {
    unsigned first; /* Index of the first interval to show: the earlier ones predate all reports. */
    unsigned n_intervals;
    struct rate_interval intervals[RATE_INTERVALS];
};

/* Return the enum rate_count of the histogram bucket for a response time of @nanoseconds. */
unsigned rate_bucket(uint64_t nanoseconds);

/* Return the interval that contains @time_ms, for the caller to update. If the time has moved
 * backward, later intervals are dropped. */
struct rate_interval *rate_history_interval(struct rate_history *history, uint64_t time_ms);

/* Append the current interval, preceded by at most @limit earlier ones, to @report. */
void rate_history_report(const struct rate_history *history, unsigned limit, struct buffer *report);

void rate_interval_encode(const struct rate_interval *interval, struct buffer *buffer);
/* Decode the first interval in *@bytes and advance past it. Returns false if there is no valid
 * interval. */
bool rate_interval_next(struct slice *bytes, struct rate_interval *interval);

/* Initialize @sum for the last @limit completed intervals; @limit is at most RATE_INTERVALS. @own
 * is this node's report, whose last interval is taken as the one in progress. */
void rate_sum_init(struct rate_sum *sum, struct slice own, unsigned limit);

/* Add one node's report to @sum. Returns false and adds nothing if it is empty or invalid. */
bool rate_sum_add(struct rate_sum *sum, struct slice report);

#endif
