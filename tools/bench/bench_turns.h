/* The chat workload: measures the throughput and latency of chat turns.
 *
 * Each client repeats the four requests of a turn (bench_chat.h): it stores a question, polls for a
 * task (possibly another client's), reads that task's session, and stores an answer. */
#ifndef HOLDFAST_TOOLS_BENCH_TURNS_H
#define HOLDFAST_TOOLS_BENCH_TURNS_H

#include "tools/bench/bench_options.h"
#include "tools/bench/histogram.h"

#define BENCH_TURNS_STALL_S 30
/* Maximum number of clients that a stall report lists per endpoint and request type. */
#define BENCH_TURNS_LISTED 3

struct bench_turns_result {
    uint64_t filled; /* Sessions stored by --fill. */
    uint64_t fill_ms;
    uint64_t turns;              /* All turns, including the warm-up. */
    uint64_t completed;          /* Turns that ended in the measurement period. */
    struct histogram latency_ns; /* Latency of the turns that began in the measurement period. */
    uint64_t repeated;           /* Number of retries. */
    /* After a stall, a report of what the clients were waiting for. The caller closes it. */
    struct buffer stall;
};

/* Fill the namespace if requested, run the turns, then check that all their events exist and all
 * their tasks have finished. Returns STATUS_INVALID if an endpoint cannot be resolved, a request is
 * rejected or the check fails, and STATUS_TIMEOUT if nothing but polls succeeds for @stall_s. */
MUST_USE enum status bench_turns_run(const struct bench_options *options, unsigned stall_s,
                                     struct bench_turns_result *result, struct error *error);

#endif
