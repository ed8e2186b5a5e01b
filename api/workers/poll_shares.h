/* Divides an agent's ready tasks among the nodes. All nodes see a new task at the same time, and
 * each may have waiting polls. Without shares, every node would submit a poll to the Raft log for
 * the same task. */
#ifndef HOLDFAST_API_POLL_SHARES_H
#define HOLDFAST_API_POLL_SHARES_H

#include "raft/node/node.h"

/* Returns this node's share of the @n_ready tasks of an agent whose tasks last changed in
 * @revision. If the nodes agree on which members are healthy, each task is in exactly one share. */
uint32_t poll_share(const struct node_status *status, uint64_t revision, uint32_t n_ready);

#endif
