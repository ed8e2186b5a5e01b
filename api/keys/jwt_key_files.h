/* Converts an issuer's key file to a JWK set. The file may hold a JWK set, a single JWK, public
 * keys or certificates in PEM format, or a JSON object with a certificate for each key id. */
#ifndef HOLDFAST_API_JWT_KEY_FILES_H
#define HOLDFAST_API_JWT_KEY_FILES_H

#include "base/core/buffer.h"
#include "base/core/error.h"

/* Append the keys in @file to @json, as JSON that jwt_keys_parse() accepts. Returns
 * STATUS_INVALID if the file is malformed, contains a private key, or has no usable key. */
MUST_USE enum status jwt_keys_convert(struct slice file, struct buffer *json, struct error *error);

#endif
