/* Bodies of requests on agents, instances and owners of sessions: see fields.h. */
#ifndef HOLDFAST_API_WORKER_FIELDS_H
#define HOLDFAST_API_WORKER_FIELDS_H

#include "api/input/input.h"
#include "storage/schema/command.h"

MUST_USE enum status worker_fields_agent(struct input *input, const json_t *object,
                                         struct agent_operation *agent);
MUST_USE enum status worker_fields_instance(struct input *input, const json_t *object,
                                            struct instance_operation *instance);
/* {epoch, holding, complete?, take?, wait_ms?}. Results stay text. */
extern const struct outline worker_fields_poll_outline[];
extern const struct outline worker_fields_outline[]; /* Of an agent, and of an instance. */
MUST_USE enum status worker_fields_poll(struct input *input, const json_t *object,
                                        struct poll_operation *poll, uint64_t *wait_ms);
/* {holder, holder_epoch, takeover?}, and {epoch} to release. */
MUST_USE enum status worker_fields_claim(struct input *input, const json_t *object,
                                         struct claim_operation *claim);
MUST_USE enum status worker_fields_unclaim(struct input *input, const json_t *object,
                                           struct claim_operation *claim);

/* The id in the path of the agent (@nth 0) or of its instance (1). */
MUST_USE enum status worker_fields_path_id(struct input *input, unsigned nth, struct slice *id);
/* Of a write to an agent: its @id, and the preconditions of @operation. It has no parameters. */
MUST_USE enum status worker_fields_agent_target(struct input *input, struct operation *operation,
                                                struct slice *id);

#endif
