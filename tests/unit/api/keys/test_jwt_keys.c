/* The keys of an issuer are read as people have them, and tell what they cannot be used for. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>
#include <jansson.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include "api/keys/jwt_key_files.h"
#include "api/keys/jwt_keys.h"
#include "base/text/base64.h"
#include "tests/lib/api/jwt_issuer.h"

#define ED25519                                                                                    \
    "\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"x\":\"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo\""
#define P256                                                                                       \
    "\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU\","      \
    "\"y\":\"x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0\""

static void expect_refused(const char *json, const char *why)
{
    struct jwt_keys *keys;
    struct error error = {0};

    assert_int_equal(jwt_keys_parse(slice_of_string(json), &keys, &error), STATUS_INVALID);
    if (strstr(error.text, why) == NULL) {
        fail_msg("%s: \"%s\" does not say \"%s\"", json, error.text, why);
    }
}

/* RFC 8037, A.4. */
static enum status verify_example(const char *json, const char *algorithm, const char *key_id)
{
    struct jwt_signature signature = {
        .algorithm = slice_of_string(algorithm),
        .has_key_id = key_id != NULL,
        .key_id = slice_of_string(key_id == NULL ? "" : key_id),
        .text = slice_of_string("eyJhbGciOiJFZERTQSJ9.RXhhbXBsZSBvZiBFZDI1NTE5IHNpZ25pbmc"),
    };
    struct buffer bytes = BUFFER_EMPTY;
    struct jwt_keys *keys;
    enum status status;

    assert_true(base64_decode(BASE64_URL,
                              slice_of_string("hgyY0il_MGCjP0JzlnLWG1PPOt7-09PGcvMg3AIbQR6dWbhijcNR"
                                              "4ki4iylGjg5BhVsPt9g7sVvpAr_MuM0KAg"),
                              &bytes));
    signature.bytes = buffer_slice(&bytes);
    assert_int_equal(jwt_keys_parse(slice_of_string(json), &keys, NULL), STATUS_OK);
    status = jwt_keys_verify(keys, &signature, NULL, NULL);
    jwt_keys_free(keys);
    buffer_close(&bytes);
    return status;
}

static void a_set_and_a_single_key_are_read(void **state)
{
    (void)state;
    assert_int_equal(verify_example("{" ED25519 "}", "EdDSA", NULL), STATUS_OK);
    assert_int_equal(verify_example("{\"keys\":[{" ED25519 "}]}", "EdDSA", NULL), STATUS_OK);
    assert_int_equal(verify_example("{" ED25519 "}", "Ed25519", NULL), STATUS_OK); /* RFC 9864 */
    assert_int_equal(verify_example("{" ED25519 "}", "ES256", NULL), STATUS_PERMISSION);
}

static void a_key_is_found_by_its_id(void **state)
{
    static const char both[] = "{\"keys\":[{" P256 ",\"kid\":\"a\"},{" ED25519 ",\"kid\":\"b\"}]}";

    (void)state;
    assert_int_equal(verify_example(both, "EdDSA", "b"), STATUS_OK);
    assert_int_equal(verify_example(both, "EdDSA", NULL), STATUS_OK);
    assert_int_equal(verify_example(both, "EdDSA", "a"), STATUS_PERMISSION);
    assert_int_equal(verify_example(both, "EdDSA", "c"), STATUS_PERMISSION);
    /* One from a PEM file has none, and the issuer's tokens have one all the same. */
    assert_int_equal(verify_example("{" ED25519 "}", "EdDSA", "b"), STATUS_OK);
}

/* A set of @n keys without a "kid" that have not signed the example, and then @last. */
static const char *set_of_many(struct buffer *json, unsigned n, const char *last)
{
    buffer_clear(json);
    buffer_append_string(json, "{\"keys\":[");
    for (unsigned i = 0; i < n; i++) {
        buffer_append_string(json, "{\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"x\":\"PUAXw-"
                                   "hDiVqStwqnTRt-vJyYLM8uxJaMwM1V8Sr0Zgw\"},");
    }
    buffer_append_format(json, "%s]}", last);
    buffer_append_byte(json, 0);
    return (const char *)json->data;
}

static void a_named_key_is_found_after_any_number_of_unnamed_ones(void **state)
{
    static const char named[] = "{" ED25519 ",\"kid\":\"a\"}";
    static const char unnamed[] = "{" ED25519 "}";
    struct buffer json = BUFFER_EMPTY;

    (void)state;
    assert_int_equal(verify_example(set_of_many(&json, 63, named), "EdDSA", "a"), STATUS_OK);
    expect_refused(set_of_many(&json, 64, named), "more than 64 keys");

    assert_int_equal(verify_example(set_of_many(&json, 7, unnamed), "EdDSA", "a"), STATUS_OK);
    assert_int_equal(verify_example(set_of_many(&json, 8, unnamed), "EdDSA", "a"),
                     STATUS_PERMISSION);
    buffer_close(&json);
}

static void keys_for_other_purposes_are_skipped(void **state)
{
    (void)state;
    assert_int_equal(
        verify_example("{\"keys\":[{\"kty\":\"AKP\",\"alg\":\"ML-DSA-44\",\"pub\":\"AA\"},"
                       "{\"kty\":\"EC\",\"crv\":\"P-521\",\"x\":\"AA\",\"y\":\"AA\"},1,null,"
                       "{\"kty\":\"RSA\",\"use\":\"enc\",\"n\":\"AQAB\",\"e\":\"AQAB\"},"
                       "{" ED25519 ",\"use\":\"sig\",\"alg\":\"EdDSA\",\"key_ops\":[\"verify\"]}],"
                       "\"other\":1}",
                       "EdDSA", NULL),
        STATUS_OK);
    expect_refused("{" ED25519 ",\"use\":\"enc\"}", "\"use\"");
    expect_refused("{" ED25519 ",\"alg\":\"ES256\"}", "\"alg\"");
    expect_refused("{" ED25519 ",\"key_ops\":[\"sign\"]}", "\"key_ops\"");
}

static void keys_are_read_as_issuers_serve_them(void **state)
{
    static const char *const keys[] = {
        "{\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"x\":\"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo="
        "\"}",
        "{\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"x\":\"11qYAYKxCrfVS/"
        "7TyWQHOg7hcvPapiMlrwIaaPcHURo=\\n\"}",
        "{" ED25519 ",\"kid\":null,\"use\":null,\"alg\":null,\"key_ops\":null,\"d\":null}",
        "{" ED25519 ",\"kid\":\"\",\"use\":\"\",\"key_ops\":[],\"oth\":[],\"x5c\":[]}",
        "{" ED25519 ",\"ext\":true,\"created\":12345678901234567890,\"name\":\"\\ud83d\"}",
    };
    /* Java writes a zero before a number whose first bit is set. */
    static const char signed_number[] =
        "{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU\","
        "\"y\":\"AMfxRM0bvZt-hyzf7bnuufSzaV1uqQskrYpGIyiFiOWt\"}";
    struct jwt_keys *read;

    (void)state;
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        assert_int_equal(verify_example(keys[i], "EdDSA", "a"), STATUS_OK);
    }
    assert_int_equal(jwt_keys_parse(slice_of_string(signed_number), &read, NULL), STATUS_OK);
    jwt_keys_free(read);
}

static void secret_keys_are_refused_with_all_that_is_beside_them(void **state)
{
    (void)state;
    expect_refused("{\"keys\":[{" P256 "},{" ED25519 ",\"d\":\"AA\"}]}", "key 2 is a secret key");
    expect_refused("{\"keys\":[{" P256 "},{\"kty\":\"oct\",\"k\":\"AA\"}]}",
                   "key 2 is a secret key");
}

static void what_is_no_set_says_why(void **state)
{
    (void)state;
    expect_refused("", "JSON");
    expect_refused("[]", "not a JWK set");
    expect_refused("{}", "not a JWK set");
    expect_refused("{\"keys\":{}}", "not a JWK set");
    expect_refused("{\"keys\":[]}", "\"keys\" is empty");
    expect_refused("{\"keys\":[],\"keys\":[]}", "duplicate key");
    expect_refused("{\"keys\":[{\"kty\":\"DSA\"}]}", "key 1: its \"kty\"");
}

static void keys_that_are_weak_or_damaged_are_refused(void **state)
{
    char weak[512] = "{\"kty\":\"RSA\",\"e\":\"AQAB\",\"n\":\"";
    char simple[512] = "{\"kty\":\"RSA\",\"e\":\"AQ\",\"n\":\"";

    (void)state;
    memset(weak + strlen(weak), '_', 340); /* 2040 bits. */
    strcat(weak, "\"}");
    memset(simple + strlen(simple), '_', 344); /* 2064 bits. */
    strcat(simple, "\"}");
    expect_refused(weak, "2048");
    expect_refused(simple, "\"e\" is not");
    expect_refused("{\"kty\":\"RSA\",\"e\":\"AQAB\"}", "missing");
    expect_refused("{\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"x\":\"AAAA\"}", "32 bytes");
    expect_refused("{\"kty\":\"OKP\",\"crv\":\"X25519\",\"x\":\"AAAA\"}", "Ed25519");
    expect_refused("{\"kty\":\"EC\",\"crv\":\"secp256k1\",\"x\":\"AAAA\"}", "P-256");
    /* Not on the curve: its "y" is that of another point. */
    expect_refused(
        "{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU\","
        "\"y\":\"f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU\"}",
        "do not form a valid key");
}

/* --- Files --- */

static json_t *convert(const char *file)
{
    struct buffer json = BUFFER_EMPTY;
    struct error error = {0};
    json_t *set;

    if (jwt_keys_convert(slice_of_string(file), &json, &error) != STATUS_OK) {
        fail_msg("%s", error.text);
    }
    set = json_loadb((const char *)json.data, json.size, 0, NULL);
    buffer_close(&json);
    assert_non_null(set);
    return set;
}

static void expect_file_refused(const char *file, const char *why)
{
    struct buffer json = BUFFER_EMPTY;
    struct error error = {0};

    assert_int_equal(jwt_keys_convert(slice_of_string(file), &json, &error), STATUS_INVALID);
    assert_int_equal(json.size, 0);
    if (strstr(error.text, why) == NULL) {
        fail_msg("\"%s\" does not say \"%s\"", error.text, why);
    }
}

static char *take_text(BIO *bio)
{
    char *bytes;
    size_t size = (size_t)BIO_get_mem_data(bio, &bytes);
    char *text = strndup(bytes, size);

    BIO_free_all(bio);
    return text;
}

static void public_keys_in_pem_format_are_converted(void **state)
{
    static const char *const algorithms[] = {"RS256", "ES256", "EdDSA"};

    (void)state;
    for (unsigned i = 0; i < sizeof algorithms / sizeof *algorithms; i++) {
        struct jwt_issuer issuer;
        char file[2048] = "\xef\xbb\xbf\r\nThe key of our login:\r\n";
        json_t *expected;
        json_t *set;
        char *pem;

        jwt_issuer_open(&issuer, algorithms[i], "k1");
        pem = jwt_issuer_public_pem(&issuer);
        strcat(file, pem);
        set = convert(file);
        expected = json_loads(issuer.keys, 0, NULL);
        json_object_del(json_array_get(json_object_get(expected, "keys"), 0), "kid");
        assert_true(json_equal(set, expected));
        json_decref(expected);
        json_decref(set);
        free(pem);
        jwt_issuer_close(&issuer);
    }
}

static void the_older_form_of_an_rsa_key_is_converted(void **state)
{
    EVP_PKEY *key = EVP_RSA_gen(2048);
    BIO *bio = BIO_new(BIO_s_mem());
    uint8_t *der = NULL;
    int size = i2d_PublicKey(key, &der);
    json_t *set;
    char *pem;

    (void)state;
    assert_true(PEM_write_bio(bio, PEM_STRING_RSA_PUBLIC, "", der, size) > 0);
    pem = take_text(bio);
    set = convert(pem);
    assert_int_equal(json_array_size(json_object_get(set, "keys")), 1);
    json_decref(set);
    free(pem);
    OPENSSL_free(der);
    EVP_PKEY_free(key);
}

static void set_name(X509 *certificate, int (*set)(X509 *, const X509_NAME *), const char *text)
{
    X509_NAME *name = X509_NAME_new();

    assert_int_equal(
        X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC, (const uint8_t *)text, -1, -1, 0), 1);
    assert_int_equal(set(certificate, name), 1);
    X509_NAME_free(name);
}

static X509 *make_certificate(EVP_PKEY *key, const char *name, EVP_PKEY *by, const char *by_name)
{
    X509 *made = X509_new();

    assert_int_equal(X509_set_version(made, X509_VERSION_3), 1);
    assert_non_null(X509_gmtime_adj(X509_getm_notBefore(made), 0));
    assert_non_null(X509_gmtime_adj(X509_getm_notAfter(made), 3600));
    set_name(made, X509_set_subject_name, name);
    set_name(made, X509_set_issuer_name, by_name);
    assert_int_equal(X509_set_pubkey(made, key), 1);
    assert_true(X509_sign(made, by, EVP_sha256()) > 0);
    return made;
}

static void of_a_chain_only_the_first_certificate_signs_tokens(void **state)
{
    static const struct {
        const char *name;
        unsigned by;
    } parts[] = {{"login", 1}, {"authority", 1}, {"login", 2}, {"login", 3}};
    EVP_PKEY *keys[4];
    BIO *bio = BIO_new(BIO_s_mem());
    json_t *set;
    char *pem;

    (void)state;
    for (unsigned i = 0; i < 4; i++) {
        keys[i] = EVP_EC_gen("P-256");
    }
    for (unsigned i = 0; i < 4; i++) {
        X509 *made =
            make_certificate(keys[i], parts[i].name, keys[parts[i].by], parts[parts[i].by].name);

        assert_int_equal(PEM_write_bio_X509(bio, made), 1);
        X509_free(made);
    }
    pem = take_text(bio);
    set = convert(pem);
    assert_int_equal(json_array_size(json_object_get(set, "keys")), 3);
    json_decref(set);
    free(pem);
    for (unsigned i = 0; i < 4; i++) {
        EVP_PKEY_free(keys[i]);
    }
}

static void a_set_stays_as_it_is(void **state)
{
    json_t *set = convert(" {\"keys\":[{" P256 ",\"kid\":\"a\"}],\"more\":[1.50]}\n");

    (void)state;
    assert_non_null(json_object_get(set, "more"));
    json_decref(set);
}

static void other_files_say_what_to_give(void **state)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    BIO *bio = BIO_new(BIO_s_mem());
    char *pem;

    (void)state;
    assert_int_equal(PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL), 1);
    pem = take_text(bio);
    expect_file_refused(pem, "-pubout");
    free(pem);
    EVP_PKEY_free(key);

    key = EVP_EC_gen("P-224");
    bio = BIO_new(BIO_s_mem());
    assert_int_equal(PEM_write_bio_PUBKEY(bio, key), 1);
    pem = take_text(bio);
    expect_file_refused(pem, "P-256");
    free(pem);
    EVP_PKEY_free(key);

    expect_file_refused("", "neither a JWK set nor");
    expect_file_refused("ssh-ed25519 AAAA", "neither a JWK set nor");
    expect_file_refused("{\"a\":1}", "neither a JWK set nor");
    expect_file_refused("{\"issuer\":\"a\",\"jwks_uri\":\"https://id.invalid/keys\"}", "jwks_uri");
    expect_file_refused("-----BEGIN PUBLIC KEY-----\nAAAA\n-----END PUBLIC KEY-----\n", "damaged");
    expect_file_refused("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n",
                        "damaged");
}

static void an_empty_answer_is_refused(void **state)
{
    struct buffer json = BUFFER_EMPTY;

    (void)state;
    assert_int_equal(jwt_keys_convert(slice_of(NULL, 0), &json, &(struct error){0}),
                     STATUS_INVALID);
}

static void an_rsa_key_with_the_modulus_0_is_refused(void **state)
{
    (void)state;
    expect_file_refused(
        "-----BEGIN RSA PUBLIC KEY-----\nMAYCAQACAQM=\n-----END RSA PUBLIC KEY-----\n", "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_set_and_a_single_key_are_read),
        cmocka_unit_test(a_key_is_found_by_its_id),
        cmocka_unit_test(a_named_key_is_found_after_any_number_of_unnamed_ones),
        cmocka_unit_test(keys_for_other_purposes_are_skipped),
        cmocka_unit_test(keys_are_read_as_issuers_serve_them),
        cmocka_unit_test(secret_keys_are_refused_with_all_that_is_beside_them),
        cmocka_unit_test(what_is_no_set_says_why),
        cmocka_unit_test(keys_that_are_weak_or_damaged_are_refused),
        cmocka_unit_test(public_keys_in_pem_format_are_converted),
        cmocka_unit_test(the_older_form_of_an_rsa_key_is_converted),
        cmocka_unit_test(of_a_chain_only_the_first_certificate_signs_tokens),
        cmocka_unit_test(a_set_stays_as_it_is),
        cmocka_unit_test(other_files_say_what_to_give),
        cmocka_unit_test(an_empty_answer_is_refused),
        cmocka_unit_test(an_rsa_key_with_the_modulus_0_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
