#include "tests/lib/base/split_key_update.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <openssl/hmac.h>

#define HASH_BYTES   32
#define KEY_BYTES    16
#define NONCE_BYTES  12
#define TAG_BYTES    16
#define HEADER_BYTES 5

static uint8_t secret[HASH_BYTES]; /* Of what the client sends. */

static void on_key(const SSL *ssl, const char *line)
{
    static const char name[] = "CLIENT_TRAFFIC_SECRET_0 ";

    (void)ssl;
    if (strncmp(line, name, sizeof name - 1) == 0) {
        assert_true(OPENSSL_hexstr2buf_ex(secret, sizeof secret, NULL, strrchr(line, ' ') + 1, 0));
    }
}

SSL *split_key_update_client(int fd)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *ssl;

    assert_int_equal(SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION), 1);
    assert_int_equal(SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256"), 1);
    SSL_CTX_set_keylog_callback(context, on_key);
    ssl = SSL_new(context);
    SSL_CTX_free(context);
    assert_int_equal(SSL_set_fd(ssl, fd), 1);
    SSL_set_connect_state(ssl);
    return ssl;
}

/* HKDF-Expand-Label (section 7.1) of @size bytes, which are the first of @result. */
static void derive(const char *label, uint8_t size, uint8_t result[HASH_BYTES])
{
    const uint8_t sizes[] = {0, size, (uint8_t)strlen(label)};
    struct buffer info = BUFFER_EMPTY;

    buffer_append(&info, sizes, sizeof sizes);
    buffer_append_string(&info, label);
    buffer_append_byte(&info, 0); /* No context. */
    buffer_append_byte(&info, 1); /* The first block. */
    assert_non_null(HMAC(EVP_sha256(), secret, sizeof secret, info.data, info.size, result, NULL));
    buffer_close(&info);
}

/* Section 5.2. */
static void append_record(uint8_t number, uint8_t type, struct slice data, struct buffer *wire)
{
    size_t size = data.size + 1 + TAG_BYTES;
    const uint8_t header[HEADER_BYTES] = {SSL3_RT_APPLICATION_DATA, 3, 3, (uint8_t)(size >> 8),
                                          (uint8_t)size};
    EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
    uint8_t key[HASH_BYTES];
    uint8_t nonce[HASH_BYTES];
    uint8_t *body;
    int n;

    derive("tls13 key", KEY_BYTES, key);
    derive("tls13 iv", NONCE_BYTES, nonce);
    nonce[NONCE_BYTES - 1] ^= number;
    buffer_append(wire, header, sizeof header);
    body = buffer_extend(wire, size);
    memcpy(body, data.data, data.size);
    body[data.size] = type;
    assert_true(EVP_EncryptInit_ex(cipher, EVP_aes_128_gcm(), NULL, key, nonce));
    assert_true(EVP_EncryptUpdate(cipher, NULL, &n, header, sizeof header));
    assert_true(EVP_EncryptUpdate(cipher, body, &n, body, (int)data.size + 1));
    assert_true(EVP_EncryptFinal_ex(cipher, body + n, &n));
    assert_true(
        EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_AEAD_GET_TAG, TAG_BYTES, body + data.size + 1));
    EVP_CIPHER_CTX_free(cipher);
}

void split_key_update_begin(struct slice data, struct buffer *wire)
{
    static const uint8_t without_body[] = {SSL3_MT_KEY_UPDATE, 0, 0, 1};

    append_record(0, SSL3_RT_APPLICATION_DATA, data, wire);
    append_record(1, SSL3_RT_HANDSHAKE, slice_of(without_body, sizeof without_body), wire);
}
