/* Finds members in an answer without parsing it, which would take processor time from the servers.
 * It relies on how Holdfast writes JSON: without white space. @name is the text before the value,
 * such as "\"epoch\":", and its first occurrence counts. Any thread. */
#ifndef HOLDFAST_TOOLS_BENCH_ANSWER_H
#define HOLDFAST_TOOLS_BENCH_ANSWER_H

#include "base/core/limits.h"
#include "base/core/slice.h"

/* The rest of @answer after @name; empty if @name does not occur. */
struct slice bench_answer_after(struct slice answer, const char *name);

/* 0 if there is no such number. */
uint64_t bench_answer_number(struct slice answer, const char *name);

/* @name ends with the opening quote. False if there is no such id. */
bool bench_answer_id(struct slice answer, const char *name, char id[LIMIT_ID_BYTES + 1]);

#endif
