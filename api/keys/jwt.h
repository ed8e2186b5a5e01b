/* JSON Web Tokens (RFC 7519) as clients send them: header, claims and signature, in base64url, with
 * dots between them (RFC 7515).
 *
 * What jwt_read() finds is only what the sender says. It is true if jwt_check() and jwt_verify()
 * say so. Pure, any thread. */
#ifndef HOLDFAST_API_JWT_H
#define HOLDFAST_API_JWT_H

#include <jansson.h>

#include "api/keys/jwt_keys.h"
#include "base/core/buffer.h"

#define JWT_GRACE_MS 60000u /* The issuer's clock may differ by so much from the cluster's. */

struct jwt {
    json_t *header;
    json_t *claims;
    struct slice text; /* What is signed; borrowed. */
    struct buffer signature;
};

/* Take @text apart. STATUS_INVALID with the reason: it is no such token. */
MUST_USE enum status jwt_read(struct slice text, struct jwt *jwt, struct error *error);
void jwt_close(struct jwt *jwt);

/* Does it say that it is by this issuer, and in @claim that it is for this audience? */
bool jwt_is_by(const struct jwt *jwt, struct slice issuer);
bool jwt_is_for(const struct jwt *jwt, struct slice claim, struct slice audience);
/* Has it such a claim, other than null? */
bool jwt_has_claim(const struct jwt *jwt, struct slice name);

/* All but the signature: is it a bearer token, without extensions, and good at @now_ms? Gives the
 * time at which it expires. STATUS_PERMISSION with the reason. */
MUST_USE enum status jwt_check(const struct jwt *jwt, uint64_t now_ms, uint64_t *expires_at_ms,
                               struct error *error);
/* Has one with this time expired, with JWT_GRACE_MS for the clock of its issuer? */
bool jwt_has_expired(uint64_t expires_at_ms, uint64_t now_ms);

/* Is it signed by one of @keys? Takes 0.04 to 1 ms. STATUS_PERMISSION with the reason. */
MUST_USE enum status jwt_verify(const struct jwt *jwt, const struct jwt_keys *keys,
                                uint64_t *fingerprint, struct error *error);

/* Append a claim that names somebody: a string, or a whole number; nothing if there is none. */
void jwt_append_claim(const struct jwt *jwt, struct slice name, struct buffer *text);

#endif
