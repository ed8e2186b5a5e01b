/* Chat turns: how many a cluster completes, and how long each takes.
 *
 * Each client repeats the four requests of a turn (bench_chat.h): it asks a question, polls for a
 * task, which may be that of another client, reads the task's session, and answers. */
#ifndef HOLDFAST_TOOLS_BENCH_TURNS_H
#define HOLDFAST_TOOLS_BENCH_TURNS_H

#include "tools/bench/bench_options.h"
#include "tools/bench/histogram.h"

#define BENCH_TURNS_STALL_S 30
/* Clients in a stall's report, for each endpoint and kind of request. */
#define BENCH_TURNS_LISTED 3

struct bench_turns_result {
    uint64_t filled; /* Sessions. */
    uint64_t fill_ms;
    uint64_t turns;              /* All, including those of the warm-up. */
    uint64_t completed;          /* Turns that ended in the measured time. */
    struct histogram latency_ns; /* Of the turns that began in the measured time. */
    uint64_t repeated;           /* Requests that were sent again. */
    /* After a stall: lines that say what the clients were waiting for. The caller closes it. */
    struct buffer stall;
};

/* Fill if that was asked for, run the turns, and check that the namespace has their events and none
 * of their tasks is unfinished. STATUS_INVALID: an address is not known, a request was refused, or
 * the check failed. STATUS_TIMEOUT: only polls succeeded for @stall_s. */
MUST_USE enum status bench_turns_run(const struct bench_options *options, unsigned stall_s,
                                     struct bench_turns_result *result, struct error *error);

#endif
