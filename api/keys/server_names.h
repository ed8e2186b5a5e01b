/* Host names and addresses that may go into a certificate of this node. Pure. */
#ifndef HOLDFAST_API_SERVER_NAMES_H
#define HOLDFAST_API_SERVER_NAMES_H

#include "base/core/error.h"
#include "base/net/address.h"

#define SERVER_NAMES_MAX 64u

/* Those of --tls-names. */
struct server_names {
    unsigned n;
    char list[SERVER_NAMES_MAX][ADDRESS_HOST_BYTES + 1];
};

/* Read the list @text; NULL is an empty one. STATUS_INVALID: a word is neither a host name nor an
 * address, or there are too many. */
MUST_USE enum status server_names_parse(const char *text, struct server_names *names,
                                        struct error *error);

/* Copy @name in lower case; "" if it is neither a host name nor an address. */
void server_names_copy(const char *name, char copy[ADDRESS_HOST_BYTES + 1]);

/* Would some clients connect to @name without sending it? None sends an address (RFC 6066, 3), and
 * Java sends no name without a dot. */
bool server_names_may_be_unsent(const char *name);

#endif
