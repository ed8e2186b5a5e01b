/* The keys of an issuer, as an operator names them: a file, standard input, or the URL at which the
 * issuer publishes them. One thread; blocks. */
#ifndef HOLDFAST_TOOLS_ISSUER_KEYS_H
#define HOLDFAST_TOOLS_ISSUER_KEYS_H

#include "tools/cli/cli_run.h"

struct issuer_keys {
    json_t *set;    /* The JWK set. */
    json_t *issuer; /* What the issuer calls itself, if its configuration led here; else NULL. */
    json_t *url;    /* Of the set, if the nodes can fetch it too; else NULL. */
};

/* @from is -, a file or a URL: of a JWK set, a JWK, public keys or certificates in PEM format, or
 * an OpenID configuration, which leads to the keys. The caller closes @keys, which is set on
 * success only. */
enum cli_exit issuer_keys_read(struct cli *cli, const char *from, struct issuer_keys *keys);
void issuer_keys_close(struct issuer_keys *keys);

#endif
