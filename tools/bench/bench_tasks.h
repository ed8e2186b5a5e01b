/* Workers and producers: how many tasks a cluster gives out, and how soon after they were made.
 *
 * Each worker registers as an instance, gets one task at a time and completes it; as many
 * producers create tasks one by one. In the closed loop they go on while fewer tasks wait than
 * there are workers; with --rate, each task is made when it is due. */
#ifndef HOLDFAST_TOOLS_BENCH_TASKS_H
#define HOLDFAST_TOOLS_BENCH_TASKS_H

#include "tools/bench/bench_options.h"
#include "tools/bench/histogram.h"

/* Of the measured time. */
struct bench_tasks_result {
    uint64_t completed;
    struct histogram taken_ns; /* From before a task was sent to its arrival at a worker. */
    struct histogram made_ns;  /* Of the request that created it. */
    uint64_t errors;           /* Requests that were refused or not answered. */
};

/* Run it. STATUS_INVALID: an address is not known. STATUS_TIMEOUT: no worker could register. */
MUST_USE enum status bench_tasks_run(const struct bench_options *options,
                                     struct bench_tasks_result *result, struct error *error);

#endif
