/* Validates the host names and addresses for this node's certificates. No side effects. */
#ifndef HOLDFAST_API_SERVER_NAMES_H
#define HOLDFAST_API_SERVER_NAMES_H

#include "base/core/error.h"
#include "base/net/address.h"

#define SERVER_NAMES_MAX 64u

/* The names from --tls-names. */
struct server_names {
    unsigned n;
    char list[SERVER_NAMES_MAX][ADDRESS_HOST_BYTES + 1];
};

/* Parse the list @text; NULL counts as an empty list. Returns STATUS_INVALID if an element is
 * neither a host name nor an address, or there are too many. */
MUST_USE enum status server_names_parse(const char *text, struct server_names *names,
                                        struct error *error);

/* Copy @name in lower case. The copy is "" if @name is neither a host name nor an address. */
void server_names_copy(const char *name, char copy[ADDRESS_HOST_BYTES + 1]);

/* True if some clients omit SNI when they connect to @name: all do for an address (RFC 6066, 3),
 * and Java does for a name without a dot. */
bool server_names_may_be_unsent(const char *name);

#endif
