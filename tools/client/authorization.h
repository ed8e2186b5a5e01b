/* The API token of the holdfast command, read from a file or the environment. The token is sent
 * only to this machine or over an encrypted connection. */
#ifndef HOLDFAST_TOOLS_AUTHORIZATION_H
#define HOLDFAST_TOOLS_AUTHORIZATION_H

#include "tools/client/endpoint.h"

#define TOKEN_PREFIX        "holdfast_"
#define TOKEN_DIGITS        64u
#define AUTHORIZATION_BYTES (sizeof "Bearer " TOKEN_PREFIX + TOKEN_DIGITS)

/* Build the Authorization header value from the token in the file @path, or in HOLDFAST_TOKEN if
 * @path is NULL. @value is "" if that variable is unset or empty. Returns STATUS_INVALID for a
 * malformed token, or an error of saved_text_read(). */
MUST_USE enum status authorization_read(const char *path, char value[AUTHORIZATION_BYTES],
                                        struct error *error);

/* The Authorization value for @node. NULL if there is no token or it could be intercepted. */
const char *authorization_for(const struct endpoints *endpoints, const struct address *node);

/* Returns STATUS_INVALID if a token sent to any of @endpoints could be intercepted. */
MUST_USE enum status authorization_check_private(const struct endpoints *endpoints,
                                                 struct error *error);

#endif
