/* Power cuts, and voters that lose acknowledged entries. The simulator checks throughout that every
 * acknowledged write stays. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/os/log.h"
#include "raft/model/requests.h"
#include "raft/repair/doubt.h"
#include "storage/schema/feature.h"
#include "tests/lib/base/patience.h"
#include "tests/sim/cluster_private.h"
#include "tests/sim/damage.h"
#include "tests/sim/fixture.h"
#include "tests/sim/load.h"

#define CUT_SEEDS     test_rounds(4, 20)
#define CUTS          50U /* In each run. */
#define LOSS_SEEDS    test_rounds(2, 20)
#define STALLED_MS    60000U /* The state does not learn how far the log is stored. */
#define REMEMBERED_MS 1500U  /* After this, the others have saved how far they saw a node. */

enum loss { FLIPPED_BIT, MISSING_SEGMENT, REVERTED };

static struct sim_fixture open_cluster(uint64_t seed, unsigned n_nodes)
{
    const struct cluster_options options = {.n_nodes = n_nodes,
                                            .feature_level = FEATURE_LEVEL,
                                            .client_period_ms = 20,
                                            .snapshot_threshold_bytes = MANY_BYTES};
    struct sim_fixture f = {.sim = sim_open(seed)};

    f.cluster = cluster_open(f.sim, &options);
    return f;
}

static void restart_all(struct sim_fixture *f)
{
    for (unsigned i = 0; i < cluster_size(f->cluster); i++) {
        cluster_slow_executor(f->cluster, i, 0);
        cluster_restart(f->cluster, i);
    }
}

static void finish(struct sim_fixture *f, struct cluster_counts *counts)
{
    const uint64_t acknowledged = sim_fixture_acknowledged(f);

    cluster_quiet(f->cluster, false);
    cluster_run(f->cluster, 2000);
    cluster_quiet(f->cluster, true);
    cluster_run(f->cluster, 2000);
    cluster_check_converged(f->cluster, cluster_highest(f->cluster));
    cluster_counts(f->cluster, counts);
    SIM_EXPECT(f->sim, !damage_has_doubt(f->cluster), "%s", "a node stays in doubt");
    SIM_EXPECT(f->sim, counts->acknowledged > acknowledged, "%s", "no write succeeds");
    sim_fixture_close(f);
}

static void a_leader_returns_after_every_power_cut(void **state)
{
    uint64_t torn = 0;
    uint64_t doubts = 0;

    (void)state;
    for (uint64_t seed = 1; seed <= CUT_SEEDS; seed++) {
        struct sim_fixture f = open_cluster(seed, seed % 4 == 0 ? 5 : 3);
        struct cluster_counts counts;

        for (unsigned cut = 0; cut < CUTS; cut++) {
            (void)sim_fixture_run_to_leader(&f, 0, DOUBT_LEADERLESS_MS + FAILOVER_MS);
            for (unsigned i = 0; i < cluster_size(f.cluster); i++) { /* Writes are under way. */
                cluster_slow_disk(f.cluster, i, sim_between(f.sim, 0, 30));
            }
            cluster_run(f.cluster, sim_between(f.sim, 1, 400));
            damage_cut_power(f.cluster);
            cluster_run(f.cluster, 10);
            restart_all(&f);
        }
        finish(&f, &counts);
        torn += counts.torn;
        doubts += counts.doubts;
    }
    print_message("%u power cuts: %u log ends looked torn, and %u caused doubt\n", CUT_SEEDS * CUTS,
                  (unsigned)torn, (unsigned)doubts);
    assert_true(torn >= CUTS && doubts >= CUTS);
}

struct roles {
    unsigned leader;
    unsigned victim;
    unsigned laggard;
};

/* A bit in a batch that has a sector of zeros looks like a crash, which is a stated limit. */
static void damage(struct sim_fixture *f, unsigned victim, enum loss loss)
{
    if (loss == REVERTED) {
        damage_revert(f->cluster, victim);
    } else if (loss == MISSING_SEGMENT || !damage_flip_bit(f->cluster, victim)) {
        assert_true(damage_remove_segment(f->cluster, victim));
    }
}

/* Only the leader and the victim have the last writes. Then the leader stops, and the victim loses
 * some of them. */
static struct roles lose_while_another_lags(struct sim_fixture *f, enum loss loss)
{
    struct roles roles;

    cluster_calm(f->cluster);
    cluster_run(f->cluster, FAILOVER_MS);
    roles.leader = sim_fixture_run_to_leader(f, 0, FAILOVER_MS);
    roles.victim = (roles.leader + 1) % 3;
    roles.laggard = (roles.leader + 2) % 3;
    damage_take_copy(f->cluster, roles.victim);
    cluster_run(f->cluster, REMEMBERED_MS);
    cluster_crash(f->cluster, roles.laggard);
    cluster_slow_executor(f->cluster, roles.victim, STALLED_MS);
    cluster_run(f->cluster, 300);
    cluster_quiet(f->cluster, true);
    cluster_run(f->cluster, 100);
    load_write(f->cluster, roles.leader, 24); /* A larger value has zeros, and would look torn. */
    cluster_run(f->cluster, 100);
    cluster_crash(f->cluster, roles.leader);
    cluster_crash(f->cluster, roles.victim);
    damage(f, roles.victim, loss);
    cluster_slow_executor(f->cluster, roles.victim, 0);
    cluster_restart(f->cluster, roles.victim);
    cluster_restart(f->cluster, roles.laggard);
    cluster_quiet(f->cluster, false);
    return roles;
}

static void a_voter_that_lost_entries_waits_for_the_other_copy(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < (uint64_t)3 * LOSS_SEEDS; seed++) {
        struct sim_fixture f = open_cluster(seed + 1, 3);
        const struct roles roles = lose_while_another_lags(&f, (enum loss)(seed % 3));
        struct cluster_counts counts;

        cluster_run(f.cluster, DOUBT_LEADERLESS_MS + FAILOVER_MS);
        assert_int_equal(cluster_leader(f.cluster), -1);
        assert_true(damage_is_in_doubt(f.cluster, roles.victim));
        cluster_crash(f.cluster, roles.victim); /* A restart does not end the doubt. */
        cluster_restart(f.cluster, roles.victim);
        cluster_run(f.cluster, FAILOVER_MS);
        assert_int_equal(cluster_leader(f.cluster), -1);
        cluster_restart(f.cluster, roles.leader);
        (void)sim_fixture_run_to_leader(&f, 0, FAILOVER_MS);
        finish(&f, &counts);
    }
}

/* Returns after the simulator has noticed it. */
static void assert_writes_are_lost(struct sim_fixture *f)
{
    cluster_run(f->cluster, (uint64_t)2 * FAILOVER_MS);
    assert_true(sim_has_failed(f->sim));
    cluster_close(f->cluster);
    sim_close(f->sim);
}

/* This also shows that the scenario endangers acknowledged writes. */
static void an_operator_can_accept_the_loss(void **state)
{
    struct sim_fixture f = open_cluster(1, 3);
    const struct roles roles = lose_while_another_lags(&f, REVERTED);

    (void)state;
    cluster_run(f.cluster, FAILOVER_MS);
    assert_false(sim_has_failed(f.sim));
    damage_accept_loss(f.cluster, roles.victim);
    assert_writes_are_lost(&f);
}

static void doubt_ends_when_all_voters_stay_without_a_leader(void **state)
{
    struct sim_fixture f = open_cluster(1, 3);
    const struct roles roles = lose_while_another_lags(&f, MISSING_SEGMENT);

    (void)state;
    cluster_restart(f.cluster, roles.leader);
    for (unsigned i = 0; i < 3; i++) {
        cluster_mute(f.cluster, i, true);
    }
    cluster_run(f.cluster, DOUBT_LEADERLESS_MS - 1);
    assert_true(damage_is_in_doubt(f.cluster, roles.victim));
    cluster_run(f.cluster, FAILOVER_MS);
    assert_false(damage_has_doubt(f.cluster));
    sim_fixture_close(&f);
}

static void run_to_stored_change(struct sim_fixture *f, unsigned node)
{
    struct seam_view before;
    struct seam_view view;

    seam_view(f->cluster->nodes[node].seam, &before);
    for (unsigned ms = 0; ms < FAILOVER_MS; ms++) {
        cluster_run(f->cluster, 1);
        seam_view(f->cluster->nodes[node].seam, &view);
        if (view.configuration_index > before.configuration_index &&
            view.stored_index >= view.configuration_index) {
            return;
        }
    }
    fail_msg("node %u has stored no change", node);
}

/* Node 2 is demoted while it is down, and node 1 loses that change with all later writes. By their
 * logs, those two are a majority. Node 0 stops when it has stored the change, or @later_ms after.
 */
static struct sim_fixture lose_a_change_of_voters(uint64_t seed, uint64_t later_ms)
{
    const struct cluster_options options = {.n_nodes = 3,
                                            .feature_level = FEATURE_LEVEL,
                                            .has_churn = true,
                                            .has_no_operators = true,
                                            .client_period_ms = 100,
                                            .snapshot_threshold_bytes = MANY_BYTES};
    const struct member_change demotion = {
        .kind = MEMBER_CHANGE_ROLE, .name = "s2", .wanted = MEMBER_STANDBY, .is_forced = true};
    struct sim_fixture f = {.sim = sim_open(seed)};

    f.cluster = cluster_open(f.sim, &options);
    cluster_calm(f.cluster);
    cluster_run(f.cluster, FAILOVER_MS);
    damage_take_copy(f.cluster, 1);
    cluster_run(f.cluster, REMEMBERED_MS);
    cluster_crash(f.cluster, 2);
    cluster_run(f.cluster, FAILOVER_MS);
    cluster_ask_change(f.cluster, 0, &demotion);
    run_to_stored_change(&f, 0);
    cluster_run(f.cluster, later_ms);
    cluster_quiet(f.cluster, true);
    cluster_crash(f.cluster, 0);
    cluster_crash(f.cluster, 1);
    damage_revert(f.cluster, 1);
    restart_all(&f);
    return f;
}

static void a_voter_that_lost_a_change_of_voters_elects_the_newest_log(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= (uint64_t)3 * LOSS_SEEDS; seed++) {
        struct sim_fixture f = lose_a_change_of_voters(seed, FAILOVER_MS);
        struct cluster_counts counts;

        cluster_run(f.cluster, DOUBT_LEADERLESS_MS - 1);
        assert_int_equal(cluster_leader(f.cluster), -1);
        assert_int_equal(sim_fixture_run_to_leader(&f, 0, FAILOVER_MS), 0);
        finish(&f, &counts);
    }
}

static void doubt_outlasts_a_missed_change_only_if_that_is_committed(void **state)
{
    (void)state;
    for (unsigned is_committed = 0; is_committed <= 1; is_committed++) {
        struct sim_fixture f = lose_a_change_of_voters(1, is_committed ? FAILOVER_MS : 0);

        for (unsigned i = 0; i < 3; i++) {
            cluster_mute(f.cluster, i, true);
        }
        cluster_run(f.cluster, DOUBT_MISSED_CHANGE_MS - 1);
        assert_true(damage_has_missed_change(f.cluster));
        cluster_run(f.cluster, FAILOVER_MS);
        assert_int_equal(damage_has_doubt(f.cluster), is_committed);
        sim_fixture_close(&f);
    }
}

/* libraft never sends an entry again in the term in which the member has acknowledged it. */
static void the_same_leader_sends_lost_entries_again(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= LOSS_SEEDS; seed++) {
        struct sim_fixture f = open_cluster(seed, 3);
        const unsigned leader = sim_fixture_run_to_leader(&f, 0, FAILOVER_MS);
        const unsigned victim = (leader + 1) % 3;
        const uint64_t term = cluster_term(f.cluster, leader);
        struct cluster_counts counts;

        cluster_calm(f.cluster);
        damage_take_copy(f.cluster, victim);
        cluster_run(f.cluster, REMEMBERED_MS);
        cluster_quiet(f.cluster, seed % 2 == 0);
        cluster_run(f.cluster, 100);
        cluster_crash(f.cluster, victim);
        damage_revert(f.cluster, victim);
        cluster_restart(f.cluster, victim);
        cluster_run(f.cluster, FAILOVER_MS);
        assert_false(damage_has_doubt(f.cluster));
        assert_int_equal(cluster_term(f.cluster, victim), term);
        finish(&f, &counts);
        assert_int_equal(counts.doubts, 1);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_leader_returns_after_every_power_cut),
        cmocka_unit_test(a_voter_that_lost_entries_waits_for_the_other_copy),
        cmocka_unit_test(an_operator_can_accept_the_loss),
        cmocka_unit_test(doubt_ends_when_all_voters_stay_without_a_leader),
        cmocka_unit_test(a_voter_that_lost_a_change_of_voters_elects_the_newest_log),
        cmocka_unit_test(doubt_outlasts_a_missed_change_only_if_that_is_committed),
        cmocka_unit_test(the_same_leader_sends_lost_entries_again),
    };

    log_configure(LOG_ERROR, LOG_FORMAT_TEXT);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
