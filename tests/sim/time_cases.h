/* Scripted runs in which machines sleep, stop, or have wrong clocks. */
#ifndef HOLDFAST_TESTS_SIM_TIME_CASES_H
#define HOLDFAST_TESTS_SIM_TIME_CASES_H

#include "tests/sim/run.h"

#define TIME_CASES 12U

/* As run_seed(), for the case @number modulo TIME_CASES. */
bool time_cases_run(struct run *run, uint64_t number);

#endif
