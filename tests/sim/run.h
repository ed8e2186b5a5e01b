/* One random run of a seed: 60 simulated seconds, of which the last 16 are without faults, but for
 * a node that may stay dead; then a leader must come, work go on, and all agree. Two seeds in
 * five run at a distance (distance.h), and one in ten each is followed by a scenario (scenarios.h),
 * by a case of repair_cases.h, and by one of time_cases.h. */
#ifndef HOLDFAST_TESTS_SIM_RUN_H
#define HOLDFAST_TESTS_SIM_RUN_H

#include <stdio.h>

#include "tests/sim/cluster.h"
#include "tests/sim/faults.h"

enum run_kind {
    RUN_RANDOM,
    RUN_PAIR,        /* Only pairs.h. */
    RUN_REPAIR_CASE, /* Only repair_cases.h. */
    RUN_TIME_CASE,   /* Only time_cases.h. */
    RUN_FALSE_ALARM, /* Short, without a real state, and with many transfers. */
};

struct run {
    uint64_t seed;
    enum run_kind kind;
    uint64_t until_ms; /* End here, without the checks of the end; 0: go through. */
    bool without[FAULTS_MAX];
    FILE *trace; /* NULL: none. */
    bool with_notes;
    /* Filled in. */
    struct cluster_counts counts;
    uint64_t digest;
    unsigned n_faults;
    uint64_t failed_ms; /* 0: it did not. */
    char failure[600];
};

/* False if a fact did not hold. */
bool run_seed(struct run *run);

/* Fill in @run from a cluster that has run, and close both. */
void run_finish(struct run *run, struct sim *sim, struct cluster *cluster);

void run_add_counts(struct cluster_counts *sum, const struct cluster_counts *counts);
void run_print_counts(const struct cluster_counts *counts);

#endif
