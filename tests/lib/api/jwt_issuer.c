#include "tests/lib/api/jwt_issuer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>
#include <openssl/ec.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

#include "api/keys/jwt_key_files.h"
#include "base/core/check.h"
#include "base/text/base64.h"

static char *take_string(struct buffer *text)
{
    buffer_append_byte(text, 0);
    return (char *)buffer_take(text).data;
}

char *jwt_issuer_public_pem(const struct jwt_issuer *issuer)
{
    BIO *bio = BIO_new(BIO_s_mem());
    struct buffer pem = BUFFER_EMPTY;
    char *bytes;
    long size;

    CHECK(bio != NULL && PEM_write_bio_PUBKEY(bio, issuer->key) == 1);
    size = BIO_get_mem_data(bio, &bytes);
    buffer_append(&pem, bytes, (size_t)size);
    BIO_free_all(bio);
    return take_string(&pem);
}

static char *make_keys(const struct jwt_issuer *issuer)
{
    char *pem = jwt_issuer_public_pem(issuer);
    json_t *named = json_pack("{ss}", issuer->key_id, pem);
    char *file = json_dumps(named, 0);
    struct buffer keys = BUFFER_EMPTY;

    CHECK(jwt_keys_convert(slice_of_string(file), &keys, NULL) == STATUS_OK);
    free(file);
    json_decref(named);
    free(pem);
    return take_string(&keys);
}

void jwt_issuer_open(struct jwt_issuer *issuer, const char *algorithm, const char *key_id)
{
    *issuer = (struct jwt_issuer){.algorithm = algorithm, .key_id = key_id};
    if (algorithm[0] == 'R' || algorithm[0] == 'P') {
        issuer->key = EVP_RSA_gen(2048);
    } else if (algorithm[1] == 'S') {
        char curve[8];

        (void)snprintf(curve, sizeof curve, "P-%s", algorithm[2] == '5' ? "521" : algorithm + 2);
        issuer->key = EVP_EC_gen(curve);
    } else {
        issuer->key =
            EVP_PKEY_Q_keygen(NULL, NULL, strcmp(algorithm, "Ed448") == 0 ? "ED448" : "ED25519");
    }
    CHECK(issuer->key != NULL);
    issuer->keys = make_keys(issuer);
}

void jwt_issuer_close(struct jwt_issuer *issuer)
{
    EVP_PKEY_free(issuer->key);
    free(issuer->keys);
    free(issuer->token);
}

/* From DER to the two numbers that a token has. */
static size_t convert_ecdsa(uint8_t *signature, size_t size, int half)
{
    const uint8_t *at = signature;
    ECDSA_SIG *read = d2i_ECDSA_SIG(NULL, &at, (long)size);

    CHECK(read != NULL);
    CHECK(BN_bn2binpad(ECDSA_SIG_get0_r(read), signature, half) == half);
    CHECK(BN_bn2binpad(ECDSA_SIG_get0_s(read), signature + half, half) == half);
    ECDSA_SIG_free(read);
    return 2 * (size_t)half;
}

static void append_signature(const struct jwt_issuer *issuer, struct buffer *token)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    EVP_PKEY_CTX *options;
    uint8_t signature[512];
    size_t size = sizeof signature;
    char digest[16];

    (void)snprintf(digest, sizeof digest, "SHA%s", issuer->algorithm + 2);
    CHECK(context != NULL);
    CHECK(EVP_DigestSignInit_ex(context, &options, issuer->algorithm[1] == 'S' ? digest : NULL,
                                NULL, NULL, issuer->key, NULL) == 1);
    if (issuer->algorithm[0] == 'P') {
        CHECK(EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) == 1);
        CHECK(EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST) == 1);
    }
    CHECK(EVP_DigestSign(context, signature, &size, token->data, token->size) == 1);
    EVP_MD_CTX_free(context);
    if (EVP_PKEY_is_a(issuer->key, "EC")) {
        size = convert_ecdsa(signature, size, (EVP_PKEY_get_bits(issuer->key) + 7) / 8);
    }
    buffer_append_byte(token, '.');
    base64_encode(BASE64_URL, slice_of(signature, size), token);
}

const char *jwt_issuer_sign_with(struct jwt_issuer *issuer, const char *header, const char *claims)
{
    struct buffer token = BUFFER_EMPTY;

    base64_encode(BASE64_URL, slice_of_string(header), &token);
    buffer_append_byte(&token, '.');
    base64_encode(BASE64_URL, slice_of_string(claims), &token);
    append_signature(issuer, &token);
    free(issuer->token);
    issuer->token = take_string(&token);
    return issuer->token;
}

const char *jwt_issuer_sign(struct jwt_issuer *issuer, const char *claims)
{
    char header[128];

    (void)snprintf(header, sizeof header, "{\"typ\":\"JWT\",\"alg\":\"%s\",\"kid\":\"%s\"}",
                   issuer->algorithm, issuer->key_id);
    return jwt_issuer_sign_with(issuer, header, claims);
}
