/* Three nodes that serve all that they can, and a client of each. Main thread only; what fails ends
 * the test. */
#ifndef HOLDFAST_TESTS_SERVED_CLUSTER_H
#define HOLDFAST_TESTS_SERVED_CLUSTER_H

#include "tests/lib/cluster/cluster.h"
#include "tests/lib/cluster/expect.h"

/* Start them. They serve what is new once each knows that all others know it: waits for that. */
void served_cluster_start(struct cluster *cluster, struct http_client clients[CLUSTER_NODES]);

/* What they made is removed if the test has @passed. */
void served_cluster_end(struct cluster *cluster, struct http_client clients[CLUSTER_NODES],
                        struct answer *answer, bool passed);

#endif
