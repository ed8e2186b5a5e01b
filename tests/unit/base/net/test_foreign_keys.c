/* Keys and certificates that OpenSSL reads, although other tools made them differently or they are
 * damaged: each either works or is refused when it is read. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <openssl/core_names.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include "base/net/authority.h"
#include "base/net/certificate.h"

#define VALID_END    "400101000000Z"
#define SECRET_BYTES 32u

/* Without any extension. @end is not checked. */
static X509 *certify(EVP_PKEY *key, const char *end)
{
    X509 *certificate = X509_new();

    assert_non_null(certificate);
    assert_non_null(ASN1_TIME_set(X509_getm_notBefore(certificate), 0));
    assert_non_null(ASN1_TIME_set(X509_getm_notAfter(certificate), 0));
    assert_int_equal(ASN1_STRING_set(X509_getm_notAfter(certificate), end, -1), 1);
    assert_int_equal(X509_set_pubkey(certificate, key), 1);
    assert_true(X509_sign(certificate, key, EVP_sha256()) > 0);
    return certificate;
}

/* Changes one bit of the private number in the encoded key. */
static void damage(const EVP_PKEY *key, uint8_t *der, size_t size)
{
    uint8_t secret[SECRET_BYTES];
    BIGNUM *number = NULL;
    uint8_t *place;

    assert_int_equal(EVP_PKEY_get_bn_param(key, OSSL_PKEY_PARAM_PRIV_KEY, &number), 1);
    assert_int_equal(BN_bn2binpad(number, secret, sizeof secret), sizeof secret);
    BN_free(number);
    place = memmem(der, size, secret, sizeof secret);
    assert_non_null(place);
    place[sizeof secret - 1] ^= 1;
}

enum key_condition { KEY_INTACT, KEY_DAMAGED };

/* A new key and its certificate, in PEM format. */
static struct buffer make_pem(enum key_condition condition, const char *end)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *certificate = certify(key, end);
    struct buffer pem = BUFFER_EMPTY;
    BIO *bio = BIO_new(BIO_s_mem());
    uint8_t *der = NULL;
    int der_size = i2d_PrivateKey(key, &der);
    char *text;
    long size;

    assert_true(der_size > 0);
    if (condition == KEY_DAMAGED) {
        damage(key, der, (size_t)der_size);
    }
    assert_true(PEM_write_bio(bio, PEM_STRING_ECPRIVATEKEY, "", der, der_size) > 0);
    assert_int_equal(PEM_write_bio_X509(bio, certificate), 1);
    size = BIO_get_mem_data(bio, &text);
    buffer_append(&pem, text, (size_t)size);
    OPENSSL_free(der);
    BIO_free_all(bio);
    X509_free(certificate);
    EVP_PKEY_free(key);
    return pem;
}

static void an_authority_without_a_key_identifier_signs_certificates(void **state)
{
    static const char *const names[] = {"node.invalid"};
    struct buffer pem = make_pem(KEY_INTACT, VALID_END);
    struct certificate *certificate;
    struct authority *authority;

    (void)state;
    assert_int_equal(authority_parse(buffer_slice(&pem), &authority, NULL), STATUS_OK);

    certificate = authority_certify(authority, names, 1, 1700000000);

    assert_true(certificate_is_for(certificate, names[0]));
    certificate_release(certificate);
    authority_release(authority);
    buffer_close(&pem);
}

static void an_authority_with_a_damaged_key_is_refused(void **state)
{
    struct buffer pem = make_pem(KEY_DAMAGED, VALID_END);
    struct authority *authority;

    (void)state;
    assert_int_equal(authority_parse(buffer_slice(&pem), &authority, NULL), STATUS_INVALID);
    buffer_close(&pem);
}

static void a_certificate_with_an_invalid_expiry_date_is_refused(void **state)
{
    struct buffer pem = make_pem(KEY_INTACT, "401301000000Z"); /* In the 13th month. */
    struct certificate *certificate;

    (void)state;
    assert_int_equal(certificate_parse(buffer_slice(&pem), buffer_slice(&pem), &certificate, NULL),
                     STATUS_INVALID);
    buffer_close(&pem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_authority_without_a_key_identifier_signs_certificates),
        cmocka_unit_test(an_authority_with_a_damaged_key_is_refused),
        cmocka_unit_test(a_certificate_with_an_invalid_expiry_date_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
