/* A node that is killed while it joins continues after a restart, also if it needs the whole state.
 * A node that was removed stays out, and one that lost its data needs a new id. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/member_changes.h"
#include "tests/lib/cluster/soon.h"
#include "tests/lib/load/changing_cluster.h"

#define JOINER_ROUNDS  test_rounds(2, 14)
#define JOINER_STEP_MS (test_is_full() ? 35u : 100u)

static int setup_three_with_short_logs(void **state)
{
    struct changing_cluster *f = changing_open(3, "3", "0");

    f->cluster.has_short_logs = !test_is_full();
    return changing_start(state, f);
}

/* --- Joiners that die --- */

static void a_joiner_that_is_killed_goes_on(void **state)
{
    struct changing_cluster *f = *state;
    const unsigned joiner = 3;
    unsigned i;

    changing_write(f);
    for (i = 0; i < JOINER_ROUNDS; i++) {
        assert_true(cluster_start_node(&f->cluster, joiner));
        pause_ms(i % 14 * JOINER_STEP_MS); /* What it has come to by then is what is tested. */
        cluster_kill(&f->cluster, joiner);
        if (i % 3 == 1) { /* The leader, too. */
            changing_kill_and_restart(f, changing_leader(f));
        }
        member_join(&f->cluster, joiner);
        member_wait_role(&f->cluster, joiner, "standby");
        changing_await_writes(f);
        member_remove(&f->cluster, joiner);
        member_wipe(&f->cluster.nodes[joiner]);
    }
    changing_verify(f);
    f->passed = true;
}

/* It gets the whole state from a member, and dies meanwhile. */
static void a_joiner_that_no_log_reaches_gets_the_state(void **state)
{
    struct changing_cluster *f = *state;
    const unsigned joiner = 3;
    unsigned i;

    changing_write(f);
    expect_ballast(&f->cluster, 0, test_seed());
    for (i = 0; i < test_rounds(1, 3); i++) {
        assert_true(cluster_start_node(&f->cluster, joiner));
        pause_ms(400 + i * JOINER_STEP_MS);
        cluster_kill(&f->cluster, joiner);
    }
    member_join(&f->cluster, joiner);
    member_wait_role(&f->cluster, joiner, "standby");
    assert_true(cluster_wait_node_ready(&f->cluster, joiner));
    expect_log_soon(&f->cluster.nodes[joiner], "replacing this node's state");
    changing_await_writes(f);
    changing_verify(f);
    f->passed = true;
}

static void a_joiner_needs_no_settings_once_it_was_accepted(void **state)
{
    struct changing_cluster *f = *state;
    struct cluster_node *joiner = &f->cluster.nodes[3];

    member_join(&f->cluster, 3);
    member_wait_role(&f->cluster, 3, "standby");
    cluster_kill(&f->cluster, 3);
    (void)snprintf(joiner->join, sizeof joiner->join, "http://127.0.0.1:1");
    member_join(&f->cluster, 3);
    member_wait_role(&f->cluster, 3, "standby");
    f->passed = true;
}

/* --- Nodes that come back --- */

static void one_that_was_removed_does_not_come_back(void **state)
{
    struct changing_cluster *f = *state;
    struct cluster_node *node = &f->cluster.nodes[2];

    member_remove(&f->cluster, 2);
    expect_log_soon(node, "was removed from the cluster");
    assert_true(cluster_start_node(&f->cluster, 2));

    member_expect_removed(&f->cluster, 2);
    expect_log_soon(node, "belongs to a node that was removed from the cluster");
    f->passed = true;
}

static void one_that_was_removed_while_it_was_off_learns_it(void **state)
{
    struct changing_cluster *f = *state;

    cluster_kill(&f->cluster, 2);
    member_forget(&f->cluster, 2);
    assert_true(cluster_start_node(&f->cluster, 2));

    member_expect_removed(&f->cluster, 2);
    f->passed = true;
}

static void one_that_was_wiped_needs_a_new_id(void **state)
{
    struct changing_cluster *f = *state;
    struct cluster_node *node = &f->cluster.nodes[2];

    cluster_kill(&f->cluster, 2);
    atomic_store(&node->is_absent, true);
    member_wipe(node);
    (void)snprintf(node->join, sizeof node->join, "http://127.0.0.1:%u",
                   f->cluster.nodes[0].api_port);
    assert_true(cluster_start_node(&f->cluster, 2));
    assert_true(process_await(&node->process));
    assert_true(process_exited_with(&node->process, 1));
    expect_log_soon(node, "holdfast member remove n3");

    member_forget(&f->cluster, 2);
    member_join(&f->cluster, 2);
    member_wait_role(&f->cluster, 2, "voter");
    f->passed = true;
}

#define TEST(name, setup) cmocka_unit_test_setup_teardown(name, setup, changing_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_joiner_that_is_killed_goes_on, changing_setup),
        TEST(a_joiner_that_no_log_reaches_gets_the_state, setup_three_with_short_logs),
        TEST(a_joiner_needs_no_settings_once_it_was_accepted, changing_setup),
        TEST(one_that_was_removed_does_not_come_back, changing_setup),
        TEST(one_that_was_removed_while_it_was_off_learns_it, changing_setup),
        TEST(one_that_was_wiped_needs_a_new_id, changing_setup),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
