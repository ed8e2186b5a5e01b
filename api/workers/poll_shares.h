/* Which of the tasks that are ready this node lets polls go for first. All nodes see them at the
 * same time, and polls may wait on each; without shares, each node would send one to the log for
 * one task. */
#ifndef HOLDFAST_API_POLL_SHARES_H
#define HOLDFAST_API_POLL_SHARES_H

#include "raft/node/node.h"

/* Of @n_ready tasks of an agent that changed last in @revision, so many are this node's. The nodes
 * that hear of each other give each task to one of them. */
uint32_t poll_share(const struct node_status *status, uint64_t revision, uint32_t n_ready);

#endif
