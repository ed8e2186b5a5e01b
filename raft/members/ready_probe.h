/* Checks a node's /readyz from a process that is not part of the node's cluster. Blocks on
 * network I/O. */
#ifndef HOLDFAST_RAFT_READY_PROBE_H
#define HOLDFAST_RAFT_READY_PROBE_H

#include "base/net/address.h"

struct ready_probe {
    struct address node;
    const char *authority;  /* Path of an authority.pem to trust as well; need not exist. */
    const char *cluster_id; /* The cluster that the node should belong to, or NULL. */
    uint64_t member_id;     /* The caller's member id in @cluster_id; 0 if unknown. */
    unsigned timeout_ms;
    /* Results, set by ready_probe_run(). */
    bool is_same_cluster; /* The node belongs to @cluster_id, and has not removed @member_id. */
    bool is_untrusted;    /* The node uses TLS with a certificate that is not trusted. */
};

/* Returns STATUS_OK only if a Holdfast node responded that it is ready. */
MUST_USE enum status ready_probe_run(struct ready_probe *probe, struct error *error);

#endif
