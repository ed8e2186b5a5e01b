/* TLS of one connection without its socket: bytes in, bytes out. Between records it keeps no
 * buffers for clients, so an idle one costs little.
 *
 * Nodes know each other by a key that they share: TLS 1.3, no certificates, nothing that expires.
 * Clients get a certificate for the name that they ask for.
 *
 * A connection may change threads, but one thread at a time uses it. */
#ifndef HOLDFAST_BASE_TLS_H
#define HOLDFAST_BASE_TLS_H

#include "base/core/buffer.h"
#include "base/core/error.h"

#define TLS_SECRET_BYTES   32u
#define TLS_IDENTITY_BYTES 127u

struct tls;
struct certificate;

/* To a node: the other side has to have the same secret under this name. */
struct tls *tls_connect(const char *identity, const uint8_t secret[TLS_SECRET_BYTES]);
/* From a node: which secret is the one of @identity? False: there is none. Called until the
 * handshake is over. */
typedef bool (*tls_find_secret_cb)(void *data, struct slice identity,
                                   uint8_t secret[TLS_SECRET_BYTES]);
struct tls *tls_accept_node(tls_find_secret_cb find, void *data);
/* The name that the other side came with; "" before the handshake is over. */
const char *tls_identity(const struct tls *tls);

/* From a client: which certificate is for the server @name, "" if it has asked for none? NULL: it
 * is refused. What is given out is released. Called once, in the handshake. */
typedef struct certificate *(*tls_choose_cb)(void *data, const char *name);
struct tls *tls_accept_client(tls_choose_cb choose, void *data);

/* To a server that has a certificate for the host name or address @name, signed by one of those
 * that are trusted. */
struct tls_trust;
/* Those in @ca_file (PEM); NULL: those that the system trusts. STATUS_INVALID: it holds none. */
MUST_USE enum status tls_trust_open(const char *ca_file, struct tls_trust **trust,
                                    struct error *error);
void tls_trust_close(struct tls_trust *trust); /* Accepts NULL; not before its connections. */
struct tls *tls_connect_server(struct tls_trust *trust, const char *name);

/* Take what has come from the other side, and append what it said to @plain and what it has to be
 * sent to @wire. Without @received, who connects begins. STATUS_END: it has said that this was all.
 * STATUS_PERMISSION: the handshake has failed; STATUS_CORRUPT: what came later was changed. Then
 * only @wire is left to be sent. */
MUST_USE enum status tls_take(struct tls *tls, struct slice received, struct buffer *plain,
                              struct buffer *wire, struct error *error);
/* Is the handshake over? */
bool tls_is_ready(const struct tls *tls);
/* Append @plain to @wire, sealed; nothing after a call has failed, as nobody could read it. Only
 * when it is ready. STATUS_CORRUPT: it cannot be sealed, which the other side can cause; close the
 * connection. */
MUST_USE enum status tls_seal(struct tls *tls, struct slice plain, struct buffer *wire,
                              struct error *error);
/* Append to @wire that this was all. */
void tls_finish(struct tls *tls, struct buffer *wire);

/* Accepts NULL. */
void tls_close(struct tls *tls);

/* Does a connection that begins with this byte speak TLS? */
static inline bool tls_is_first_byte(uint8_t byte)
{
    return byte == 0x16;
}

#endif
