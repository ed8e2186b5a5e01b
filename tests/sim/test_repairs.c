/* Repair never makes a failure worse. The program "sim" runs the same with more seeds:
 * --only pairs, --only repair-cases. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/os/log.h"
#include "tests/lib/base/patience.h"
#include "tests/sim/fixture.h"
#include "tests/sim/pairs.h"
#include "tests/sim/repair_cases.h"

static void each_rule_holds_in_its_case(void **state)
{
    (void)state;
    assert_true(
        sim_fixture_run_seeds(RUN_REPAIR_CASE, REPAIR_CASES * test_rounds(1, 10)).postponed > 0);
}

static void no_pair_of_faults_is_worse_with_repair(void **state)
{
    const struct cluster_counts counts =
        sim_fixture_run_seeds(RUN_PAIR, PAIRS * test_rounds(1, 10));

    (void)state;
    assert_true(counts.repairs > 0 && counts.diverged > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_rule_holds_in_its_case),
        cmocka_unit_test(no_pair_of_faults_is_worse_with_repair),
    };

    log_configure(LOG_ERROR, LOG_FORMAT_TEXT);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
