#include "base/net/ca_store.h"

#include <stdlib.h>
#include <unistd.h>

#include <openssl/x509.h>

static const char *const paths[] = {
    "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Arch */
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora, RHEL, Amazon Linux */
    "/etc/pki/tls/certs/ca-bundle.crt",                  /* Their traditional path */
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

const char *ca_store_for_openssl(void)
{
    const char *path = getenv(X509_get_default_cert_file_env());

    return path != NULL && path[0] != '\0' ? path : ca_store_find(X509_get_default_cert_file());
}
