/* Web pages of other origins cannot write without a token; own pages and programs can. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <openssl/sha.h>

#include "tests/lib/api/api_fixture.h"
#include "tests/lib/storage/state.h"

#define FOREIGN "Origin: https://other.example\r\n"
#define ADD     NS "/items/credit?add=5"

static int set_up(void **state)
{
    int result = api_setup(state);
    struct api_fixture *f = *state;

    f->link = LINK_PRIVATE;
    f->host = "shop.example";
    return result;
}

static void no_kind_of_write_is_executed(void **state)
{
    static const char *const writes[][3] = {
        {"POST", ADD, NULL},
        {"POST", NS "/sessions", NULL},
        {"POST", NS "/tasks/t/cancel", NULL},
        {"POST", NS "/agents/a/retry", NULL},
        {"POST", NS "/transactions",
         "{\"ops\":[{\"method\":\"POST\",\"path\":\"items/credit?add=5\"}]}"},
        {"PUT", NS "/items/credit", "5"},
        {"DELETE", NS "/users/ann", NULL},
        {"POST", "/v1/archives", NULL},
        {"POST", "/v1/cluster/transfer", NULL},
        {"POST", "/v1/cluster/members",
         "{\"name\":\"n2\",\"peer_address\":\"127.0.0.1:1\",\"api_address\":\"127.0.0.1:2\"}"},
    };
    struct api_fixture *f = *state;

    for (size_t i = 0; i < sizeof writes / sizeof *writes; i++) {
        (void)api_expect(f, writes[i][0], writes[i][1], FOREIGN, writes[i][2], 403,
                         "another origin");
    }
    (void)api_expect(f, "GET", NS "/items/credit", FOREIGN, NULL, 404, NULL);
    (void)api_expect(f, "POST", NS "/items", FOREIGN, "{\"keys\":[\"credit\"]}", 200, NULL);
}

static void a_foreign_page_is_recognized_by_either_header(void **state)
{
    static const char *const headers[] = {
        FOREIGN "Sec-Fetch-Site: cross-site\r\n",
        FOREIGN "Authorization: Basic YTpi\r\n",
        FOREIGN "X-Forwarded-Host: shop.example\r\n",
        "Sec-Fetch-Site: cross-site\r\n",
        "Origin: https://blog.shop.example\r\nSec-Fetch-Site: same-site\r\n",
        "Origin: http://shop.example\r\nSec-Fetch-Site: cross-site\r\n",
        "Origin: null\r\n",
        "Origin: \r\n",
        "Origin: http://shop.example:3000\r\n",
        "Origin: http://shop.exam\r\n",
    };
    struct api_fixture *f = *state;

    for (size_t i = 0; i < sizeof headers / sizeof *headers; i++) {
        (void)api_expect(f, "POST", ADD, headers[i], NULL, 403, "another origin");
    }
}

static void programs_and_pages_of_the_same_origin_write(void **state)
{
    static const char *const headers[] = {
        "Origin: https://shop.example\r\n",
        "Origin: https://proxy.example\r\nSec-Fetch-Site: same-origin\r\n",
        "Origin: null\r\nSec-Fetch-Site: same-origin\r\n", /* Referrer-Policy: no-referrer */
        "Origin: chrome-extension://abc\r\nSec-Fetch-Site: none\r\n",
        "Origin: http://proxy.example:8080\r\nX-Forwarded-Host: proxy.example:8080, inner\r\n",
        "Origin: https://proxy.example\r\nX-Forwarded-Host: Proxy.example:443\r\n",
        "Sec-Fetch-Mode: cors\r\n", /* fetch() of Node.js */
    };
    struct api_fixture *f = *state;

    (void)api_expect(f, "POST", ADD, "", NULL, 201, NULL);
    for (size_t i = 0; i < sizeof headers / sizeof *headers; i++) {
        (void)api_expect(f, "POST", ADD, headers[i], NULL, 200, NULL);
    }
}

static void a_page_with_a_token_writes(void **state)
{
    static const char secret[] = "holdfast_1";
    uint8_t hash[SHA256_DIGEST_LENGTH];
    const struct operation put = {.kind = OPERATION_TOKEN_PUT,
                                  .token = {.name = slice_of_string("web"),
                                            .rights = given_text("write"),
                                            .hashes = {FIELD_SET, slice_of(hash, sizeof hash)}}};
    struct api_fixture *f = *state;

    (void)SHA256((const uint8_t *)secret, sizeof secret - 1, hash);
    fake_node_operate(f->node, &put);
    (void)api_expect(f, "POST", ADD, FOREIGN "Authorization: Bearer holdfast_1\r\n", NULL, 201,
                     NULL);
}

static void a_page_of_an_issuer_writes(void **state)
{
    const struct operation put = {.kind = OPERATION_ISSUER_PUT,
                                  .issuer = {.name = slice_of_string("web"),
                                             .issuer = given_text("app"),
                                             .audience = given_text("shop"),
                                             .keys = given_text("{}"),
                                             .origins = given_text("https://other.example")}};
    struct api_fixture *f = *state;

    fake_node_operate(f->node, &put);
    (void)api_expect(f, "POST", ADD, FOREIGN "Sec-Fetch-Site: cross-site\r\n", NULL, 201, NULL);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, api_teardown)
    const struct CMUnitTest tests[] = {
        TEST(no_kind_of_write_is_executed),
        TEST(a_foreign_page_is_recognized_by_either_header),
        TEST(programs_and_pages_of_the_same_origin_write),
        TEST(a_page_with_a_token_writes),
        TEST(a_page_of_an_issuer_writes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
