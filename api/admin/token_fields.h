/* Parses the request bodies of token writes; see fields.h. */
#ifndef HOLDFAST_API_TOKEN_FIELDS_H
#define HOLDFAST_API_TOKEN_FIELDS_H

#include "api/input/fields.h"

extern const struct outline token_outline[];

/* Read {rights, sha256, ttl_ms?} into @token, whose name the caller has already set. */
MUST_USE enum status token_fields(struct input *input, const json_t *object, enum fields_use use,
                                  struct token_operation *token);

#endif
