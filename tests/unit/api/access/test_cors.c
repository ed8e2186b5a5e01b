/* Which pages of other origins a browser lets read the API. */
#include "api/access/cors.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "tests/lib/api/api_fixture.h"

/* The headers for a page that sends these. They are text. */
static struct buffer answer_to(struct api_fixture *f, const char *allowed, const char *method,
                               const char *sent, struct response *response)
{
    struct buffer origins = BUFFER_EMPTY;
    struct buffer headers;
    struct reply *reply;

    assert_int_equal(cors_parse(allowed, &origins, NULL), STATUS_OK);
    reply = api_start(f, method, NS "/items", sent, slice_of(NULL, 0));
    api_finish(f, reply);
    cors_answer(&origins, &reply->request, response);
    buffer_append_byte(&response->headers, 0);
    headers = buffer_take(&response->headers);
    response_close(response);
    buffer_close(&origins);
    api_free(reply);
    return headers;
}

/* The header that a page of @origin gets; empty: none. */
static void expect_answer(struct api_fixture *f, const char *allowed, const char *method,
                          const char *origin, const char *expected)
{
    struct response response = {.status = 200};
    struct buffer got;
    char headers[128];

    (void)snprintf(headers, sizeof headers, "%s%s%s", origin[0] == '\0' ? "" : "Origin: ", origin,
                   origin[0] == '\0' ? "" : "\r\n");
    got = answer_to(f, allowed, method, headers, &response);
    if (expected[0] == '\0') {
        assert_string_equal((const char *)got.data, "");
    } else {
        assert_non_null(strstr((const char *)got.data, expected));
    }
    buffer_close(&got);
}

static void let_in(struct api_fixture *f, const char *issuer, const char *origins)
{
    char path[64];
    char body[512];

    (void)snprintf(path, sizeof path, "/v1/issuers/%s", issuer);
    (void)snprintf(body, sizeof body,
                   "{\"issuer\":\"a\",\"audience\":\"%s\",\"rights\":[],\"origins\":[%s],\"keys\":"
                   "{\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"x\":"
                   "\"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo\"}}",
                   issuer, origins);
    assert_in_range(api_call(f, "PUT", path, "", body)->status, 200, 201);
}

static void a_page_reads_what_its_origin_may(void **state)
{
    struct api_fixture *f = *state;

    expect_answer(f, "https://a.example,http://b:8080", "GET", "http://b:8080",
                  "Access-Control-Allow-Origin: http://b:8080\r\n");
    expect_answer(f, " https://A.example/ , ", "GET", "https://a.example",
                  "Access-Control-Allow-Origin: https://a.example\r\n");
    expect_answer(f, "*", "GET", "null", "Access-Control-Allow-Origin: null\r\n");
    expect_answer(f, "https://a.example", "GET", "https://b.example", "");
    expect_answer(f, "https://a.example", "GET", "https://a.example.evil.example", "");
    expect_answer(f, "https://a.example", "GET", "", "");
    expect_answer(f, "", "GET", "https://a.example", "");
    expect_answer(f, "*", "DELETE", "https://a.example", ""); /* It reads only. */
}

/* Whatever they send, as soon as the issuer says so, and no longer. */
static void pages_of_an_issuer_may_do_all(void **state)
{
    static const char page[] = "https://a.example";
    static const char allowed[] = "Access-Control-Allow-Origin: https://a.example\r\n";
    struct api_fixture *f = *state;

    expect_answer(f, "", "DELETE", page, "");
    let_in(f, "users", "\"https://b.example\",\"https://a.example\"");
    let_in(f, "staff", "");
    expect_answer(f, "", "DELETE", page, allowed);
    expect_answer(f, "", "GET", page, allowed);
    expect_answer(f, "https://c.example", "GET", page, allowed);
    expect_answer(f, "", "DELETE", "https://c.example", "");
    expect_answer(f, "", "DELETE", "https://a.exampl", "");

    let_in(f, "users", "");
    expect_answer(f, "", "DELETE", page, "");
    let_in(f, "staff", "\"https://a.example\"");
    expect_answer(f, "", "DELETE", page, allowed);
    (void)api_expect(f, "DELETE", "/v1/issuers/staff", "", NULL, 204, NULL);
    expect_answer(f, "", "DELETE", page, "");
}

static void a_browser_that_asks_first_hears_what_may_be_sent(void **state)
{
    static const char question[] = "Origin: https://a.example\r\n"
                                   "Access-Control-Request-Method: PATCH\r\n"
                                   "Access-Control-Request-Headers: authorization,if-match\r\n";
    struct api_fixture *f = *state;
    struct response response = {.status = 404}; /* Then the page gets to see that. */
    struct buffer got;

    let_in(f, "users", "\"https://a.example\"");
    got = answer_to(f, "", "OPTIONS", question, &response);
    assert_int_equal(response.status, 204);
    assert_non_null(strstr((const char *)got.data, "Access-Control-Allow-Methods: GET, HEAD, PUT, "
                                                   "POST, PATCH, DELETE\r\n"));
    assert_non_null(strstr((const char *)got.data, "Authorization, "));
    assert_non_null(strstr((const char *)got.data, "If-Match, "));
    assert_non_null(strstr((const char *)got.data, "Task-Epoch\r\n"));
    assert_non_null(strstr((const char *)got.data, "Allow-Origin: https://a.example\r\n"));
    buffer_close(&got);

    let_in(f, "users", "");
    response = (struct response){.status = 404};
    got = answer_to(f, "https://a.example", "OPTIONS", question, &response);
    assert_int_equal(response.status, 404);
    assert_string_equal((const char *)got.data, "");
    buffer_close(&got);
}

static struct buffer ask_first(struct api_fixture *f, const char *allowed, const char *method,
                               unsigned status)
{
    struct response response = {.status = 404};
    struct buffer got;
    char question[256];

    (void)snprintf(question, sizeof question,
                   "Origin: https://a.example\r\nAccess-Control-Request-Method: %s\r\n"
                   "Access-Control-Request-Headers: cache-control,last-event-id,traceparent\r\n",
                   method);
    got = answer_to(f, allowed, "OPTIONS", question, &response);
    assert_int_equal(response.status, status);
    return got;
}

static void a_trusted_page_may_send_the_headers_that_it_asks_for(void **state)
{
    static const char allowed[] = "Allow-Headers: cache-control,last-event-id,traceparent, ";
    struct api_fixture *f = *state;
    struct buffer got = ask_first(f, "https://a.example", "GET", 204);

    assert_non_null(strstr((const char *)got.data, allowed));
    assert_non_null(strstr((const char *)got.data, "Allow-Origin: https://a.example\r\n"));
    assert_non_null(strstr((const char *)got.data, "Allow-Methods: GET, HEAD\r\n"));
    assert_non_null(strstr((const char *)got.data, "Max-Age: 0\r\n"));
    buffer_close(&got);

    got = ask_first(f, "https://a.example", "POST", 404);
    assert_string_equal((const char *)got.data, "");
    buffer_close(&got);
    got = ask_first(f, "https://b.example", "GET", 404);
    assert_string_equal((const char *)got.data, "");
    buffer_close(&got);

    let_in(f, "users", "\"https://a.example\"");
    got = ask_first(f, "", "POST", 204);
    assert_non_null(strstr((const char *)got.data, allowed));
    assert_non_null(strstr((const char *)got.data, "Max-Age: 600\r\n"));
    buffer_close(&got);
}

/* A browser must not show a page what it has kept for another one. */
static void what_may_be_kept_depends_on_the_origin(void **state)
{
    struct api_fixture *f = *state;
    struct response response = {.status = 200, .is_cacheable = true};
    struct buffer got = answer_to(f, "", "GET", "", &response);

    assert_string_equal((const char *)got.data, "Vary: Origin\r\n");
    buffer_close(&got);
}

static void what_is_no_origin_is_refused(void **state)
{
    static const char *const wrong[] = {
        "a.example", "https://", "https://a/b", "://a", "https://a b", "https://a;https://b", "**"};

    (void)state;
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        struct buffer origins = BUFFER_EMPTY;
        struct error error;

        assert_int_equal(cors_parse(wrong[i], &origins, &error), STATUS_INVALID);
        assert_non_null(strstr(error.text, "is not an origin"));
        buffer_close(&origins);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_page_reads_what_its_origin_may, api_setup, api_teardown),
        cmocka_unit_test_setup_teardown(pages_of_an_issuer_may_do_all, api_setup, api_teardown),
        cmocka_unit_test_setup_teardown(a_browser_that_asks_first_hears_what_may_be_sent, api_setup,
                                        api_teardown),
        cmocka_unit_test_setup_teardown(what_may_be_kept_depends_on_the_origin, api_setup,
                                        api_teardown),
        cmocka_unit_test_setup_teardown(a_trusted_page_may_send_the_headers_that_it_asks_for,
                                        api_setup, api_teardown),
        cmocka_unit_test(what_is_no_origin_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
