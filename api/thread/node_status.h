/* An api thread's copy of the node's status, so that a request does not have to take the node's
 * lock. Only the thread that owns it. */
#ifndef HOLDFAST_API_NODE_STATUS_H
#define HOLDFAST_API_NODE_STATUS_H

#include "api/thread/context.h"

/* The status as it was at most 100 ms ago. It is borrowed until the thread returns to its loop. */
const struct node_status *api_node_status(struct api_thread *thread);

/* The cluster's feature level (storage/schema/feature.h) according to that status. */
unsigned api_feature_level(struct api_thread *thread);

/* node_schedule_time_ms(), or node_status.time_ms while that is not known. */
uint64_t api_schedule_time_ms(struct api_thread *thread);

#endif
