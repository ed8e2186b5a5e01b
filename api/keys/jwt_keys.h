/* The keys by which an issuer's JSON Web Tokens are known: a JWK set (RFC 7517).
 *
 * jwk.h says which keys can be used. Nothing here changes after jwt_keys_parse(); any thread. */
#ifndef HOLDFAST_API_JWT_KEYS_H
#define HOLDFAST_API_JWT_KEYS_H

#include <stdbool.h>

#include <jansson.h>

#include "base/core/error.h"
#include "base/core/slice.h"

#define JWT_KEYS_MOST 64U

struct jwt_keys;

/* The array of a JWK set, or one with a single JWK. A new reference; NULL: it is neither. */
json_t *jwt_keys_list(json_t *document);

/* Is @json a well-formed set of public keys, none of which can verify a signature? */
bool jwt_keys_are_unusable(struct slice json);

/* Read a JWK set, or a single JWK. What is in it for other purposes is skipped. STATUS_INVALID with
 * the reason: no key can be used, or one is private. */
MUST_USE enum status jwt_keys_parse(struct slice json, struct jwt_keys **keys, struct error *error);
void jwt_keys_free(struct jwt_keys *keys); /* Accepts NULL. */

bool jwt_keys_have(const struct jwt_keys *keys, uint64_t fingerprint);

/* Do two JWK sets have the same keys, in any order? */
bool jwt_keys_are_same(const json_t *a, const json_t *b);

/* A signature as a token has it (RFC 7515). */
struct jwt_signature {
    struct slice algorithm; /* "alg" of the header. */
    bool has_key_id;
    struct slice key_id; /* "kid". */
    struct slice text;   /* What is signed. */
    struct slice bytes;
};

/* Is it by one of @keys? Those that have no id may be meant by any. Gives that key's
 * @fingerprint, unless that is NULL. STATUS_PERMISSION with the reason. */
MUST_USE enum status jwt_keys_verify(const struct jwt_keys *keys,
                                     const struct jwt_signature *signature, uint64_t *fingerprint,
                                     struct error *error);

#endif
