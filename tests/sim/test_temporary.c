/* Temporary members in simulated clusters. All the time, the simulator checks that none of them
 * votes and that no permanent member is removed; at the end, that none is left behind. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/os/log.h"
#include "raft/model/status.h"
#include "storage/schema/feature.h"
#include "tests/sim/fixture.h"
#include "tests/sim/run.h"

#define RUNS 4U

static void they_come_and_go_under_random_faults(void **state)
{
    struct cluster_counts sum = {0};
    unsigned n_runs = 0;

    (void)state;
    for (uint64_t seed = 3; n_runs < RUNS; seed += 3) {
        struct run run = {.seed = seed};

        assert_true(seed < 100);
        if (!run_seed(&run)) {
            fail_msg("seed %u: %s", (unsigned)seed, run.failure);
        }
        n_runs += run.counts.departed + run.counts.killed > 0 ? 1 : 0;
        run_add_counts(&sum, &run.counts);
    }
    assert_true(sum.departed > 0);
    assert_true(sum.killed > 0);
}

static struct sim_fixture open_three_voters(void)
{
    const struct cluster_options options = {.n_nodes = 6,
                                            .n_founders = 3,
                                            .has_churn = true,
                                            .has_temporary = true,
                                            .has_no_operators = true,
                                            .feature_level = FEATURE_LEVEL,
                                            .replace_dead_ms = 1000,
                                            .client_period_ms = 100,
                                            .snapshot_threshold_bytes = MANY_BYTES};

    return sim_fixture_open_with(&options);
}

static void they_come_and_go_while_a_voter_is_dead(void **state)
{
    struct sim_fixture f = open_three_voters();
    struct node_status status = {.n_members = 0};
    struct cluster_counts before;
    struct cluster_counts after;

    (void)state;
    cluster_run(f.cluster, 2000);
    cluster_crash(f.cluster, (unsigned)cluster_leader(f.cluster));
    cluster_run(f.cluster, 3000);
    cluster_counts(f.cluster, &before);
    cluster_run(f.cluster, 60000);
    cluster_end_churn(f.cluster);
    cluster_run(f.cluster, 10000);
    cluster_counts(f.cluster, &after);
    assert_true(after.departed > before.departed + 3);
    assert_true(after.killed > before.killed + 3);
    assert_int_equal(after.replaced, 0);
    cluster_status(f.cluster, (unsigned)cluster_leader(f.cluster), &status);
    assert_int_equal(status.n_members, 3);
    for (unsigned i = 0; i < status.n_members; i++) {
        assert_int_equal(status.members[i].role, NODE_ROLE_VOTER);
    }
    sim_fixture_close(&f);
}

static unsigned count_members(const struct cluster *cluster)
{
    struct node_status status = {.n_members = 0};

    assert_true(cluster_leader(cluster) >= 0);
    cluster_status(cluster, (unsigned)cluster_leader(cluster), &status);
    return status.n_members;
}

/* A new leader may have been cut off from them, so it listens before it removes any (seed 189). */
static void killed_ones_stay_until_one_leader_has_listened_for_long_enough(void **state)
{
    struct sim_fixture f = open_three_voters();

    (void)state;
    for (unsigned i = 0; cluster_leader(f.cluster) < 0 || count_members(f.cluster) < 6; i++) {
        assert_true(i < 600);
        cluster_run(f.cluster, 100);
    }
    cluster_end_churn(f.cluster);
    for (unsigned slot = 3; slot < 6; slot++) {
        cluster_lose_disk(f.cluster, slot);
    }
    for (unsigned i = 0; i < 5; i++) {
        unsigned leader = (unsigned)cluster_leader(f.cluster);

        cluster_crash(f.cluster, leader);
        cluster_run(f.cluster, 1000);
        cluster_restart(f.cluster, leader);
        cluster_run(f.cluster, 2000);
        assert_int_equal(count_members(f.cluster), 6);
    }
    cluster_wait_for_temporary(f.cluster);
    assert_int_equal(count_members(f.cluster), 3);
    sim_fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(they_come_and_go_under_random_faults),
        cmocka_unit_test(they_come_and_go_while_a_voter_is_dead),
        cmocka_unit_test(killed_ones_stay_until_one_leader_has_listened_for_long_enough),
    };

    log_configure(LOG_ERROR, LOG_FORMAT_TEXT);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
