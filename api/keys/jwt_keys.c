#include "api/keys/jwt_keys.h"

#include <stdio.h>
#include <stdlib.h>

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>

#include "api/http/base64.h"
#include "base/core/check.h"
#include "base/core/memory.h"
#include "storage/json/document.h"

#define MAX_KEYS      64u
#define MAX_TRIES     8u    /* For a token that names no key: each takes 0.04 to 0.2 ms. */
#define MIN_RSA_BITS  2048u /* RFC 7518, 3.3 */
#define MAX_RSA_BITS  8192u
#define MAX_E_BYTES   8u
#define COORDINATE    32u /* Bytes of a number of P-256, and of a key of Ed25519. */
#define MAX_DER_BYTES 80u /* A signature by P-256. */

enum algorithm { RS256, ES256, EDDSA };

static const char *const names[] = {[RS256] = "RS256", [ES256] = "ES256", [EDDSA] = "EdDSA"};

struct key {
    enum algorithm algorithm;
    bool has_id;
    struct buffer id;
    EVP_PKEY *key;
};

struct jwt_keys {
    unsigned n;
    struct key keys[MAX_KEYS];
};

static struct slice text_of(const json_t *string)
{
    return slice_of(json_string_value(string), json_string_length(string));
}

/* --- A key from its numbers --- */

/* The bytes of a member, in base64url; false: it is missing, or is something else. */
static bool read_bytes(const json_t *jwk, const char *name, struct buffer *bytes)
{
    const json_t *value = json_object_get(jwk, name);

    return json_is_string(value) && base64_decode(BASE64_URL, text_of(value), bytes) &&
           bytes->size > 0;
}

static BIGNUM *number_of(struct slice bytes)
{
    BIGNUM *number = BN_bin2bn(bytes.data, (int)bytes.size, NULL);

    CHECK(number != NULL);
    return number;
}

/* NULL: OpenSSL does not take them for a key. */
static EVP_PKEY *make_key(const char *type, OSSL_PARAM_BLD *builder)
{
    OSSL_PARAM *parameters = OSSL_PARAM_BLD_to_param(builder);
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, type, NULL);
    EVP_PKEY *key = NULL;

    CHECK(parameters != NULL && context != NULL);
    if (EVP_PKEY_fromdata_init(context) != 1 ||
        EVP_PKEY_fromdata(context, &key, EVP_PKEY_PUBLIC_KEY, parameters) != 1) {
        key = NULL;
    }
    EVP_PKEY_CTX_free(context);
    OSSL_PARAM_free(parameters);
    return key;
}

static const char *make_rsa(struct slice n, struct slice e, EVP_PKEY **key)
{
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    BIGNUM *modulus = number_of(n);
    BIGNUM *exponent = number_of(e);
    unsigned bits = (unsigned)BN_num_bits(modulus);
    const char *reason = NULL;

    CHECK(builder != NULL);
    if (bits < MIN_RSA_BITS || bits > MAX_RSA_BITS) {
        reason = "RSA keys need 2048 to 8192 bits";
    } else if (!BN_is_odd(exponent) || BN_is_one(exponent) ||
               BN_num_bytes(exponent) > (int)MAX_E_BYTES) {
        reason = "its \"e\" is not the exponent of an RSA key"; /* With 1, anybody can sign. */
    } else {
        CHECK(OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_N, modulus) == 1);
        CHECK(OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_E, exponent) == 1);
        *key = make_key("RSA", builder);
    }
    BN_free(modulus);
    BN_free(exponent);
    OSSL_PARAM_BLD_free(builder);
    return reason;
}

static EVP_PKEY *make_p256(struct slice x, struct slice y)
{
    uint8_t point[1 + 2 * COORDINATE] = {POINT_CONVERSION_UNCOMPRESSED};
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    EVP_PKEY *key;

    CHECK(builder != NULL);
    memcpy(point + 1, x.data, COORDINATE);
    memcpy(point + 1 + COORDINATE, y.data, COORDINATE);
    CHECK(OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, "P-256", 0) == 1);
    CHECK(OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, point, sizeof point) ==
          1);
    key = make_key("EC", builder);
    OSSL_PARAM_BLD_free(builder);
    return key;
}

/* --- One JWK --- */

static bool member_is(const json_t *jwk, const char *name, const char *text)
{
    const json_t *value = json_object_get(jwk, name);

    return json_is_string(value) && slice_equals_string(text_of(value), text);
}

/* May a token that calls its algorithm so be signed by a key of this one? RFC 9864 gives EdDSA with
 * this curve a name of its own. */
static bool is_called(enum algorithm algorithm, struct slice name)
{
    return slice_equals_string(name, names[algorithm]) ||
           (algorithm == EDDSA && slice_equals_string(name, "Ed25519"));
}

static bool has_operation(const json_t *operations, const char *name)
{
    const json_t *operation;
    size_t i;

    json_array_foreach(operations, i, operation)
    {
        if (json_is_string(operation) && slice_equals_string(text_of(operation), name)) {
            return true;
        }
    }
    return false;
}

/* Why the key is for something else; NULL: it is not. */
static const char *find_other_purpose(const json_t *jwk, enum algorithm algorithm)
{
    const json_t *operations = json_object_get(jwk, "key_ops");
    const json_t *use = json_object_get(jwk, "use");
    const json_t *name = json_object_get(jwk, "alg");

    if (use != NULL && !member_is(jwk, "use", "sig")) {
        return "its \"use\" is not \"sig\"";
    }
    if (operations != NULL && !has_operation(operations, "verify")) {
        return "its \"key_ops\" lack \"verify\"";
    }
    if (name != NULL && !(json_is_string(name) && is_called(algorithm, text_of(name)))) {
        return "its \"alg\" is not RS256, ES256 or EdDSA, or does not fit the key";
    }
    return NULL;
}

static const char *read_rsa(const json_t *jwk, struct key *key)
{
    struct buffer n = BUFFER_EMPTY;
    struct buffer e = BUFFER_EMPTY;
    const char *reason = "its \"n\" or \"e\" is missing or not in base64url";

    key->algorithm = RS256;
    if (read_bytes(jwk, "n", &n) && read_bytes(jwk, "e", &e)) {
        reason = make_rsa(buffer_slice(&n), buffer_slice(&e), &key->key);
    }
    buffer_close(&n);
    buffer_close(&e);
    return reason;
}

static const char *read_p256(const json_t *jwk, struct key *key)
{
    struct buffer x = BUFFER_EMPTY;
    struct buffer y = BUFFER_EMPTY;
    const char *reason = NULL;

    key->algorithm = ES256;
    if (!member_is(jwk, "crv", "P-256")) {
        reason = "of the EC keys only those of P-256 can be used";
    } else if (!read_bytes(jwk, "x", &x) || !read_bytes(jwk, "y", &y) || x.size != COORDINATE ||
               y.size != COORDINATE) {
        reason = "its \"x\" or \"y\" is not 32 bytes in base64url";
    } else {
        key->key = make_p256(buffer_slice(&x), buffer_slice(&y));
    }
    buffer_close(&x);
    buffer_close(&y);
    return reason;
}

static const char *read_ed25519(const json_t *jwk, struct key *key)
{
    struct buffer x = BUFFER_EMPTY;
    const char *reason = NULL;

    key->algorithm = EDDSA;
    if (!member_is(jwk, "crv", "Ed25519")) {
        reason = "of the OKP keys only those of Ed25519 can be used";
    } else if (!read_bytes(jwk, "x", &x) || x.size != COORDINATE) {
        reason = "its \"x\" is not 32 bytes in base64url";
    } else {
        key->key = EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, x.data, x.size);
    }
    buffer_close(&x);
    return reason;
}

/* Fills in @key, or gives the reason why it cannot be used. */
static const char *read_key(const json_t *jwk, struct key *key)
{
    const json_t *id = json_object_get(jwk, "kid");
    const char *reason;

    if (member_is(jwk, "kty", "RSA")) {
        reason = read_rsa(jwk, key);
    } else if (member_is(jwk, "kty", "EC")) {
        reason = read_p256(jwk, key);
    } else if (member_is(jwk, "kty", "OKP")) {
        reason = read_ed25519(jwk, key);
    } else {
        return "its \"kty\" is not RSA, EC or OKP";
    }
    if (reason == NULL && key->key == NULL) {
        reason = "its numbers are not those of a key";
    }
    if (reason == NULL) {
        reason = find_other_purpose(jwk, key->algorithm);
    }
    if (reason == NULL && id != NULL && !json_is_string(id)) {
        reason = "its \"kid\" is not a string";
    }
    if (reason != NULL) {
        EVP_PKEY_free(key->key);
        return reason;
    }
    key->has_id = id != NULL;
    buffer_append_slice(&key->id, id == NULL ? slice_of(NULL, 0) : text_of(id));
    return NULL;
}

/* --- A set --- */

/* The member of a private or secret key (RFC 7518, 6); NULL: there is none. */
static const char *find_private_part(const json_t *jwk)
{
    static const char *const private_parts[] = {"d", "p", "q", "dp", "dq", "qi", "oth", "k"};

    for (unsigned i = 0; i < sizeof private_parts / sizeof *private_parts; i++) {
        if (json_object_get(jwk, private_parts[i]) != NULL) {
            return private_parts[i];
        }
    }
    return NULL;
}

/* All that can be used. @reason and @place: of the first that cannot. */
static enum status read_keys(const json_t *list, struct jwt_keys *keys, struct error *error)
{
    const char *first_reason = NULL;
    size_t first = 0;
    const json_t *jwk;
    size_t i;

    json_array_foreach(list, i, jwk)
    {
        struct key key = {0};
        const char *part = find_private_part(jwk);
        const char *reason = part == NULL ? read_key(jwk, &key) : NULL;

        if (part != NULL) {
            return error_set(
                error, STATUS_INVALID,
                "key %zu is secret: it has the member \"%s\". Give only public keys; if "
                "others may have seen this one, replace it",
                i + 1, part);
        }
        if (reason != NULL) {
            first = first_reason == NULL ? i : first;
            first_reason = first_reason == NULL ? reason : first_reason;
        } else if (keys->n == MAX_KEYS) {
            EVP_PKEY_free(key.key);
            buffer_close(&key.id);
            return error_set(error, STATUS_INVALID, "more than %u keys", MAX_KEYS);
        } else {
            keys->keys[keys->n++] = key;
        }
    }
    if (keys->n > 0) {
        return STATUS_OK;
    }
    return first_reason == NULL
               ? error_set(error, STATUS_INVALID, "there is no key in \"keys\"")
               : error_set(error, STATUS_INVALID, "no key can be used: of key %zu, %s", first + 1,
                           first_reason);
}

enum status jwt_keys_parse(struct slice json, struct jwt_keys **keys, struct error *error)
{
    struct jwt_keys *read;
    json_t *document;
    json_t *list;
    enum status status = document_parse(json, &document, error);

    if (status != STATUS_OK) {
        return status;
    }
    if (json_object_get(document, "kty") != NULL) {
        list = json_pack("[O]", document);
        CHECK(list != NULL);
    } else {
        list = json_incref(json_object_get(document, "keys"));
    }
    read = memory_new_zeroed(1, sizeof *read);
    status = json_is_array(list)
                 ? read_keys(list, read, error)
                 : error_set(error, STATUS_INVALID,
                             "this is no JWK set: an object with a list of \"keys\"");
    json_decref(list);
    json_decref(document);
    ERR_clear_error();
    if (status != STATUS_OK) {
        jwt_keys_free(read);
        return status;
    }
    *keys = read;
    return STATUS_OK;
}

void jwt_keys_free(struct jwt_keys *keys)
{
    if (keys != NULL) {
        for (unsigned i = 0; i < keys->n; i++) {
            EVP_PKEY_free(keys->keys[i].key);
            buffer_close(&keys->keys[i].id);
        }
        free(keys);
    }
}

/* --- Signatures --- */

/* ES256 has two numbers of 32 bytes (RFC 7518, 3.4), and OpenSSL wants them in DER. False: it has
 * something else. */
static bool convert_es256(struct slice bytes, uint8_t der[MAX_DER_BYTES], struct slice *converted)
{
    ECDSA_SIG *signature;
    int size;

    if (bytes.size != (size_t)2 * COORDINATE) {
        return false;
    }
    signature = ECDSA_SIG_new();
    CHECK(signature != NULL);
    CHECK(ECDSA_SIG_set0(signature, number_of(slice_of(bytes.data, COORDINATE)),
                         number_of(slice_from(bytes, COORDINATE))) == 1);
    size = i2d_ECDSA_SIG(signature, NULL);
    CHECK(size > 0 && size <= (int)MAX_DER_BYTES);
    *converted = slice_of(der, (size_t)size);
    CHECK(i2d_ECDSA_SIG(signature, &der) == size);
    ECDSA_SIG_free(signature);
    return true;
}

static bool is_signed_by(const struct key *key, const struct jwt_signature *signature)
{
    struct slice bytes = signature->bytes;
    uint8_t der[MAX_DER_BYTES];
    EVP_MD_CTX *context;
    bool is_right;

    if (key->algorithm == ES256 && !convert_es256(bytes, der, &bytes)) {
        return false;
    }
    context = EVP_MD_CTX_new();
    CHECK(context != NULL);
    is_right = EVP_DigestVerifyInit(context, NULL, key->algorithm == EDDSA ? NULL : EVP_sha256(),
                                    NULL, key->key) == 1 &&
               EVP_DigestVerify(context, bytes.data, bytes.size, signature->text.data,
                                signature->text.size) == 1;
    EVP_MD_CTX_free(context);
    ERR_clear_error();
    return is_right;
}

static bool may_be_meant(const struct key *key, const struct jwt_signature *signature)
{
    return !key->has_id || !signature->has_key_id ||
           slice_equals(buffer_slice(&key->id), signature->key_id);
}

static enum status refuse(const struct jwt_signature *signature, unsigned n_meant,
                          unsigned n_fitting, struct error *error)
{
    if (n_meant == 0) {
        return error_set(error, STATUS_PERMISSION,
                         "its \"kid\" is that of no key of the issuer: if the issuer has new keys, "
                         "set them here, too");
    }
    if (n_fitting == 0) {
        return error_set(error, STATUS_PERMISSION,
                         "its \"alg\" does not fit the issuer's key; RS256, ES256 and EdDSA can be "
                         "used");
    }
    if (n_fitting > MAX_TRIES && !signature->has_key_id) {
        return error_set(error, STATUS_PERMISSION,
                         "it has no \"kid\", and the issuer has too many keys to try them all");
    }
    if (n_fitting > MAX_TRIES) {
        return error_set(error, STATUS_PERMISSION,
                         "the issuer has too many keys to try them all: give each key its own "
                         "\"kid\"");
    }
    return error_set(error, STATUS_PERMISSION, "its signature is wrong");
}

enum status jwt_keys_verify(const struct jwt_keys *keys, const struct jwt_signature *signature,
                            struct error *error)
{
    unsigned n_meant = 0;
    unsigned n_named = 0; /* Fitting keys that have the token's "kid", ... */
    unsigned n_other = 0; /* ... and those that may be meant without that. */

    for (unsigned i = 0; i < keys->n; i++) {
        const struct key *key = &keys->keys[i];
        unsigned *n_fitting = key->has_id && signature->has_key_id ? &n_named : &n_other;

        if (!may_be_meant(key, signature)) {
            continue;
        }
        n_meant++;
        if (is_called(key->algorithm, signature->algorithm) && ++*n_fitting <= MAX_TRIES &&
            is_signed_by(key, signature)) {
            return STATUS_OK;
        }
    }
    return refuse(signature, n_meant, n_named > n_other ? n_named : n_other, error);
}
