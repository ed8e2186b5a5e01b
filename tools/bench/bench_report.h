/* What a run measured, for people or for programs, on standard output. */
#ifndef HOLDFAST_TOOLS_BENCH_REPORT_H
#define HOLDFAST_TOOLS_BENCH_REPORT_H

#include "tools/bench/bench_load.h"
#include "tools/bench/bench_tasks.h"
#include "tools/bench/bench_turns.h"

void bench_report(const struct bench_options *options, const struct bench_result *result);
void bench_report_tasks(const struct bench_options *options,
                        const struct bench_tasks_result *result);
void bench_report_turns(const struct bench_options *options,
                        const struct bench_turns_result *result);

#endif
