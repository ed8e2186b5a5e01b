/* TLS for one connection, on memory buffers; the caller does the socket I/O. Client connections
 * release OpenSSL's buffers between records, so an idle one uses little memory.
 *
 * Nodes authenticate each other with a pre-shared key over TLS 1.3, so no certificate can expire.
 * Clients are presented with a certificate for the server name that they request.
 *
 * A connection may move between threads, but only one thread may use it at a time. */
#ifndef HOLDFAST_BASE_TLS_H
#define HOLDFAST_BASE_TLS_H

#include "base/core/buffer.h"
#include "base/core/error.h"

#define TLS_SECRET_BYTES   32u
#define TLS_IDENTITY_BYTES 127u

struct tls;
struct certificate;

/* Start a connection to a node, which must have the same @secret under @identity. */
struct tls *tls_connect(const char *identity, const uint8_t secret[TLS_SECRET_BYTES]);
/* For a connection from a node: look up the @secret of @identity, or return false if it is
 * unknown. May be called repeatedly until the handshake completes. */
typedef bool (*tls_find_secret_cb)(void *data, struct slice identity,
                                   uint8_t secret[TLS_SECRET_BYTES]);
struct tls *tls_accept_node(tls_find_secret_cb find, void *data);
/* The identity of the pre-shared key in use; "" until the handshake completes. */
const char *tls_identity(const struct tls *tls);

/* For a connection from a client: return the certificate for the requested server @name (""
 * without SNI), or NULL to refuse. The connection releases that reference. Called during the
 * handshake. */
typedef struct certificate *(*tls_choose_cb)(void *data, const char *name);
struct tls *tls_accept_client(tls_choose_cb choose, void *data);

/* A set of trusted CAs. tls_connect_server() requires the server's certificate to be signed by
 * one of them, and to cover the host name or IP address @name. */
struct tls_trust;
/* Trust the certificates in the PEM file @ca_file, or the system's if it is NULL. Returns
 * STATUS_INVALID if the file is unreadable or damaged, or contains no certificate. */
MUST_USE enum status tls_trust_open(const char *ca_file, struct tls_trust **trust,
                                    struct error *error);
void tls_trust_close(struct tls_trust *trust); /* Accepts NULL. Close its connections first. */
struct tls *tls_connect_server(struct tls_trust *trust, const char *name);

/* Process the @received bytes: append plaintext to @plain, and bytes to send to @wire. The
 * connecting side starts the handshake with an empty @received. Returns STATUS_END if the peer sent
 * close_notify, STATUS_PERMISSION if the handshake failed, and STATUS_CORRUPT if a later record was
 * invalid. After an error, send what is left in @wire and close the connection. */
MUST_USE enum status tls_take(struct tls *tls, struct slice received, struct buffer *plain,
                              struct buffer *wire, struct error *error);
/* True once the handshake has completed. */
bool tls_is_ready(const struct tls *tls);
/* Encrypt @plain and append it to @wire. Requires tls_is_ready(). After a fatal error, it
 * appends nothing, as the peer could not decrypt it. Returns STATUS_CORRUPT if encryption fails,
 * which the peer can provoke; close the connection then. */
MUST_USE enum status tls_seal(struct tls *tls, struct slice plain, struct buffer *wire,
                              struct error *error);
/* Append a close_notify alert to @wire, if the connection is established and has not failed. */
void tls_finish(struct tls *tls, struct buffer *wire);

/* Accepts NULL. */
void tls_close(struct tls *tls);

/* True if @byte, the first of a connection, starts a TLS handshake record. */
static inline bool tls_is_first_byte(uint8_t byte)
{
    return byte == 0x16;
}

#endif
