/* Random runs at a distance: where the nodes are, and what must hold once the faults are over. */
#ifndef HOLDFAST_TESTS_SIM_DISTANCE_H
#define HOLDFAST_TESTS_SIM_DISTANCE_H

#include "tests/sim/cluster.h"

/* Spread the nodes of @options over regions. May also add standbys and raise the limits. */
void distance_draw(struct sim *sim, struct cluster_options *options);

/* End the faults that are not in the plan, so that the cluster can recover completely. */
void distance_heal(struct cluster *cluster);

/* Run a cluster that has recovered for @ms, with a steady load. The simulation fails if a term
 * begins, entries are repeated, a member lags, or a ready node does not serve requests in time. */
void distance_check_calm(struct cluster *cluster, uint64_t ms);

#endif
