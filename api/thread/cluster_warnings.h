/* What is wrong with the cluster (raft/members/warnings.h) and this node's certificate and jobs,
 * for answers. */
#ifndef HOLDFAST_API_CLUSTER_WARNINGS_H
#define HOLDFAST_API_CLUSTER_WARNINGS_H

#include "base/core/buffer.h"
#include "raft/node/node.h"

struct api_thread;

/* Append a JSON array with a sentence for each; @codes: with the words for programs. Gives their
 * number. */
unsigned cluster_warnings_append(struct buffer *text, const struct node_status *status,
                                 const struct api_thread *thread, bool codes);

/* Why nothing can be added: which voter has how much free disk space. */
void cluster_warnings_full_disk(struct buffer *text, struct node *node);

#endif
