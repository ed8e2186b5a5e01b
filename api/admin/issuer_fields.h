/* Bodies of requests on issuers: see fields.h. */
#ifndef HOLDFAST_API_ISSUER_FIELDS_H
#define HOLDFAST_API_ISSUER_FIELDS_H

#include "api/input/fields.h"

/* The keys stay text: the bodies for issuer_fields() are to be read with this. */
extern const struct outline issuer_outline[];

/* {issuer, audience, subject?, keys, keys_url?, rights, origins?}; issuer->name is set. */
MUST_USE enum status issuer_fields(struct input *input, const json_t *object, enum fields_use use,
                                   struct issuer_operation *issuer);

#endif
