/* Does an OpenID configuration belong to the issuer that the operator means? Otherwise the keys of
 * one issuer would vouch for the users of another (OpenID Connect Discovery 1.0, 4.3). */
#ifndef HOLDFAST_TOOLS_ISSUER_NAME_H
#define HOLDFAST_TOOLS_ISSUER_NAME_H

#include "tools/cli/cli_run.h"

/* CLI_USAGE: @name is a template for many issuers, which no token has as its "iss". */
enum cli_exit issuer_name_check(struct cli *cli, const char *name);

/* The configuration that was read @from a URL or a file names the issuer @named. That must be the
 * one that is @meant, or if that is NULL, the one that the URL belongs to. Else CLI_FAILURE. */
enum cli_exit issuer_name_compare(struct cli *cli, const char *named, const char *from,
                                  const char *meant);

#endif
