/* Parses the request bodies of issuer writes; see fields.h. */
#ifndef HOLDFAST_API_ISSUER_FIELDS_H
#define HOLDFAST_API_ISSUER_FIELDS_H

#include "api/input/fields.h"

/* The outline with which to parse a body for issuer_fields(). It keeps "keys" as JSON text. */
extern const struct outline issuer_outline[];

/* Read {issuer, audience, audience_claim?, subject?, keys, keys_url?, rights, origins?} into
 * @issuer, whose name the caller has already set. */
MUST_USE enum status issuer_fields(struct input *input, const json_t *object, enum fields_use use,
                                   struct issuer_operation *issuer);

#endif
