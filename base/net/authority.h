/* The authority of a cluster: private keys that all members have in one file, authority.pem. Who
 * has one of them may be a node, and answer clients as the cluster.
 *
 * The first key signs certificates for clients and connects to nodes; the others are accepted, too,
 * so that a key can be replaced while all goes on. Never changed: any thread may use it, and who
 * keeps it holds it. */
#ifndef HOLDFAST_BASE_AUTHORITY_H
#define HOLDFAST_BASE_AUTHORITY_H

#include "base/core/buffer.h"
#include "base/core/error.h"
#include "base/net/tls.h"

#define AUTHORITY_KEYS     4u
#define AUTHORITY_ID_BYTES 16u

struct authority;

/* With one new key. */
struct authority *authority_new(void);
/* Read the contents of the file. STATUS_INVALID: it is none. */
MUST_USE enum status authority_parse(struct slice pem, struct authority **authority,
                                     struct error *error);
/* The same with another key at the end, or without the first one. STATUS_INVALID: there are
 * AUTHORITY_KEYS already, or there is only one. */
MUST_USE enum status authority_extend(const struct authority *authority, struct authority **next,
                                      struct error *error);
MUST_USE enum status authority_reduce(const struct authority *authority, struct authority **next,
                                      struct error *error);

struct authority *authority_hold(struct authority *authority);
void authority_release(struct authority *authority); /* Accepts NULL. */

/* Append the contents of the file; or what clients need to know the cluster by (ca.pem), which is
 * no secret. */
void authority_write(const struct authority *authority, struct buffer *pem);
void authority_write_public(const struct authority *authority, struct buffer *pem);

/* The name of a key, by which nodes tell which one they mean. */
unsigned authority_count(const struct authority *authority);
const char *authority_id(const struct authority *authority, unsigned key);
/* A secret for @purpose that only those can know who have this key. */
void authority_derive(const struct authority *authority, unsigned key, const char *purpose,
                      uint8_t secret[TLS_SECRET_BYTES]);
/* The same by a key's name; false if there is none. */
bool authority_find(const struct authority *authority, struct slice id, const char *purpose,
                    uint8_t secret[TLS_SECRET_BYTES]);

/* A certificate of the cluster for clients that reach it by these host names and addresses, of
 * which there are @n. It is good for a year before and after @now_s. */
struct certificate *authority_certify(const struct authority *authority, const char *const *names,
                                      unsigned n, int64_t now_s);

#endif
