/* Asks a node's API whether it is ready, for a process that is not part of its cluster. It waits
 * for the network. */
#ifndef HOLDFAST_RAFT_READY_PROBE_H
#define HOLDFAST_RAFT_READY_PROBE_H

#include "base/net/address.h"

struct ready_probe {
    struct address node;
    const char *authority;  /* A key file whose certificates are trusted too. It may be missing. */
    const char *cluster_id; /* Or NULL. */
    uint64_t member_id;     /* With @cluster_id; 0: unknown. */
    unsigned timeout_ms;
    /* Filled in. */
    bool is_same_cluster; /* The node belongs to @cluster_id, and has not removed @member_id. */
    bool is_untrusted;    /* It has TLS, with a certificate that is not trusted. */
};

/* STATUS_OK only if a Holdfast node has answered that it is ready. */
MUST_USE enum status ready_probe_run(struct ready_probe *probe, struct error *error);

#endif
