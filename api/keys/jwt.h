/* Parses and validates JSON Web Tokens (RFC 7519) in compact form (RFC 7515): header, claims and
 * signature in base64url, separated by dots.
 *
 * The result of jwt_read() is untrusted until both jwt_check() and jwt_verify() have succeeded. No
 * side effects; thread-safe. */
#ifndef HOLDFAST_API_JWT_H
#define HOLDFAST_API_JWT_H

#include <jansson.h>

#include "api/keys/jwt_keys.h"
#include "base/core/buffer.h"

#define JWT_GRACE_MS 60000u /* Tolerated clock skew between an issuer and the cluster. */

struct jwt {
    json_t *header;
    json_t *claims;
    struct slice text; /* The signed bytes (header and claims); borrowed from the input. */
    struct buffer signature;
};

/* Parse @text without verifying it. Returns STATUS_INVALID if it is not a well-formed JWT. */
MUST_USE enum status jwt_read(struct slice text, struct jwt *jwt, struct error *error);
void jwt_close(struct jwt *jwt);

/* True if "iss" equals @issuer (jwt_is_by), or @claim is or contains @audience (jwt_is_for). */
bool jwt_is_by(const struct jwt *jwt, struct slice issuer);
bool jwt_is_for(const struct jwt *jwt, struct slice claim, struct slice audience);
/* True if the token has the claim @name with a value other than null. */
bool jwt_has_claim(const struct jwt *jwt, struct slice name);

/* Check that the token is a bearer token, has no "crit" header, and is valid at @now_ms. Does
 * not verify the signature. Sets @expires_at_ms, or returns STATUS_PERMISSION. */
MUST_USE enum status jwt_check(const struct jwt *jwt, uint64_t now_ms, uint64_t *expires_at_ms,
                               struct error *error);
/* True if a token that expires at @expires_at_ms has expired, allowing JWT_GRACE_MS of skew. */
bool jwt_has_expired(uint64_t expires_at_ms, uint64_t now_ms);

/* Verify the signature against @keys, in 0.04 to 1 ms. Returns STATUS_PERMISSION on failure. */
MUST_USE enum status jwt_verify(const struct jwt *jwt, const struct jwt_keys *keys,
                                uint64_t *fingerprint, struct error *error);

/* Append the claim @name to @text if it is a string or an integer; otherwise append nothing. */
void jwt_append_claim(const struct jwt *jwt, struct slice name, struct buffer *text);

#endif
