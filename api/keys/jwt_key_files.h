/* The keys of an issuer as people have them in a file: a JWK set, a single JWK, public keys or
 * certificates in PEM format, or a JSON object with a certificate for each key id. */
#ifndef HOLDFAST_API_JWT_KEY_FILES_H
#define HOLDFAST_API_JWT_KEY_FILES_H

#include "base/core/buffer.h"
#include "base/core/error.h"

/* Append a JWK set, as JSON, of which jwt_keys_parse() can use a key. STATUS_INVALID with the
 * reason.
 */
MUST_USE enum status jwt_keys_convert(struct slice file, struct buffer *json, struct error *error);

#endif
