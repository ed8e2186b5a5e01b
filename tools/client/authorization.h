/* The token by which nodes know the user of holdfast, from a file or the environment. It goes only
 * to this machine, or through an encrypted connection. */
#ifndef HOLDFAST_TOOLS_AUTHORIZATION_H
#define HOLDFAST_TOOLS_AUTHORIZATION_H

#include "tools/client/endpoint.h"

#define TOKEN_PREFIX        "holdfast_"
#define TOKEN_DIGITS        64u
#define AUTHORIZATION_BYTES (sizeof "Bearer " TOKEN_PREFIX + TOKEN_DIGITS)

/* Write the field's value that stands for the token in the file @path, or if that is NULL, in
 * HOLDFAST_TOKEN; "" if there is none. STATUS_INVALID: it is no token; and as saved_text_read(). */
MUST_USE enum status authorization_read(const char *path, char value[AUTHORIZATION_BYTES],
                                        struct error *error);

/* The field's value for requests to @node; NULL: there is none, or others could read it. */
const char *authorization_for(const struct endpoints *endpoints, const struct address *node);

/* STATUS_INVALID if others could read a token on its way to one of @endpoints. */
MUST_USE enum status authorization_check_private(const struct endpoints *endpoints,
                                                 struct error *error);

#endif
