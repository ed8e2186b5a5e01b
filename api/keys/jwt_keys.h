/* A JWK set (RFC 7517): the public keys that verify an issuer's JSON Web Tokens.
 *
 * jwk.h defines which keys are usable. A parsed set is immutable, so any thread may use it. */
#ifndef HOLDFAST_API_JWT_KEYS_H
#define HOLDFAST_API_JWT_KEYS_H

#include <stdbool.h>

#include <jansson.h>

#include "base/core/error.h"
#include "base/core/slice.h"

#define JWT_KEYS_MOST 64U

struct jwt_keys;

/* Return a new reference to the "keys" array of a JWK set, or to a one-element array if
 * @document is a single JWK. Returns NULL if it is neither. */
json_t *jwt_keys_list(json_t *document);

/* True if @json is a well-formed set of public keys, none of which can verify a signature. */
bool jwt_keys_are_unusable(struct slice json);

/* Parse a JWK set or a single JWK, skipping keys that cannot verify signatures. Returns
 * STATUS_INVALID if no key is usable or any key is private. */
MUST_USE enum status jwt_keys_parse(struct slice json, struct jwt_keys **keys, struct error *error);
void jwt_keys_free(struct jwt_keys *keys); /* Accepts NULL. */

bool jwt_keys_have(const struct jwt_keys *keys, uint64_t fingerprint);

/* True if two JWK sets have the same keys, in any order. */
bool jwt_keys_are_same(const json_t *a, const json_t *b);

/* A token's signature, and the inputs needed to verify it (RFC 7515). */
struct jwt_signature {
    struct slice algorithm; /* The token header's "alg". */
    bool has_key_id;
    struct slice key_id; /* The token header's "kid". */
    struct slice text;   /* The signed bytes. */
    struct slice bytes;
};

/* Verify @signature against @keys. A key without an id matches any "kid". On success, sets
 * @fingerprint (unless NULL) to that of the signing key. Otherwise returns STATUS_PERMISSION. */
MUST_USE enum status jwt_keys_verify(const struct jwt_keys *keys,
                                     const struct jwt_signature *signature, uint64_t *fingerprint,
                                     struct error *error);

#endif
