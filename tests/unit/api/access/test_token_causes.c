/* Tokens as identity providers make them are accepted. If one is refused, the response and the log
 * say why. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "api/access/access.h"
#include "base/os/log.h"
#include "tests/lib/api/api_fixture.h"
#include "tests/lib/api/jwt_issuer.h"

#define USERS    "/v1/issuers/users"
#define SESSIONS NS "/sessions"
#define ISS      "\"iss\":\"https://id.invalid\",\"exp\":9e9,"

static struct jwt_issuer issuer;
static char logged[2048];

void __wrap_log_write_with_fields(enum log_level level, const char *subject,
                                  const struct log_fields *fields, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

void __wrap_log_write_with_fields(enum log_level level, const char *subject,
                                  const struct log_fields *fields, const char *format, ...)
{
    va_list args;

    (void)level;
    (void)subject;
    (void)fields;
    va_start(args, format);
    (void)vsnprintf(logged, sizeof logged, format, args);
    va_end(args);
}

static void as_admin(struct api_fixture *f, const char *method, const char *target,
                     const char *body)
{
    f->link = LINK_SOCKET;
    assert_in_range(api_call(f, method, target, "", body)->status, 200, 204);
    f->link = LINK_PRIVATE;
}

static int set_up(void **state)
{
    int result = api_setup(state);
    char entry[1024];

    jwt_issuer_open(&issuer, "EdDSA", "k");
    (void)snprintf(entry, sizeof entry,
                   "{\"issuer\":\"https://id.invalid\",\"audience\":[\"web\",\"ios\"],"
                   "\"rights\":[\"own:default\"],\"keys\":%s}",
                   issuer.keys);
    as_admin(*state, "PUT", USERS, entry);
    as_admin(*state, "PUT", "/v1/tokens/anonymous", "{\"rights\":[]}");
    return result;
}

static int tear_down(void **state)
{
    jwt_issuer_close(&issuer);
    return api_teardown(state);
}

/* Valid until the next call. */
static const char *header_for(const char *claims)
{
    static char header[LIMIT_HEADER_BYTES];

    (void)snprintf(header, sizeof header, "Authorization: Bearer %s\r\n",
                   jwt_issuer_sign(&issuer, claims));
    return header;
}

static void expect_cause(struct api_fixture *f, const char *header, unsigned status,
                         const char *cause)
{
    const struct reply *reply = api_expect(f, "POST", SESSIONS, header, NULL, status, cause);
    const struct response response = {.status = reply->status, .body = reply->body};
    const char *secret = strrchr(header, '.') != NULL ? strrchr(header, '.') : strrchr(header, ' ');
    char start[9];

    access_audit(&reply->request, &response, "-");
    assert_non_null(strstr(logged, cause));
    (void)snprintf(start, sizeof start, "%s", secret + strlen(secret) - 10);
    assert_null(strstr(logged, start));
    assert_null(strstr(reply_body(reply), start));
}

static void each_refusal_names_its_cause(void **state)
{
    static const struct {
        const char *claims;
        unsigned status;
        const char *cause;
    } tokens[] = {
        {"{\"iss\":\"https://id.invalid/\"}", 401, "iss\\\" is \\\"https://id.invalid/\\\""},
        {"{\"aud\":\"web\"}", 401, "has no \\\"iss"},
        {"{" ISS "\"aud\":\"tv\"}", 401, "aud\\\" is not an audience"},
        {"{" ISS "\"client_id\":\"web\"}", 401, "aud\\\" is missing"},
        {"{" ISS "\"aud\":\"web\"}", 403, "sub\\\" claim is missing"},
        {"{" ISS "\"aud\":\"web\",\"cnf\":{}}", 401, "cnf"},
        {"{\"iss\":\"https://id.invalid\",\"aud\":\"web\",\"exp\":1}", 401, "expired"},
        {"{" ISS "\"sub\":\"a\",\"sub\":\"b\"}", 401, "duplicate key"},
    };
    struct api_fixture *f = *state;

    for (size_t i = 0; i < sizeof tokens / sizeof *tokens; i++) {
        expect_cause(f, header_for(tokens[i].claims), tokens[i].status, tokens[i].cause);
    }
    expect_cause(f, "Authorization: Bearer 0123456789abcdef\r\n", 401, "opaque");
    expect_cause(f, "Authorization: holdfast_0123456789abcdef\r\n", 401, "was ignored");
    expect_cause(f, "Authorization: Bearer holdfast_0123456789abcdef\r\n", 401, "expired");
    as_admin(f, "DELETE", USERS, NULL);
    expect_cause(f, header_for("{" ISS "\"aud\":\"web\"}"), 401, "has no issuer");
}

static void the_cause_is_also_named_if_other_rights_remain(void **state)
{
    static const char foreign[] = "{\"iss\":\"https://other.invalid\"}";
    struct api_fixture *f = *state;

    as_admin(f, "PATCH", USERS, "{\"rights\":[\"own:default\",\"write:default/items/board/\"]}");
    as_admin(f, "PUT", "/v1/tokens/anonymous", "{\"rights\":[\"write:default/items/board/\"]}");
    expect_cause(f, header_for("{" ISS "\"aud\":\"web\"}"), 403, "sub\\\" claim is missing");
    expect_cause(f, header_for(foreign), 403, "no such issuer");
    (void)api_expect(f, "PUT", NS "/items/board/a", header_for(foreign), "1", 201, NULL);
    (void)api_expect(f, "GET", "/v1/whoami", header_for(foreign), NULL, 200, "no such issuer");
}

static void each_audience_counts_in_the_claim_that_was_set(void **state)
{
    static const char by_client[] = "{" ISS "\"sub\":\"ann\",\"client_id\":\"ios\"}";
    static const char by_audience[] = "{" ISS "\"sub\":\"ann\",\"aud\":[\"tv\",\"ios\"]}";
    struct api_fixture *f = *state;

    (void)api_expect(f, "POST", SESSIONS, header_for("{" ISS "\"sub\":\"ann\",\"aud\":\"web\"}"),
                     NULL, 201, NULL);
    (void)api_expect(f, "POST", SESSIONS, header_for(by_audience), NULL, 201, NULL);
    as_admin(f, "PATCH", USERS, "{\"audience_claim\":\"client_id\"}");
    (void)api_expect(f, "POST", SESSIONS, header_for(by_client), NULL, 201, NULL);
    expect_cause(f, header_for(by_audience), 401, "client_id");
}

static void a_token_may_fill_the_headers(void **state)
{
    struct api_fixture *f = *state;
    char *claims;

    assert_true(asprintf(&claims, "{" ISS "\"sub\":\"ann\",\"aud\":\"web\",\"groups\":\"%0*d\"}",
                         24000, 0) > 0);
    (void)api_expect(f, "POST", SESSIONS, header_for(claims), NULL, 201, NULL);
    free(claims);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(each_refusal_names_its_cause),
        TEST(the_cause_is_also_named_if_other_rights_remain),
        TEST(each_audience_counts_in_the_claim_that_was_set),
        TEST(a_token_may_fill_the_headers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
