/* One public key (JWK, RFC 7517) of an issuer, and signature verification (RFC 7518, 8037).
 *
 * The key determines which algorithms a token may use: the key's "alg" if it has one, or else those
 * for its type and curve. A key is immutable after jwk_read(), so any thread may use it. */
#ifndef HOLDFAST_API_JWK_H
#define HOLDFAST_API_JWK_H

#include <jansson.h>
#include <openssl/types.h>

#include "base/core/buffer.h"

/* The supported algorithms and curves, as listed in error messages. */
#define JWK_ALGORITHMS "RS, PS and ES with 256, 384 or 512, and EdDSA"
#define JWK_CURVES     "P-256, P-384, P-521, Ed25519 or Ed448"

#define JWK_CURVE_BYTES 66u /* The largest coordinate size of any curve (P-521). */

struct jwk_curve {
    const char *type;  /* The JWK member "kty". */
    const char *name;  /* The JWK member "crv". */
    const char *group; /* OpenSSL's name for the curve. */
    size_t size;       /* The size of one coordinate, in bytes. */
};

extern const struct jwk_curve jwk_curves[]; /* Ends with {0}. */

struct jwk {
    bool has_id;
    struct buffer id;
    uint64_t fingerprint;
    /* Private. */
    const struct jwk_curve *curve;         /* NULL for an RSA key. */
    const struct jwk_algorithm *algorithm; /* NULL if the key has no "alg". */
    EVP_PKEY *key;
};

/* Return the name of a member of @object that holds private or secret key material, or NULL. */
const char *jwk_find_secret(const json_t *object);

/* Hash the members that determine which tokens a key verifies. Other members, such as timestamps
 * and certificates, are ignored because providers change them without changing the key. */
uint64_t jwk_fingerprint(const json_t *object);

/* Parse @object into @key. Returns NULL on success, or the reason why the key is unusable. */
const char *jwk_read(const json_t *object, struct jwk *key);
void jwk_close(struct jwk *key);

/* Check a token's "alg": is it supported at all (jwk_knows), and usable with @key (jwk_fits)? */
bool jwk_knows(struct slice algorithm);
bool jwk_fits(const struct jwk *key, struct slice algorithm);

/* True if @algorithm is allowed for @key and @signature is a valid signature of @text. */
bool jwk_verify(const struct jwk *key, struct slice algorithm, struct slice text,
                struct slice signature);

#endif
