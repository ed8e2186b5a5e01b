/* One public key of an issuer (RFC 7517), and the signatures that it can verify (RFC 7518, 8037).
 *
 * The key decides which algorithms a token may name: the one in its "alg", or else those that fit
 * its type and curve. A key never changes after jwk_read(); any thread. */
#ifndef HOLDFAST_API_JWK_H
#define HOLDFAST_API_JWK_H

#include <jansson.h>
#include <openssl/types.h>

#include "base/core/buffer.h"

#define JWK_ALGORITHMS "RS, PS and ES with 256, 384 or 512, and EdDSA" /* For messages. */
#define JWK_CURVES     "P-256, P-384, P-521, Ed25519 or Ed448"

#define JWK_CURVE_BYTES 66u /* The largest size of a curve. */

struct jwk_curve {
    const char *type;  /* "kty" */
    const char *name;  /* "crv" */
    const char *group; /* OpenSSL's name. */
    size_t size;       /* Of a coordinate, in bytes. */
};

extern const struct jwk_curve jwk_curves[]; /* Ends with {0}. */

struct jwk {
    bool has_id;
    struct buffer id;
    uint64_t fingerprint;
    /* Private. */
    const struct jwk_curve *curve;         /* NULL: RSA. */
    const struct jwk_algorithm *algorithm; /* NULL: any that fits. */
    EVP_PKEY *key;
};

/* The name of a member that only a private or secret key has; NULL: @object has none. */
const char *jwk_find_secret(const json_t *object);

/* A hash of the members that decide which tokens a key verifies. Providers change others, such as
 * times and certificates, while the key stays the same. */
uint64_t jwk_fingerprint(const json_t *object);

/* Fills in @key and returns NULL, or returns why @object cannot verify signatures. */
const char *jwk_read(const json_t *object, struct jwk *key);
void jwk_close(struct jwk *key);

/* Is this "alg" of a token one of JWK_ALGORITHMS? Is it one for @key? */
bool jwk_knows(struct slice algorithm);
bool jwk_fits(const struct jwk *key, struct slice algorithm);

/* Did @key sign @text, with an @algorithm that fits it? */
bool jwk_verify(const struct jwk *key, struct slice algorithm, struct slice text,
                struct slice signature);

#endif
