#include "tests/lib/cluster/served_cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/schema/feature.h"
#include "tests/lib/base/deadline.h"
#include "tests/lib/cluster/soon.h"

void served_cluster_start(struct cluster *cluster, struct http_client clients[CLUSTER_NODES])
{
    assert_true(cluster_open(cluster) && cluster_start(cluster));
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        clients[i] = cluster_client(&cluster->nodes[i]);
        expect_metric_soon(&cluster->nodes[i], "holdfast_feature_level", FEATURE_LEVEL);
    }
}

void served_cluster_end(struct cluster *cluster, struct http_client clients[CLUSTER_NODES],
                        struct answer *answer, bool passed)
{
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        http_client_close(&clients[i]);
    }
    answer_close(answer);
    cluster_close(cluster, passed);
}
