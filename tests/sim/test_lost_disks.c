/* Nodes lose their disks, and come back empty under their old names, while clients
 * write and leaders die. What the simulator checks all the time is what matters: nothing that was
 * acknowledged is lost. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/os/log.h"
#include "raft/members/warnings.h"
#include "raft/model/requests.h"
#include "raft/model/status.h"
#include "storage/schema/feature.h"
#include "tests/sim/cluster.h"

#define SEEDS      8u
#define LOSSES     4u /* One after the other, in each run. */
#define MANY_BYTES (64u << 20)
#define STEP_MS    20u
#define SILENCE_MS 30000u
#define LIMIT_MS   120000u
#define NOBODY     UINT32_MAX

struct fixture {
    struct sim *sim;
    struct cluster *cluster;
    uint64_t seed;
    unsigned n_nodes;
    unsigned dead; /* A leader that crashed. */
    uint64_t revived_ms;
    bool was_asked;
};

static struct fixture open_with(uint64_t seed, unsigned n_nodes, bool has_invited_joiners)
{
    const struct cluster_options options = {.n_nodes = n_nodes,
                                            .has_churn = true,
                                            .feature_level = FEATURE_LEVEL,
                                            .client_period_ms = 100,
                                            .snapshot_threshold_bytes = MANY_BYTES,
                                            .has_invited_joiners = has_invited_joiners};
    struct fixture f = {.seed = seed, .n_nodes = n_nodes, .dead = NOBODY};

    f.sim = sim_open(seed);
    f.cluster = cluster_open(f.sim, &options);
    cluster_end_churn(f.cluster);
    return f;
}

static void run(struct fixture *f, uint64_t ms)
{
    cluster_run(f->cluster, ms);
    if (sim_has_failed(f->sim)) {
        fail_msg("seed %u: %s", (unsigned)f->seed, sim_failure(f->sim));
    }
}

static void close_cluster(struct fixture *f)
{
    cluster_close(f->cluster);
    sim_close(f->sim);
}

static void trouble_leader(struct fixture *f)
{
    uint64_t now_ms = sim_now_ms(f->sim);
    int leader = cluster_leader(f->cluster);

    if (f->dead != NOBODY && now_ms >= f->revived_ms) {
        cluster_restart(f->cluster, f->dead);
        f->dead = NOBODY;
    } else if (f->dead == NOBODY && leader >= 0 && sim_once_in(f->sim, 2000)) {
        f->dead = (unsigned)leader;
        f->revived_ms = now_ms + sim_between(f->sim, 1, 1000);
        cluster_crash(f->cluster, f->dead);
    }
}

/* What the process of an empty node does all the time: ask one of the others. */
static void ask_for_place(struct fixture *f, unsigned lost)
{
    struct member_change change = {.kind = MEMBER_CHANGE_REPLACE, .wanted = MEMBER_AUTO};
    unsigned via = (lost + sim_between(f->sim, 1, f->n_nodes - 1)) % f->n_nodes;

    if (!cluster_is_alive(f->cluster, via) ||
        (f->was_asked && cluster_answer(f->cluster, lost) == STATUS_BUSY)) {
        return;
    }
    (void)snprintf(change.name, sizeof change.name, "s%u", lost);
    cluster_ask_change(f->cluster, via, &change);
    f->was_asked = true;
}

static bool has_place(const struct fixture *f, unsigned lost)
{
    return cluster_leader(f->cluster) >= 0 && cluster_is_alive(f->cluster, lost) &&
           cluster_is_voter(f->cluster, lost);
}

static void empty_nodes_take_the_places_of_lost_ones(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct fixture f = open_with(seed, seed % 2 == 0 ? 3 : 5, false);

        run(&f, 2000);
        for (unsigned i = 0; i < LOSSES; i++) {
            unsigned lost = sim_between(f.sim, 0, f.n_nodes - 1);
            uint64_t lost_ms = sim_now_ms(f.sim);

            cluster_lose_disk(f.cluster, lost);
            f.was_asked = false;
            while (!has_place(&f, lost)) {
                trouble_leader(&f);
                ask_for_place(&f, lost);
                run(&f, STEP_MS);
                if (sim_now_ms(f.sim) - lost_ms >= LIMIT_MS) {
                    fail_msg("seed %u: s%u is not replaced: %s", (unsigned)seed, lost,
                             cluster_change(f.cluster)->text);
                }
            }
            assert_true(sim_now_ms(f.sim) - lost_ms >= SILENCE_MS); /* It might have restarted. */
            if (f.dead != NOBODY) {
                cluster_restart(f.cluster, f.dead);
                f.dead = NOBODY;
            }
            run(&f, 1000);
        }
        cluster_quiet(f.cluster, true);
        run(&f, 5000);
        cluster_check_converged(f.cluster, cluster_highest(f.cluster));
        run(&f, 0);
        close_cluster(&f);
    }
}

static void assert_no_warning_about(const struct fixture *f, unsigned observer, unsigned node)
{
    struct warning warnings[WARNINGS_MAX];
    struct node_status subject = {.id = 0};
    struct node_status status = {.id = 0};
    unsigned n_warnings;

    cluster_status(f->cluster, node, &subject);
    cluster_status(f->cluster, observer, &status);
    n_warnings = warnings_find(&status, warnings);
    for (unsigned i = 0; i < n_warnings; i++) {
        if (warnings[i].member == subject.id) {
            fail_msg("s%u says: %s", observer, warnings[i].text);
        }
    }
}

/* The others have run for long when it comes, and have never heard it. */
static void a_new_member_is_not_called_silent(void **state)
{
    struct fixture f = open_with(4711, 3, false);

    (void)state;
    run(&f, 2000);
    cluster_lose_disk(f.cluster, 0);
    while (!has_place(&f, 0)) {
        assert_true(sim_now_ms(f.sim) < LIMIT_MS);
        ask_for_place(&f, 0);
        run(&f, 1);
        if (cluster_is_alive(f.cluster, 0)) {
            assert_no_warning_about(&f, 1, 0);
            assert_no_warning_about(&f, 2, 0);
        }
    }
    close_cluster(&f);
}

/* One that was just added, and has not said a word yet, may be starting. */
static void a_new_member_has_the_same_time_to_appear(void **state)
{
    struct fixture f = open_with(4711, 3, false);

    (void)state;
    run(&f, 2000);
    for (unsigned i = 0; i < 2; i++) {
        uint64_t lost_ms = sim_now_ms(f.sim);

        cluster_lose_disk(f.cluster, 0); /* The second time, just when it has got its id. */
        run(&f, 1000);
        f.was_asked = false;
        while (!cluster_is_alive(f.cluster, 0)) {
            assert_true(sim_now_ms(f.sim) - lost_ms < LIMIT_MS);
            ask_for_place(&f, 0);
            run(&f, 1);
        }
        /* Its last word was a little before its end. */
        assert_in_range(sim_now_ms(f.sim) - lost_ms, SILENCE_MS - 500, LIMIT_MS);
    }
    close_cluster(&f);
}

/* Who is left may be wrong about what is lost: that is for people to decide. */
static void two_that_are_lost_at_once_are_not_replaced(void **state)
{
    struct fixture f = open_with(4711, 5, false);
    bool misses_voters = false; /* New leaders wait for a while before they say that. */

    (void)state;
    run(&f, 2000);
    cluster_lose_disk(f.cluster, 0);
    cluster_lose_disk(f.cluster, 1);
    for (unsigned passed_ms = 0; passed_ms < 2 * SILENCE_MS; passed_ms += STEP_MS) {
        ask_for_place(&f, 0);
        run(&f, STEP_MS);
        assert_false(cluster_is_alive(f.cluster, 0));
        misses_voters = misses_voters || cluster_change(f.cluster)->reason == MEMBER_REASON_QUORUM;
    }
    assert_true(misses_voters);
    close_cluster(&f);
}

/* One that was used before could push out a node that restarts. */
static void an_invitation_is_not_enough(void **state)
{
    struct fixture f = open_with(4711, 3, true);

    (void)state;
    run(&f, 2000);
    cluster_lose_disk(f.cluster, 0);
    for (unsigned passed_ms = 0; passed_ms < 2 * SILENCE_MS; passed_ms += STEP_MS) {
        ask_for_place(&f, 0);
        run(&f, STEP_MS);
        assert_false(cluster_is_alive(f.cluster, 0));
    }
    assert_int_equal(cluster_change(f.cluster)->reason, MEMBER_REASON_NAME_TAKEN);
    close_cluster(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(empty_nodes_take_the_places_of_lost_ones),
        cmocka_unit_test(a_new_member_is_not_called_silent),
        cmocka_unit_test(a_new_member_has_the_same_time_to_appear),
        cmocka_unit_test(an_invitation_is_not_enough),
        cmocka_unit_test(two_that_are_lost_at_once_are_not_replaced),
    };

    log_configure(LOG_ERROR, LOG_FORMAT_TEXT);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
