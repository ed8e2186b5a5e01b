#include "tests/sim/fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

struct sim_fixture sim_fixture_open_with(const struct cluster_options *options)
{
    struct sim_fixture f;

    f.sim = sim_open(4711);
    f.cluster = cluster_open(f.sim, options);
    return f;
}

struct sim_fixture sim_fixture_open(unsigned n_nodes, uint64_t snapshot_threshold_bytes)
{
    struct cluster_options options = {.n_nodes = n_nodes,
                                      .client_period_ms = 10,
                                      .snapshot_threshold_bytes = snapshot_threshold_bytes};

    return sim_fixture_open_with(&options);
}

void sim_fixture_close(struct sim_fixture *f)
{
    if (sim_has_failed(f->sim)) {
        print_error("%s\n", sim_failure(f->sim));
    }
    assert_false(sim_has_failed(f->sim));
    cluster_close(f->cluster);
    sim_close(f->sim);
}

unsigned sim_fixture_run_to_leader(struct sim_fixture *f, uint64_t term, uint64_t limit_ms)
{
    uint64_t end_ms = sim_now_ms(f->sim) + limit_ms;
    int leader = cluster_leader(f->cluster);

    while ((leader < 0 || cluster_term(f->cluster, (unsigned)leader) <= term) &&
           sim_now_ms(f->sim) < end_ms && !sim_has_failed(f->sim)) {
        cluster_run(f->cluster, 5);
        leader = cluster_leader(f->cluster);
    }
    if (sim_has_failed(f->sim)) { /* Time stands still then. */
        print_error("%s\n", sim_failure(f->sim));
    }
    assert_false(sim_has_failed(f->sim));
    assert_true(leader >= 0);
    assert_true(cluster_term(f->cluster, (unsigned)leader) > term);
    return (unsigned)leader;
}

uint64_t sim_fixture_acknowledged(const struct sim_fixture *f)
{
    struct cluster_counts counts;

    cluster_counts(f->cluster, &counts);
    return counts.acknowledged;
}

struct cluster_counts sim_fixture_run_seeds(enum run_kind kind, unsigned n)
{
    struct cluster_counts counts = {.acknowledged = 0};

    for (unsigned seed = 1; seed <= n; seed++) {
        struct run run = {.seed = seed, .kind = kind};

        if (!run_seed(&run)) {
            fail_msg("seed %u: %s", seed, run.failure);
        }
        run_add_counts(&counts, &run.counts);
    }
    return counts;
}
