/* Renders warnings for HTTP responses: about the cluster (raft/members/warnings.h), and about this
 * node's certificates and background jobs. */
#ifndef HOLDFAST_API_CLUSTER_WARNINGS_H
#define HOLDFAST_API_CLUSTER_WARNINGS_H

#include "base/core/buffer.h"
#include "raft/node/node.h"

struct api_thread;

/* Append the current warnings as a JSON array of sentences, or of machine-readable codes if
 * @codes is true. Returns the number of warnings. */
unsigned cluster_warnings_append(struct buffer *text, const struct node_status *status,
                                 const struct api_thread *thread, bool codes);

/* Append the error detail for a write rejected for lack of disk space. It names the voter and
 * its free space, if they are known. */
void cluster_warnings_full_disk(struct buffer *text, struct node *node);

#endif
