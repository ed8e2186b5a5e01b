/* HOST:PORT: what is taken, what is refused, and what counts as this machine. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/net/address.h"

/* Who reads addresses: each column is one of them, with the port that it puts where there is none.
 */
enum reader { PEER, API, URL, READERS };

static const struct {
    enum address_kind kind;
    uint16_t default_port;
} readers[READERS] = {
    [PEER] = {ADDRESS_REMOTE, 0}, [API] = {ADDRESS_LISTEN, 7080}, [URL] = {ADDRESS_URL, 7080}};

static const struct {
    const char *text;
    /* The address as it is written, or a "!" and a part of what is said against it. */
    const char *expected[READERS];
} cases[] = {
    {"n1:80", {"n1:80", "n1:80", "n1:80"}},
    {"127.0.0.1:7081", {"127.0.0.1:7081", "127.0.0.1:7081", "127.0.0.1:7081"}},
    {"db-1.example_a.com:65535",
     {"db-1.example_a.com:65535", "db-1.example_a.com:65535", "db-1.example_a.com:65535"}},
    {"[::1]:80", {"[::1]:80", "[::1]:80", "[::1]:80"}},
    {"[fe80::1%lo]:7", {"[fe80::1%lo]:7", "[fe80::1%lo]:7", "[fe80::1%lo]:7"}},
    {" \tn1:80 ", {"n1:80", "n1:80", "n1:80"}},
    {"n1:00080", {"n1:80", "n1:80", "n1:80"}},
    {"[n1]:80", {"n1:80", "n1:80", "n1:80"}},
    /* No port, or 0. */
    {"n1", {"!port is missing", "n1:7080", "n1:7080"}},
    {"[::1]", {"!port is missing", "[::1]:7080", "[::1]:7080"}},
    {"n1:0", {"!from 1 to 65535", "n1:0", "!from 1 to 65535"}},
    /* Numbers: a resolver would ask the network for 0.0.83.152. */
    {"21400", {"!host is missing before", "!host is missing before", "!host is missing before"}},
    {"http://21400", {"!omit http://", "!omit http://", "!host is missing before"}},
    {"21400:80", {"!valid IPv4", "!valid IPv4", "!valid IPv4"}},
    {"0:80", {"0:80", "0:80", "0:80"}},
    {"127.1:80", {"127.1:80", "127.1:80", "127.1:80"}},
    {"482913750126:80", {"482913750126:80", "482913750126:80", "482913750126:80"}},
    {"10.0.0.256:80", {"!valid IPv4", "!valid IPv4", "!valid IPv4"}},
    /* As other programs write it. */
    {":80", {"!host is missing", "!0.0.0.0 means all addresses", "!host is missing"}},
    {"*:80", {"!may contain only", "!0.0.0.0 means all addresses", "!may contain only"}},
    /* URLs. */
    {"http://n1:80", {"!omit http://", "!omit http://", "n1:80"}},
    {"http://n1:80/", {"!omit http://", "!omit http://", "n1:80"}},
    {" http://[::1] ", {"!omit http://", "!omit http://", "[::1]:7080"}},
    {"n1:80/", {"!from 1 to 65535", "!from 0 to 65535", "n1:80"}},
    {"https://n1", {"!omit http://", "!omit http://", "n1:7080"}},
    {"ftp://n1", {"!omit http://", "!omit http://", "!only http://"}},
    {"http://n1/path", {"!omit http://", "!omit http://", "!omit the path"}},
    {"http://", {"!omit http://", "!omit http://", "!host is missing"}},
    /* Neither. */
    {"", {"!host is missing", "!host is missing", "!host is missing"}},
    {" ", {"!host is missing", "!host is missing", "!host is missing"}},
    {"[]:80", {"!host is missing", "!host is missing", "!host is missing"}},
    {"n1:", {"!from 1 to 65535", "!from 0 to 65535", "!from 1 to 65535"}},
    {"n1:65536", {"!from 1 to 65535", "!from 0 to 65535", "!from 1 to 65535"}},
    {"n1:99999999999999999999", {"!from 1 to", "!from 0 to", "!from 1 to"}},
    {"n1:-1", {"!from 1 to", "!from 0 to", "!from 1 to"}},
    {"n1: 80", {"!from 1 to", "!from 0 to", "!from 1 to"}},
    {"n1:80x", {"!from 1 to", "!from 0 to", "!from 1 to"}},
    {"[::1]80", {"!from 1 to", "!from 0 to", "!from 1 to"}},
    {"::1", {"!in brackets", "!in brackets", "!in brackets"}},
    {"::1:80", {"!in brackets", "!in brackets", "!in brackets"}},
    {"[::1:80",
     {"!closing bracket is missing", "!closing bracket is missing", "!closing bracket is missing"}},
    {"[::x]:80", {"!not a valid IPv6", "!not a valid IPv6", "!not a valid IPv6"}},
    {"[::1%\xff]:80", {"!not a valid IPv6", "!not a valid IPv6", "!not a valid IPv6"}},
    {"a b:80", {"!only letters", "!only letters", "!only letters"}},
    {"user@n1:80", {"!only letters", "!only letters", "!only letters"}},
    {"n1\n:80", {"!only letters", "!only letters", "!only letters"}},
};

static void expect(const char *text, enum reader reader, const char *expected)
{
    struct address address;
    struct error error = {.status = STATUS_OK};
    char written[LIMIT_ADDRESS_BYTES + 1];
    enum status status = address_parse(slice_of_string(text), readers[reader].kind,
                                       readers[reader].default_port, &address, &error);
    const char *got = status == STATUS_OK ? address_format(&address, written) : error.text;

    if (expected[0] != '!' ? status != STATUS_OK || strcmp(got, expected) != 0
                           : status != STATUS_INVALID || strstr(got, expected + 1) == NULL) {
        fail_msg("reader %d, \"%s\": got \"%s\" instead of \"%s\"", reader, text, got, expected);
    }
}

static void each_reader_takes_and_refuses_what_the_table_says(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        for (enum reader reader = PEER; reader < READERS; reader++) {
            expect(cases[i].text, reader, cases[i].expected[reader]);
        }
    }
}

static void what_is_wrong_is_told_with_the_value(void **state)
{
    struct address address;
    struct error error;

    (void)state;
    assert_int_equal(address_parse(slice_of_string(" n1:x "), ADDRESS_REMOTE, 0, &address, &error),
                     STATUS_INVALID);
    assert_string_equal(error.text,
                        "\"n1:x\" is not HOST:PORT: the port must be a number from 1 to "
                        "65535");
}

static void a_nul_ends_no_host(void **state)
{
    struct address address;

    (void)state;
    assert_int_equal(address_parse(slice_of("n1\0:80", 6), ADDRESS_REMOTE, 0, &address, NULL),
                     STATUS_INVALID);
    assert_int_equal(address_parse(slice_of("[::1\0]:80", 9), ADDRESS_REMOTE, 0, &address, NULL),
                     STATUS_INVALID);
}

static void a_host_beyond_its_limit_is_refused(void **state)
{
    char text[ADDRESS_HOST_BYTES + 8];
    char url[ADDRESS_URL_BYTES];
    struct address address;
    struct error error;

    (void)state;
    memset(text, 'h', sizeof text);
    memcpy(text + ADDRESS_HOST_BYTES, ":65535", 7);
    assert_int_equal(address_parse(slice_of_string(text), ADDRESS_URL, 0, &address, NULL),
                     STATUS_OK);
    assert_string_equal(address_format_url(&address, url) + strlen("http://"), text);
    memcpy(text + ADDRESS_HOST_BYTES, "h:6553", 7);
    assert_int_equal(address_parse(slice_of_string(text), ADDRESS_URL, 0, &address, &error),
                     STATUS_INVALID);
    assert_non_null(strstr(error.text, "too long"));
    memcpy(text, "[::1%", 5); /* A zone may have any length. */
    memcpy(text + ADDRESS_HOST_BYTES - 1, "]", 2);
    assert_int_equal(address_parse(slice_of_string(text), ADDRESS_LISTEN, 65535, &address, NULL),
                     STATUS_OK);
    assert_int_equal(strlen(address_format(&address, url)), LIMIT_ADDRESS_BYTES);
    memcpy(text + ADDRESS_HOST_BYTES - 1, "h]", 3);
    assert_int_equal(address_parse(slice_of_string(text), ADDRESS_LISTEN, 65535, &address, NULL),
                     STATUS_INVALID);
}

static void a_list_keeps_its_order_and_has_no_doubles(void **state)
{
    struct address addresses[3];
    char text[LIMIT_ADDRESS_BYTES + 1];
    struct error error;
    size_t n = 0;

    (void)state;
    assert_int_equal(address_parse_urls("n2:7080, n1", addresses, 3, &n, NULL), STATUS_OK);
    assert_int_equal(address_parse_urls("http://n1:7080/,n2,n3", addresses, 3, &n, NULL),
                     STATUS_OK);
    assert_int_equal(n, 3);
    assert_string_equal(address_format(&addresses[0], text), "n2:7080");
    assert_string_equal(address_format(&addresses[2], text), "n3:7080");

    assert_int_equal(address_parse_urls("n4", addresses, 3, &n, &error), STATUS_INVALID);
    assert_string_equal(error.text, "there are more than 3 addresses");
    assert_int_equal(address_parse_urls(" , ", addresses, 3, &n, &error), STATUS_INVALID);
    assert_string_equal(error.text, "the list of addresses is empty");
}

static void a_list_has_commas_or_blanks(void **state)
{
    struct address addresses[4];
    char text[LIMIT_ADDRESS_BYTES + 1];
    size_t n = 0;

    (void)state;
    assert_int_equal(
        address_parse_urls(" n1 n2:1,\tHTTP://n3/\r\n,, n4:2,", addresses, 4, &n, NULL), STATUS_OK);
    assert_int_equal(n, 4);
    assert_string_equal(address_format(&addresses[1], text), "n2:1");
    assert_string_equal(address_format(&addresses[2], text), "n3:7080");
}

static bool is_loopback(const char *host)
{
    struct address address = {.port = 1};
    struct sockaddr_storage socket;

    assert_true(strlen(host) < sizeof address.host);
    memcpy(address.host, host, strlen(host) + 1);
    assert_true(address_is_literal(&address, &socket));
    return address_is_loopback((struct sockaddr *)&socket);
}

static void only_this_machine_is_loopback(void **state)
{
    (void)state;
    assert_true(is_loopback("127.0.0.1"));
    assert_true(is_loopback("127.255.255.254"));
    assert_true(is_loopback("::1"));
    assert_true(is_loopback("::ffff:127.0.0.1"));
    assert_false(is_loopback("128.0.0.1"));
    assert_false(is_loopback("0.0.0.0"));
    assert_false(is_loopback("::"));
    assert_false(is_loopback("::ffff:10.0.0.1"));
    assert_false(is_loopback("fe80::1"));
}

static bool is_any(const char *text)
{
    struct address address;

    assert_int_equal(address_parse(slice_of_string(text), ADDRESS_LISTEN, 1, &address, NULL),
                     STATUS_OK);
    return address_is_any(&address);
}

static void addresses_to_listen_on_alone_are_known(void **state)
{
    (void)state;
    assert_true(is_any("0.0.0.0"));
    assert_true(is_any("0:7080"));
    assert_true(is_any("[::]"));
    assert_false(is_any("127.0.0.1"));
    assert_false(is_any("[::1]"));
    assert_false(is_any("n0"));
}

static void a_socket_address_is_written_with_its_port(void **state)
{
    struct address address = {.host = "::1", .port = 7081};
    struct sockaddr_storage socket;
    char text[LIMIT_ADDRESS_BYTES + 1];

    (void)state;
    assert_true(address_is_literal(&address, &socket));
    address_format_socket((struct sockaddr *)&socket, text);
    assert_string_equal(text, "[::1]:7081");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_reader_takes_and_refuses_what_the_table_says),
        cmocka_unit_test(what_is_wrong_is_told_with_the_value),
        cmocka_unit_test(a_nul_ends_no_host),
        cmocka_unit_test(a_host_beyond_its_limit_is_refused),
        cmocka_unit_test(a_list_keeps_its_order_and_has_no_doubles),
        cmocka_unit_test(a_list_has_commas_or_blanks),
        cmocka_unit_test(only_this_machine_is_loopback),
        cmocka_unit_test(addresses_to_listen_on_alone_are_known),
        cmocka_unit_test(a_socket_address_is_written_with_its_port),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
