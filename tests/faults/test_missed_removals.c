/* Nodes that are away while many temporary standbys join and leave. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/core/limits.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/member_changes.h"
#include "tests/lib/cluster/soon.h"
#include "tests/lib/load/temporary_nodes.h"

/* The state remembers only the last LIMIT_REMOVED_TEMPORARY removals. */
static void those_that_miss_more_removals_than_are_remembered_return(void **state)
{
    struct under_load *f = temporary_prepare(state, NULL);
    struct cluster_node *paused = &f->cluster.nodes[FIRST_TEMPORARY];
    char text[512];

    assert_true(cluster_start(&f->cluster));
    temporary_start(f, FIRST_TEMPORARY, FIRST_TEMPORARY + 1);
    member_wait_role(&f->cluster, FIRST_TEMPORARY, "standby");
    assert_true(cluster_states_are_equal(&f->cluster, text, sizeof text));
    assert_true(process_signal(&paused->process, SIGSTOP));
    member_forget(&f->cluster, FIRST_TEMPORARY);
    under_load_stop_node(f, 2);
    f->cluster.nodes[2].is_absent = true;
    for (unsigned n = 0; n < LIMIT_REMOVED_TEMPORARY; n += N_TEMPORARY - 1) {
        temporary_start(f, FIRST_TEMPORARY + 1, END_TEMPORARY);
        temporary_stop(f, FIRST_TEMPORARY + 1, END_TEMPORARY);
    }

    expect_ballast(&f->cluster, 0, 1); /* The voter cannot read the removals from the log. */
    f->cluster.nodes[2].is_absent = false;
    assert_true(cluster_start(&f->cluster));
    assert_true(process_signal(&paused->process, SIGCONT));
    expect_log_lines_soon(paused, "this node has joined", 2);
    assert_true(cluster_wait_node_ready(&f->cluster, FIRST_TEMPORARY));
    temporary_stop(f, FIRST_TEMPORARY, FIRST_TEMPORARY + 1);
    for (unsigned i = FIRST_TEMPORARY; i < END_TEMPORARY; i++) {
        member_wait_role(&f->cluster, i, "");
    }
    assert_true(cluster_states_are_equal(&f->cluster, text, sizeof text));
    f->passed = true;
}

#define TEST(name) cmocka_unit_test_teardown(name, under_load_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(those_that_miss_more_removals_than_are_remembered_return),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
