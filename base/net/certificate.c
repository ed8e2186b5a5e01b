#include "base/net/certificate.h"

#include <stdatomic.h>
#include <stdlib.h>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/net/pem.h"

struct certificate {
    atomic_uint n_holders;
    X509 *leaf;
    EVP_PKEY *key;
    STACK_OF(X509) * chain; /* The certificates after the leaf; may be NULL. */
};

struct certificate *certificate_of(X509 *certificate, EVP_PKEY *key)
{
    struct certificate *made = memory_new_zeroed(1, sizeof *made);

    atomic_init(&made->n_holders, 1);
    made->leaf = certificate;
    made->key = key;
    return made;
}

struct certificate *certificate_hold(struct certificate *certificate)
{
    atomic_fetch_add(&certificate->n_holders, 1);
    return certificate;
}

void certificate_release(struct certificate *certificate)
{
    if (certificate != NULL && atomic_fetch_sub(&certificate->n_holders, 1) == 1) {
        X509_free(certificate->leaf);
        EVP_PKEY_free(certificate->key);
        sk_X509_pop_free(certificate->chain, X509_free);
        free(certificate);
    }
}

/* Reject password-protected keys, because a daemon cannot prompt for the password. */
static int on_password(char *text, int size, int is_written, void *data)
{
    (void)text;
    (void)size;
    (void)is_written;
    (void)data;
    return -1;
}

static enum status read_key(struct slice text, struct certificate *certificate, struct error *error)
{
    struct buffer pem;
    BIO *bio;

    if (pem_clean(text, &pem, error) != STATUS_OK) {
        /* Ignore error_prefix()'s result, which is STATUS_IO if @error is NULL. */
        (void)error_prefix(error, "the key file");
        return STATUS_INVALID;
    }
    bio = BIO_new_mem_buf(pem.data, (int)pem.size);
    CHECK(bio != NULL);
    certificate->key = PEM_read_bio_PrivateKey(bio, NULL, on_password, NULL);
    BIO_free_all(bio);
    ERR_clear_error();
    pem_close(&pem);
    return STATUS_OK;
}

static enum status read_chain(struct slice text, struct certificate *certificate,
                              struct error *error)
{
    struct buffer pem;
    enum status status = pem_clean(text, &pem, error);

    if (status == STATUS_OK) {
        status = pem_certificates(buffer_slice(&pem), &certificate->chain, error);
        pem_close(&pem);
    }
    if (status != STATUS_OK) {
        /* Ignore error_prefix()'s result, which is STATUS_IO if @error is NULL. */
        (void)error_prefix(error, "the certificate file");
        return status;
    }
    certificate->leaf = sk_X509_shift(certificate->chain);
    return STATUS_OK;
}

static enum status check_pair(const struct certificate *read, struct error *error)
{
    enum status status = STATUS_OK;

    if (read->leaf == NULL) {
        status = error_set(error, STATUS_INVALID,
                           "the certificate file contains no certificate in PEM format");
    } else if (read->key == NULL) {
        status = error_set(
            error, STATUS_INVALID,
            "the key file contains no private key in PEM format, or the key has a password");
    } else if (X509_check_private_key(read->leaf, read->key) != 1) {
        status = error_set(error, STATUS_INVALID,
                           "the private key does not match the first certificate in the file");
    } else if (ASN1_TIME_check(X509_get0_notAfter(read->leaf)) != 1) {
        status = error_set(error, STATUS_INVALID,
                           "the first certificate in the file has an invalid expiry date");
    }
    ERR_clear_error();
    return status;
}

enum status certificate_parse(struct slice chain, struct slice key,
                              struct certificate **certificate, struct error *error)
{
    struct certificate *read = certificate_of(NULL, NULL);
    enum status status = read_chain(chain, read, error);

    if (status == STATUS_OK) {
        status = read_key(key, read, error);
    }
    if (status == STATUS_OK) {
        status = check_pair(read, error);
    }
    if (status != STATUS_OK) {
        certificate_release(read);
        return status;
    }
    *certificate = read;
    return STATUS_OK;
}

bool certificate_is_for(const struct certificate *certificate, const char *name)
{
    return X509_check_ip_asc(certificate->leaf, name, 0) == 1 ||
           X509_check_host(certificate->leaf, name, 0, 0, NULL) == 1;
}

int64_t certificate_end_s(const struct certificate *certificate)
{
    ASN1_TIME *start = ASN1_TIME_set(NULL, 0);
    int days = 0;
    int seconds = 0;

    CHECK(start != NULL);
    CHECK(ASN1_TIME_diff(&days, &seconds, start, X509_get0_notAfter(certificate->leaf)) == 1);
    ASN1_TIME_free(start);
    return (int64_t)days * 86400 + seconds;
}

bool certificate_use(const struct certificate *certificate, SSL *ssl)
{
    return SSL_use_cert_and_key(ssl, certificate->leaf, certificate->key, certificate->chain, 1) ==
           1;
}
