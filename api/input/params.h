/* Parameters and headers: every rule for what may stand in a target or a header line. */
#ifndef HOLDFAST_API_PARAMS_H
#define HOLDFAST_API_PARAMS_H

#include "api/input/duration.h"
#include "api/input/input.h"
#include "storage/schema/command.h"
#include "storage/state/view.h"

/* Of what an id is, and how a refusal names it. */
struct id_kind {
    const char *field;
    const char *name;
    unsigned most_bytes;
};
/* The capture @nth as an id. */
MUST_USE enum status param_id(struct input *input, unsigned nth, const struct id_kind *kind,
                              struct slice *id);
/* The first capture as a session's id, or as an item's key. */
MUST_USE enum status param_session_id(struct input *input, struct slice *id);
MUST_USE enum status param_item_key(struct input *input, struct slice *key);

/* A whole number of the parameter @name from @min to @max; @number is untouched if it is absent. */
MUST_USE enum status param_number(struct input *input, const char *name, uint64_t min, uint64_t max,
                                  uint64_t *number, bool *is_given);
/* @ms is untouched if the parameter is absent. */
MUST_USE enum status param_duration(struct input *input, const char *name,
                                    struct duration_range range, uint64_t *ms);
/* agent_id or user_id; empty if absent. */
MUST_USE enum status param_name(struct input *input, const char *name, struct slice *text);
MUST_USE enum status param_ttl(struct input *input, struct ttl *ttl);
/* limit and order of a list. */
MUST_USE enum status param_limit(struct input *input, unsigned *limit);
MUST_USE enum status param_order(struct input *input, enum list_order *order);
/* True for "?name", "?name=" and "?name=true", false if absent or "false". */
MUST_USE enum status param_flag(struct input *input, const char *name, bool *flag);

MUST_USE enum status param_if_match(struct input *input, struct condition *condition);
/* If-Match and If-None-Match. */
MUST_USE enum status param_conditions(struct input *input, struct preconditions *preconditions);
/* Session-Epoch of a request about one session; others refuse it. */
MUST_USE enum status param_session_epoch(struct input *input, struct preconditions *preconditions);
/* Task-Epoch, which any write may have. */
MUST_USE enum status param_task_epoch(struct input *input, struct preconditions *preconditions);
/* Idempotency-Key; empty if absent. */
MUST_USE enum status param_idempotency_key(struct input *input, struct slice *key);

enum consistency { CONSISTENCY_LINEARIZABLE, CONSISTENCY_STALE };
/* consistency and min_revision; @min_revision 0: not asked for. */
MUST_USE enum status param_consistency(struct input *input, enum consistency *consistency,
                                       uint64_t *min_revision);

#endif
