#include "api/keys/jwk.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>
#include <xxhash.h>

#include "base/core/check.h"
#include "base/text/base64.h"

#define MIN_RSA_BITS 2048 /* The minimum that RFC 7518, 3.3 requires. */
#define MAX_RSA_BITS 8192
#define MAX_E_BYTES  8

enum { P256, P384, P521, ED25519, ED448 };

const struct jwk_curve jwk_curves[] = {
    [P256] = {"EC", "P-256", "prime256v1", 32}, [P384] = {"EC", "P-384", "secp384r1", 48},
    [P521] = {"EC", "P-521", "secp521r1", 66},  [ED25519] = {"OKP", "Ed25519", "ED25519", 32},
    [ED448] = {"OKP", "Ed448", "ED448", 57},    {0},
};

struct jwk_algorithm {
    const char *name;
    const struct jwk_curve *curve; /* NULL for RSA. */
    const char *digest;            /* NULL for EdDSA, where the curve determines the digest. */
    bool is_pss;
};

/* The supported algorithms. Edwards curves have two names each: "EdDSA", and that of RFC 9864. */
static const struct jwk_algorithm algorithms[] = {
    {"RS256", NULL, "SHA256", false},
    {"RS384", NULL, "SHA384", false},
    {"RS512", NULL, "SHA512", false},
    {"PS256", NULL, "SHA256", true},
    {"PS384", NULL, "SHA384", true},
    {"PS512", NULL, "SHA512", true},
    {"ES256", &jwk_curves[P256], "SHA256", false},
    {"ES384", &jwk_curves[P384], "SHA384", false},
    {"ES512", &jwk_curves[P521], "SHA512", false},
    {"EdDSA", &jwk_curves[ED25519], NULL, false},
    {"Ed25519", &jwk_curves[ED25519], NULL, false},
    {"EdDSA", &jwk_curves[ED448], NULL, false},
    {"Ed448", &jwk_curves[ED448], NULL, false},
    {0},
};

static const struct jwk_algorithm *find_algorithm(const struct jwk_curve *curve, struct slice name)
{
    for (const struct jwk_algorithm *one = algorithms; one->name != NULL; one++) {
        if (one->curve == curve && slice_equals_string(name, one->name)) {
            return one;
        }
    }
    return NULL;
}

static bool is_ecdsa(const struct jwk_curve *curve)
{
    return curve != NULL && strcmp(curve->type, "EC") == 0;
}

/* --- JSON members --- */

static struct slice text_of(const json_t *string)
{
    return slice_of(json_string_value(string), json_string_length(string));
}

static bool is_text(const json_t *value, const char *text)
{
    return json_is_string(value) && slice_equals_string(text_of(value), text);
}

/* Return the member @name, or NULL if it is absent. Some issuers write absent members as null,
 * "" or [], so those count as absent too. */
static const json_t *find_member(const json_t *object, const char *name)
{
    const json_t *value = json_object_get(object, name);
    bool is_empty = json_is_null(value) ||
                    (json_is_string(value) && json_string_length(value) == 0) ||
                    (json_is_array(value) && json_array_size(value) == 0);

    return is_empty ? NULL : value;
}

/* Decode the member @name. The standard requires base64url without padding, but issuers also use
 * padding, line breaks and plain base64. Returns false if it is missing or cannot be decoded. */
static bool read_bytes(const json_t *object, const char *name, struct buffer *bytes)
{
    struct slice text = text_of(json_object_get(object, name));
    struct buffer strict = BUFFER_EMPTY;
    bool is_read;

    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.data[i];

        if (c == '+' || c == '/') {
            buffer_append_byte(&strict, c == '+' ? '-' : '_');
        } else if (c != '\r' && c != '\n') {
            buffer_append_byte(&strict, c);
        }
    }
    while (strict.size > 0 && strict.data[strict.size - 1] == '=') {
        strict.size--;
    }
    is_read = strict.size > 0 && base64_decode(BASE64_URL, buffer_slice(&strict), bytes);
    buffer_close(&strict);
    return is_read;
}

static BIGNUM *number_of(struct slice bytes)
{
    BIGNUM *number = BN_bin2bn(bytes.data, (int)bytes.size, NULL);

    CHECK(number != NULL);
    return number;
}

/* Decode a big-endian integer; NULL if read_bytes() fails. Leading zeros, which some issuers add
 * or drop, do not matter. */
static BIGNUM *read_number(const json_t *object, const char *name)
{
    struct buffer bytes = BUFFER_EMPTY;
    BIGNUM *number = read_bytes(object, name, &bytes) ? number_of(buffer_slice(&bytes)) : NULL;

    buffer_close(&bytes);
    return number;
}

const char *jwk_find_secret(const json_t *object)
{
    static const char *const secrets[] = {"d", "p", "q", "dp", "dq", "qi", "oth", "k"};

    for (size_t i = 0; i < sizeof secrets / sizeof *secrets; i++) {
        if (find_member(object, secrets[i]) != NULL) {
            return secrets[i];
        }
    }
    return NULL;
}

uint64_t jwk_fingerprint(const json_t *object)
{
    static const char *const names[] = {"kty", "kid", "alg", "n", "e", "crv", "x", "y"};
    uint64_t hash = 0;

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const struct slice text = text_of(json_object_get(object, names[i]));

        hash = XXH3_64bits_withSeed(text.data, text.size, hash + i);
    }
    return hash;
}

/* --- Building an OpenSSL key from JWK parameters --- */

/* Build a public key and free @builder. Returns NULL if OpenSSL rejects the parameters. */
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
    OSSL_PARAM_BLD_free(builder);
    return key;
}

static const char *read_rsa(const json_t *object, struct jwk *key)
{
    BIGNUM *modulus = read_number(object, "n");
    BIGNUM *exponent = read_number(object, "e");
    const char *reason = NULL;

    if (modulus == NULL || exponent == NULL) {
        reason = "its \"n\" or \"e\" is missing or not valid base64url";
    } else if (BN_num_bits(modulus) < MIN_RSA_BITS || BN_num_bits(modulus) > MAX_RSA_BITS) {
        reason = "RSA keys must have 2048 to 8192 bits";
    } else if (!BN_is_odd(exponent) || BN_is_one(exponent) ||
               BN_num_bytes(exponent) > MAX_E_BYTES) {
        reason = "its \"e\" is not a valid RSA exponent"; /* e = 1 would allow forged signatures. */
    } else {
        OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();

        CHECK(builder != NULL);
        CHECK(OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_N, modulus) == 1);
        CHECK(OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_E, exponent) == 1);
        key->key = make_key("RSA", builder);
    }
    BN_free(modulus);
    BN_free(exponent);
    return reason;
}

static bool read_coordinate(const json_t *object, const char *name, uint8_t *bytes, size_t size)
{
    BIGNUM *number = read_number(object, name);
    bool is_read = number != NULL && BN_bn2binpad(number, bytes, (int)size) == (int)size;

    BN_free(number);
    return is_read;
}

static const char *read_ecdsa(const json_t *object, struct jwk *key)
{
    uint8_t point[1 + 2 * JWK_CURVE_BYTES] = {POINT_CONVERSION_UNCOMPRESSED};
    size_t size = key->curve->size;
    OSSL_PARAM_BLD *builder;

    if (!read_coordinate(object, "x", point + 1, size) ||
        !read_coordinate(object, "y", point + 1 + size, size)) {
        return "its \"x\" or \"y\" is missing, too long for its curve, or not valid base64url";
    }
    builder = OSSL_PARAM_BLD_new();
    CHECK(builder != NULL);
    CHECK(OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, key->curve->group,
                                          0) == 1);
    CHECK(OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, point, 1 + 2 * size) ==
          1);
    key->key = make_key("EC", builder);
    return NULL;
}

static const char *read_eddsa(const json_t *object, struct jwk *key)
{
    struct buffer x = BUFFER_EMPTY;
    const char *reason = "its \"x\" is not 32 bytes (Ed25519) or 57 (Ed448) in base64url";

    if (read_bytes(object, "x", &x) && x.size == key->curve->size) {
        key->key = EVP_PKEY_new_raw_public_key_ex(NULL, key->curve->group, NULL, x.data, x.size);
        reason = NULL;
    }
    buffer_close(&x);
    return reason;
}

static const char *read_numbers(const json_t *object, struct jwk *key)
{
    const json_t *type = json_object_get(object, "kty");

    if (is_text(type, "RSA")) {
        return read_rsa(object, key);
    }
    for (const struct jwk_curve *curve = jwk_curves; curve->name != NULL; curve++) {
        if (is_text(type, curve->type) && is_text(json_object_get(object, "crv"), curve->name)) {
            key->curve = curve;
            return is_ecdsa(curve) ? read_ecdsa(object, key) : read_eddsa(object, key);
        }
    }
    return is_text(type, "EC") || is_text(type, "OKP") ? "its \"crv\" is not " JWK_CURVES
                                                       : "its \"kty\" is not RSA, EC or OKP";
}

/* --- Key usage: "use", "key_ops" and "alg" --- */

static bool has_operation(const json_t *operations, const char *name)
{
    for (size_t i = 0; i < json_array_size(operations); i++) {
        if (is_text(json_array_get(operations, i), name)) {
            return true;
        }
    }
    return false;
}

static const char *read_purpose(const json_t *object, struct jwk *key)
{
    const json_t *operations = find_member(object, "key_ops");
    const json_t *use = find_member(object, "use");
    const json_t *algorithm = find_member(object, "alg");

    if (use != NULL && !is_text(use, "sig")) {
        return "its \"use\" is not \"sig\"";
    }
    if (operations != NULL && !has_operation(operations, "verify")) {
        return "its \"key_ops\" does not include \"verify\"";
    }
    key->algorithm = find_algorithm(key->curve, text_of(algorithm));
    if (algorithm != NULL && key->algorithm == NULL) {
        return "its \"alg\" does not match the key, or is not one of " JWK_ALGORITHMS;
    }
    return NULL;
}

const char *jwk_read(const json_t *object, struct jwk *key)
{
    const json_t *id = find_member(object, "kid");
    struct jwk read = {.has_id = id != NULL, .fingerprint = jwk_fingerprint(object)};
    const char *reason = read_numbers(object, &read);

    ERR_clear_error();
    if (reason == NULL && read.key == NULL) {
        reason = "its parameters do not form a valid key";
    }
    if (reason == NULL) {
        reason = read_purpose(object, &read);
    }
    if (reason == NULL && id != NULL && !json_is_string(id)) {
        reason = "its \"kid\" is not a string";
    }
    if (reason != NULL) {
        EVP_PKEY_free(read.key);
        return reason;
    }
    buffer_append_slice(&read.id, text_of(id));
    *key = read;
    return NULL;
}

void jwk_close(struct jwk *key)
{
    EVP_PKEY_free(key->key);
    buffer_close(&key->id);
}

/* --- Signatures --- */

bool jwk_knows(struct slice algorithm)
{
    const struct jwk_algorithm *one = algorithms;

    while (one->name != NULL && !slice_equals_string(algorithm, one->name)) {
        one++;
    }
    return one->name != NULL;
}

/* The key's own "alg" matters only for RSA: the other key types have just one algorithm. */
bool jwk_fits(const struct jwk *key, struct slice algorithm)
{
    const struct jwk_algorithm *found = find_algorithm(key->curve, algorithm);

    return found != NULL &&
           (key->curve != NULL || key->algorithm == NULL || key->algorithm == found);
}

/* Convert an ECDSA signature from the JWT form, r followed by s (RFC 7518, 3.4), to DER. */
static void append_der(struct slice numbers, struct buffer *der)
{
    ECDSA_SIG *signature = ECDSA_SIG_new();
    size_t half = numbers.size / 2;
    uint8_t *bytes = NULL;
    int size;

    CHECK(signature != NULL);
    CHECK(ECDSA_SIG_set0(signature, number_of(slice_of(numbers.data, half)),
                         number_of(slice_from(numbers, half))) == 1);
    size = i2d_ECDSA_SIG(signature, &bytes);
    CHECK(size > 0);
    buffer_append(der, bytes, (size_t)size);
    OPENSSL_free(bytes);
    ECDSA_SIG_free(signature);
}

static bool begin_verifying(EVP_MD_CTX *context, const struct jwk *key,
                            const struct jwk_algorithm *algorithm)
{
    EVP_PKEY_CTX *options;

    if (EVP_DigestVerifyInit_ex(context, &options, algorithm->digest, NULL, NULL, key->key, NULL) !=
        1) {
        return false;
    }
    return !algorithm->is_pss ||
           (EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) == 1 &&
            EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST) == 1);
}

bool jwk_verify(const struct jwk *key, struct slice algorithm, struct slice text,
                struct slice signature)
{
    struct buffer der = BUFFER_EMPTY;
    EVP_MD_CTX *context;
    bool is_right;

    if (!jwk_fits(key, algorithm) ||
        (key->curve != NULL && signature.size != 2 * key->curve->size)) {
        return false;
    }
    if (is_ecdsa(key->curve)) {
        append_der(signature, &der);
        signature = buffer_slice(&der);
    }
    context = EVP_MD_CTX_new();
    CHECK(context != NULL);
    is_right = begin_verifying(context, key, find_algorithm(key->curve, algorithm)) &&
               EVP_DigestVerify(context, signature.data, signature.size, text.data, text.size) == 1;
    EVP_MD_CTX_free(context);
    buffer_close(&der);
    ERR_clear_error();
    return is_right;
}
