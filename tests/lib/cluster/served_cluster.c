#include "tests/lib/cluster/served_cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/schema/feature.h"
#include "tests/lib/base/deadline.h"

static bool knows_all(void *data)
{
    struct http_client *client = data;
    struct answer answer = {0};
    bool knows;

    expect(&answer, client, 200, "GET", "/v1/cluster", NULL, NULL);
    knows = answer_integer(&answer, "feature_level") == FEATURE_LEVEL;
    answer_close(&answer);
    return knows;
}

void served_cluster_start(struct cluster *cluster, struct http_client clients[CLUSTER_NODES])
{
    assert_true(cluster_open(cluster) && cluster_start(cluster) &&
                cluster_wait_ready(cluster, CLUSTER_READY_MS));
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        clients[i] = cluster_client(&cluster->nodes[i]);
        clients[i].timeout_ms = CLUSTER_READY_MS;
        assert_true(wait_until(knows_all, &clients[i], CLUSTER_READY_MS));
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
