/* A certificate with its private key and its chain of issuers. It is immutable and
 * reference-counted, and any thread may use it. */
#ifndef HOLDFAST_BASE_CERTIFICATE_H
#define HOLDFAST_BASE_CERTIFICATE_H

#include <openssl/ssl.h>

#include "base/core/error.h"
#include "base/core/slice.h"

struct certificate;

/* Parse the contents of two PEM files. @chain has the server's certificate followed by its
 * issuers, and @key the unencrypted private key. Returns STATUS_INVALID if either is malformed, or
 * if the key does not match the certificate. */
MUST_USE enum status certificate_parse(struct slice chain, struct slice key,
                                       struct certificate **certificate, struct error *error);
/* Takes ownership of @certificate and @key. */
struct certificate *certificate_of(X509 *certificate, EVP_PKEY *key);

struct certificate *certificate_hold(struct certificate *certificate);
void certificate_release(struct certificate *certificate); /* Accepts NULL. */

/* True if the certificate covers the host name or IP address @name. */
bool certificate_is_for(const struct certificate *certificate, const char *name);
/* The expiry time, in seconds since 1970. */
int64_t certificate_end_s(const struct certificate *certificate);

/* Make the connection @ssl present this certificate. Returns false on failure. */
bool certificate_use(const struct certificate *certificate, SSL *ssl);

#endif
