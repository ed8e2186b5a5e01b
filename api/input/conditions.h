/* Rejects precondition headers that a write would not check, instead of ignoring them. */
#ifndef HOLDFAST_API_CONDITIONS_H
#define HOLDFAST_API_CONDITIONS_H

#include "api/input/input.h"
#include "storage/schema/operation.h"

/* Call after a handler has built @operation from @input. Adds the precondition in the Task-Epoch
 * header, if there is one, and rejects precondition headers that the handler has not read. */
MUST_USE enum status conditions_finish(struct input *input, struct operation *operation);

/* Reject If-Match, If-None-Match, Session-Epoch and Task-Epoch, for a request that is not a
 * single operation. @advice is appended to the error message. */
MUST_USE enum status conditions_refuse_all(struct input *input, const char *advice);

/* Like conditions_refuse_all(), for a handler without a struct input. Returns false if the
 * request was rejected; the response has then been sent. */
bool conditions_are_absent(struct request *request);

#endif
