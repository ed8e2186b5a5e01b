/* Temporary standbys that are stopped while they join. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/member_changes.h"
#include "tests/lib/cluster/soon.h"
#include "tests/lib/load/temporary_nodes.h"

static void one_that_stops_while_it_joins_is_not_left_behind(void **state)
{
    struct under_load *f = temporary_prepare(state, "--transfer-rate=64K");
    struct cluster_node *node = &f->cluster.nodes[FIRST_TEMPORARY];

    assert_true(cluster_start(&f->cluster));
    expect_ballast(&f->cluster, 0, 1);
    assert_true(cluster_start_node(&f->cluster, FIRST_TEMPORARY));
    expect_soon(&f->cluster.nodes[0], "members[n4].needs_state", "true");
    temporary_stop(f, FIRST_TEMPORARY, FIRST_TEMPORARY + 1);
    member_wait_role(&f->cluster, FIRST_TEMPORARY, "");

    assert_true(cluster_start_node(&f->cluster, FIRST_TEMPORARY));
    expect_log_lines_soon(node, "this node is joining", 2);
    temporary_stop(f, FIRST_TEMPORARY, FIRST_TEMPORARY + 1);
    member_wait_role(&f->cluster, FIRST_TEMPORARY, "");
    f->passed = true;
}

static void one_that_stops_while_it_restarts_with_the_state_is_not_left_behind(void **state)
{
    struct under_load *f = temporary_prepare(state, NULL);
    struct cluster_node *node = &f->cluster.nodes[FIRST_TEMPORARY];
    const char *stall = getenv("HOLDFAST_STALL");

    assert_true(cluster_start(&f->cluster));
    expect_ballast(&f->cluster, 0, 1);

    /* Early in the restart, the main thread has the name of /proc/self/exe. */
    f->cluster.preload = stall == NULL ? "./tests/lib/faults/stall.so" : stall;
    assert_true(cluster_break_disk(node, ".wait-exe"));
    assert_true(cluster_start_node(&f->cluster, FIRST_TEMPORARY));
    expect_log_soon(node, "restarting with the received state");
    assert_true(process_signal(&node->process, SIGTERM));
    assert_int_equal(cluster_log_count(node, "started version="), 1);
    assert_true(cluster_mend_disk(node, ".wait-exe"));
    assert_true(process_await(&node->process));
    assert_true(process_exited_with(&node->process, 0));
    member_wait_role(&f->cluster, FIRST_TEMPORARY, "");
    f->passed = true;
}

static void a_state_that_arrives_during_the_shutdown_delay_causes_no_restart(void **state)
{
    struct under_load *f = temporary_prepare(state, NULL);
    struct process *asked = &f->cluster.nodes[0].process;

    f->cluster.nodes[FIRST_TEMPORARY + 1].extra[0] = "--role=standby";
    assert_true(cluster_start(&f->cluster));
    expect_ballast(&f->cluster, 0, 1);
    for (unsigned i = FIRST_TEMPORARY; i < FIRST_TEMPORARY + 2; i++) {
        struct cluster_node *node = &f->cluster.nodes[i];

        node->extra[1] = "--shutdown-delay=60";
        assert_true(process_signal(asked, SIGSTOP)); /* So the signal comes before the state. */
        assert_true(cluster_start_node(&f->cluster, i));
        expect_log_soon(node, "started version=");
        assert_true(process_signal(&node->process, SIGTERM));
        assert_true(process_signal(asked, SIGCONT));
        assert_true(process_await(&node->process));
        assert_true(process_exited_with(&node->process, 0));
        assert_int_equal(cluster_log_count(node, "restarting with the received state"), 1);
        assert_int_equal(cluster_log_count(node, "started version="), 1);
    }
    member_wait_role(&f->cluster, FIRST_TEMPORARY, "");

    /* The permanent member uses that state at its next start. */
    temporary_start(f, FIRST_TEMPORARY + 1, FIRST_TEMPORARY + 2);
    expect_log_soon(&f->cluster.nodes[FIRST_TEMPORARY + 1], "replacing this node's state");
    f->passed = true;
}

#define TEST(name) cmocka_unit_test_teardown(name, under_load_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(one_that_stops_while_it_joins_is_not_left_behind),
        TEST(one_that_stops_while_it_restarts_with_the_state_is_not_left_behind),
        TEST(a_state_that_arrives_during_the_shutdown_delay_causes_no_restart),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
