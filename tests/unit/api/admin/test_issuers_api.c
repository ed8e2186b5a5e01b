/* Issuers as clients manage them, with keys, rights and origins as people have them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "tests/lib/api/api_fixture.h"

#define USERS "/v1/issuers/users"

#define KEY                                                                                        \
    "\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"x\":\"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo\""
#define KEYS   "{\"keys\":[{" KEY ",\"kid\":\"1\"}]}"
#define WHO    "\"issuer\":\"https://id.invalid/\",\"audience\":\"shop\""
#define RIGHTS "\"rights\":[\"own:shop\",\"write:shop/items/cart/{sub}/\"]"
#define WHOLE  "{" WHO ",\"keys\":" KEYS "," RIGHTS "}"

static void an_issuer_is_created_changed_and_deleted(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", USERS, "If-None-Match: *\r\n", WHOLE, 201,
                     "{\"name\":\"users\"," WHO ",\"subject\":\"sub\",\"keys\":" KEYS "," RIGHTS
                     ",\"origins\":[],\"revision\":2,\"created_at\":\"");
    assert_string_equal(reply_header(f->last, "ETag"), "\"2\"");
    (void)api_expect(f, "PATCH", USERS, "If-Match: \"2\"\r\n",
                     "{\"subject\":\"email\",\"keys\":{" KEY "}}", 200,
                     "\"subject\":\"email\",\"keys\":{" KEY "}," RIGHTS);
    (void)api_expect(f, "PATCH", USERS, "", "{\"subject\":null,\"rights\":[]}", 200,
                     "\"subject\":\"sub\",\"keys\":{" KEY "},\"rights\":[],");
    api_refuses(f, "PATCH", USERS, "If-Match: \"2\"\r\n", "{}", "precondition-failed", NULL);

    (void)api_expect(f, "GET", USERS, "", NULL, 200, "\"rights\":[]");
    (void)api_expect(f, "DELETE", USERS, "", NULL, 204, NULL);
    (void)api_expect(f, "GET", USERS, "", NULL, 404, "the issuer does not exist");
    (void)api_expect(f, "PATCH", USERS, "", "{\"rights\":[]}", 404, "the issuer does not exist");
}

static void an_audience_in_a_claim_belongs_to_one_entry(void **state)
{
    static const char other[] = "{\"issuer\":\"https://id.invalid/\",\"audience\":[\"ios\",\"tv\"],"
                                "\"keys\":" KEYS "," RIGHTS "}";
    static const char staff[] = "/v1/issuers/staff";
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", USERS, "", WHOLE, 201, "\"audience_claim\":\"aud\"");
    (void)api_expect(f, "PUT", staff, "", other, 201, "\"audience\":[\"ios\",\"tv\"],");
    api_refuses(f, "PATCH", USERS, "", "{\"audience\":[\"shop\",\"tv\"]}", "invalid-field",
                "/audience");
    (void)api_expect(f, "PATCH", USERS, "", "{\"audience\":[\"tv\"],\"audience_claim\":\"azp\"}",
                     200, "\"audience\":\"tv\",");
    (void)api_expect(f, "PATCH", USERS, "", "{\"rights\":[]}", 200, "\"audience_claim\":\"azp\"");
    api_refuses(f, "PATCH", USERS, "", "{\"audience_claim\":null}", "invalid-field", "/audience");
    api_refuses(f, "PATCH", USERS, "", "{\"audience\":[]}", "invalid-field", "/audience");
    api_refuses(f, "PATCH", USERS, "", "{\"audience\":[\"a\",1]}", "invalid-field", "/audience");
}

static void a_keys_url_stays_until_it_or_the_keys_are_replaced(void **state)
{
#define URL "\"keys_url\":\"https://id.invalid/keys\""
    static const char *const endings[] = {"{\"keys_url\":null}", "{\"keys\":" KEYS "}"};
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", USERS, "", WHOLE, 201, "\"keys_url\":null");
    for (size_t i = 0; i < sizeof endings / sizeof *endings; i++) {
        (void)api_expect(f, "PATCH", USERS, "", "{" URL "}", 200, URL);
        (void)api_expect(f, "PATCH", USERS, "", "{\"rights\":[]}", 200, URL);
        (void)api_expect(f, "PATCH", USERS, "", endings[i], 200, "\"keys_url\":null");
    }
}

static void a_keys_url_must_be_protected_and_short(void **state)
{
    static const char *const bad[] = {"7",
                                      "\"\"",
                                      "\"https://\"",
                                      "\"file:///keys\"",
                                      "\"http://id.invalid/\"",
                                      "\"http://localhost:80@id.invalid/\"",
                                      "\"https://a:b@id.invalid/\"",
                                      "\"https://id.invalid/\\r\\nA:b\""};
    struct api_fixture *f = *state;
    char body[LIMIT_ISSUER_URL_BYTES + 32];

    (void)api_expect(f, "PUT", USERS, "", WHOLE, 201, NULL);
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        (void)snprintf(body, sizeof body, "{\"keys_url\":%s}", bad[i]);
        api_refuses(f, "PATCH", USERS, "", body, "invalid-field", "/keys_url");
    }
    for (int extra = 0; extra <= 1; extra++) {
        (void)snprintf(body, sizeof body, "{\"keys_url\":\"https://id.invalid/%0*d\"}",
                       (int)(LIMIT_ISSUER_URL_BYTES - strlen("https://id.invalid/")) + extra, 0);
        (void)api_expect(f, "PATCH", USERS, "", body, extra == 0 ? 200 : 400, NULL);
    }
}

static unsigned set_audiences(struct api_fixture *f, unsigned n)
{
    struct buffer body = BUFFER_EMPTY;
    unsigned status;

    for (unsigned i = 0; i < n; i++) {
        buffer_append_format(&body, "%s\"%0*u\"", i == 0 ? "{\"audience\":[" : ",",
                             (int)LIMIT_ISSUER_TEXT_BYTES, i);
    }
    buffer_append(&body, "]}", 3);
    status = api_call(f, "PATCH", USERS, "", (const char *)body.data)->status;
    buffer_close(&body);
    return status;
}

static void several_audiences_have_a_limit(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", USERS, "", WHOLE, 201, NULL);
    assert_int_equal(set_audiences(f, LIMIT_ISSUER_AUDIENCES), 200);
    assert_int_equal(set_audiences(f, LIMIT_ISSUER_AUDIENCES + 1), 400);
}

static void an_issuer_can_grant_read_own(void **state)
{
    static const char rights[] = "{\"rights\":[\"monitor\",\"read-own:shop\"]}";
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", USERS, "", WHOLE, 201, NULL);
    (void)api_expect(f, "PATCH", USERS, "", rights, 200, "read-own:shop");
}

static void issuers_are_listed_by_name(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", USERS, "", WHOLE, 201, NULL);
    (void)api_expect(f, "PUT", "/v1/issuers/staff", "",
                     "{\"issuer\":\"a\",\"audience\":\"b\",\"keys\":" KEYS ",\"rights\":[]}", 201,
                     NULL);

    (void)api_expect(f, "GET", "/v1/issuers?limit=1", "", NULL, 200,
                     "{\"items\":[{\"name\":\"staff\"");
    (void)api_expect(f, "GET", "/v1/issuers?order=desc", "", NULL, 200,
                     "{\"items\":[{\"name\":\"users\"");
}

/* Browsers compare them with what they send, to the byte. */
static void origins_are_kept_as_browsers_send_them(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(
        f, "PUT", USERS, "",
        "{" WHO ",\"keys\":" KEYS ",\"rights\":[],\"origins\":[\"https://Shop.invalid/\","
        "\"https://b.invalid:443\",\"http://c.invalid:80/\",\"http://localhost:443\"]}",
        201,
        "\"origins\":[\"https://shop.invalid\",\"https://b.invalid\","
        "\"http://c.invalid\",\"http://localhost:443\"]");
    (void)api_expect(f, "PATCH", USERS, "", "{\"origins\":[]}", 200, "\"origins\":[]");
    (void)api_expect(f, "PATCH", USERS, "", "{\"origins\":null}", 200, "\"origins\":[]");
}

/* Each with what the answer calls wrong. */
static void what_is_no_issuer_is_refused(void **state)
{
    static const struct {
        const char *body;
        const char *field;
    } wrong[] = {
        {"{\"audience\":\"shop\",\"keys\":" KEYS "," RIGHTS "}", "/issuer"},
        {"{\"issuer\":\"\",\"audience\":\"shop\",\"keys\":" KEYS "," RIGHTS "}", "/issuer"},
        {"{\"issuer\":\"a\\n\",\"audience\":\"shop\",\"keys\":" KEYS "," RIGHTS "}", "/issuer"},
        {"{\"issuer\":\"a\",\"audience\":[[\"shop\"]],\"keys\":" KEYS "," RIGHTS "}", "/audience"},
        {"{" WHO ",\"subject\":7,\"keys\":" KEYS "," RIGHTS "}", "/subject"},
        {"{" WHO "," RIGHTS "}", "/keys"},
        {"{" WHO ",\"keys\":null," RIGHTS "}", "/keys"},
        {"{" WHO ",\"keys\":{\"keys\":[]}," RIGHTS "}", "/keys"},
        {"{" WHO ",\"keys\":{" KEY ",\"d\":\"AAAA\"}," RIGHTS "}", "/keys"},
        {"{" WHO ",\"keys\":" KEYS "}", "/rights"},
        {"{" WHO ",\"keys\":" KEYS ",\"rights\":\"own:shop\"}", "/rights"},
        {"{" WHO ",\"keys\":" KEYS ",\"rights\":[\"own:shop\",\"read: shop\"]}", "/rights/1"},
        {"{" WHO ",\"keys\":" KEYS ",\"rights\":[\"own\"]}", "/rights/0"},
        {"{" WHO ",\"keys\":" KEYS "," RIGHTS ",\"origins\":[\"*\"]}", "/origins/0"},
        {"{" WHO ",\"keys\":" KEYS "," RIGHTS ",\"origins\":[\"shop.invalid\"]}", "/origins/0"},
        {"{" WHO ",\"keys\":" KEYS "," RIGHTS ",\"origins\":[\"https://shop.invalid/cart\"]}",
         "/origins/0"},
        {"{" WHO ",\"keys\":" KEYS "," RIGHTS ",\"jwks_uri\":\"https://id.invalid/keys\"}",
         "/jwks_uri"},
    };
    struct api_fixture *f = *state;

    for (unsigned i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        api_refuses(f, "PUT", USERS, "", wrong[i].body, "invalid-field", wrong[i].field);
    }
    api_refuses(f, "PUT", "/v1/issuers/Users", "", WHOLE, "invalid-field", "name");
    api_refuses(f, "PATCH", USERS, "", "{\"keys\":null}", "invalid-field", "/keys");
    (void)api_expect(f, "GET", "/v1/issuers/a%20b", "", NULL, 404, "the issuer does not exist");
}

static void what_belongs_to_another_entry_is_refused(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", USERS, "", WHOLE, 201, NULL);

    (void)api_expect(f, "PUT", "/v1/issuers/other", "", WHOLE, 400,
                     "another entry has the same issuer and audience");
    assert_non_null(strstr(reply_body(f->last), "\"field\":\"/audience\""));
}

static void there_is_an_end_to_how_many_there_can_be(void **state)
{
    struct api_fixture *f = *state;
    char path[64];
    char body[512];

    for (unsigned i = 0; i <= LIMIT_ISSUERS; i++) {
        (void)snprintf(path, sizeof path, "/v1/issuers/%u", i);
        (void)snprintf(body, sizeof body,
                       "{\"issuer\":\"a\",\"audience\":\"%u\",\"keys\":" KEYS ",\"rights\":[]}", i);
        (void)api_expect(f, "PUT", path, "", body, i < LIMIT_ISSUERS ? 201 : 507, NULL);
    }

    assert_non_null(strstr(reply_body(f->last), "the maximum of 256 issuers"));
    assert_non_null(
        strstr(reply_body(f->last), "\"quota\":\"issuers\",\"limit\":256,\"used\":256"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_issuer_is_created_changed_and_deleted, api_setup,
                                        api_teardown),
        cmocka_unit_test_setup_teardown(issuers_are_listed_by_name, api_setup, api_teardown),
        cmocka_unit_test_setup_teardown(an_issuer_can_grant_read_own, api_setup, api_teardown),
        cmocka_unit_test_setup_teardown(origins_are_kept_as_browsers_send_them, api_setup,
                                        api_teardown),
        cmocka_unit_test_setup_teardown(what_is_no_issuer_is_refused, api_setup, api_teardown),
        cmocka_unit_test_setup_teardown(what_belongs_to_another_entry_is_refused, api_setup,
                                        api_teardown),
        cmocka_unit_test_setup_teardown(there_is_an_end_to_how_many_there_can_be, api_setup,
                                        api_teardown),
        cmocka_unit_test_setup_teardown(an_audience_in_a_claim_belongs_to_one_entry, api_setup,
                                        api_teardown),
        cmocka_unit_test_setup_teardown(several_audiences_have_a_limit, api_setup, api_teardown),
        cmocka_unit_test_setup_teardown(a_keys_url_stays_until_it_or_the_keys_are_replaced,
                                        api_setup, api_teardown),
        cmocka_unit_test_setup_teardown(a_keys_url_must_be_protected_and_short, api_setup,
                                        api_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
