#include "tests/lib/base/test_certificate.h"

#include <stdio.h>

#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "base/core/check.h"

static X509 *make(EVP_PKEY *key, const char *name, int64_t end_s)
{
    X509 *certificate = X509_new();
    X509_EXTENSION *names;
    char text[300];

    (void)snprintf(text, sizeof text, "%s:%s", name[0] >= '0' && name[0] <= '9' ? "IP" : "DNS",
                   name);
    names = X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, text);
    CHECK(names != NULL && X509_add_ext(certificate, names, -1) == 1);
    X509_EXTENSION_free(names);
    CHECK(X509_set_version(certificate, X509_VERSION_3) == 1);
    CHECK(ASN1_TIME_set(X509_getm_notBefore(certificate), 0) != NULL);
    CHECK(ASN1_TIME_set(X509_getm_notAfter(certificate), end_s) != NULL);
    CHECK(X509_set_pubkey(certificate, key) == 1);
    CHECK(X509_sign(certificate, key, EVP_sha256()) > 0);
    return certificate;
}

static FILE *begin(const char *path, char beside[300])
{
    FILE *file;

    (void)snprintf(beside, 300, "%s.new", path);
    file = fopen(beside, "we");
    CHECK(file != NULL);
    return file;
}

void test_certificate_write(const char *certificate_path, const char *key_path, const char *name,
                            int64_t end_s)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *certificate = make(key, name, end_s);
    char beside[300];
    FILE *file;

    if (certificate_path != NULL) {
        file = begin(certificate_path, beside);
        CHECK(PEM_write_X509(file, certificate) == 1);
        CHECK(fclose(file) == 0 && rename(beside, certificate_path) == 0);
    }
    if (key_path != NULL) {
        file = begin(key_path, beside);
        CHECK(PEM_write_PrivateKey(file, key, NULL, NULL, 0, NULL, NULL) == 1);
        CHECK(fclose(file) == 0 && rename(beside, key_path) == 0);
    }
    X509_free(certificate);
    EVP_PKEY_free(key);
}
