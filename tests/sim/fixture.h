/* For test programs: simulated clusters of fixed seeds. */
#ifndef HOLDFAST_TESTS_SIM_FIXTURE_H
#define HOLDFAST_TESTS_SIM_FIXTURE_H

#include "tests/sim/cluster.h"
#include "tests/sim/run.h"

#define MANY_BYTES  (64u << 20) /* A log is never cut. */
#define FAILOVER_MS 1500u

struct sim_fixture {
    struct sim *sim;
    struct cluster *cluster;
};

struct sim_fixture sim_fixture_open_with(const struct cluster_options *options);
/* With clients that write. */
struct sim_fixture sim_fixture_open(unsigned n_nodes, uint64_t snapshot_threshold_bytes);
void sim_fixture_close(struct sim_fixture *f);

/* Run until somebody leads a term after @term; gives who. */
unsigned sim_fixture_run_to_leader(struct sim_fixture *f, uint64_t term, uint64_t limit_ms);

uint64_t sim_fixture_acknowledged(const struct sim_fixture *f);

/* Run the seeds from 1 to @n, and add up their counts. A seed that fails ends the test. */
struct cluster_counts sim_fixture_run_seeds(enum run_kind kind, unsigned n);

#endif
