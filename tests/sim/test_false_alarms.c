/* No node is taken for diverged without a fork. The program "sim" runs the same with more seeds:
 * --only false-alarms. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/os/log.h"
#include "tests/lib/base/patience.h"
#include "tests/sim/fixture.h"

static void no_node_diverges_without_a_fork(void **state)
{
    const struct cluster_counts counts =
        sim_fixture_run_seeds(RUN_FALSE_ALARM, test_rounds(50, 5000));

    (void)state;
    assert_true(counts.transfers > 0 && counts.cuts > 0 && counts.doubts > 0);
    assert_int_equal(counts.diverged, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_node_diverges_without_a_fork),
    };

    log_configure(LOG_ERROR, LOG_FORMAT_TEXT);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
