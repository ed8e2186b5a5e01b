/* Finds members in a JSON response by substring search; parsing would take CPU time from the
 * servers. Relies on Holdfast writing JSON without whitespace. @name is the text that precedes the
 * value, such as "\"epoch\":"; its first occurrence is used. Thread-safe. */
#ifndef HOLDFAST_TOOLS_BENCH_ANSWER_H
#define HOLDFAST_TOOLS_BENCH_ANSWER_H

#include "base/core/limits.h"
#include "base/core/slice.h"

/* The rest of @answer after @name; empty if @name does not occur. */
struct slice bench_answer_after(struct slice answer, const char *name);

/* The number that follows @name; 0 if there is none. */
uint64_t bench_answer_number(struct slice answer, const char *name);

/* Copy the JSON string that follows @name to @id. @name must include the string's opening quote.
 * Returns false if the string is missing or too long. */
bool bench_answer_id(struct slice answer, const char *name, char id[LIMIT_ID_BYTES + 1]);

#endif
