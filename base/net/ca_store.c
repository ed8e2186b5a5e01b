#include "base/net/ca_store.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <openssl/x509.h>

#include "base/net/pem.h"

static const char *const paths[] = {
    "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Arch */
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora, RHEL, Amazon Linux */
    "/etc/pki/tls/certs/ca-bundle.crt",                  /* Older Fedora and RHEL */
    "/etc/ssl/ca-bundle.pem",                            /* SUSE */
    "/etc/ssl/cert.pem",
};

const char *ca_store_find(const char *built_in)
{
    if (access(built_in, F_OK) == 0) {
        return built_in;
    }
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        if (access(paths[i], F_OK) == 0) {
            return paths[i];
        }
    }
    return built_in;
}

static const char *read_variable(const char *name)
{
    const char *value = getenv(name);

    return value != NULL && value[0] != '\0' ? value : NULL;
}

const char *ca_store_for_openssl(void)
{
    const char *path = read_variable(X509_get_default_cert_file_env());

    return path != NULL ? path : ca_store_find(X509_get_default_cert_file());
}

static enum status append_file(const char *path, struct buffer *cas, struct error *error)
{
    struct buffer clean;
    const enum status status = pem_read_trusted(path, &clean, error);

    if (status == STATUS_OK) {
        buffer_append_slice(cas, buffer_slice(&clean));
        pem_close(&clean);
    }
    return status;
}

enum status ca_store_read_added(const char *store, struct buffer *cas, struct error *error)
{
    const char *path = read_variable(X509_get_default_cert_file_env());
    enum status status;

    if (path == NULL) {
        return STATUS_OK;
    }
    status = append_file(path, cas, error);
    if (status == STATUS_OK && store != NULL && strcmp(store, path) != 0) {
        (void)append_file(store, cas, NULL); /* Ignore errors: the host may have no CA file. */
    }
    return status;
}

const char *ca_store_directory(void)
{
    return read_variable(X509_get_default_cert_dir_env());
}
