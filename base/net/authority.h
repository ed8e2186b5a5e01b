/* A cluster's authority: the private keys that all members share in the file authority.pem. Any one
 * of the keys is enough to act as a node, and to serve clients as the cluster.
 *
 * The first key signs server certificates. Outgoing peer connections try the keys in order, and
 * incoming ones may use any key, so keys can be rotated without downtime. An authority is immutable
 * and reference-counted, and any thread may use it. */
#ifndef HOLDFAST_BASE_AUTHORITY_H
#define HOLDFAST_BASE_AUTHORITY_H

#include "base/core/buffer.h"
#include "base/core/error.h"
#include "base/net/tls.h"

#define AUTHORITY_KEYS     4u
#define AUTHORITY_ID_BYTES 16u

struct authority;

/* Create an authority with one newly generated key. */
struct authority *authority_new(void);
/* Parse the contents of authority.pem. Returns STATUS_INVALID if malformed or incomplete. */
MUST_USE enum status authority_parse(struct slice pem, struct authority **authority,
                                     struct error *error);
/* Set @next to a copy of @authority with a new key appended (extend), or without the first key
 * (reduce). Returns STATUS_INVALID if the copy would have more than AUTHORITY_KEYS keys, or
 * none. */
MUST_USE enum status authority_extend(const struct authority *authority, struct authority **next,
                                      struct error *error);
MUST_USE enum status authority_reduce(const struct authority *authority, struct authority **next,
                                      struct error *error);

struct authority *authority_hold(struct authority *authority);
void authority_release(struct authority *authority); /* Accepts NULL. */

/* Append the contents of authority.pem to @pem. The _public variant appends only the CA
 * certificates (ca.pem), which are not secret and let clients verify the cluster. */
void authority_write(const struct authority *authority, struct buffer *pem);
void authority_write_public(const struct authority *authority, struct buffer *pem);

/* The number of keys, and the id of the key at index @key. Nodes refer to keys by their ids. */
unsigned authority_count(const struct authority *authority);
const char *authority_id(const struct authority *authority, unsigned key);
/* Derive a secret for @purpose from the private key at index @key. */
void authority_derive(const struct authority *authority, unsigned key, const char *purpose,
                      uint8_t secret[TLS_SECRET_BYTES]);
/* Like authority_derive(), but for the key with @id. Returns false if there is no such key. */
bool authority_find(const struct authority *authority, struct slice id, const char *purpose,
                    uint8_t secret[TLS_SECRET_BYTES]);

/* Issue a server certificate for the @n host names and IP addresses in @names. It is valid from
 * a year before @now_s until a year after. */
struct certificate *authority_certify(const struct authority *authority, const char *const *names,
                                      unsigned n, int64_t now_s);

#endif
