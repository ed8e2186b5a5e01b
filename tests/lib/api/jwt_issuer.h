/* For tests: an issuer of JSON Web Tokens with one key. Main thread only. */
#ifndef HOLDFAST_TESTS_LIB_JWT_ISSUER_H
#define HOLDFAST_TESTS_LIB_JWT_ISSUER_H

#include <openssl/evp.h>

struct jwt_issuer {
    const char *algorithm; /* Such as RS256, PS384, ES512, EdDSA or Ed448. */
    const char *key_id;
    EVP_PKEY *key;
    char *keys;  /* Its JWK set. */
    char *token; /* The last one. */
};

void jwt_issuer_open(struct jwt_issuer *issuer, const char *algorithm, const char *key_id);
void jwt_issuer_close(struct jwt_issuer *issuer);

/* A token with these claims, as JSON; valid until the next one. */
const char *jwt_issuer_sign(struct jwt_issuer *issuer, const char *claims);
/* The same with a header of the test's. */
const char *jwt_issuer_sign_with(struct jwt_issuer *issuer, const char *header, const char *claims);

/* The key in PEM format; the caller frees it. */
char *jwt_issuer_public_pem(const struct jwt_issuer *issuer);

#endif
