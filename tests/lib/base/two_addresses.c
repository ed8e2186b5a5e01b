#include "tests/lib/base/two_addresses.h"

#include <dlfcn.h>
#include <netdb.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

int getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                struct addrinfo **results)
{
    int (*real)(const char *, const char *, const struct addrinfo *, struct addrinfo **);
    bool has_two = host != NULL && strcmp(host, TWO_ADDRESSES) == 0;
    int rv;

    while (host != NULL && strcmp(host, NO_ANSWER) == 0) {
        (void)pause();
    }
    *(void **)&real = dlsym(RTLD_NEXT, "getaddrinfo");
    rv = real(has_two ? "127.0.0.2" : host, port, hints, results);
    if (rv == 0 && has_two) {
        struct addrinfo *last = *results;

        while (last->ai_next != NULL) {
            last = last->ai_next;
        }
        rv = real("127.0.0.1", port, hints, &last->ai_next);
    }
    return rv;
}

int two_addresses_listen(unsigned port)
{
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port = htons((uint16_t)port),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK + 1)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    assert_true(fd >= 0);
    assert_int_equal(bind(fd, (const struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(listen(fd, 128), 0);
    return fd;
}
