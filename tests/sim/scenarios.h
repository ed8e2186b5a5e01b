/* Scripted runs of a cluster across regions, with the limits of a real node. Each measures a few
 * figures on the virtual clock, and fails the simulation if one misses its target. */
#ifndef HOLDFAST_TESTS_SIM_SCENARIOS_H
#define HOLDFAST_TESTS_SIM_SCENARIOS_H

#include "tests/sim/sim.h"

#define SCENARIOS 17u

struct scenario_run {
    unsigned number; /* Below SCENARIOS. */
    bool shares_connection;
    FILE *figures; /* Gets a line for each; may be NULL. */
};

const char *scenario_name(unsigned number);

/* @sim must be new. Afterwards it can only be asked for its failure and digest, and closed. */
void scenario_run(struct sim *sim, const struct scenario_run *run);

#endif
