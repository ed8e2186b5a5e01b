#include "base/net/authority.h"

#include <stdatomic.h>
#include <stdlib.h>

#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
#include <openssl/x509v3.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/net/certificate.h"
#include "base/net/pem.h"
#include "base/text/hex.h"

#define YEAR_S 31536000

struct authority_key {
    EVP_PKEY *key;
    X509 *certificate;
    uint8_t secret[TLS_SECRET_BYTES]; /* The private key's scalar. */
    char id[AUTHORITY_ID_BYTES + 1];
};

struct authority {
    atomic_uint n_holders;
    unsigned n;
    struct authority_key keys[AUTHORITY_KEYS];
    EVP_PKEY *server_key; /* Key of the server certificates that this authority signs. */
};

/* --- Certificates --- */

static void add_extension(X509 *certificate, X509 *issuer, int kind, const char *value)
{
    X509_EXTENSION *extension;
    X509V3_CTX context;

    X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    extension = X509V3_EXT_conf_nid(NULL, &context, kind, value);
    CHECK(extension != NULL);
    CHECK(X509_add_ext(certificate, extension, -1) == 1);
    X509_EXTENSION_free(extension);
}

/* Create an unsigned certificate without a validity period. */
static X509 *begin_certificate(EVP_PKEY *key, const char *name)
{
    X509 *certificate = X509_new();
    X509_NAME *subject = X509_NAME_new();
    uint64_t serial;

    CHECK(certificate != NULL);
    CHECK(RAND_bytes((uint8_t *)&serial, sizeof serial) == 1);
    CHECK(X509_set_version(certificate, X509_VERSION_3) == 1);
    CHECK(ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate), serial >> 1) == 1);
    CHECK(X509_set_pubkey(certificate, key) == 1);
    CHECK(subject != NULL);
    CHECK(X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8, (const unsigned char *)name, -1,
                                     -1, 0) == 1);
    CHECK(X509_set_subject_name(certificate, subject) == 1);
    X509_NAME_free(subject);
    return certificate;
}

/* Create the self-signed CA certificate. It never expires, because members trust the key itself. */
static X509 *certify_itself(EVP_PKEY *key, const char *id)
{
    char name[64];
    X509 *certificate;

    (void)snprintf(name, sizeof name, "Holdfast cluster %s", id);
    certificate = begin_certificate(key, name);
    CHECK(ASN1_TIME_set_string_X509(X509_getm_notBefore(certificate), "20000101000000Z") == 1);
    CHECK(ASN1_TIME_set_string_X509(X509_getm_notAfter(certificate), "99991231235959Z") == 1);
    CHECK(X509_set_issuer_name(certificate, X509_get_subject_name(certificate)) == 1);
    add_extension(certificate, certificate, NID_basic_constraints, "critical,CA:TRUE,pathlen:0");
    add_extension(certificate, certificate, NID_key_usage, "critical,keyCertSign,cRLSign");
    add_extension(certificate, certificate, NID_subject_key_identifier, "hash");
    CHECK(X509_sign(certificate, key, EVP_sha256()) > 0);
    return certificate;
}

/* Build a subject alternative name directly. @text may come from a client, so it must not pass
 * through OpenSSL's configuration syntax for extensions. */
static GENERAL_NAME *name_of(const char *text)
{
    GENERAL_NAME *name = GENERAL_NAME_new();
    ASN1_OCTET_STRING *address = a2i_IPADDRESS(text);
    ASN1_IA5STRING *host;

    CHECK(name != NULL);
    if (address != NULL) {
        GENERAL_NAME_set0_value(name, GEN_IPADD, address);
        return name;
    }
    host = ASN1_IA5STRING_new();
    CHECK(host != NULL && ASN1_STRING_set(host, text, -1) == 1);
    GENERAL_NAME_set0_value(name, GEN_DNS, host);
    return name;
}

static void add_names(X509 *certificate, const char *const *names, unsigned n)
{
    GENERAL_NAMES *list = GENERAL_NAMES_new();

    CHECK(list != NULL);
    for (unsigned i = 0; i < n; i++) {
        CHECK(sk_GENERAL_NAME_push(list, name_of(names[i])) > 0);
    }
    CHECK(X509_add1_ext_i2d(certificate, NID_subject_alt_name, list, 0, X509V3_ADD_DEFAULT) == 1);
    GENERAL_NAMES_free(list);
    ERR_clear_error(); /* Parsing a host name as an IP address may have queued errors. */
}

/* True if @certificate has a subject key identifier, which one created with other tools may
 * lack. An identifier of up to two bytes does not count, because OpenSSL treats it as missing. */
static bool has_key_id(X509 *certificate)
{
    const ASN1_OCTET_STRING *id = X509_get0_subject_key_id(certificate);

    return id != NULL && ASN1_STRING_length(id) > 2;
}

struct certificate *authority_certify(const struct authority *authority, const char *const *names,
                                      unsigned n, int64_t now_s)
{
    const struct authority_key *signer = &authority->keys[0];
    X509 *certificate = begin_certificate(authority->server_key, "Holdfast");

    CHECK(ASN1_TIME_set(X509_getm_notBefore(certificate), now_s - YEAR_S) != NULL);
    CHECK(ASN1_TIME_set(X509_getm_notAfter(certificate), now_s + YEAR_S) != NULL);
    CHECK(X509_set_issuer_name(certificate, X509_get_subject_name(signer->certificate)) == 1);
    add_extension(certificate, signer->certificate, NID_basic_constraints, "critical,CA:FALSE");
    add_extension(certificate, signer->certificate, NID_key_usage, "critical,digitalSignature");
    add_extension(certificate, signer->certificate, NID_ext_key_usage, "serverAuth");
    add_extension(certificate, signer->certificate, NID_subject_key_identifier, "hash");
    if (has_key_id(signer->certificate)) {
        add_extension(certificate, signer->certificate, NID_authority_key_identifier, "keyid");
    }
    add_names(certificate, names, n);
    CHECK(X509_sign(certificate, signer->key, EVP_sha256()) > 0);
    CHECK(EVP_PKEY_up_ref(authority->server_key) == 1);
    return certificate_of(certificate, authority->server_key);
}

/* --- Keys --- */

static void name_key(struct authority_key *key)
{
    BIGNUM *number = NULL;
    uint8_t hash[SHA256_DIGEST_LENGTH];
    uint8_t *public = NULL;
    int size = i2d_PUBKEY(key->key, &public);

    CHECK(size > 0);
    (void)SHA256(public, (size_t)size, hash); /* The result is only a pointer to @hash. */
    OPENSSL_free(public);
    hex_text(hash, AUTHORITY_ID_BYTES / 2, key->id);
    CHECK(EVP_PKEY_get_bn_param(key->key, OSSL_PKEY_PARAM_PRIV_KEY, &number) == 1);
    CHECK(BN_bn2binpad(number, key->secret, TLS_SECRET_BYTES) == (int)TLS_SECRET_BYTES);
    BN_clear_free(number);
}

/* Takes ownership of @key and @certificate. A NULL @certificate is replaced by a self-signed
 * one. */
static void add_key(struct authority *authority, EVP_PKEY *key, X509 *certificate)
{
    struct authority_key *added = &authority->keys[authority->n++];

    added->key = key;
    name_key(added);
    added->certificate = certificate != NULL ? certificate : certify_itself(key, added->id);
}

static struct authority *new_empty(void)
{
    struct authority *authority = memory_new_zeroed(1, sizeof *authority);

    atomic_init(&authority->n_holders, 1);
    authority->server_key = EVP_EC_gen("P-256");
    CHECK(authority->server_key != NULL);
    return authority;
}

static void add_new_key(struct authority *authority)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");

    CHECK(key != NULL);
    add_key(authority, key, NULL);
}

struct authority *authority_new(void)
{
    struct authority *authority = new_empty();

    add_new_key(authority);
    return authority;
}

static void add_old_keys(struct authority *to, const struct authority *from, unsigned first)
{
    for (unsigned i = first; i < from->n; i++) {
        CHECK(EVP_PKEY_up_ref(from->keys[i].key) == 1);
        CHECK(X509_up_ref(from->keys[i].certificate) == 1);
        add_key(to, from->keys[i].key, from->keys[i].certificate);
    }
}

enum status authority_extend(const struct authority *authority, struct authority **next,
                             struct error *error)
{
    if (authority->n == AUTHORITY_KEYS) {
        return error_set(
            error, STATUS_INVALID,
            "the authority already has %u keys; remove the first one before adding another",
            authority->n);
    }
    *next = new_empty();
    add_old_keys(*next, authority, 0);
    add_new_key(*next);
    return STATUS_OK;
}

enum status authority_reduce(const struct authority *authority, struct authority **next,
                             struct error *error)
{
    if (authority->n == 1) {
        return error_set(error, STATUS_INVALID,
                         "the authority has only one key; add its replacement first");
    }
    *next = new_empty();
    add_old_keys(*next, authority, 1);
    return STATUS_OK;
}

struct authority *authority_hold(struct authority *authority)
{
    atomic_fetch_add(&authority->n_holders, 1);
    return authority;
}

void authority_release(struct authority *authority)
{
    if (authority == NULL || atomic_fetch_sub(&authority->n_holders, 1) > 1) {
        return;
    }
    for (unsigned i = 0; i < authority->n; i++) {
        EVP_PKEY_free(authority->keys[i].key);
        X509_free(authority->keys[i].certificate);
    }
    EVP_PKEY_free(authority->server_key);
    OPENSSL_cleanse(authority->keys, sizeof authority->keys);
    free(authority);
}

/* --- Reading and writing authority.pem --- */

/* True if the private scalar is in range and matches the public point. Parsing checks neither. */
static bool is_intact(EVP_PKEY *key)
{
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_pkey(NULL, key, NULL);
    bool is_valid = context != NULL && EVP_PKEY_check(context) == 1;

    EVP_PKEY_CTX_free(context);
    return is_valid;
}

/* Read the next key and its certificate, which may be in either order in the file. Returns false
 * if no key is left, or if the pair is invalid; only the latter sets @error. */
static bool read_one(BIO *keys, BIO *certificates, struct authority *authority, struct error *error)
{
    EVP_PKEY *key = PEM_read_bio_PrivateKey(keys, NULL, NULL, "");
    X509 *certificate = key == NULL ? NULL : PEM_read_bio_X509(certificates, NULL, NULL, "");

    if (key == NULL) {
        return false;
    }
    if (certificate == NULL || X509_check_private_key(certificate, key) != 1 ||
        !EVP_PKEY_is_a(key, "EC") || EVP_PKEY_get_bits(key) != 256 || !is_intact(key)) {
        /* The caller reads the status from @error. */
        (void)error_set(
            error, STATUS_INVALID,
            "one of its keys has no certificate, is damaged, or has an unsupported type");
        EVP_PKEY_free(key);
        X509_free(certificate);
        return false;
    }
    add_key(authority, key, certificate);
    return true;
}

/* Count the PEM blocks, so that a partly copied file is not mistaken for one with fewer keys. */
static unsigned count_parts(struct slice pem)
{
    static const char begin[] = "-----BEGIN ";
    const uint8_t *at;
    unsigned n = 0;

    while ((at = memmem(pem.data, pem.size, begin, sizeof begin - 1)) != NULL) {
        pem = slice_from(pem, (size_t)(at - pem.data) + sizeof begin - 1);
        n++;
    }
    return n;
}

static enum status refuse(const char *why, struct error *error)
{
    return error_set(error, STATUS_INVALID,
                     "not a complete authority.pem (%s); create one with \"holdfast tls new\", or "
                     "copy it from another member",
                     why);
}

static enum status parse_clean(struct slice pem, struct authority **authority, struct error *error)
{
    struct authority *read = new_empty();
    BIO *keys = BIO_new_mem_buf(pem.data, (int)pem.size);
    BIO *certificates = BIO_new_mem_buf(pem.data, (int)pem.size);
    struct error why = {.status = STATUS_OK};

    CHECK(keys != NULL && certificates != NULL);
    while (read->n < AUTHORITY_KEYS && read_one(keys, certificates, read, &why)) {
    }
    BIO_free_all(keys);
    BIO_free_all(certificates);
    ERR_clear_error();
    if (why.status == STATUS_OK && read->n > 0 && count_parts(pem) == 2 * read->n) {
        *authority = read;
        return STATUS_OK;
    }
    authority_release(read);
    if (why.status == STATUS_OK && count_parts(pem) > 2 * AUTHORITY_KEYS) {
        return error_set(error, STATUS_INVALID,
                         "authority.pem may have at most %u keys, each with its certificate",
                         AUTHORITY_KEYS);
    }
    return refuse(why.status == STATUS_OK ? "it contains no key, or a truncated one" : why.text,
                  error);
}

enum status authority_parse(struct slice pem, struct authority **authority, struct error *error)
{
    struct buffer clean;
    struct error why;
    enum status status;

    if (pem_clean(pem, &clean, &why) != STATUS_OK) {
        return refuse(why.text, error);
    }
    status = parse_clean(buffer_slice(&clean), authority, error);
    pem_close(&clean);
    return status;
}

static void take_text(BIO *bio, struct buffer *pem)
{
    char *text;
    long size = BIO_get_mem_data(bio, &text);

    buffer_append(pem, text, (size_t)size);
    BIO_free_all(bio);
}

void authority_write(const struct authority *authority, struct buffer *pem)
{
    BIO *bio = BIO_new(BIO_s_secmem());

    CHECK(bio != NULL);
    for (unsigned i = 0; i < authority->n; i++) {
        const struct authority_key *key = &authority->keys[i];

        CHECK(PEM_write_bio_PrivateKey(bio, key->key, NULL, NULL, 0, NULL, NULL) == 1);
        CHECK(PEM_write_bio_X509(bio, key->certificate) == 1);
    }
    take_text(bio, pem);
}

void authority_write_public(const struct authority *authority, struct buffer *pem)
{
    BIO *bio = BIO_new(BIO_s_mem());

    CHECK(bio != NULL);
    for (unsigned i = 0; i < authority->n; i++) {
        CHECK(PEM_write_bio_X509(bio, authority->keys[i].certificate) == 1);
    }
    take_text(bio, pem);
}

/* --- Secrets --- */

unsigned authority_count(const struct authority *authority)
{
    return authority->n;
}

const char *authority_id(const struct authority *authority, unsigned key)
{
    CHECK(key < authority->n);
    return authority->keys[key].id;
}

void authority_derive(const struct authority *authority, unsigned key, const char *purpose,
                      uint8_t secret[TLS_SECRET_BYTES])
{
    unsigned size = TLS_SECRET_BYTES;

    CHECK(key < authority->n);
    CHECK(HMAC(EVP_sha256(), authority->keys[key].secret, TLS_SECRET_BYTES,
               (const unsigned char *)purpose, strlen(purpose), secret, &size) != NULL);
}

bool authority_find(const struct authority *authority, struct slice id, const char *purpose,
                    uint8_t secret[TLS_SECRET_BYTES])
{
    for (unsigned i = 0; i < authority->n; i++) {
        if (slice_equals_string(id, authority->keys[i].id)) {
            authority_derive(authority, i, purpose, secret);
            return true;
        }
    }
    return false;
}
