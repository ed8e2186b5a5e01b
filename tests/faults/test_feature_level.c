/* An upgrade of one node after the other, under load, by a second build of the daemon that knows
 * one feature level more: the cluster's level rises when the last node has it, and never before;
 * then the earlier program is refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "storage/schema/feature.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/soon.h"
#include "tests/lib/load/under_load.h"

#define EXIT_OUTDATED  5
#define EARLIER_LEVEL  FEATURE_LEVEL
#define LATER_LEVEL    (FEATURE_LEVEL + 1)
#define LEVEL          "holdfast_feature_level"
#define JOINER         CLUSTER_NODES
#define LOOKS_AT_LEVEL test_rounds(10, 20)

/* --- Levels --- */

static void await_level(struct under_load *f, unsigned level)
{
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        expect_metric_soon(&f->cluster.nodes[i], LEVEL, level);
    }
}

static void assert_stays_at(struct under_load *f, unsigned level)
{
    await_level(f, level);
    for (unsigned look = 0; look < LOOKS_AT_LEVEL; look++) {
        for (unsigned i = 0; i < CLUSTER_NODES; i++) {
            assert_int_equal(expect_metric(&f->cluster.nodes[i], LEVEL), level);
        }
        pause_ms(100);
    }
}

/* From its next start, the third node holds the cluster at @level. */
static void hold_at(struct under_load *f, unsigned level)
{
    static char flag[32];

    (void)snprintf(flag, sizeof flag, "--feature-level=%u", level); /* Fits. */
    f->cluster.nodes[2].extra[0] = flag;
}

/* --- Programs --- */

static const char *later_program(void)
{
    const char *program = getenv("HOLDFASTD_NEXT");

    if (program == NULL) {
        fail_msg("HOLDFASTD_NEXT names no program");
    }
    return program;
}

static void install_everywhere(struct under_load *f)
{
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        under_load_install(f, i, later_program());
    }
    await_level(f, LATER_LEVEL);
}

static void assert_ends_outdated(struct under_load *f, unsigned node)
{
    struct cluster_node *refused = &f->cluster.nodes[node];

    assert_true(process_await(&refused->process));
    if (!process_exited_with(&refused->process, EXIT_OUTDATED)) {
        fail_msg("n%u ended with %d: see %s", node + 1, refused->process.status, refused->log_path);
    }
    expect_log_soon(refused, "install the version of Holdfast that the other nodes "
                             "run, and start it on this directory");
}

/* --- Tests --- */

static void the_level_rises_with_the_last_node_and_the_earlier_program_is_refused(void **state)
{
    struct under_load *f = *state;

    under_load_install(f, 0, later_program());
    under_load_install(f, 1, later_program());
    assert_stays_at(f, EARLIER_LEVEL);
    under_load_install(f, 1, NULL); /* Up to here one may go back. */
    under_load_install(f, 1, later_program());
    under_load_install(f, 2, later_program());
    await_level(f, LATER_LEVEL);

    under_load_stop_node(f, 0);
    f->cluster.nodes[0].daemon = NULL;
    assert_true(cluster_start_node(&f->cluster, 0));
    assert_ends_outdated(f, 0);
    under_load_goes_on(f);
    f->cluster.nodes[0].daemon = later_program();
    assert_true(cluster_start_node(&f->cluster, 0)); /* Nothing was lost by that. */
    assert_true(cluster_wait_node_ready(&f->cluster, 0));
    under_load_verify(f);
    f->passed = true;
}

static void a_new_cluster_is_ready_only_at_its_feature_level(void **state)
{
    struct cluster cluster;

    (void)state;
    assert_true(cluster_open(&cluster));
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        assert_true(cluster_start_node(&cluster, i));
    }
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        assert_true(cluster_wait_node_ready(&cluster, i));
        assert_int_equal(expect_metric(&cluster.nodes[i], LEVEL), EARLIER_LEVEL);
    }
    cluster_close(&cluster, true);
}

static void a_node_that_holds_back_holds_the_cluster(void **state)
{
    struct under_load *f = *state;

    hold_at(f, EARLIER_LEVEL);
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        under_load_install(f, i, later_program());
    }
    assert_stays_at(f, EARLIER_LEVEL);
    f->cluster.nodes[2].extra[0] = NULL;
    under_load_install(f, 2, later_program());
    await_level(f, LATER_LEVEL);
    under_load_verify(f);
    f->passed = true;
}

static int setup_at_base_level(void **state)
{
    struct under_load *f = under_load_prepare();

    *state = f;
    hold_at(f, FEATURE_LEVEL_BASE);
    assert_true(cluster_start(&f->cluster));
    under_load_begin(f);
    return 0;
}

static void a_cluster_serves_at_the_base_level_until_it_is_no_longer_held(void **state)
{
    struct under_load *f = *state;

    assert_stays_at(f, FEATURE_LEVEL_BASE);
    under_load_goes_on(f);
    f->cluster.nodes[2].extra[0] = NULL;
    under_load_install(f, 2, NULL);
    await_level(f, EARLIER_LEVEL);
    under_load_verify(f);
    f->passed = true;
}

static int setup_with_delay(void **state, const char *delay)
{
    struct under_load *f = under_load_prepare();

    *state = f;
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        f->cluster.nodes[i].extra[0] = "--feature-delay";
        f->cluster.nodes[i].extra[1] = delay;
    }
    assert_true(cluster_start(&f->cluster));
    under_load_begin(f);
    return 0;
}

static int setup_with_long_delay(void **state)
{
    return setup_with_delay(state, "1d");
}

static int setup_with_short_delay(void **state)
{
    return setup_with_delay(state, test_is_full() ? "3s" : "1s");
}

static void within_the_delay_all_nodes_may_go_back(void **state)
{
    struct under_load *f = *state;

    await_level(f, EARLIER_LEVEL); /* At once: it is new. */
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        under_load_install(f, i, later_program());
    }
    assert_stays_at(f, EARLIER_LEVEL);
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        under_load_install(f, i, NULL);
    }
    under_load_verify(f);
    f->passed = true;
}

static void the_level_rises_after_the_delay(void **state)
{
    struct under_load *f = *state;

    install_everywhere(f);
    under_load_verify(f);
    f->passed = true;
}

static void an_earlier_program_is_not_taken_in(void **state)
{
    struct under_load *f = *state;
    struct cluster_node *joiner = &f->cluster.nodes[JOINER];

    install_everywhere(f);
    assert_true(cluster_open_more(&f->cluster, 1));
    assert_true(cluster_start_node(&f->cluster, JOINER));
    assert_true(process_await(&joiner->process));
    expect_log_soon(joiner,
                    "the cluster uses feature level 10, but \"n4\" only supports levels up to 9");
    joiner->daemon = later_program();
    assert_true(cluster_start_node(&f->cluster, JOINER));
    assert_true(cluster_wait_node_ready(&f->cluster, JOINER));
    under_load_verify(f);
    f->passed = true;
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, under_load_setup, under_load_teardown)
    const struct CMUnitTest tests[] = {
        TEST(the_level_rises_with_the_last_node_and_the_earlier_program_is_refused),
        cmocka_unit_test(a_new_cluster_is_ready_only_at_its_feature_level),
        TEST(a_node_that_holds_back_holds_the_cluster),
        cmocka_unit_test_setup_teardown(
            a_cluster_serves_at_the_base_level_until_it_is_no_longer_held, setup_at_base_level,
            under_load_teardown),
        cmocka_unit_test_setup_teardown(within_the_delay_all_nodes_may_go_back,
                                        setup_with_long_delay, under_load_teardown),
        cmocka_unit_test_setup_teardown(the_level_rises_after_the_delay, setup_with_short_delay,
                                        under_load_teardown),
        TEST(an_earlier_program_is_not_taken_in),
    };

    process_limit_test(PROCESS_LIMIT_S);
    assert_int_equal(setenv("HOLDFAST_FEATURE_DELAY", "0", 1), 0);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
