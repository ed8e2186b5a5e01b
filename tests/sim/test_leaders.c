/* Who leads: elections, and leaders that hand over. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/os/log.h"
#include "raft/model/status.h"
#include "storage/schema/feature.h"
#include "tests/sim/cluster_private.h"
#include "tests/sim/fixture.h"

/* What it was sent in the term before could be taken twice in the same one. */
static void the_only_voter_begins_a_new_term_at_each_start(void **state)
{
    struct sim_fixture f = sim_fixture_open(1, MANY_BYTES);
    uint64_t term = cluster_term(f.cluster, sim_fixture_run_to_leader(&f, 0, 2000));

    (void)state;
    cluster_crash(f.cluster, 0);
    cluster_restart(f.cluster, 0);
    assert_true(cluster_term(f.cluster, sim_fixture_run_to_leader(&f, term, 2000)) > term);
    sim_fixture_close(&f);
}

/* Until a new leader has committed an entry, it announces the commit index that it started with. */
static void restarted_nodes_are_behind_until_they_have_all_earlier_writes(void **state)
{
    static struct node_status status;
    struct sim_fixture f = sim_fixture_open(3, MANY_BYTES);
    unsigned n_behind = 3;
    uint64_t highest;

    (void)state;
    cluster_run(f.cluster, 3000);
    cluster_quiet(f.cluster, true);
    highest = cluster_highest(f.cluster);
    for (unsigned node = 0; node < 3; node++) {
        cluster_crash(f.cluster, node);
    }
    cluster_run(f.cluster, 100); /* The old leader's messages are gone. */
    for (unsigned node = 0; node < 3; node++) {
        cluster_restart(f.cluster, node);
    }

    for (unsigned ms = 0; ms < 10000 && n_behind > 0; ms++) {
        cluster_run(f.cluster, 1);
        n_behind = 0;
        for (unsigned node = 0; node < 3; node++) {
            cluster_status(f.cluster, node, &status);
            if ((status.causes & NODE_CAUSE_BEHIND) != 0) {
                n_behind++;
            } else {
                assert_true(status.applied_index >= highest);
            }
        }
    }
    assert_int_equal(n_behind, 0);
    sim_fixture_close(&f);
}

static void writes_go_on_soon_after_the_leader_died(void **state)
{
    struct sim_fixture f = sim_fixture_open(3, MANY_BYTES);
    unsigned leader = sim_fixture_run_to_leader(&f, 0, 2000);
    uint64_t before;

    (void)state;
    cluster_run(f.cluster, 500);
    for (int i = 0; i < 20; i++) {
        uint64_t term = cluster_term(f.cluster, leader);

        before = sim_fixture_acknowledged(&f);
        cluster_crash(f.cluster, leader);
        (void)sim_fixture_run_to_leader(&f, term, FAILOVER_MS);
        cluster_run(f.cluster, 200);
        assert_true(sim_fixture_acknowledged(&f) > before);
        /* It goes through its log, which is never cut here. If it led before the end, clients would
         * wait: so nobody writes meanwhile. */
        cluster_restart(f.cluster, leader);
        cluster_quiet(f.cluster, true);
        cluster_run(f.cluster, 1000);
        cluster_quiet(f.cluster, false);
        leader = sim_fixture_run_to_leader(&f, 0, FAILOVER_MS);
    }
    sim_fixture_close(&f);
}

/* Also if the next in line lacks what the other one has. */
static void a_leader_whose_process_ended_is_replaced_at_once(void **state)
{
    struct sim_fixture f = sim_fixture_open(3, MANY_BYTES);
    unsigned leader = sim_fixture_run_to_leader(&f, 0, 2000);

    (void)state;
    cluster_calm(f.cluster);
    cluster_run(f.cluster, 500);
    for (int i = 0; i < 40; i++) {
        uint64_t term = cluster_term(f.cluster, leader);
        uint64_t died_ms = sim_now_ms(f.sim);

        cluster_crash(f.cluster, leader);
        (void)sim_fixture_run_to_leader(&f, term, FAILOVER_MS);
        assert_in_range(sim_now_ms(f.sim) - died_ms, 0, 40);
        cluster_restart(f.cluster, leader);
        cluster_run(f.cluster, 1000);
        leader = sim_fixture_run_to_leader(&f, 0, FAILOVER_MS);
    }
    sim_fixture_close(&f);
}

/* The follower with the highest id. */
static struct node *last_in_line(struct cluster *cluster, unsigned leader)
{
    struct node *last = &cluster->nodes[leader == 0 ? 1 : 0];

    for (unsigned i = 0; i < cluster_size(cluster); i++) {
        if (i != leader && cluster->nodes[i].id > last->id) {
            last = &cluster->nodes[i];
        }
    }
    return last;
}

/* A proxy that restarts also refuses connections. At this distance, the turn comes after 1.2 s. */
static void a_leader_that_keeps_sending_outlasts_a_refused_connection(void **state)
{
    const struct cluster_options options = {
        .n_nodes = 5,
        .feature_level = FEATURE_LEVEL,
        .has_churn = true,
        .has_no_operators = true,
        .client_period_ms = 100,
        .snapshot_threshold_bytes = MANY_BYTES,
        .distance = {.mbit_per_s = 100,
                     .region_of = {0, 1, 2, 0, 1},
                     .round_trip_ms = {0, 200, 200}},
    };
    struct sim_fixture f = sim_fixture_open_with(&options);
    struct node *last;
    unsigned leader;
    uint64_t term;

    (void)state;
    cluster_calm(f.cluster);
    cluster_run(f.cluster, 10000);
    leader = sim_fixture_run_to_leader(&f, 0, 0);
    term = cluster_term(f.cluster, leader);
    last = last_in_line(f.cluster, leader);

    agreement_peer_absent(last->agreement, f.cluster->nodes[leader].id, sim_now_ms(f.sim));
    cluster_run(f.cluster, 5000);
    assert_int_equal(cluster_term(f.cluster, last->number), term);
    assert_int_equal(cluster_leader(f.cluster), leader);
    sim_fixture_close(&f);
}

/* Each would be written to its disk. One stands for election at once, and then the other one dies.
 */
static void a_node_that_is_left_alone_begins_no_more_terms(void **state)
{
    struct sim_fixture f = sim_fixture_open(3, MANY_BYTES);

    (void)state;
    for (unsigned i = 0; i < 16; i++) {
        unsigned leader = sim_fixture_run_to_leader(&f, 0, 2000);
        unsigned left = (leader + 1 + i % 2) % 3;
        unsigned other = 3 - leader - left;
        uint64_t term = cluster_term(f.cluster, leader);

        cluster_crash(f.cluster, leader);
        cluster_run(f.cluster, i / 2);
        cluster_crash(f.cluster, other);
        cluster_run(f.cluster, 3000);
        assert_in_range(cluster_term(f.cluster, left), term, term + 2);
        cluster_restart(f.cluster, leader);
        cluster_restart(f.cluster, other);
        cluster_run(f.cluster, 1000);
    }
    sim_fixture_close(&f);
}

static void a_leader_that_leaves_hands_over_at_once(void **state)
{
    struct sim_fixture f = sim_fixture_open(3, MANY_BYTES);
    unsigned leader = sim_fixture_run_to_leader(&f, 0, 2000);
    uint64_t term;

    (void)state;
    cluster_run(f.cluster, 1000);
    term = cluster_term(f.cluster, leader);
    cluster_leave(f.cluster, leader);
    assert_int_not_equal(sim_fixture_run_to_leader(&f, term, 100),
                         leader); /* Less than an election. */
    cluster_run(f.cluster, 500);
    sim_fixture_close(&f);
}

static void a_leader_with_a_slow_disk_hands_over(void **state)
{
    struct sim_fixture f = sim_fixture_open(3, MANY_BYTES);
    unsigned leader = sim_fixture_run_to_leader(&f, 0, 2000);
    uint64_t term;

    (void)state;
    cluster_run(f.cluster, 1000);
    term = cluster_term(f.cluster, leader);
    cluster_slow_disk(f.cluster, leader, 3000);
    assert_int_not_equal(sim_fixture_run_to_leader(&f, term, 2500), leader);
    sim_fixture_close(&f);
}

/* Another leader may reach it. As long as nobody does, leadership stays where it is then. */
static void a_leader_whose_follower_is_stuck_hands_over_once(void **state)
{
    struct sim_fixture f = sim_fixture_open(5, MANY_BYTES);
    unsigned leader = sim_fixture_run_to_leader(&f, 0, 2000);
    unsigned stuck = (leader + 1) % 5;
    uint64_t term;

    (void)state;
    cluster_run(f.cluster, 1000);
    term = cluster_term(f.cluster, leader);
    cluster_mute(f.cluster, stuck, true);
    cluster_run(f.cluster, 4000);
    assert_int_equal(cluster_leader(f.cluster), leader);
    assert_int_equal(cluster_term(f.cluster, leader), term);

    leader = sim_fixture_run_to_leader(&f, term, 3000);
    assert_int_not_equal(leader, stuck);
    term = cluster_term(f.cluster, leader);
    cluster_run(f.cluster, 4000);
    cluster_mute(f.cluster, stuck, false);
    cluster_run(f.cluster, 20000);
    assert_int_equal(cluster_term(f.cluster, leader), term);
    sim_fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_only_voter_begins_a_new_term_at_each_start),
        cmocka_unit_test(restarted_nodes_are_behind_until_they_have_all_earlier_writes),
        cmocka_unit_test(writes_go_on_soon_after_the_leader_died),
        cmocka_unit_test(a_leader_whose_process_ended_is_replaced_at_once),
        cmocka_unit_test(a_leader_that_keeps_sending_outlasts_a_refused_connection),
        cmocka_unit_test(a_node_that_is_left_alone_begins_no_more_terms),
        cmocka_unit_test(a_leader_that_leaves_hands_over_at_once),
        cmocka_unit_test(a_leader_with_a_slow_disk_hands_over),
        cmocka_unit_test(a_leader_whose_follower_is_stuck_hands_over_once),
    };

    log_configure(LOG_ERROR, LOG_FORMAT_TEXT);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
