/* A certificate with its private key, and those that it was signed with. Never changed: any thread
 * may use it, and who keeps it holds it. */
#ifndef HOLDFAST_BASE_CERTIFICATE_H
#define HOLDFAST_BASE_CERTIFICATE_H

#include <openssl/ssl.h>

#include "base/core/error.h"
#include "base/core/slice.h"

struct certificate;

/* From what two files hold (PEM): the server's certificate first, then those that it was signed
 * with; and its key without a password. STATUS_INVALID: one of them is not that, or they do not fit
 * together. */
MUST_USE enum status certificate_parse(struct slice chain, struct slice key,
                                       struct certificate **certificate, struct error *error);
/* Takes both. */
struct certificate *certificate_of(X509 *certificate, EVP_PKEY *key);

struct certificate *certificate_hold(struct certificate *certificate);
void certificate_release(struct certificate *certificate); /* Accepts NULL. */

/* Is it for this host name or address? */
bool certificate_is_for(const struct certificate *certificate, const char *name);
/* When it expires, in seconds since 1970. */
int64_t certificate_end_s(const struct certificate *certificate);

/* Let a connection show it. */
bool certificate_use(const struct certificate *certificate, SSL *ssl);

#endif
