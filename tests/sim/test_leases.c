/* Many leases in clusters whose leaders stall and die. That none ends early is checked by crowd.c.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/os/log.h"
#include "raft/agreement/agreement_private.h"
#include "storage/schema/feature.h"
#include "tests/lib/base/patience.h"
#include "tests/sim/cluster_private.h"

#define ROUNDS     12u
#define MANY_BYTES (64u << 20)
#define STALL_MS   10000u /* Longer than a lease. */
#define WATCH_MS   20000u
#define LATE_MS    500u /* When leases end that are not renewed. */

struct fixture {
    struct sim *sim;
    struct cluster *cluster;
};

static uint64_t ended(const struct fixture *f)
{
    struct cluster_counts counts;

    cluster_counts(f->cluster, &counts);
    return counts.ended_leases;
}

static void run(struct fixture *f, uint64_t ms)
{
    cluster_run(f->cluster, ms);
    if (sim_has_failed(f->sim)) {
        print_error("%s\n", sim_failure(f->sim));
    }
    assert_false(sim_has_failed(f->sim));
}

static struct fixture open_crowd_at(unsigned n_nodes, unsigned n_leases, struct distance distance)
{
    const struct cluster_options options = {.n_nodes = n_nodes,
                                            .has_churn = true,
                                            .feature_level = FEATURE_LEVEL,
                                            .client_period_ms = 1000,
                                            .snapshot_threshold_bytes = MANY_BYTES,
                                            .has_state = true,
                                            .has_workers = true,
                                            .crowd = n_leases,
                                            .distance = distance};
    struct fixture f;

    f.sim = sim_open(4711);
    f.cluster = cluster_open(f.sim, &options);
    cluster_end_churn(f.cluster);
    for (unsigned i = 0; i < 600 && !cluster_crowd_is_complete(f.cluster); i++) {
        run(&f, 100);
    }
    assert_true(cluster_crowd_is_complete(f.cluster));
    run(&f, 5000);
    return f;
}

static struct fixture open_crowd(unsigned n_nodes, unsigned n_leases)
{
    return open_crowd_at(n_nodes, n_leases, (struct distance){0});
}

static void close_crowd(struct fixture *f)
{
    cluster_close(f->cluster);
    sim_close(f->sim);
}

static unsigned leader_of(struct fixture *f)
{
    while (cluster_leader(f->cluster) < 0) {
        run(f, 10);
    }
    return (unsigned)cluster_leader(f->cluster);
}

/* Whether it stays the leader or another one takes over. */
static void a_stalled_leader_ends_no_lease_early(void **state)
{
    (void)state;
    for (unsigned n_nodes = 1; n_nodes <= 3; n_nodes += 2) {
        struct fixture f = open_crowd(n_nodes, 10000);

        cluster_pause(f.cluster, leader_of(&f), STALL_MS);
        run(&f, STALL_MS + WATCH_MS);
        assert_int_equal(ended(&f), 0);
        cluster_silence_crowd(f.cluster);
        run(&f, WATCH_MS);
        assert_int_equal(ended(&f), 10000);
        close_crowd(&f);
    }
}

static void no_lease_is_lost_while_leaders_die(void **state)
{
    struct fixture f = open_crowd(3, 1000);

    (void)state;
    for (unsigned round = 0; round < test_rounds(ROUNDS, ROUNDS); round++) {
        unsigned leader = leader_of(&f);

        cluster_crash(f.cluster, leader);
        run(&f, 2500);
        cluster_restart(f.cluster, leader);
        run(&f, 2500);
        assert_int_equal(ended(&f), 0);
    }
    close_crowd(&f);
}

/* It sees the end, and takes the lease up again; or the lease goes on. */
static void a_late_poll_that_is_answered_is_good_for_a_whole_lease(void **state)
{
    struct fixture f = open_crowd(3, 10000);

    (void)state;
    cluster_end_crowd(f.cluster, LATE_MS);
    run(&f, WATCH_MS);
    assert_int_equal(ended(&f), 10000);
    close_crowd(&f);
}

static void no_renewal_is_lost_with_a_connection(void **state)
{
    struct fixture f = open_crowd(3, 10000);

    (void)state;
    cluster_end_crowd(f.cluster, 0);
    for (unsigned i = 0; i < 150; i++) {
        run(&f, 53); /* They are up again after 50. */
        for (unsigned node = 0; node < 3; node++) {
            cluster_break_connection(f.cluster, node, (node + 1) % 3);
        }
    }
    run(&f, WATCH_MS);
    assert_int_equal(ended(&f), 10000);
    close_crowd(&f);
}

/* A renewal and its read are lost together, and are repeated while the lease is ending. */
static void a_repeated_read_does_not_overtake_its_renewal(void **state)
{
    const struct distance distance = {
        .mbit_per_s = 100, .region_of = {0, 1, 2}, .round_trip_ms = {0, 100, 100}};

    (void)state;
    for (unsigned late_ms = 20; late_ms <= LATE_MS / 2; late_ms += 10) {
        struct fixture f = open_crowd_at(3, 100, distance);
        const unsigned leader = leader_of(&f);

        assert_false(cluster_crowd_is_polling(f.cluster));
        cluster_end_crowd(f.cluster, late_ms);
        while (!cluster_crowd_is_polling(f.cluster)) {
            run(&f, 1);
        }
        cluster_break_connection(f.cluster, leader, (leader + 1) % 3);
        cluster_break_connection(f.cluster, leader, (leader + 2) % 3);
        run(&f, WATCH_MS / 2);
        assert_int_equal(ended(&f), 100);
        close_crowd(&f);
    }
}

static void slow_followers(struct fixture *f, unsigned leader, unsigned ms)
{
    cluster_slow_disk(f->cluster, (leader + 1) % 3, ms);
    cluster_slow_disk(f->cluster, (leader + 2) % 3, ms);
}

/* Nothing commits, so the leader's queue fills up after it has accepted the end of some leases. */
static void a_refused_end_of_leases_does_not_hide_an_accepted_one(void **state)
{
    struct fixture f = open_crowd(3, 2000);
    const unsigned leader = leader_of(&f);
    struct proposer *proposer = &f.cluster->nodes[leader].agreement->proposer;
    const uint64_t max_bytes = proposer->max_bytes;

    (void)state;
    cluster_end_crowd(f.cluster, 2500);
    run(&f, 4000);
    slow_followers(&f, leader, 4500);
    run(&f, 2400);
    proposer->max_bytes = proposer->bytes;
    run(&f, 2000);
    proposer->max_bytes = max_bytes;
    slow_followers(&f, leader, 0);
    run(&f, WATCH_MS);
    assert_true(ended(&f) >= 2000); /* An end that is proposed again counts twice. */
    close_crowd(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stalled_leader_ends_no_lease_early),
        cmocka_unit_test(no_lease_is_lost_while_leaders_die),
        cmocka_unit_test(a_late_poll_that_is_answered_is_good_for_a_whole_lease),
        cmocka_unit_test(no_renewal_is_lost_with_a_connection),
        cmocka_unit_test(a_repeated_read_does_not_overtake_its_renewal),
        cmocka_unit_test(a_refused_end_of_leases_does_not_hide_an_accepted_one),
    };

    log_configure(LOG_ERROR, LOG_FORMAT_TEXT);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
