/* Bodies of requests on tokens: see fields.h. */
#ifndef HOLDFAST_API_TOKEN_FIELDS_H
#define HOLDFAST_API_TOKEN_FIELDS_H

#include "api/input/fields.h"

extern const struct outline token_outline[];

/* {rights, sha256, ttl_ms?}; token->name is set. */
MUST_USE enum status token_fields(struct input *input, const json_t *object, enum fields_use use,
                                  struct token_operation *token);

#endif
