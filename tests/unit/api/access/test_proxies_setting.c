/* Which addresses --proxies means. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/access/proxies.h"
#include "base/net/address.h"

static bool include(const char *list, const char *client)
{
    struct buffer proxies = BUFFER_EMPTY;
    struct sockaddr_storage socket;
    struct address address;
    bool is_in;

    assert_int_equal(proxies_parse(list, &proxies, NULL), STATUS_OK);
    assert_int_equal(address_parse(slice_of_string(client), ADDRESS_REMOTE, 80, &address, NULL),
                     STATUS_OK);
    assert_true(address_is_literal(&address, &socket));
    is_in = proxies_include(&proxies, (const struct sockaddr *)&socket);
    buffer_close(&proxies);
    return is_in;
}

static void addresses_and_networks_are_compared(void **state)
{
    (void)state;
    assert_true(include("10.0.0.5, 10.1.0.0/16", "10.0.0.5"));
    assert_true(include("10.0.0.5 10.1.0.0/16", "10.1.255.1"));
    assert_false(include("10.0.0.5,10.1.0.0/16", "10.2.0.1"));
    assert_false(include("10.0.0.5,10.1.0.0/16", "10.0.0.6"));
    assert_true(include("10.0.0.128/25", "10.0.0.200"));
    assert_false(include("10.0.0.128/25", "10.0.0.100"));
    assert_true(include("fd00::/8", "[fd12::1]"));
    assert_false(include("fd00::/8", "10.0.0.1"));
    assert_true(include("10.0.0.5", "[::ffff:10.0.0.5]"));
    assert_true(include("0.0.0.0/0", "192.0.2.1"));
    assert_false(include("0.0.0.0/0", "[2001:db8::1]"));
    assert_false(include("", "10.0.0.1"));
}

static void other_words_are_refused(void **state)
{
    static const char *const wrong[] = {"10.0.0",      "lb.example.com", "10.0.0.0/33",
                                        "10.0.0.0/",   "10.0.0.0/-1",    "::/129",
                                        "10.0.0.1:80", "10.0.0.0/8/8"};
    struct buffer proxies = BUFFER_EMPTY;

    (void)state;
    for (unsigned i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        assert_int_equal(proxies_parse(wrong[i], &proxies, NULL), STATUS_INVALID);
    }
    buffer_close(&proxies);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(addresses_and_networks_are_compared),
        cmocka_unit_test(other_words_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
