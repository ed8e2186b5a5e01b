/* A web page cannot use a node on its reader's machine by giving it the page's own name; people and
 * programs may call their machine what they always do. */
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>
#include <openssl/sha.h>

#include "api/access/host.h"
#include "raft/model/identity.h"
#include "storage/nouns/token.h"
#include "tests/lib/api/api_fixture.h"

#define EARLY_CLUSTER "0b0ff1ce-0000-4000-8000-000000000001"
#define NEW_CLUSTER   "0b0ff1ce-0000-7000-8000-000000000001"
#define PAGE          "evil.example"

static void addresses_and_names_that_nobody_can_register_are_private(void **state)
{
    static const char *const private[] = {
        "",
        "127.0.0.1",
        "127.0.0.1:7080",
        "10.0.0.1:7080",
        "127.1:7080", /* For curl, an address like any other. */
        "[::1]",
        "[::1]:7080",
        "[fe80::1%25eth0]:7080",
        "::1",
        "localhost",
        "localhost:7080",
        "LocalHost.:7080",
        "shop.localhost:7080",
        "localhost.localdomain",
        "host.docker.internal:7080",
        "laptop.local",
        "holdfast.shop.svc.cluster.local:7080",
        "n1",
        "holdfast_api:7080", /* As in Docker Compose, and in nginx. */
        "shop.test",
    };
    static const char *const others[] = {
        PAGE,
        PAGE ":7080",
        PAGE ".",
        "localhost." PAGE,
        "127.0.0.1." PAGE,
        "127-0-0-1." PAGE,
        "n1.shop.com:7080",
        "notlocal.xn--local-x",
        "a..",
    };

    (void)state;
    for (size_t i = 0; i < sizeof private / sizeof *private; i++) {
        if (!host_is_private(slice_of_string(private[i]))) {
            fail_msg("\"%s\"", private[i]);
        }
    }
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        if (host_is_private(slice_of_string(others[i]))) {
            fail_msg("\"%s\"", others[i]);
        }
    }
}

static void names_are_found_in_a_table_of_hosts(void **state)
{
    static const char table[] = "# static table\n"
                                "127.0.0.1\tlocalhost\n"
                                "\n"
                                "127.0.1.1  web1.shop.com web1 # old.shop.com\r\n"
                                "::1 six.shop.com\n"
                                "10.0.0.9 last.shop.com";
    struct slice text = slice_of_string(table);

    (void)state;
    assert_true(host_is_in_table(slice_of_string("Web1.shop.com:7080"), text));
    assert_true(host_is_in_table(slice_of_string("web1.shop.com."), text));
    assert_true(host_is_in_table(slice_of_string("six.shop.com"), text));
    assert_true(host_is_in_table(slice_of_string("last.shop.com"), text));
    assert_false(host_is_in_table(slice_of_string("old.shop.com"), text));
    assert_false(host_is_in_table(slice_of_string("shop.com"), text));
    assert_false(host_is_in_table(slice_of_string("127.0.1.1"), text));
    assert_false(host_is_in_table(slice_of_string(""), text));
    assert_false(host_is_in_table(slice_of_string("web1.shop.com"), slice_of(NULL, 0)));
}

static int setup(void **state)
{
    int rv = api_setup(state);
    struct api_fixture *f = *state;

    strcpy(f->node->status.cluster_id, NEW_CLUSTER);
    f->link = LINK_LOOPBACK;
    f->host = PAGE ":7080";
    return rv;
}

static void a_page_s_name_for_this_machine_is_refused(void **state)
{
    struct api_fixture *f = *state;

    api_refuses(f, "GET", NS "/items", "", NULL, "forbidden", NULL);
    assert_non_null(strstr(reply_body(f->last), "use localhost"));
    api_refuses(f, "PUT", NS "/items/a", "", "1", "forbidden", NULL);
    api_refuses(f, "POST", "/v1/cluster/members", "",
                "{\"name\":\"n4\",\"peer_address\":\"10.0.0.4:1\",\"api_address\":\"10.0.0.4:2\"}",
                "forbidden", NULL);
    (void)api_expect(f, "GET", "/livez", "", NULL, 200, NULL);
    f->host = "localhost:7080";
    (void)api_expect(f, "PUT", NS "/items/a", "", "1", 201, NULL);
}

static void machines_and_members_are_called_by_their_names(void **state)
{
    struct api_fixture *f = *state;
    char name[HOST_NAME_MAX + 1];

    f->node->status.n_members = 1;
    strcpy(f->node->status.members[0].api_address, "n1.shop.com:7080");
    f->host = "N1.shop.com:443";
    (void)api_expect(f, "GET", NS "/items", "", NULL, 200, NULL);
    assert_int_equal(gethostname(name, sizeof name), 0);
    f->host = name;
    (void)api_expect(f, "GET", NS "/items", "", NULL, 200, NULL);
}

/* Whoever comes from elsewhere, or through a proxy that is known, could not be a page that took
 * this machine for its own server. */
static void only_requests_over_loopback_need_a_name_of_this_machine(void **state)
{
    static const enum request_link links[] = {LINK_REMOTE, LINK_PRIVATE, LINK_SOCKET};
    struct api_fixture *f = *state;

    for (size_t i = 0; i < sizeof links / sizeof *links; i++) {
        f->link = links[i];
        (void)api_expect(f, "GET", NS "/items", "", NULL, 200, NULL);
    }
}

static void a_token_may_come_with_any_host(void **state)
{
    static const char secret[] = "holdfast_1";
    uint8_t hash[SHA256_DIGEST_LENGTH];
    const struct operation put = {
        .kind = OPERATION_TOKEN_PUT,
        .token = {.name = slice_of_string("web"),
                  .rights = {FIELD_SET, slice_of_string("read")},
                  .hashes = {FIELD_SET, slice_of(hash, sizeof hash)}},
    };
    struct api_fixture *f = *state;

    (void)SHA256((const uint8_t *)secret, sizeof secret - 1, hash);
    fake_node_operate(f->node, &put);
    (void)api_expect(f, "GET", NS "/items", "Authorization: Bearer holdfast_1\r\n", NULL, 200,
                     NULL);
}

static void a_cluster_of_the_first_release_checks_hosts_too(void **state)
{
    struct api_fixture *f = *state;

    strcpy(f->node->status.cluster_id, EARLY_CLUSTER);
    (void)api_expect(f, "GET", NS "/items", "", NULL, 403, NULL);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, api_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(addresses_and_names_that_nobody_can_register_are_private),
        cmocka_unit_test(names_are_found_in_a_table_of_hosts),
        TEST(a_page_s_name_for_this_machine_is_refused),
        TEST(machines_and_members_are_called_by_their_names),
        TEST(only_requests_over_loopback_need_a_name_of_this_machine),
        TEST(a_token_may_come_with_any_host),
        TEST(a_cluster_of_the_first_release_checks_hosts_too),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
