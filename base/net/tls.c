#include "base/net/tls.h"

#include <pthread.h>
#include <stdlib.h>

#include <openssl/err.h>
#include <openssl/ssl.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/net/ca_store.h"
#include "base/net/certificate.h"
#include "base/net/pem.h"

#define READ_BYTES (16u << 10) /* Maximum plaintext size of one TLS record. */
/* Update the traffic key after this much data. RFC 8446, section 5.5, allows about 390 GB per
 * AES-GCM key. */
#define KEY_BYTES (UINT64_C(64) << 30)

struct tls {
    SSL *ssl;
    bool is_ready;
    bool is_broken; /* A fatal error occurred; all further OpenSSL calls would fail. */
    /* The caller's input and output, valid only during a call. */
    struct slice received;
    struct buffer *wire;
    /* The pre-shared key and key updates, which only connections between nodes need. */
    tls_find_secret_cb find;
    char identity[TLS_IDENTITY_BYTES + 1];
    uint8_t secret[TLS_SECRET_BYTES];
    uint64_t sealed_bytes; /* Plaintext encrypted with the current traffic key. */
    /* Certificate callback for connections from clients. @data is also passed to @find. */
    tls_choose_cb choose;
    void *data;
};

/* --- BIO callbacks: OpenSSL reads from and writes to memory --- */

static int on_write(BIO *bio, const char *bytes, size_t size, size_t *written)
{
    const struct tls *tls = BIO_get_data(bio);

    buffer_append(tls->wire, bytes, size);
    *written = size;
    return 1;
}

static int on_read(BIO *bio, char *bytes, size_t size, size_t *got)
{
    struct tls *tls = BIO_get_data(bio);

    BIO_clear_retry_flags(bio);
    *got = size < tls->received.size ? size : tls->received.size;
    if (*got == 0) {
        BIO_set_retry_read(bio);
        return 0;
    }
    memcpy(bytes, tls->received.data, *got);
    tls->received = slice_from(tls->received, *got);
    return 1;
}

static long on_control(BIO *bio, int command, long number, void *pointer)
{
    (void)bio;
    (void)number;
    (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

static int on_create(BIO *bio)
{
    BIO_set_init(bio, 1);
    return 1;
}

/* --- Pre-shared keys for connections between nodes --- */

static SSL_SESSION *session_of(SSL *ssl, const uint8_t secret[TLS_SECRET_BYTES])
{
    static const uint8_t suite[] = {0x13, 0x01}; /* TLS_AES_128_GCM_SHA256 */
    SSL_SESSION *session = SSL_SESSION_new();

    CHECK(session != NULL);
    CHECK(SSL_SESSION_set1_master_key(session, secret, TLS_SECRET_BYTES) == 1);
    CHECK(SSL_SESSION_set_cipher(session, SSL_CIPHER_find(ssl, suite)) == 1);
    CHECK(SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) == 1);
    return session;
}

static int on_use_secret(SSL *ssl, const EVP_MD *hash, const unsigned char **identity, size_t *size,
                         SSL_SESSION **session)
{
    const struct tls *tls = SSL_get_app_data(ssl);

    (void)hash; /* Needs no check, because only one cipher suite is enabled. */
    *identity = (const unsigned char *)tls->identity;
    *size = strlen(tls->identity);
    *session = session_of(ssl, tls->secret);
    return 1;
}

static int on_find_secret(SSL *ssl, const unsigned char *identity, size_t size,
                          SSL_SESSION **session)
{
    struct tls *tls = SSL_get_app_data(ssl);

    *session = NULL;
    if (size <= TLS_IDENTITY_BYTES && memchr(identity, 0, size) == NULL &&
        tls->find(tls->data, slice_of(identity, size), tls->secret)) {
        memcpy(tls->identity, identity, size);
        tls->identity[size] = '\0';
        *session = session_of(ssl, tls->secret);
    }
    return 1;
}

/* --- Connections from clients --- */

static int on_choose(SSL *ssl, void *data)
{
    const struct tls *tls = SSL_get_app_data(ssl);
    const char *name = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);
    struct certificate *certificate = tls->choose(tls->data, name == NULL ? "" : name);
    bool is_used = certificate != NULL && certificate_use(certificate, ssl);

    (void)data;
    certificate_release(certificate);
    return is_used ? 1 : 0;
}

/* ALPN callback: select HTTP/1.1, even if the client prefers HTTP/2. */
static int on_protocols(SSL *ssl, const unsigned char **chosen, unsigned char *chosen_size,
                        const unsigned char *offered, unsigned offered_size, void *data)
{
    static const unsigned char ours[] = "\x08http/1.1";
    unsigned char *found;

    (void)ssl;
    (void)data;
    if (SSL_select_next_proto(&found, chosen_size, ours, sizeof ours - 1, offered, offered_size) !=
        OPENSSL_NPN_NEGOTIATED) {
        return SSL_TLSEXT_ERR_NOACK;
    }
    *chosen = found;
    return SSL_TLSEXT_ERR_OK;
}

/* --- Contexts shared by all connections --- */

static BIO_METHOD *method;
static SSL_CTX *connecting;
static SSL_CTX *accepting;
static SSL_CTX *serving;

static SSL_CTX *new_context(const SSL_METHOD *of, int version)
{
    SSL_CTX *context = SSL_CTX_new(of);

    CHECK(context != NULL);
    CHECK(SSL_CTX_set_min_proto_version(context, version) == 1);
    CHECK(SSL_CTX_set_num_tickets(context, 0) == 1);
    /* These three setters return only the old or new settings, not an error code. */
    (void)SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    (void)SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
    (void)SSL_CTX_set_options(context,
                              SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
    return context;
}

/* Enable only one cipher suite, because OpenSSL silently ignores a pre-shared key whose hash
 * algorithm differs from that of the negotiated suite. */
static SSL_CTX *new_node_context(const SSL_METHOD *of)
{
    SSL_CTX *context = new_context(of, TLS1_3_VERSION);

    /* A node has few peers, so their connections keep OpenSSL's buffers between records. */
    (void)SSL_CTX_clear_mode(context, SSL_MODE_RELEASE_BUFFERS);
    CHECK(SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256") == 1);
    return context;
}

static void prepare(void)
{
    method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "holdfast");
    CHECK(method != NULL);
    CHECK(BIO_meth_set_write_ex(method, on_write) == 1);
    CHECK(BIO_meth_set_read_ex(method, on_read) == 1);
    CHECK(BIO_meth_set_ctrl(method, on_control) == 1);
    CHECK(BIO_meth_set_create(method, on_create) == 1);
    connecting = new_node_context(TLS_client_method());
    SSL_CTX_set_psk_use_session_callback(connecting, on_use_secret);
    /* Verify against an empty trust store, so only the pre-shared key can authenticate a peer. */
    SSL_CTX_set_verify(connecting, SSL_VERIFY_PEER, NULL);
    accepting = new_node_context(TLS_server_method());
    SSL_CTX_set_psk_find_session_callback(accepting, on_find_secret);
    serving = new_context(TLS_server_method(), TLS1_2_VERSION);
    SSL_CTX_set_cert_cb(serving, on_choose, NULL);
    SSL_CTX_set_alpn_select_cb(serving, on_protocols, NULL);
}

static struct tls *open_with(SSL_CTX **context)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct tls *tls = memory_new_zeroed(1, sizeof *tls);
    BIO *bio;

    CHECK(pthread_once(&once, prepare) == 0);
    bio = BIO_new(method);
    tls->ssl = SSL_new(*context);
    CHECK(bio != NULL && tls->ssl != NULL);
    BIO_set_data(bio, tls);
    SSL_set_bio(tls->ssl, bio, bio);
    CHECK(SSL_set_app_data(tls->ssl, tls) == 1);
    return tls;
}

struct tls *tls_connect(const char *identity, const uint8_t secret[TLS_SECRET_BYTES])
{
    struct tls *tls = open_with(&connecting);

    CHECK(strlen(identity) <= TLS_IDENTITY_BYTES);
    memcpy(tls->identity, identity, strlen(identity) + 1);
    memcpy(tls->secret, secret, TLS_SECRET_BYTES);
    SSL_set_connect_state(tls->ssl);
    return tls;
}

struct tls *tls_accept_node(tls_find_secret_cb find, void *data)
{
    struct tls *tls = open_with(&accepting);

    tls->find = find;
    tls->data = data;
    SSL_set_accept_state(tls->ssl);
    return tls;
}

struct tls *tls_accept_client(tls_choose_cb choose, void *data)
{
    struct tls *tls = open_with(&serving);

    tls->choose = choose;
    tls->data = data;
    SSL_set_accept_state(tls->ssl);
    return tls;
}

/* --- Outgoing connections verified by certificate --- */

struct tls_trust {
    SSL_CTX *context;
};

static enum status trust_file(SSL_CTX *context, const char *path, struct error *error)
{
    STACK_OF(X509) * certificates;
    struct buffer pem;
    enum status status = pem_read_trusted(path, &pem, error);

    if (status != STATUS_OK) {
        return status;
    }
    status = pem_certificates(buffer_slice(&pem), &certificates, error);
    pem_close(&pem);
    if (status != STATUS_OK) {
        /* Ignore error_prefix()'s result, which is STATUS_IO if @error is NULL. */
        (void)error_prefix(error, "\"%s\"", path);
        return status;
    }
    for (int i = 0; i < sk_X509_num(certificates); i++) {
        CHECK(X509_STORE_add_cert(SSL_CTX_get_cert_store(context),
                                  sk_X509_value(certificates, i)) == 1);
    }
    sk_X509_pop_free(certificates, X509_free);
    return STATUS_OK;
}

enum status tls_trust_open(const char *ca_file, struct tls_trust **trust, struct error *error)
{
    SSL_CTX *context = new_context(TLS_client_method(), TLS1_2_VERSION);
    enum status status = STATUS_OK;

    if (ca_file != NULL) {
        status = trust_file(context, ca_file, error);
    } else {
        CHECK(SSL_CTX_set_default_verify_dir(context) == 1); /* Fails only if out of memory. */
        /* Ignore a missing CA file: the host may have only a CA directory. If it has neither,
         * each handshake fails and reports the cause. */
        (void)SSL_CTX_load_verify_file(context, ca_store_for_openssl());
    }
    ERR_clear_error();
    if (status != STATUS_OK) {
        SSL_CTX_free(context);
        return status;
    }
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    *trust = memory_new(sizeof **trust);
    (*trust)->context = context;
    return STATUS_OK;
}

void tls_trust_close(struct tls_trust *trust)
{
    if (trust != NULL) {
        SSL_CTX_free(trust->context);
        free(trust);
    }
}

struct tls *tls_connect_server(struct tls_trust *trust, const char *name)
{
    struct tls *tls = open_with(&trust->context);

    if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(tls->ssl), name) != 1) {
        ERR_clear_error(); /* @name is a host name, not an IP address. */
        CHECK(X509_VERIFY_PARAM_set1_host(SSL_get0_param(tls->ssl), name, 0) == 1);
        CHECK(SSL_set_tlsext_host_name(tls->ssl, name) == 1);
    }
    SSL_set_connect_state(tls->ssl);
    return tls;
}

void tls_close(struct tls *tls)
{
    if (tls != NULL) {
        SSL_free(tls->ssl); /* Also frees the BIO. */
        OPENSSL_cleanse(tls->secret, sizeof tls->secret);
        free(tls);
    }
}

/* --- Sending and receiving --- */

const char *tls_identity(const struct tls *tls)
{
    return tls->is_ready ? tls->identity : "";
}

bool tls_is_ready(const struct tls *tls)
{
    return tls->is_ready;
}

/* Clear the thread's OpenSSL error queue, or another connection's errors would be attributed to
 * this one. Peeking first is cheaper than always clearing. */
static void forget_errors(void)
{
    if (ERR_peek_error() != 0) {
        ERR_clear_error();
    }
}

static const char *last_reason(void)
{
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());

    return reason == NULL ? "unknown error" : reason;
}

/* Convert an OpenSSL call's failure @result to a status; STATUS_OK if it only needs more input. */
static enum status explain(struct tls *tls, int result, struct error *error)
{
    int why = SSL_get_error(tls->ssl, result);
    const char *reason;

    if (why == SSL_ERROR_WANT_READ) {
        return STATUS_OK;
    }
    if (why == SSL_ERROR_ZERO_RETURN) {
        return error_set(error, STATUS_END, "the remote side closed the connection");
    }
    tls->is_broken = true;
    reason = last_reason();
    if (!tls->is_ready) {
        return error_set(error, STATUS_PERMISSION, "TLS handshake failed (%s)", reason);
    }
    return error_set(error, STATUS_CORRUPT, "the TLS connection failed (%s)", reason);
}

static enum status take_received(struct tls *tls, struct buffer *plain, struct error *error)
{
    int result;

    if (!tls->is_ready) {
        result = SSL_do_handshake(tls->ssl);
        if (result != 1) {
            return explain(tls, result, error);
        }
        tls->is_ready = true;
    }
    /* No further read is needed once the input is consumed: OpenSSL then holds at most an
     * incomplete record. */
    while (tls->received.size > 0) {
        size_t got;

        result = SSL_read_ex(tls->ssl, buffer_reserve(plain, READ_BYTES), READ_BYTES, &got);
        if (result != 1) {
            return explain(tls, result, error);
        }
        (void)buffer_extend(plain, got); /* SSL_read_ex() has filled these bytes. */
    }
    return STATUS_OK;
}

enum status tls_take(struct tls *tls, struct slice received, struct buffer *plain,
                     struct buffer *wire, struct error *error)
{
    enum status status;

    forget_errors();
    tls->received = received;
    tls->wire = wire;
    status = take_received(tls, plain, error);
    /* Drop the borrowed @received, because a later SSL_write_ex() might try to read from it. */
    tls->received = slice_of(NULL, 0);
    return status;
}

/* A connection between nodes can last for years, so each side updates its sending key regularly. */
static bool write_plain(struct tls *tls, struct slice plain)
{
    size_t written = 0;

    if (tls->sealed_bytes >= KEY_BYTES && tls->identity[0] != '\0') {
        if (SSL_key_update(tls->ssl, SSL_KEY_UPDATE_NOT_REQUESTED) != 1) {
            return false;
        }
        tls->sealed_bytes = 0;
    }
    if (SSL_write_ex(tls->ssl, plain.data, plain.size, &written) != 1) {
        return false;
    }
    tls->sealed_bytes += written;
    return true;
}

enum status tls_seal(struct tls *tls, struct slice plain, struct buffer *wire, struct error *error)
{
    CHECK(tls->is_ready);
    forget_errors();
    tls->wire = wire;
    if (plain.size == 0 || tls->is_broken || write_plain(tls, plain)) {
        return STATUS_OK;
    }
    tls->is_broken = true;
    /* The peer can cause this failure: OpenSSL refuses to write while it has received only part
     * of a handshake message, such as a KeyUpdate. */
    return error_set(error, STATUS_CORRUPT, "could not write to the TLS connection (%s)",
                     SSL_want_read(tls->ssl) ? "the remote side sent an incomplete TLS message"
                                             : last_reason());
}

void tls_finish(struct tls *tls, struct buffer *wire)
{
    forget_errors();
    tls->wire = wire;
    if (tls->is_ready && !tls->is_broken) {
        (void)SSL_shutdown(tls->ssl); /* No need to wait for the peer's close_notify. */
    }
}
