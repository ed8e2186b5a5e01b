/* Where nodes of the cluster are reached: an ordered list without doubles. Starts zeroed. */
#ifndef HOLDFAST_TOOLS_ENDPOINT_H
#define HOLDFAST_TOOLS_ENDPOINT_H

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/net/address.h"
#include "tools/client/environment.h"

#define ENDPOINT_DEFAULT "http://127.0.0.1:7080"
#define ENDPOINTS_MAX    32

struct endpoints {
    size_t count;
    struct address list[ENDPOINTS_MAX];
    bool is_default;     /* Nobody has named any. */
    const char *ca_file; /* For https://: certificates to trust instead of the system's, or NULL. */
    const char *authorization; /* See authorization.h; NULL: none. */
    const char *socket_path; /* Of the node on this machine, which the list stands for, or NULL. */
};

/* Append the endpoints that @text names, as address_parse_urls() does. */
MUST_USE static inline enum status endpoints_add(struct endpoints *endpoints, const char *text,
                                                 struct error *error)
{
    enum status status =
        address_parse_urls(text, endpoints->list, ENDPOINTS_MAX, &endpoints->count, error);

    if (status != STATUS_OK) {
        (void)error_prefix(error, "endpoint"); /* Returned here. */
    }
    return status;
}

/* Encrypt the connections to those that were written without a scheme, from the @first on. */
static inline void endpoints_secure(struct endpoints *endpoints, size_t first)
{
    for (size_t i = first; i < endpoints->count; i++) {
        if (endpoints->list[i].scheme == ADDRESS_NO_SCHEME) {
            endpoints->list[i].scheme = ADDRESS_HTTPS;
        }
    }
}

/* For who gave no endpoints: those of the environment, or this machine's. Many type the variable's
 * name without the "s", and would ask another cluster than they mean. */
MUST_USE static inline enum status endpoints_add_default(struct endpoints *endpoints,
                                                         struct error *error)
{
    const char *list = environment_get(ENVIRONMENT_ENDPOINTS);

    list = list != NULL ? list : environment_get(ENVIRONMENT_ENDPOINT);
    if (list != NULL) {
        return endpoints_add(endpoints, list, error);
    }
    endpoints->is_default = true;
    return endpoints_add(endpoints, strchr(ENDPOINT_DEFAULT, '/') + 2, error);
}

/* Whoever gives a file of certificates to trust, as the flag --ca or NULL, or as HOLDFAST_CA, wants
 * to be sure who answers. */
MUST_USE static inline enum status endpoints_trust(struct endpoints *endpoints, const char *flag,
                                                   struct error *error)
{
    const char *ca = flag != NULL ? flag : environment_get(ENVIRONMENT_CA);

    if (ca == NULL || ca[0] == '\0') {
        return STATUS_OK;
    }
    endpoints->ca_file = ca;
    endpoints_secure(endpoints, 0);
    for (size_t i = 0; i < endpoints->count; i++) {
        char url[ADDRESS_URL_BYTES];

        if (endpoints->list[i].scheme == ADDRESS_HTTP && flag != NULL) {
            return error_set(error, STATUS_INVALID,
                             "--ca: the connection to %s would not be encrypted: use https://",
                             address_format_url(&endpoints->list[i], url));
        }
    }
    return STATUS_OK;
}

#endif
