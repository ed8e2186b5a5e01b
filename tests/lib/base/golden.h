/* For tests: samples of what was once stored or sent, in the files of tests/golden; how to add one
 * is in its README. One file per program. What is not as it was ends the test. */
#ifndef HOLDFAST_TESTS_GOLDEN_H
#define HOLDFAST_TESTS_GOLDEN_H

#include "base/core/slice.h"

#define GOLDEN_NAME_BYTES 64u

/* Before the tests: their samples are in tests/golden/@file. */
void golden_open(const char *file);

/* What this program writes for the sample @name is what the file has. If it has none, and
 * HOLDFAST_GOLDEN_ADD is set, @written is appended to it. */
void golden_check(const char *name, struct slice written);

/* The same for bytes that may differ (JSON gets new fields, a library compresses in another way, a
 * key is random): they are only added, not compared. */
void golden_keep(const char *name, struct slice written);

/* The bytes of a sample, borrowed until golden_close(). */
struct slice golden_sample(const char *name);

/* After the tests: how many samples none of them asked for. Prints which. */
int golden_close(void);

#endif
