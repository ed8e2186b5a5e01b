/* --leader-zones. Node 0 is in the zone "s0", and so on. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/os/log.h"
#include "raft/model/requests.h"
#include "storage/schema/feature.h"
#include "tests/sim/fixture.h"

#define HOUR_MS 3600000u

static void ask(struct sim_fixture *f, struct member_change change)
{
    cluster_ask_change(f->cluster, sim_fixture_run_to_leader(f, 0, 2000), &change);
    cluster_run(f->cluster, 1000);
    assert_int_equal(cluster_change(f->cluster)->base.status, STATUS_OK);
}

/* Three voters with these lists. Node 2 has led for a second. */
static struct sim_fixture open_with(const char *list0, const char *list1, const char *list2)
{
    const struct cluster_options options = {.n_nodes = 3,
                                            .n_founders = 3,
                                            .has_churn = true,
                                            .has_no_operators = true,
                                            .feature_level = FEATURE_LEVEL,
                                            .client_period_ms = 500,
                                            .snapshot_threshold_bytes = MANY_BYTES,
                                            .leader_zones = {list0, list1, list2}};
    struct sim_fixture f = sim_fixture_open_with(&options);

    cluster_end_churn(f.cluster);
    cluster_run(f.cluster, 1000);
    ask(&f, (struct member_change){.kind = MEMBER_CHANGE_TRANSFER, .name = "s2"});
    assert_int_equal(cluster_leader(f.cluster), 2);
    return f;
}

static void assert_leader_stays(struct sim_fixture *f, unsigned node, uint64_t ms)
{
    uint64_t term = cluster_term(f->cluster, node);

    cluster_run(f->cluster, ms);
    assert_int_equal(cluster_leader(f->cluster), node);
    assert_int_equal(cluster_term(f->cluster, node), term);
}

static void assert_home_after_a_minute(struct sim_fixture *f)
{
    assert_leader_stays(f, 2, 57000);
    cluster_run(f->cluster, 6000);
    assert_int_equal(cluster_leader(f->cluster), 0);
}

static void leadership_comes_home_after_a_minute_and_stays(void **state)
{
    struct sim_fixture f = open_with("s1,s0", NULL, "elsewhere, S0");

    (void)state;
    assert_home_after_a_minute(&f);
    assert_leader_stays(&f, 0, 130000);
    sim_fixture_close(&f);
}

static void only_the_list_of_the_leader_applies(void **state)
{
    struct sim_fixture f = open_with("s0", "s0", "misspelled");

    (void)state;
    assert_leader_stays(&f, 2, 130000);
    sim_fixture_close(&f);
}

static void an_outage_of_the_successor_restarts_the_wait(void **state)
{
    struct sim_fixture f = open_with("s0", "s0", "s0");

    (void)state;
    cluster_run(f.cluster, 40000);
    cluster_crash(f.cluster, 0);
    cluster_run(f.cluster, 500);
    cluster_restart(f.cluster, 0);

    assert_home_after_a_minute(&f);
    sim_fixture_close(&f);
}

static void a_voter_with_a_slow_or_full_disk_does_not_take_over(void **state)
{
    struct sim_fixture f = open_with("s0", "s0", "s0");

    (void)state;
    cluster_slow_disk(f.cluster, 0, 1200);
    assert_leader_stays(&f, 2, 90000);
    cluster_slow_disk(f.cluster, 0, 0);
    cluster_set_free_disk(f.cluster, 0, 0);
    assert_leader_stays(&f, 2, 90000);
    cluster_set_free_disk(f.cluster, 0, UINT64_MAX);

    assert_home_after_a_minute(&f);
    sim_fixture_close(&f);
}

static void draining_takes_precedence(void **state)
{
    struct sim_fixture f = open_with("s2", "s2", "s2");

    (void)state;
    ask(&f, (struct member_change){.kind = MEMBER_CHANGE_DRAIN, .name = "s2"});
    assert_in_range(cluster_leader(f.cluster), 0, 1);
    assert_leader_stays(&f, (unsigned)cluster_leader(f.cluster), 130000);

    ask(&f, (struct member_change){.kind = MEMBER_CHANGE_UNDRAIN, .name = "s2"});
    cluster_run(f.cluster, 62000);
    assert_int_equal(cluster_leader(f.cluster), 2);
    sim_fixture_close(&f);
}

static void a_leader_that_stops_prefers_a_listed_zone_among_equals(void **state)
{
    (void)state;
    for (unsigned home = 0; home < 2; home++) {
        struct sim_fixture f = open_with(NULL, NULL, home == 0 ? "s0,s2" : "s1,s2");
        uint64_t term = cluster_term(f.cluster, 2);

        cluster_quiet(f.cluster, true);
        cluster_run(f.cluster, 1000);
        cluster_leave(f.cluster, 2);

        assert_int_equal(sim_fixture_run_to_leader(&f, term, FAILOVER_MS), home);
        sim_fixture_close(&f);
    }
}

static void conflicting_lists_cause_few_handovers(void **state)
{
    struct sim_fixture f = open_with("s2", NULL, "s0");
    uint64_t term = cluster_term(f.cluster, 2);

    (void)state;
    cluster_quiet(f.cluster, true);
    cluster_calm(f.cluster); /* In an hour, a random stall can cause an election. */
    cluster_run(f.cluster, HOUR_MS);

    /* Both wait 1, 2, 4 and 8 minutes, and the first one 16. */
    assert_int_equal(cluster_term(f.cluster, 2) - term, 9);
    sim_fixture_close(&f);
}

/* The disk is slow only while its node leads, so the node always looks fit to the others. */
static void the_watchdog_takes_precedence_and_a_bad_disk_is_rarely_tried(void **state)
{
    struct sim_fixture f = open_with("s0", "s0", "s0");
    uint64_t end_ms = sim_now_ms(f.sim) + HOUR_MS;
    unsigned attempts[3] = {0};
    unsigned away = 2;

    (void)state;
    cluster_calm(f.cluster); /* An election after a random stall would count as an attempt. */
    while (sim_now_ms(f.sim) < end_ms && !sim_has_failed(f.sim)) {
        cluster_quiet(f.cluster, true);
        cluster_run(f.cluster, 1000);
        if (cluster_leader(f.cluster) == 0) {
            attempts[away]++;
            cluster_quiet(f.cluster, false);
            cluster_slow_disk(f.cluster, 0, 2000);
            away = sim_fixture_run_to_leader(&f, cluster_term(f.cluster, 0), 5000);
            assert_int_not_equal(away, 0);
            cluster_slow_disk(f.cluster, 0, 0);
        }
    }

    assert_in_range(attempts[1], 0, 6);
    assert_in_range(attempts[2], 1, 6);
    assert_true(attempts[1] + attempts[2] >= 5);
    sim_fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(leadership_comes_home_after_a_minute_and_stays),
        cmocka_unit_test(only_the_list_of_the_leader_applies),
        cmocka_unit_test(an_outage_of_the_successor_restarts_the_wait),
        cmocka_unit_test(a_voter_with_a_slow_or_full_disk_does_not_take_over),
        cmocka_unit_test(draining_takes_precedence),
        cmocka_unit_test(a_leader_that_stops_prefers_a_listed_zone_among_equals),
        cmocka_unit_test(conflicting_lists_cause_few_handovers),
        cmocka_unit_test(the_watchdog_takes_precedence_and_a_bad_disk_is_rarely_tried),
    };

    log_configure(LOG_ERROR, LOG_FORMAT_TEXT);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
