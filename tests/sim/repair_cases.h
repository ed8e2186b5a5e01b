/* Scripted runs, one for each rule of doubt, repair, forks and succession that random faults rarely
 * reach. */
#ifndef HOLDFAST_TESTS_SIM_REPAIR_CASES_H
#define HOLDFAST_TESTS_SIM_REPAIR_CASES_H

#include "tests/sim/run.h"

#define REPAIR_CASES 26U

struct cluster_options repair_cases_options(unsigned n_nodes, bool has_checkpoints);

/* As run_seed(), for the case @number modulo REPAIR_CASES. */
bool repair_cases_run(struct run *run, uint64_t number);

#endif
