/* Parses the bodies of requests on agents, instances and session claims; see api/input/fields.h. */
#ifndef HOLDFAST_API_WORKER_FIELDS_H
#define HOLDFAST_API_WORKER_FIELDS_H

#include "api/input/input.h"
#include "storage/schema/command.h"

MUST_USE enum status worker_fields_agent(struct input *input, const json_t *object,
                                         struct agent_operation *agent);
MUST_USE enum status worker_fields_instance(struct input *input, const json_t *object,
                                            struct instance_operation *instance);
/* A poll's body is {epoch, holding?, complete?, take?, wait_ms?}. The results of the tasks in
 * "complete" are kept as JSON text. */
extern const struct outline worker_fields_poll_outline[];
extern const struct outline worker_fields_outline[]; /* Outline of agent and instance bodies. */
MUST_USE enum status worker_fields_poll(struct input *input, const json_t *object,
                                        struct poll_operation *poll, uint64_t *wait_ms);
/* A claim's body is {holder, holder_epoch, takeover?}, and a release's body is {epoch}. */
MUST_USE enum status worker_fields_claim(struct input *input, const json_t *object,
                                         struct claim_operation *claim);
MUST_USE enum status worker_fields_unclaim(struct input *input, const json_t *object,
                                           struct claim_operation *claim);

/* Read the agent id (@nth is 0) or the instance id (@nth is 1) from the request's path. */
MUST_USE enum status worker_fields_path_id(struct input *input, unsigned nth, struct slice *id);
/* For a write to an agent: read its @id and @operation's preconditions. Rejects query
 * parameters. */
MUST_USE enum status worker_fields_agent_target(struct input *input, struct operation *operation,
                                                struct slice *id);

#endif
