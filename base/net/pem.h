/* Tolerant parsing of PEM (RFC 7468). Thread-safe; only pem_read_trusted() does I/O.
 *
 * OpenSSL reads a block only if its BEGIN and END each have a line of their own. It skips anything
 * else without an error, so a chain would silently lose certificates. To prevent that, pass PEM
 * text through pem_clean() before OpenSSL reads it. */
#ifndef HOLDFAST_BASE_PEM_H
#define HOLDFAST_BASE_PEM_H

#include <openssl/x509.h>

#include "base/core/buffer.h"
#include "base/core/error.h"

/* Copy the PEM blocks of @text to @clean in strict form, dropping indentation, byte-order marks
 * and other text. Line ends may be of any style, missing, or escaped as \n. @clean is allocated
 * even without blocks; release it with pem_close(). STATUS_INVALID reports a damaged block and its
 * line. */
MUST_USE enum status pem_clean(struct slice text, struct buffer *clean, struct error *error);
/* Wipe and free @clean, which may hold a private key. */
void pem_close(struct buffer *clean);

/* Parse all certificates in @clean, in order; there may be none. Release them with
 * sk_X509_pop_free(). Returns STATUS_INVALID if one is damaged. */
MUST_USE enum status pem_certificates(struct slice clean, STACK_OF(X509) * *certificates,
                                      struct error *error);

/* Read a file of trusted certificates and normalize it with pem_clean(). Returns STATUS_INVALID
 * if the file is unreadable or damaged, or contains no certificate. */
MUST_USE enum status pem_read_trusted(const char *path, struct buffer *clean, struct error *error);

#endif
