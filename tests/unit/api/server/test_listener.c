/* A host name with more addresses than a server listens on. */
#include <dlfcn.h>
#include <netdb.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "api/server/listener.h"
#include "base/net/address.h"

/* The first three numbers of the addresses that come before 127.0.0.1. */
static const char *network;

/* Every name has LISTENER_MAX_ADDRESSES addresses in that network, and then 127.0.0.1. */
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): glibc's names are reserved.
int getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                struct addrinfo **results)
{
    int (*real)(const char *, const char *, const struct addrinfo *, struct addrinfo **);
    char text[32];

    (void)host;
    *(void **)&real = dlsym(RTLD_NEXT, "getaddrinfo");
    for (int i = 0; i < LISTENER_MAX_ADDRESSES; i++) {
        (void)snprintf(text, sizeof text, "%s.%d", network, i + 2);
        assert_int_equal(real(text, port, hints, results), 0);
        results = &(*results)->ai_next;
    }
    return real("127.0.0.1", port, hints, results);
}

static void the_address_of_this_machine_is_found_after_those_of_others(void **state)
{
    struct listener_addresses addresses;

    (void)state;
    network = "203.0.113"; /* Reserved by RFC 5737. Nothing is sent to them. */

    assert_int_equal(listener_resolve("many.invalid:0", &addresses, NULL), STATUS_OK);
    assert_int_equal(listener_claim(&addresses, "many.invalid:0", NULL), STATUS_OK);

    assert_int_equal(addresses.count, 1);
    assert_true(address_is_loopback((const struct sockaddr *)&addresses.addresses[0]));
}

static void too_many_addresses_of_this_machine_do_not_prevent_the_start(void **state)
{
    struct listener_addresses addresses;

    (void)state;
    network = "127.0.0";

    assert_int_equal(listener_resolve("many.invalid:0", &addresses, NULL), STATUS_OK);

    assert_int_equal(addresses.count, LISTENER_MAX_ADDRESSES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_address_of_this_machine_is_found_after_those_of_others),
        cmocka_unit_test(too_many_addresses_of_this_machine_do_not_prevent_the_start),
    };

    return cmocka_run_group_tests_name("listener", tests, NULL, NULL);
}
