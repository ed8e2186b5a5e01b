/* What members report about lag, and when a standby is ready. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/os/log.h"
#include "raft/model/requests.h"
#include "raft/model/status.h"
#include "storage/schema/feature.h"
#include "tests/sim/fixture.h"

#define STANDBY 3u

/* Valid until the next call. */
static const struct node_status *status_of(const struct sim_fixture *f, unsigned node)
{
    static struct node_status status;

    cluster_status(f->cluster, node, &status);
    return &status;
}

static struct node_member standby_seen_by(const struct sim_fixture *f, unsigned node)
{
    const struct node_status *status = status_of(f, node);
    unsigned i = 0;

    while (status->members[i].role != NODE_ROLE_STANDBY) {
        i++;
        assert_true(i < status->n_members);
    }
    return status->members[i];
}

/* Three voters and a ready standby, under load. */
static struct sim_fixture open_with_standby(void)
{
    const struct cluster_options options = {.n_nodes = 4,
                                            .n_founders = 3,
                                            .has_churn = true,
                                            .has_no_operators = true,
                                            .feature_level = FEATURE_LEVEL,
                                            .client_period_ms = 100,
                                            .snapshot_threshold_bytes = MANY_BYTES};
    const struct member_change add = {
        .kind = MEMBER_CHANGE_ADD, .wanted = MEMBER_STANDBY, .name = "s3"};
    struct sim_fixture f = sim_fixture_open_with(&options);

    cluster_end_churn(f.cluster);
    cluster_ask_change(f.cluster, sim_fixture_run_to_leader(&f, 0, 2000), &add);
    cluster_run(f.cluster, 3000);
    assert_int_equal(status_of(&f, STANDBY)->causes, 0);
    return f;
}

static void all_nodes_know_the_lag_within_a_second_and_it_ends_at_zero(void **state)
{
    struct sim_fixture f = open_with_standby();

    (void)state;
    cluster_mute(f.cluster, STANDBY, true);
    cluster_run(f.cluster, 12000);
    for (unsigned node = 0; node <= STANDBY; node++) {
        assert_in_range(standby_seen_by(&f, node).lag_ms, 11000, 13000);
    }

    cluster_heal(f.cluster);
    cluster_quiet(f.cluster, true);
    cluster_run(f.cluster, 5000);
    for (unsigned node = 0; node <= STANDBY; node++) {
        assert_int_equal(standby_seen_by(&f, node).lag, 0);
        assert_int_equal(standby_seen_by(&f, node).lag_ms, 0);
        assert_in_range(standby_seen_by(&f, node).round_trip_ms, 0, 10);
        assert_int_equal(status_of(&f, node)->causes, 0);
    }
    sim_fixture_close(&f);
}

static void a_standby_knows_what_it_lacks_after_all_voters_died(void **state)
{
    struct sim_fixture f = open_with_standby();
    uint64_t missing;

    (void)state;
    cluster_mute(f.cluster, STANDBY, true);
    cluster_run(f.cluster, 700);
    cluster_quiet(f.cluster, true);
    cluster_run(f.cluster, 300);
    for (unsigned node = 0; node < STANDBY; node++) {
        cluster_crash(f.cluster, node);
    }
    cluster_run(f.cluster, 2000);

    missing = cluster_highest(f.cluster) - status_of(&f, STANDBY)->last_index;
    assert_true(missing > 0);
    assert_int_equal(standby_seen_by(&f, STANDBY).lag, missing);
    assert_int_equal(status_of(&f, STANDBY)->leader_id, 0);
    assert_int_equal(status_of(&f, STANDBY)->causes, NODE_CAUSE_NO_LEADER);
    assert_in_range(status_of(&f, STANDBY)->leader_contact_ms, 2900, 3100);
    sim_fixture_close(&f);
}

static void a_standby_that_is_cut_off_is_unready_until_it_is_back(void **state)
{
    struct sim_fixture f = open_with_standby();

    (void)state;
    cluster_isolate(f.cluster, STANDBY);
    cluster_run(f.cluster, 1200);
    assert_int_equal(status_of(&f, STANDBY)->causes, 0);
    cluster_run(f.cluster, 200);
    assert_int_equal(status_of(&f, STANDBY)->causes, NODE_CAUSE_NO_LEADER);

    cluster_heal(f.cluster);
    cluster_run(f.cluster, 1000);
    assert_int_equal(status_of(&f, STANDBY)->causes, 0);
    sim_fixture_close(&f);
}

static void lag_makes_a_standby_unready_but_not_a_voter(void **state)
{
    struct sim_fixture f = open_with_standby();
    unsigned voter = (sim_fixture_run_to_leader(&f, 0, 2000) + 1) % 3;

    (void)state;
    cluster_slow_disk(f.cluster, STANDBY, 10000);
    cluster_slow_disk(f.cluster, voter, 10000);
    cluster_run(f.cluster, 4500);
    assert_false(status_of(&f, STANDBY)->causes & NODE_CAUSE_LAGGING);
    cluster_run(f.cluster, 1500);

    assert_true(status_of(&f, STANDBY)->causes & NODE_CAUSE_LAGGING);
    assert_true(status_of(&f, voter)->members[0].lag_ms > 5000);
    assert_false(status_of(&f, voter)->causes & NODE_CAUSE_LAGGING);
    sim_fixture_close(&f);
}

static void a_new_leader_does_not_overstate_the_lag_of_a_silent_member(void **state)
{
    struct sim_fixture f = open_with_standby();
    unsigned leader = sim_fixture_run_to_leader(&f, 0, 2000);
    uint64_t term = cluster_term(f.cluster, leader);

    (void)state;
    cluster_crash(f.cluster, STANDBY);
    cluster_crash(f.cluster, leader);
    leader = sim_fixture_run_to_leader(&f, term, FAILOVER_MS);

    assert_in_range(standby_seen_by(&f, leader).lag_ms, 0, 1000);
    sim_fixture_close(&f);
}

/* Returns when the standby has executed what it had missed, and is far behind again. */
static struct sim_fixture open_after_slow_restart(void)
{
    struct sim_fixture f = open_with_standby();
    uint64_t missed;

    cluster_crash(f.cluster, STANDBY);
    cluster_run(f.cluster, 1000);
    cluster_restart(f.cluster, STANDBY);
    cluster_slow_executor(f.cluster, STANDBY, 100);
    cluster_run(f.cluster, 300);
    missed = cluster_highest(f.cluster);
    for (unsigned i = 0; cluster_applied(f.cluster, STANDBY) <= missed; i++) {
        assert_true(i < 600);
        cluster_run(f.cluster, 100);
    }
    return f;
}

static void a_starting_node_is_unready_until_it_is_current(void **state)
{
    struct sim_fixture f = open_after_slow_restart();

    (void)state;
    assert_true(status_of(&f, STANDBY)->causes & NODE_CAUSE_BEHIND);
    cluster_slow_executor(f.cluster, STANDBY, 0);
    cluster_run(f.cluster, 5000);
    assert_int_equal(status_of(&f, STANDBY)->causes, 0);
    sim_fixture_close(&f);
}

static void a_starting_node_that_cannot_gain_stops_waiting_after_a_minute(void **state)
{
    struct sim_fixture f = open_after_slow_restart();

    (void)state;
    cluster_run(f.cluster, 55000);
    assert_true(status_of(&f, STANDBY)->causes & NODE_CAUSE_BEHIND);
    cluster_run(f.cluster, 5100);
    assert_false(status_of(&f, STANDBY)->causes & NODE_CAUSE_BEHIND);
    sim_fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_nodes_know_the_lag_within_a_second_and_it_ends_at_zero),
        cmocka_unit_test(a_standby_knows_what_it_lacks_after_all_voters_died),
        cmocka_unit_test(a_standby_that_is_cut_off_is_unready_until_it_is_back),
        cmocka_unit_test(lag_makes_a_standby_unready_but_not_a_voter),
        cmocka_unit_test(a_new_leader_does_not_overstate_the_lag_of_a_silent_member),
        cmocka_unit_test(a_starting_node_is_unready_until_it_is_current),
        cmocka_unit_test(a_starting_node_that_cannot_gain_stops_waiting_after_a_minute),
    };

    log_configure(LOG_ERROR, LOG_FORMAT_TEXT);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
