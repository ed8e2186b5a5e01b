/* Repair never makes a failure worse, and no node is taken for diverged without a fork. The program
 * "sim" runs the same with more seeds: --only pairs, --only repair-cases, --only false-alarms. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/os/log.h"
#include "tests/lib/base/patience.h"
#include "tests/sim/pairs.h"
#include "tests/sim/repair_cases.h"

static struct cluster_counts run_seeds(enum run_kind kind, unsigned n)
{
    struct cluster_counts counts = {.acknowledged = 0};

    for (unsigned seed = 1; seed <= n; seed++) {
        struct run run = {.seed = seed, .kind = kind};

        if (!run_seed(&run)) {
            fail_msg("seed %u: %s", seed, run.failure);
        }
        run_add_counts(&counts, &run.counts);
    }
    return counts;
}

static void each_rule_holds_in_its_case(void **state)
{
    (void)state;
    assert_true(run_seeds(RUN_REPAIR_CASE, REPAIR_CASES * test_rounds(1, 10)).postponed > 0);
}

static void no_pair_of_faults_is_worse_with_repair(void **state)
{
    const struct cluster_counts counts = run_seeds(RUN_PAIR, PAIRS * test_rounds(1, 10));

    (void)state;
    assert_true(counts.repairs > 0 && counts.diverged > 0);
}

static void no_node_diverges_without_a_fork(void **state)
{
    const struct cluster_counts counts = run_seeds(RUN_FALSE_ALARM, test_rounds(50, 5000));

    (void)state;
    assert_true(counts.transfers > 0 && counts.cuts > 0 && counts.doubts > 0);
    assert_int_equal(counts.diverged, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_rule_holds_in_its_case),
        cmocka_unit_test(no_pair_of_faults_is_worse_with_repair),
        cmocka_unit_test(no_node_diverges_without_a_fork),
    };

    log_configure(LOG_ERROR, LOG_FORMAT_TEXT);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
