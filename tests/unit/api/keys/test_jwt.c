/* A JSON Web Token is taken if its issuer made it for this cluster and this time, and is refused
 * with the reason otherwise. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>
#include <openssl/hmac.h>

#include "api/keys/jwt.h"
#include "base/text/base64.h"
#include "tests/lib/api/jwt_issuer.h"

#define NOW_S 1800000000ull
#define CLAIMS                                                                                     \
    "{\"iss\":\"https://id.invalid\",\"aud\":\"shop\",\"sub\":\"ann\",\"exp\":1800000600}"

struct fixture {
    struct jwt_issuer issuer;
    struct jwt_keys *keys;
    struct error error;
};

static void open_fixture(struct fixture *f, const char *algorithm)
{
    jwt_issuer_open(&f->issuer, algorithm, "k1");
    assert_int_equal(jwt_keys_parse(slice_of_string(f->issuer.keys), &f->keys, &f->error),
                     STATUS_OK);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    open_fixture(f, "ES256");
    *state = f;
    return 0;
}

static void close_fixture(struct fixture *f)
{
    jwt_keys_free(f->keys);
    jwt_issuer_close(&f->issuer);
}

static int teardown(void **state)
{
    close_fixture(*state);
    free(*state);
    return 0;
}

/* What becomes of @token, with the reason in f->error. */
static enum status verify_at(struct fixture *f, const char *token, uint64_t now_s)
{
    uint64_t expires_at_ms;
    struct jwt jwt;
    enum status status = jwt_read(slice_of_string(token), &jwt, &f->error);

    if (status == STATUS_OK) {
        status = jwt_check(&jwt, now_s * 1000, &expires_at_ms, &f->error);
        status = status == STATUS_OK ? jwt_verify(&jwt, f->keys, NULL, &f->error) : status;
        jwt_close(&jwt);
    }
    return status;
}

static void expect_refused(struct fixture *f, const char *token, enum status status,
                           const char *why)
{
    assert_int_equal(verify_at(f, token, NOW_S), status);
    if (strstr(f->error.text, why) == NULL) {
        fail_msg("\"%s\" does not say \"%s\"", f->error.text, why);
    }
}

static void each_algorithm_is_verified(void **state)
{
    static const char *const algorithms[] = {"RS256", "RS384", "RS512", "PS256", "PS384", "PS512",
                                             "ES256", "ES384", "ES512", "EdDSA", "Ed448"};

    (void)state;
    for (unsigned i = 0; i < sizeof algorithms / sizeof *algorithms; i++) {
        struct fixture f;
        const char *token;
        char *changed;

        open_fixture(&f, algorithms[i]);
        token = jwt_issuer_sign(&f.issuer, CLAIMS);
        assert_int_equal(verify_at(&f, token, NOW_S), STATUS_OK);
        changed = strdup(token);
        changed[strlen(changed) - 10] = changed[strlen(changed) - 10] == 'A' ? 'B' : 'A';
        expect_refused(&f, changed, STATUS_PERMISSION, "signature is not valid");
        free(changed);
        close_fixture(&f);
    }
}

/* RFC 7515, A.2 and A.3. */
static void the_examples_of_the_standard_are_verified(void **state)
{
    static const char rsa_key[] =
        "{\"kty\":\"RSA\",\"n\":\"ofgWCuLjybRlzo0tZWJjNiuSfb4p4fAkd_wWJcyQoTbji9k0l8W26mPddx"
        "HmfHQp-Vaw-4qPCJrcS2mJPMEzP1Pt0Bm4d4QlL-yRT-SFd2lZS-pCgNMsD1W_YpRPEwOWvG6b32690r2jZ47soMZo"
        "9wGzjb_7OMg0LOL-bSf63kpaSHSXndS5z5rexMdbBYUsLA9e-KXBdQOS-UTo7WTBEMa2R2CapHg665xsmtdVMTBQY4"
        "uDZlxvb3qCo5ZwKh9kG4LT6_I5IhlJH7aGhyxXFvUK-DWNmoudF8NAco9_h9iaGNj8q2ethFkMLs91kzk2PAcDTW9g"
        "b54h4FRWyuXpoQ\",\"e\":\"AQAB\"}";
    static const char rsa_token[] =
        "eyJhbGciOiJSUzI1NiJ9.eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxl"
        "LmNvbS9pc19yb290Ijp0cnVlfQ.cC4hiUPoj9Eetdgtv3hF80EGrhuB__dzERat0XF9g2VtQgr9PJbu3XOiZj5RZmh"
        "7AAuHIm4Bh-0Qc_lF5YKt_O8W2Fp5jujGbds9uJdbF9CUAr7t1dnZcAcQjbKBYNX4BAynRFdiuB--f_nZLgrnbyTyW"
        "zO75vRK5h6xBArLIARNPvkSjtQBMHlb1L07Qe7K0GarZRmB_eSN9383LcOLn6_dO--xi12jzDwusC-eOkHWEsqtFZE"
        "Sc6BfI7noOPqvhJ1phCnvWh6IeYI2w9QOYEUipUTI8np6LbgGY9Fs98rqVt5AXLIhWkWywlVmtVrBp0igcN_IoypGl"
        "UPQGe77Rw";
    static const char ec_key[] =
        "{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU\","
        "\"y\":\"x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0\"}";
    static const char ec_token[] =
        "eyJhbGciOiJFUzI1NiJ9.eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxl"
        "LmNvbS9pc19yb290Ijp0cnVlfQ.DtEhU3ljbEg8L38VWAfUAqOyKAM6-Xx-F4GawxaepmXFCgfTjDxw5djxLa8ISlS"
        "ApmWQxfKTUJqPP3-Kg6NU1Q";
    const struct {
        const char *key;
        const char *token;
    } examples[] = {{rsa_key, rsa_token}, {ec_key, ec_token}};

    (void)state;
    for (unsigned i = 0; i < 2; i++) {
        struct fixture f;

        assert_int_equal(jwt_keys_parse(slice_of_string(examples[i].key), &f.keys, &f.error),
                         STATUS_OK);
        assert_int_equal(verify_at(&f, examples[i].token, 1300819379), STATUS_OK);
        jwt_keys_free(f.keys);
    }
}

static void the_key_and_not_the_header_decides_how_it_is_signed(void **state)
{
    struct fixture *f = *state;
    char *public_key = jwt_issuer_public_pem(&f->issuer);
    struct buffer token = BUFFER_EMPTY;
    uint8_t code[EVP_MAX_MD_SIZE];
    unsigned size;

    expect_refused(f, jwt_issuer_sign_with(&f->issuer, "{\"alg\":\"none\"}", CLAIMS),
                   STATUS_PERMISSION, "\"alg\" is not a supported");
    expect_refused(f, jwt_issuer_sign_with(&f->issuer, "{\"alg\":\"RS256\"}", CLAIMS),
                   STATUS_PERMISSION, "\"alg\" does not match");
    expect_refused(f, jwt_issuer_sign_with(&f->issuer, "{\"kid\":\"k1\"}", CLAIMS),
                   STATUS_PERMISSION, "no \"alg\"");

    /* No signature at all. */
    base64_encode(BASE64_URL, slice_of_string("{\"alg\":\"none\"}"), &token);
    buffer_append_byte(&token, '.');
    base64_encode(BASE64_URL, slice_of_string(CLAIMS), &token);
    buffer_append(&token, ".", 2);
    expect_refused(f, (const char *)token.data, STATUS_PERMISSION, "\"alg\" is not a supported");

    /* What everybody knows is no secret to sign with. */
    buffer_clear(&token);
    base64_encode(BASE64_URL, slice_of_string("{\"alg\":\"HS256\",\"kid\":\"k1\"}"), &token);
    buffer_append_byte(&token, '.');
    base64_encode(BASE64_URL, slice_of_string(CLAIMS), &token);
    assert_non_null(HMAC(EVP_sha256(), public_key, (int)strlen(public_key), token.data, token.size,
                         code, &size));
    buffer_append_byte(&token, '.');
    base64_encode(BASE64_URL, slice_of(code, size), &token);
    buffer_append_byte(&token, 0);
    expect_refused(f, (const char *)token.data, STATUS_PERMISSION, "\"alg\" is not a supported");
    buffer_close(&token);
    free(public_key);
}

static void the_key_that_it_names_must_be_there(void **state)
{
    struct fixture *f = *state;
    struct jwt_issuer other;

    expect_refused(f,
                   jwt_issuer_sign_with(&f->issuer, "{\"alg\":\"ES256\",\"kid\":\"k2\"}", CLAIMS),
                   STATUS_PERMISSION, "\"kid\" does not match any");
    expect_refused(f, jwt_issuer_sign_with(&f->issuer, "{\"alg\":\"ES256\",\"kid\":1}", CLAIMS),
                   STATUS_PERMISSION, "\"kid\" is not a string");
    assert_int_equal(
        verify_at(f, jwt_issuer_sign_with(&f->issuer, "{\"alg\":\"ES256\"}", CLAIMS), NOW_S),
        STATUS_OK);

    jwt_issuer_open(&other, "ES256", "k1");
    expect_refused(f, jwt_issuer_sign(&other, CLAIMS), STATUS_PERMISSION, "signature is not valid");
    jwt_issuer_close(&other);
}

static void a_signature_of_es256_is_not_in_der(void **state)
{
    struct fixture *f = *state;
    char *token = strdup(jwt_issuer_sign(&f->issuer, CLAIMS));
    char *dot = strrchr(token, '.');
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    struct buffer der = BUFFER_EMPTY;
    uint8_t signature[128];
    size_t size = sizeof signature;

    assert_int_equal(EVP_DigestSignInit(context, NULL, EVP_sha256(), NULL, f->issuer.key), 1);
    assert_int_equal(
        EVP_DigestSign(context, signature, &size, (uint8_t *)token, (size_t)(dot - token)), 1);
    buffer_append(&der, token, (size_t)(dot + 1 - token));
    base64_encode(BASE64_URL, slice_of(signature, size), &der);
    buffer_append_byte(&der, 0);
    expect_refused(f, (const char *)der.data, STATUS_PERMISSION, "signature is not valid");
    buffer_close(&der);
    EVP_MD_CTX_free(context);
    free(token);
}

static void it_is_good_between_its_times_with_a_minute_of_grace(void **state)
{
    static const char bounded[] = "{\"nbf\":1800000000,\"exp\":1800000600.5}";
    struct fixture *f = *state;
    const char *token = jwt_issuer_sign(&f->issuer, bounded);

    assert_int_equal(verify_at(f, token, NOW_S - 60), STATUS_OK);
    assert_int_equal(verify_at(f, token, NOW_S - 61), STATUS_PERMISSION);
    assert_non_null(strstr(f->error.text, "not valid yet"));
    assert_int_equal(verify_at(f, token, NOW_S + 660), STATUS_OK);
    assert_int_equal(verify_at(f, token, NOW_S + 661), STATUS_PERMISSION);
    assert_non_null(strstr(f->error.text, "expired"));
}

static void its_times_are_numbers(void **state)
{
    static const struct {
        const char *claims;
        const char *why;
    } wrong[] = {
        {"{\"iss\":\"a\"}", "\"exp\" is missing or not a number"},
        {"{\"exp\":null}", "\"exp\" is missing or not a number"},
        {"{\"exp\":\"1800000600\"}", "\"exp\" is missing or not a number"},
        {"{\"exp\":-1}", "expired"},
        {"{\"exp\":0}", "expired"},
        {"{\"exp\":1800000600,\"nbf\":\"1\"}", "\"nbf\" is not a number"},
        {"{\"exp\":1800000600,\"nbf\":1e300}", "not valid yet"},
    };
    struct fixture *f = *state;

    for (unsigned i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        expect_refused(f, jwt_issuer_sign(&f->issuer, wrong[i].claims), STATUS_PERMISSION,
                       wrong[i].why);
    }
    assert_int_equal(verify_at(f, jwt_issuer_sign(&f->issuer, "{\"exp\":1e300}"), NOW_S),
                     STATUS_OK);
}

static void extensions_that_must_be_known_are_not(void **state)
{
    struct fixture *f = *state;

    expect_refused(f,
                   jwt_issuer_sign_with(
                       &f->issuer, "{\"alg\":\"ES256\",\"crit\":[\"b64\"],\"b64\":false}", CLAIMS),
                   STATUS_PERMISSION, "\"crit\"");
    expect_refused(f, jwt_issuer_sign_with(&f->issuer, "{\"alg\":\"ES256\",\"crit\":null}", CLAIMS),
                   STATUS_PERMISSION, "\"crit\"");
}

static void what_could_be_read_in_two_ways_is_refused(void **state)
{
    struct fixture *f = *state;

    expect_refused(f,
                   jwt_issuer_sign(&f->issuer, "{\"exp\":1800000600,\"sub\":\"a\",\"sub\":\"b\"}"),
                   STATUS_INVALID, "duplicate key");
    expect_refused(
        f, jwt_issuer_sign(&f->issuer, "{\"exp\":1800000600,\"sub\":\"a\",\"s\\u0075b\":\"b\"}"),
        STATUS_INVALID, "duplicate key");
    expect_refused(f,
                   jwt_issuer_sign_with(&f->issuer, "{\"alg\":\"ES256\",\"alg\":\"none\"}", CLAIMS),
                   STATUS_INVALID, "duplicate key");
    expect_refused(f, jwt_issuer_sign(&f->issuer, "[1]"), STATUS_INVALID, "not a JSON object");
    expect_refused(f, jwt_issuer_sign(&f->issuer, "{\"exp\":1800000600}x"), STATUS_INVALID, "JSON");
}

static void unused_claims_may_hold_any_json(void **state)
{
    static const char *const claims[] = {
        "\"account\":12345678901234567890", "\"x\":1e999",  "\"name\":\"Ann \\ud83d\"",
        "\"\\u0000\":{\"\\udc00\":[]}",     "\"nbf\":null", "\"cnf\":null",
        "\"events\":{\"party\":{}}",
    };
    struct fixture *f = *state;
    char text[128];

    for (size_t i = 0; i < sizeof claims / sizeof *claims; i++) {
        (void)snprintf(text, sizeof text, "{\"exp\":1800000600,%s}", claims[i]);
        assert_int_equal(verify_at(f, jwt_issuer_sign(&f->issuer, text), NOW_S), STATUS_OK);
    }
}

static const char *sign_as(struct fixture *f, const char *type)
{
    char header[128];

    (void)snprintf(header, sizeof header, "{\"alg\":\"ES256\",\"kid\":null,\"typ\":\"%s\"}", type);
    return jwt_issuer_sign_with(&f->issuer, header, CLAIMS);
}

static void only_bearer_tokens_are_accepted(void **state)
{
    static const char logout[] =
        "{\"exp\":9e9,\"events\":{\"http://schemas.openid.net/event/backchannel-logout\":{}}}";
    struct fixture *f = *state;

    assert_int_equal(verify_at(f, sign_as(f, "at+jwt"), NOW_S), STATUS_OK);
    expect_refused(f, sign_as(f, "logout+jwt"), STATUS_PERMISSION, "logout");
    expect_refused(f, sign_as(f, "application/Logout+JWT"), STATUS_PERMISSION, "logout");
    expect_refused(f, sign_as(f, "secevent+jwt"), STATUS_PERMISSION, "security event");
    expect_refused(f, jwt_issuer_sign(&f->issuer, logout), STATUS_PERMISSION, "logout");
    expect_refused(f, jwt_issuer_sign(&f->issuer, "{\"exp\":9e9,\"cnf\":{\"jkt\":\"a\"}}"),
                   STATUS_PERMISSION, "\"cnf\"");
}

static void an_rsa_key_that_names_an_algorithm_is_only_for_that_one(void **state)
{
    struct fixture f;
    char key[1024];

    (void)state;
    jwt_issuer_open(&f.issuer, "PS256", "k1");
    (void)snprintf(key, sizeof key, "{\"keys\":[{\"alg\":\"PS256\",%s",
                   strstr(f.issuer.keys, "\"kty\""));
    assert_int_equal(jwt_keys_parse(slice_of_string(key), &f.keys, NULL), STATUS_OK);
    assert_int_equal(verify_at(&f, jwt_issuer_sign(&f.issuer, CLAIMS), NOW_S), STATUS_OK);
    f.issuer.algorithm = "RS256";
    expect_refused(&f, jwt_issuer_sign(&f.issuer, CLAIMS), STATUS_PERMISSION, "does not match");
    close_fixture(&f);
}

static void other_texts_are_no_tokens(void **state)
{
    static const char *const texts[] = {
        "",
        ".",
        "..",
        "...",
        "a.b.c",
        "Zm9v",
        "e30.e30",
        "e30.e30.e30.e30", /* Four parts; an encrypted one has five. */
        "e30=.e30=.AA",    /* Padding. */
        "e30.e31.AA",      /* Bits behind the last byte. */
        "e30.e30.A",
        "e30.e30.A/+A", /* The other alphabet. */
        " e30.e30.AA",
        "e30.e30.AA\n",
    };
    struct fixture *f = *state;
    struct jwt jwt;

    for (unsigned i = 0; i < sizeof texts / sizeof *texts; i++) {
        if (jwt_read(slice_of_string(texts[i]), &jwt, &f->error) != STATUS_INVALID) {
            fail_msg("\"%s\" was taken", texts[i]);
        }
    }
    assert_int_equal(jwt_read(slice_of_string("e30.e30."), &jwt, NULL), STATUS_OK);
    jwt_close(&jwt);
}

static bool is_for(struct fixture *f, const char *claims, const char *audience)
{
    struct jwt jwt;
    bool is;

    assert_int_equal(jwt_read(slice_of_string(jwt_issuer_sign(&f->issuer, claims)), &jwt, NULL),
                     STATUS_OK);
    is = jwt_is_for(&jwt, slice_of_string("aud"), slice_of_string(audience));
    jwt_close(&jwt);
    return is;
}

static void it_says_by_whom_and_for_whom_it_is(void **state)
{
    struct fixture *f = *state;
    struct jwt jwt;

    assert_int_equal(jwt_read(slice_of_string(jwt_issuer_sign(&f->issuer, CLAIMS)), &jwt, NULL),
                     STATUS_OK);
    assert_true(jwt_is_by(&jwt, slice_of_string("https://id.invalid")));
    assert_false(jwt_is_by(&jwt, slice_of_string("https://id.invalid/")));
    assert_false(jwt_is_by(&jwt, slice_of_string("")));
    jwt_close(&jwt);

    assert_true(is_for(f, "{\"aud\":\"shop\"}", "shop"));
    assert_true(is_for(f, "{\"aud\":[\"other\",\"shop\"]}", "shop"));
    assert_false(is_for(f, "{\"aud\":\"shop2\"}", "shop"));
    assert_false(is_for(f, "{\"aud\":[]}", "shop"));
    assert_false(is_for(f, "{\"aud\":{\"shop\":\"shop\"}}", "shop"));
    assert_false(is_for(f, "{\"aud\":[[\"shop\"]]}", "shop"));
    assert_false(is_for(f, "{}", "shop"));
}

static void expect_claim(struct fixture *f, const char *claims, const char *name, const char *text)
{
    struct buffer found = BUFFER_EMPTY;
    struct jwt jwt;

    assert_int_equal(jwt_read(slice_of_string(jwt_issuer_sign(&f->issuer, claims)), &jwt, NULL),
                     STATUS_OK);
    jwt_append_claim(&jwt, slice_of_string(name), &found);
    assert_true(slice_equals_string(buffer_slice(&found), text));
    buffer_close(&found);
    jwt_close(&jwt);
}

static void a_user_is_named_by_a_text_or_a_number(void **state)
{
    struct fixture *f = *state;

    expect_claim(f, CLAIMS, "sub", "ann");
    expect_claim(f, "{\"uid\":42}", "uid", "42");
    expect_claim(f, "{\"https://id.invalid/claims/id\":\"J\\u00f6rg\"}",
                 "https://id.invalid/claims/id", "Jörg");
    expect_claim(f, "{\"uid\":null}", "uid", "");
    expect_claim(f, "{\"uid\":[\"a\"]}", "uid", "");
    expect_claim(f, "{}", "uid", "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_algorithm_is_verified),
        cmocka_unit_test(the_examples_of_the_standard_are_verified),
        cmocka_unit_test_setup_teardown(the_key_and_not_the_header_decides_how_it_is_signed, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(the_key_that_it_names_must_be_there, setup, teardown),
        cmocka_unit_test_setup_teardown(a_signature_of_es256_is_not_in_der, setup, teardown),
        cmocka_unit_test_setup_teardown(it_is_good_between_its_times_with_a_minute_of_grace, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(its_times_are_numbers, setup, teardown),
        cmocka_unit_test_setup_teardown(extensions_that_must_be_known_are_not, setup, teardown),
        cmocka_unit_test_setup_teardown(what_could_be_read_in_two_ways_is_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(unused_claims_may_hold_any_json, setup, teardown),
        cmocka_unit_test_setup_teardown(only_bearer_tokens_are_accepted, setup, teardown),
        cmocka_unit_test(an_rsa_key_that_names_an_algorithm_is_only_for_that_one),
        cmocka_unit_test_setup_teardown(other_texts_are_no_tokens, setup, teardown),
        cmocka_unit_test_setup_teardown(it_says_by_whom_and_for_whom_it_is, setup, teardown),
        cmocka_unit_test_setup_teardown(a_user_is_named_by_a_text_or_a_number, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
