/* PEM (RFC 7468) as people save it. Pure except for pem_read_trusted(); any thread.
 *
 * OpenSSL reads a block only if its BEGIN and END each have a line of their own. It skips anything
 * else without an error, so a chain would silently lose certificates. All PEM goes through
 * pem_clean() first. */
#ifndef HOLDFAST_BASE_PEM_H
#define HOLDFAST_BASE_PEM_H

#include <openssl/x509.h>

#include "base/core/buffer.h"
#include "base/core/error.h"

/* The blocks of @text in the strict form, whatever line ends, indentation, byte-order marks and
 * other text it has. Line feeds may be missing, or written as \n. @clean has memory even if there
 * are no blocks; release it with pem_close(). STATUS_INVALID names the line of a damaged block. */
MUST_USE enum status pem_clean(struct slice text, struct buffer *clean, struct error *error);
/* Overwrites it, as it may hold a private key. */
void pem_close(struct buffer *clean);

/* All certificates of @clean, in order; may be none. Release them with sk_X509_pop_free().
 * STATUS_INVALID: one is damaged. */
MUST_USE enum status pem_certificates(struct slice clean, STACK_OF(X509) * *certificates,
                                      struct error *error);

/* pem_clean() of a file of certificates to trust. STATUS_INVALID: it cannot be read, is damaged,
 * or has none. */
MUST_USE enum status pem_read_trusted(const char *path, struct buffer *clean, struct error *error);

#endif
