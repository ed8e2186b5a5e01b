/* Two faults in a row, once with --repair on and once with it off. Wherever "off" commits during a
 * calm period, "on" must too, within one election. */
#ifndef HOLDFAST_TESTS_SIM_PAIRS_H
#define HOLDFAST_TESTS_SIM_PAIRS_H

#include "tests/sim/run.h"

#define PAIR_KINDS 9U
#define PAIRS      (PAIR_KINDS * PAIR_KINDS) /* So many successive seeds cover all pairs. */

/* As run_seed(). */
bool pairs_run(struct run *run);

#endif
