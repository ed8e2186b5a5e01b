/* Keeps web pages out of nodes that answer without a token.
 *
 * The owner of a page can point the page's name to 127.0.0.1. A browser then takes the node on its
 * machine for the page's own server: it sends what the page wants, and lets it read the answers.
 * But it also sends the page's name, in Host. So over loopback, requests without a token need a
 * Host that no stranger can have: an address, a name that cannot be registered, or one of this
 * machine or of a member.
 *
 * Early clusters have clients with any Host, so it does not count there
 * (identity_is_early_cluster()). */
#ifndef HOLDFAST_API_HOST_H
#define HOLDFAST_API_HOST_H

#include "api/http/request.h"

/* May the request have what it was allowed, by its Host? If not, it is answered: 403. */
MUST_USE bool host_allow(struct request *request);

/* Is it an address, or a name that nobody can register? @host: a header's value. Pure. */
bool host_is_private(struct slice host);

/* Has @table, written as /etc/hosts, the name of @host? Pure. */
bool host_is_in_table(struct slice host, struct slice table);

#endif
