/* A disk that fails under a node while clients write on all of them: the node ends and says why,
 * the others go on, and once the disk is mended it catches up; what was acknowledged is there once.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/soon.h"
#include "tests/lib/load/under_load.h"

#define EXIT_FAILED 1     /* A restart may cure it: docs/operations.md. */

static int setup(void **state)
{
    struct under_load *f = under_load_prepare();

    *state = f;
    f->cluster.preload = cluster_interpose_library();
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        /* A checkpoint forces the flush, which could otherwise wait for a minute. */
        f->cluster.nodes[i].extra[0] = "--checkpoint-size=1M";
    }
    assert_true(cluster_start(&f->cluster));
    under_load_begin(f);
    return 0;
}

static void break_and_mend(struct under_load *f, unsigned number, const char *what, const char *why)
{
    struct cluster_node *node = &f->cluster.nodes[number];

    under_load_goes_on(f);
    assert_true(cluster_break_disk(node, what));

    assert_true(process_await(&node->process));
    assert_true(process_exited_with(&node->process, EXIT_FAILED));
    expect_log_soon(node, why);
    under_load_goes_on(f);

    assert_true(cluster_mend_disk(node, what));
    assert_true(cluster_start_node(&f->cluster, number));
    assert_true(cluster_wait_node_ready(&f->cluster, number));
    under_load_goes_on(f);
    under_load_verify(f);
    f->passed = true;
}

static unsigned a_follower(const struct under_load *f)
{
    return (f->leader + 1) % CLUSTER_NODES;
}

static void a_leader_whose_log_cannot_be_written_ends(void **state)
{
    struct under_load *f = *state;

    break_and_mend(f, f->leader, ".log", "could not write to the log");
}

static void a_follower_whose_log_cannot_be_written_ends(void **state)
{
    struct under_load *f = *state;

    break_and_mend(f, a_follower(f), ".log", "could not write to the log");
}

static void a_leader_whose_state_cannot_be_written_ends(void **state)
{
    struct under_load *f = *state;

    break_and_mend(f, f->leader, ".write", "could not commit");
}

static void a_follower_whose_state_cannot_be_written_ends(void **state)
{
    struct under_load *f = *state;

    break_and_mend(f, a_follower(f), ".write", "could not commit");
}

static void a_leader_whose_state_cannot_be_flushed_ends(void **state)
{
    struct under_load *f = *state;

    break_and_mend(f, f->leader, ".flush", "could not commit");
}

static void a_follower_whose_state_cannot_be_flushed_ends(void **state)
{
    struct under_load *f = *state;

    break_and_mend(f, a_follower(f), ".flush", "could not commit");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, under_load_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_leader_whose_log_cannot_be_written_ends),
        TEST(a_follower_whose_log_cannot_be_written_ends),
        TEST(a_leader_whose_state_cannot_be_written_ends),
        TEST(a_follower_whose_state_cannot_be_flushed_ends),
    };
    /* Each waits for a flush, and shows one of the faults above in the other role. */
    const struct CMUnitTest with_rounds[] = {
        TEST(a_follower_whose_state_cannot_be_written_ends),
        TEST(a_leader_whose_state_cannot_be_flushed_ends),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL) +
           (test_is_full() ? cmocka_run_group_tests(with_rounds, NULL, NULL) : 0);
}
