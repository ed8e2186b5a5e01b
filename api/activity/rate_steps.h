/* Counts of requests and ended tasks in steps of 10 s: one node's last hour, its form in reports,
 * and the sum over several nodes.
 *
 *   step   varints: number, the counts, term; u8 is_leader; the leader's name with a varint length
 *
 * Steps are numbered by the cluster's time, so they begin at the same moment on all nodes. A report
 * is a sequence of steps, oldest first; the last one is still running. One thread at a time. */
#ifndef HOLDFAST_API_RATE_STEPS_H
#define HOLDFAST_API_RATE_STEPS_H

#include "base/core/buffer.h"
#include "base/core/limits.h"

#define RATE_STEP_MS 10000U
#define RATE_STEPS   360U
#define RATE_BOUNDS  12U

/* Upper bounds of the buckets of response time. One more bucket holds the rest. */
extern const unsigned rate_bounds_ms[RATE_BOUNDS];

/* Sent: never change the order. */
enum rate_count {
    RATE_READS,
    RATE_WRITES,
    RATE_ERRORS,
    RATE_FIRST_BUCKET,
    /* Each node counts its own requests, above, and the tasks of the whole cluster. */
    RATE_REQUEST_COUNTS = RATE_FIRST_BUCKET + RATE_BOUNDS + 1,
    RATE_TASKS_SUCCEEDED = RATE_REQUEST_COUNTS,
    RATE_TASKS_FAILED,
    RATE_COUNTS
};

struct rate_step {
    uint64_t number; /* Its beginning, divided by RATE_STEP_MS. */
    uint64_t counts[RATE_COUNTS];
    /* As the node saw it at the end of the step: */
    uint64_t term;
    bool is_leader;
    char leader[LIMIT_NAME_BYTES + 1]; /* "": none. */
};

/* The last RATE_STEPS whole steps, and the running one. Zero it first. */
struct rate_history {
    /* Private. */
    unsigned n_steps;
    unsigned newest;
    struct rate_step steps[RATE_STEPS + 1];
};

/* Consecutive whole steps of the cluster. */
struct rate_sum {
    unsigned first; /* Steps before this one are older than all reports. */
    unsigned n_steps;
    struct rate_step steps[RATE_STEPS];
};

/* The count that an answer after @nanoseconds belongs to. */
unsigned rate_bucket(uint64_t nanoseconds);

/* The running step at @time_ms, for the caller to add to. If the time went back, later steps are
 * dropped. */
struct rate_step *rate_history_step(struct rate_history *history, uint64_t time_ms);

/* Append the running step, and at most @limit before it. */
void rate_history_report(const struct rate_history *history, unsigned limit, struct buffer *report);

void rate_step_encode(const struct rate_step *step, struct buffer *buffer);
/* Read the first step of *@bytes, and move past it. False: there is no valid one. */
bool rate_step_next(struct slice *bytes, struct rate_step *step);

/* Prepare for the @limit (up to RATE_STEPS) steps before the last one of the report @own. */
void rate_sum_init(struct rate_sum *sum, struct slice own, unsigned limit);

/* Add the report of one node. False, and nothing is added: it is empty or not valid. */
bool rate_sum_add(struct rate_sum *sum, struct slice report);

#endif
