/* No condition of a write is ignored: a header that its operation does not check is refused. */
#ifndef HOLDFAST_API_CONDITIONS_H
#define HOLDFAST_API_CONDITIONS_H

#include "api/input/input.h"
#include "storage/schema/operation.h"

/* After a handler has made @operation from @input: add Task-Epoch, which any write may have, and
 * refuse the other conditions that the handler has not read. */
MUST_USE enum status conditions_finish(struct input *input, struct operation *operation);

/* For a request that is no single operation: refuse If-Match, If-None-Match, Session-Epoch and
 * Task-Epoch. @advice ends the message. */
MUST_USE enum status conditions_refuse_all(struct input *input, const char *advice);

/* The same for a handler without an input. False: the request was answered. */
bool conditions_are_absent(struct request *request);

#endif
