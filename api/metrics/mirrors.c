#include "api/metrics/mirrors.h"

#include "raft/members/writers.h"
#include "raft/node/node.h"
#include "storage/archive/mirror/mirror.h"

uint64_t mirrors_lag_ms(struct node *node, const struct node_status *cluster)
{
    uint64_t reported_ms = writers_lag_ms(cluster, TARGET_MIRROR);
    struct mirror *mirror = node_mirror(node);
    struct mirror_status status = {.lag_ms = 0};

    if (mirror != NULL) {
        mirror_status(mirror, &status);
    }
    return status.lag_ms > reported_ms ? status.lag_ms : reported_ms;
}
