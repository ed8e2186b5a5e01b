/* Checks that an OpenID configuration belongs to the intended issuer. Otherwise one issuer's
 * keys could authenticate another issuer's users (OpenID Connect Discovery 1.0, section 4.3). */
#ifndef HOLDFAST_TOOLS_ISSUER_NAME_H
#define HOLDFAST_TOOLS_ISSUER_NAME_H

#include "tools/cli/cli_run.h"

/* Returns CLI_USAGE if @name is a multi-tenant template, which never matches a token's "iss". */
enum cli_exit issuer_name_check(struct cli *cli, const char *name);

/* Check @named, the issuer in the configuration that was read from @from (a URL or a file). It must
 * match @meant, the issuer that the user expects. If @meant is NULL and @from is a URL, @named must
 * be the issuer that publishes at that URL. Returns CLI_FAILURE otherwise. */
enum cli_exit issuer_name_compare(struct cli *cli, const char *named, const char *from,
                                  const char *meant);

#endif
