/* The tasks workload: measures task throughput, and the latency from creation to delivery.
 *
 * Each worker registers as an instance, then takes and completes one task at a time. The same
 * number of producers create tasks one by one. In a closed loop, they do so whenever fewer tasks
 * are waiting than there are workers; with --rate, each task is created at its scheduled time. */
#ifndef HOLDFAST_TOOLS_BENCH_TASKS_H
#define HOLDFAST_TOOLS_BENCH_TASKS_H

#include "tools/bench/bench_options.h"
#include "tools/bench/histogram.h"

/* Results of the measurement period, excluding the warm-up. */
struct bench_tasks_result {
    uint64_t completed;
    /* Time from sending a task (with --rate, from its due time) until a worker receives it. */
    struct histogram taken_ns;
    struct histogram made_ns; /* Latency of the request that creates a task. */
    uint64_t errors;          /* Requests that were rejected or got no response. */
};

/* Run the workload. Returns STATUS_INVALID if an endpoint cannot be resolved, and STATUS_TIMEOUT
 * if no worker could register. */
MUST_USE enum status bench_tasks_run(const struct bench_options *options,
                                     struct bench_tasks_result *result, struct error *error);

#endif
