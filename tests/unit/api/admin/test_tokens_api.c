/* Tokens as clients manage them: names, rights and hashes as people type and send them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "tests/lib/api/api_fixture.h"

#define ONE   "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"
#define TWO   "60303ae22b998861bce3b28f33eec1be758a213c86c93c076dbe9f558c11c752"
#define UPPER "60303AE22B998861BCE3B28F33EEC1BE758A213C86C93C076DBE9F558C11C752"

#define WEB "/v1/tokens/web"

static void a_token_is_created_changed_and_deleted(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", WEB, "If-None-Match: *\r\n",
                     "{\"rights\":[\"write:shop\",\"monitor\"],\"sha256\":[\"" ONE "\"]}", 201,
                     "{\"name\":\"web\",\"rights\":[\"write:shop\",\"monitor\"],\"sha256\":[\"" ONE
                     "\"],\"revision\":2,\"ttl_ms\":null,\"created_at\":\"");
    assert_string_equal(reply_header(f->last, "ETag"), "\"2\"");
    (void)api_expect(f, "PATCH", WEB, "If-Match: \"2\"\r\n",
                     "{\"sha256\":[\"" UPPER "\",\"" ONE "\"]}", 200,
                     "\"sha256\":[\"" TWO "\",\"" ONE "\"]");
    (void)api_expect(f, "PATCH", WEB, "", "{\"rights\":[]}", 200,
                     "\"rights\":[],\"sha256\":[\"" TWO);
    api_refuses(f, "PATCH", WEB, "If-Match: \"2\"\r\n", "{\"rights\":[]}", "precondition-failed",
                NULL);

    (void)api_expect(f, "GET", WEB, "", NULL, 200, "\"rights\":[]");
    (void)api_expect(f, "DELETE", WEB, "", NULL, 204, NULL);
    (void)api_expect(f, "GET", WEB, "", NULL, 404, "the token does not exist");
    (void)api_expect(f, "PATCH", WEB, "", "{\"rights\":[]}", 404, "the token does not exist");
}

static void tokens_are_listed_by_name(void **state)
{
    struct api_fixture *f = *state;

    f->link = LINK_SOCKET; /* The anonymous lose their rights. */
    (void)api_expect(f, "PUT", WEB, "", "{\"rights\":[\"admin\"],\"sha256\":[\"" ONE "\"]}", 201,
                     NULL);
    (void)api_expect(f, "PUT", "/v1/tokens/anonymous", "", "{\"rights\":[]}", 201, NULL);

    (void)api_expect(f, "GET", "/v1/tokens?limit=1", "", NULL, 200,
                     "{\"items\":[{\"name\":\"anonymous\",\"rights\":[],\"sha256\":[]");
    (void)api_expect(f, "GET", "/v1/tokens?order=desc", "", NULL, 200,
                     "{\"items\":[{\"name\":\"web\"");
}

static void a_time_to_live_is_shown(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", WEB, "",
                     "{\"rights\":[\"admin\"],\"sha256\":[\"" ONE "\"],\"ttl_ms\":60000}", 201,
                     "\"ttl_ms\":60000");
    assert_null(strstr(reply_body(f->last), "\"expires_at\":null"));
    (void)api_expect(f, "PATCH", WEB, "", "{\"ttl_ms\":null}", 200, "\"expires_at\":null");
}

/* Each with what the answer calls wrong. */
static void what_is_no_token_is_refused(void **state)
{
    static const struct {
        const char *body;
        const char *field;
    } wrong[] = {
        {"{\"sha256\":[\"" ONE "\"]}", "/rights"},
        {"{\"rights\":\"admin\",\"sha256\":[\"" ONE "\"]}", "/rights"},
        {"{\"rights\":[\"monitor\",\"Admin\"],\"sha256\":[\"" ONE "\"]}", "/rights/1"},
        {"{\"rights\":[\"write: shop\"],\"sha256\":[\"" ONE "\"]}", "/rights/0"},
        {"{\"rights\":[1],\"sha256\":[\"" ONE "\"]}", "/rights/0"},
        {"{\"rights\":[\"admin\"]}", "/sha256"},
        {"{\"rights\":[\"admin\"],\"sha256\":[]}", "/sha256"},
        {"{\"rights\":[\"admin\"],\"sha256\":\"" ONE "\"}", "/sha256"},
        {"{\"rights\":[\"admin\"],\"sha256\":[\"holdfast_" ONE "\"]}", "/sha256/0"},
        {"{\"rights\":[\"admin\"],\"sha256\":[\"" TWO "\",\"" UPPER "\"]}", "/sha256"},
        {"{\"rights\":[\"admin\"],\"sha256\":[\"" ONE "\"],\"ttl_ms\":0}", "/ttl_ms"},
        {"{\"rights\":[\"admin\"],\"sha256\":[\"" ONE "\"],\"secret\":1}", "/secret"},
    };
    struct api_fixture *f = *state;

    for (unsigned i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        api_refuses(f, "PUT", WEB, "", wrong[i].body, "invalid-field", wrong[i].field);
    }
    api_refuses(f, "PUT", "/v1/tokens/-web", "",
                "{\"rights\":[\"admin\"],\"sha256\":[\"" ONE "\"]}", "invalid-field", "name");
    (void)api_expect(f, "GET", "/v1/tokens/a%20b", "", NULL, 404, "the token does not exist");
}

static void a_secret_of_another_token_is_refused(void **state)
{
    struct api_fixture *f = *state;
    const char *body = "{\"rights\":[\"admin\"],\"sha256\":[\"" ONE "\"]}";

    (void)api_expect(f, "PUT", WEB, "", body, 201, NULL);

    (void)api_expect(f, "PUT", "/v1/tokens/other", "", body, 400,
                     "another token has the same secret");
    assert_non_null(strstr(reply_body(f->last), "\"field\":\"/sha256\""));
}

static void anonymous_has_rights_and_nothing_else(void **state)
{
    struct api_fixture *f = *state;
    const char *path = "/v1/tokens/anonymous";

    f->link = LINK_SOCKET; /* The anonymous lose their rights. */
    (void)api_expect(f, "PUT", path, "", "{\"rights\":[\"monitor\"],\"sha256\":[]}", 201, NULL);

    api_refuses(f, "PUT", path, "", "{\"rights\":[],\"sha256\":[\"" ONE "\"]}", "invalid-field",
                "/sha256");
    api_refuses(f, "PATCH", path, "", "{\"ttl_ms\":5000}", "invalid-field", "/ttl_ms");
    api_refuses(f, "DELETE", path, "", NULL, "protected", NULL);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_token_is_created_changed_and_deleted),
        TEST(tokens_are_listed_by_name),
        TEST(a_time_to_live_is_shown),
        TEST(what_is_no_token_is_refused),
        TEST(a_secret_of_another_token_is_refused),
        TEST(anonymous_has_rights_and_nothing_else),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
