/* TLS for clients that know nothing of it: a thread seals and opens what goes over their
 * connection. */
#ifndef HOLDFAST_TESTS_LIB_SECURE_CLIENT_H
#define HOLDFAST_TESTS_LIB_SECURE_CLIENT_H

#include "base/core/slice.h"

struct secure_client_options {
    struct slice ca;     /* The server's certificate has to be signed by one of these (PEM), ... */
    const char *name;    /* ... and to be for this host name, which the server is asked for; ... */
    const char *address; /* ... or for this address. */
    int version;         /* TLS1_2_VERSION, say; 0: any. */
};

/* Takes @fd; gives what to read and write plain bytes with. Both ends can be closed on their own.
 * If the server is not who it should be, that ends at once. */
int secure_client(int fd, const struct secure_client_options *options);

#endif
