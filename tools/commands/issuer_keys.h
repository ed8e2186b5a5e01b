/* Loads an issuer's public keys from a file, standard input or a URL. Blocking; not thread-safe. */
#ifndef HOLDFAST_TOOLS_ISSUER_KEYS_H
#define HOLDFAST_TOOLS_ISSUER_KEYS_H

#include "tools/cli/cli_run.h"

struct issuer_keys {
    json_t *set;    /* The JWK set. */
    json_t *issuer; /* "issuer" of the OpenID configuration; NULL if none was used. */
    json_t *url;    /* URL of the JWK set, if the nodes can fetch it too; else NULL. */
};

/* Load keys from @from: "-", a file or a URL. The content may be a JWK set, a JWK, PEM public
 * keys or certificates, or an OpenID configuration, whose jwks_uri is then fetched. @keys is set
 * only on success; the caller closes it. */
enum cli_exit issuer_keys_read(struct cli *cli, const char *from, struct issuer_keys *keys);
void issuer_keys_close(struct issuer_keys *keys);

#endif
