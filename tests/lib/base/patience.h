/* How long a test waits, and how often it repeats.
 *
 * All tests have one limit for waiting. It detects a hang, and says nothing about speed: the
 * simulator asserts that, and the benchmarks measure it. Any thread. */
#ifndef HOLDFAST_TESTS_PATIENCE_H
#define HOLDFAST_TESTS_PATIENCE_H

#include "tests/lib/base/deadline.h"

/* The same as patience_s in tests/lib/shell/common. */
#define PATIENCE_MS 120000

/* Wait until @condition holds. Returns false if it did not within the limit. */
bool await_condition(condition_cb condition, void *data);

/* For a loop that waits. The limit starts again whenever the work makes progress. */
struct patience {
    uint64_t progress;
    uint64_t end_ms;
};

struct patience patience_start(void);

/* Returns false when @progress has been the same for the whole limit. @progress is any number that
 * changes while the work advances, or 0 if there is none. */
bool patience_is_left(struct patience *patience, uint64_t progress);

/* The same after a short pause, for a loop that would otherwise spin. */
bool patience_pause(struct patience *patience, uint64_t progress);

/* How often a test repeats something: @few times in the default tier, and N * @many times with
 * HOLDFAST_TEST_ROUNDS=N. */
unsigned test_rounds(unsigned few, unsigned many);

/* Whether HOLDFAST_TEST_ROUNDS asks for more than the default tier: slow cases run only then. */
bool test_is_full(void);

#endif
