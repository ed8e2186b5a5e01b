/* Counts of requests and finished tasks in 10 s intervals ("steps"): one node's last hour, its
 * encoding in reports, and the sum over several nodes.
 *
 *   step   varints: number, the counts, term; u8 is_leader; the leader's name with a varint length
 *
 * Steps are numbered by cluster time, so they begin at the same moment on all nodes. A report is a
 * sequence of steps, oldest first; the last one is still in progress. Not thread-safe. */
#ifndef HOLDFAST_API_RATE_STEPS_H
#define HOLDFAST_API_RATE_STEPS_H

#include "base/core/buffer.h"
#include "base/core/limits.h"

#define RATE_STEP_MS 10000U
#define RATE_STEPS   360U
#define RATE_BOUNDS  12U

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

struct rate_step {
    uint64_t number; /* The step's start time divided by RATE_STEP_MS. */
    uint64_t counts[RATE_COUNTS];
    /* The Raft state on this node at the end of the step: */
    uint64_t term;
    bool is_leader;
    char leader[LIMIT_NAME_BYTES + 1]; /* The leader's name; "" if there was no leader. */
};

/* A ring of the last RATE_STEPS complete steps and the current one. Initialize with zeros. */
struct rate_history {
    /* Private. */
    unsigned n_steps;
    unsigned newest;
    struct rate_step steps[RATE_STEPS + 1];
};

/* The counts of all nodes combined, for a range of completed 10 s steps. */
struct rate_sum {
    unsigned first; /* Index of the first step to show: the earlier ones predate all reports. */
    unsigned n_steps;
    struct rate_step steps[RATE_STEPS];
};

/* Return the enum rate_count of the histogram bucket for a response time of @nanoseconds. */
unsigned rate_bucket(uint64_t nanoseconds);

/* Return the step that contains @time_ms, for the caller to update. If the time has moved
 * backward, later steps are dropped. */
struct rate_step *rate_history_step(struct rate_history *history, uint64_t time_ms);

/* Append the current step, preceded by at most @limit earlier ones, to @report. */
void rate_history_report(const struct rate_history *history, unsigned limit, struct buffer *report);

void rate_step_encode(const struct rate_step *step, struct buffer *buffer);
/* Decode the first step in *@bytes and advance past it. Returns false if there is no valid step. */
bool rate_step_next(struct slice *bytes, struct rate_step *step);

/* Initialize @sum for the last @limit completed steps; @limit is at most RATE_STEPS. @own is
 * this node's report, whose last step is taken as the one in progress. */
void rate_sum_init(struct rate_sum *sum, struct slice own, unsigned limit);

/* Add one node's report to @sum. Returns false and adds nothing if it is empty or invalid. */
bool rate_sum_add(struct rate_sum *sum, struct slice report);

#endif
