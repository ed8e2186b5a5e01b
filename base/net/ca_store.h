/* Finds the file with the CA certificates that this host trusts.
 *
 * OpenSSL and libcurl only know the path used by the distribution that built them, but the release
 * tarball also runs on other distributions. Any thread may call these functions. */
#ifndef HOLDFAST_BASE_NET_CA_STORE_H
#define HOLDFAST_BASE_NET_CA_STORE_H

#include "base/core/buffer.h"
#include "base/core/error.h"

/* Returns the path of the host's CA file: @built_in (a library's default path) if it exists,
 * else the first existing path that other distributions use, else @built_in. */
const char *ca_store_find(const char *built_in);

/* Like ca_store_find(), for OpenSSL's default path. SSL_CERT_FILE overrides the result. */
const char *ca_store_for_openssl(void);

/* If SSL_CERT_FILE is set, append its certificates to @cas, and then those of the file @store,
 * which may be NULL. Returns STATUS_INVALID if SSL_CERT_FILE names an unusable file. */
MUST_USE enum status ca_store_read_added(const char *store, struct buffer *cas,
                                         struct error *error);

/* The value of SSL_CERT_DIR, or NULL. */
const char *ca_store_directory(void);

#endif
