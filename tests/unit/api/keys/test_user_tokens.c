/* The token of a user is known by the issuer that the state has for it, and is verified once. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "api/keys/jwt.h"
#include "api/keys/user_tokens.h"
#include "storage/nouns/issuer.h"
#include "tests/lib/api/jwt_issuer.h"
#include "tests/lib/storage/state.h"

#define ISS   "https://id.invalid"
#define EXP_S (STATE_START_MS / 1000 + 600)

struct fixture {
    struct state_fixture *state;
    struct jwt_issuer issuer;
    struct user_tokens *tokens;
    struct user user; /* Of the last token that was taken. */
    struct error error;
    unsigned n_verified; /* Signatures so far. */
};

static struct fixture *current;

enum status __real_jwt_verify(const struct jwt *jwt, const struct jwt_keys *keys,
                              uint64_t *fingerprint, struct error *error);
enum status __wrap_jwt_verify(const struct jwt *jwt, const struct jwt_keys *keys,
                              uint64_t *fingerprint, struct error *error);

enum status __wrap_jwt_verify(const struct jwt *jwt, const struct jwt_keys *keys,
                              uint64_t *fingerprint, struct error *error)
{
    current->n_verified++;
    return __real_jwt_verify(jwt, keys, fingerprint, error);
}

static void put(struct fixture *f, const char *name, const char *audience, const char *subject,
                const char *rights, const char *keys)
{
    const struct operation operation = {.kind = OPERATION_ISSUER_PUT,
                                        .issuer = {.name = slice_of_string(name),
                                                   .issuer = given_text(ISS),
                                                   .audience = given_text(audience),
                                                   .subject = given_text(subject),
                                                   .keys = given_text(keys),
                                                   .rights = given_text(rights)}};

    assert_int_equal(state_operate(f->state, &operation).first.outcome, OUTCOME_CREATED);
}

static void set_rights(struct fixture *f, const char *name, const char *rights)
{
    const struct operation operation = {
        .kind = OPERATION_ISSUER_PATCH,
        .issuer = {.name = slice_of_string(name), .rights = given_text(rights)}};

    assert_int_equal(state_operate(f->state, &operation).first.outcome, OUTCOME_OK);
}

static void delete_issuer(struct fixture *f, const char *name)
{
    const struct operation operation = {.kind = OPERATION_ISSUER_DELETE,
                                        .issuer = {.name = slice_of_string(name)}};

    assert_int_equal(state_operate(f->state, &operation).first.outcome, OUTCOME_NO_CONTENT);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    f->state = state_new();
    jwt_issuer_open(&f->issuer, "ES256", "k1");
    f->tokens = user_tokens_create();
    current = f;
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    user_tokens_destroy(f->tokens);
    jwt_issuer_close(&f->issuer);
    state_free(f->state);
    free(f);
    return 0;
}

/* Ask with the state as it is now; f->user stays valid. */
static enum status find(struct fixture *f, const char *token)
{
    enum status status = user_tokens_find(f->tokens, state_view(f->state), slice_of_string(token),
                                          &f->user, &f->error);

    state_view_end(f->state);
    return status;
}

static void expect_user(struct fixture *f, const char *token, const char *issuer,
                        const char *subject, const char *rights)
{
    if (find(f, token) != STATUS_OK) {
        fail_msg("%s", f->error.text);
    }
    assert_true(slice_equals_string(f->user.issuer, issuer));
    assert_true(slice_equals_string(f->user.subject, subject));
    assert_true(slice_equals_string(f->user.rights, rights));
}

static void expect_refused(struct fixture *f, const char *token, const char *why)
{
    assert_int_equal(find(f, token), STATUS_PERMISSION);
    if (strstr(f->error.text, why) == NULL) {
        fail_msg("\"%s\" does not say \"%s\"", f->error.text, why);
    }
}

/* A token for @audience, a JSON value. */
static const char *sign(struct fixture *f, const char *audience, const char *subject)
{
    char claims[512];

    (void)snprintf(claims, sizeof claims,
                   "{\"iss\":\"" ISS "\",\"aud\":%s,\"sub\":\"%s\",\"uid\":7,\"exp\":%llu}",
                   audience, subject, EXP_S);
    return jwt_issuer_sign(&f->issuer, claims);
}

/* --- Tests --- */

static void a_user_has_the_rights_of_his_issuer(void **state)
{
    struct fixture *f = *state;

    put(f, "staff", "office", "uid", "read:shop", f->issuer.keys);
    put(f, "users", "shop", "sub", "own:shop", f->issuer.keys);
    expect_user(f, sign(f, "\"shop\"", "ann"), "users", "ann", "own:shop");
    assert_int_equal(f->user.expires_at_ms, EXP_S * 1000);
    expect_user(f, sign(f, "[\"other\",\"office\"]", "ann"), "staff", "7", "read:shop");
    expect_user(f, sign(f, "[\"shop\",\"office\"]", "ann"), "staff", "7", "read:shop");
    expect_refused(f, sign(f, "\"other\"", "ann"), "\"aud\"");
}

static void what_is_meant_for_others_is_left_to_them(void **state)
{
    static const char claims[] = "{\"iss\":\"https://other.invalid\",\"aud\":\"shop\",\"exp\":9e9}";
    struct fixture *f = *state;

    assert_int_equal(find(f, sign(f, "\"shop\"", "ann")), STATUS_NOT_FOUND);
    put(f, "users", "shop", "sub", "own:shop", f->issuer.keys);
    assert_int_equal(find(f, jwt_issuer_sign(&f->issuer, claims)), STATUS_NOT_FOUND);
    assert_int_equal(find(f, ""), STATUS_NOT_FOUND);
    assert_int_equal(find(f, "ya29.a0AfH6SMB"), STATUS_NOT_FOUND);
    assert_int_equal(f->n_verified, 0);
}

static void a_good_token_is_verified_once(void **state)
{
    struct fixture *f = *state;
    const char *token;

    put(f, "users", "shop", "sub", "own:shop", f->issuer.keys);
    token = sign(f, "\"shop\"", "ann");
    for (unsigned i = 0; i < 3; i++) {
        expect_user(f, token, "users", "ann", "own:shop");
    }
    assert_int_equal(f->n_verified, 1);
}

static void a_token_is_forgotten_when_its_issuer_changes(void **state)
{
    struct fixture *f = *state;
    struct jwt_issuer other;
    const char *token;

    put(f, "staff", "office", "uid", "read:shop", f->issuer.keys);
    put(f, "users", "shop", "sub", "own:shop", f->issuer.keys);
    token = sign(f, "\"shop\"", "ann");
    expect_user(f, token, "users", "ann", "own:shop");
    set_rights(f, "staff", "write:shop"); /* Another one's. */
    expect_user(f, token, "users", "ann", "own:shop");
    assert_int_equal(f->n_verified, 1);
    set_rights(f, "users", "read:shop");
    expect_user(f, token, "users", "ann", "read:shop");
    assert_int_equal(f->n_verified, 2);

    delete_issuer(f, "users");
    expect_refused(f, token, "\"aud\"");
    jwt_issuer_open(&other, "ES256", "k1");
    put(f, "users", "shop", "sub", "own:shop", other.keys);
    expect_refused(f, token, "signature is not valid");
    delete_issuer(f, "users");
    put(f, "users", "shop", "sub", "own:shop", f->issuer.keys);
    expect_user(f, token, "users", "ann", "own:shop");
    jwt_issuer_close(&other);
}

static void it_is_good_by_the_time_of_the_cluster(void **state)
{
    struct fixture *f = *state;
    const char *token;

    put(f, "users", "shop", "sub", "own:shop", f->issuer.keys);
    token = sign(f, "\"shop\"", "ann");
    user_tokens_set_time(f->tokens, 0, EXP_S * 1000 + JWT_GRACE_MS - 1);
    expect_user(f, token, "users", "ann", "own:shop");
    user_tokens_set_time(f->tokens, 0, EXP_S * 1000 + JWT_GRACE_MS); /* Nobody wrote. */
    expect_refused(f, token, "expired");

    user_tokens_set_time(f->tokens, 0, 0);
    expect_user(f, token, "users", "ann", "own:shop");
    f->state->now_ms = EXP_S * 1000 + JWT_GRACE_MS;
    set_rights(f, "users", "read:shop");
    expect_refused(f, token, "expired");
}

/* A node that was just started goes by its own clock, until the leader has told the time. */
static void the_time_of_the_leader_counts_more_than_that_of_the_node(void **state)
{
    struct fixture *f = *state;
    const char *token;
    struct view *view;

    put(f, "users", "shop", "sub", "own:shop", f->issuer.keys);
    token = sign(f, "\"shop\"", "ann");
    user_tokens_set_time(f->tokens, 0, EXP_S * 1000 + 3600000);
    expect_refused(f, token, "expired");
    view = state_view(f->state);
    view->now_ms = STATE_START_MS + 1000;
    assert_int_equal(user_tokens_find(f->tokens, view, slice_of_string(token), &f->user, &f->error),
                     STATUS_OK);
    state_view_end(f->state);
}

static void bad_tokens_do_not_push_good_ones_out(void **state)
{
    struct fixture *f = *state;
    struct jwt_issuer other;
    char *token;
    char user[16];

    put(f, "users", "shop", "sub", "own:shop", f->issuer.keys);
    token = strdup(sign(f, "\"shop\"", "ann"));
    expect_user(f, token, "users", "ann", "own:shop");
    jwt_issuer_open(&other, "ES256", "k1");
    for (unsigned i = 0; i < USER_TOKENS_KEPT + 1; i++) {
        char claims[256];

        (void)snprintf(claims, sizeof claims,
                       "{\"iss\":\"" ISS "\",\"aud\":\"shop\",\"sub\":\"%u\",\"exp\":%llu}", i,
                       EXP_S);
        expect_refused(f, jwt_issuer_sign(&other, claims), "signature is not valid");
    }
    f->n_verified = 0;
    expect_user(f, token, "users", "ann", "own:shop");
    assert_int_equal(f->n_verified, 0);

    /* Others' good ones do, if nobody uses it. */
    for (unsigned i = 0; i < USER_TOKENS_KEPT + 1; i++) {
        (void)snprintf(user, sizeof user, "%u", i);
        expect_user(f, sign(f, "\"shop\"", user), "users", user, "own:shop");
        if (i == USER_TOKENS_KEPT / 2) {
            expect_user(f, token, "users", "ann", "own:shop");
        }
    }
    f->n_verified = 0;
    expect_user(f, token, "users", "ann", "own:shop");
    assert_int_equal(f->n_verified, 0);
    for (unsigned i = 0; i < USER_TOKENS_KEPT; i++) {
        (void)snprintf(user, sizeof user, "%u", i);
        expect_user(f, sign(f, "\"shop\"", user), "users", user, "own:shop");
    }
    f->n_verified = 0;
    expect_user(f, token, "users", "ann", "own:shop");
    assert_int_equal(f->n_verified, 1);
    jwt_issuer_close(&other);
    free(token);
}

static void a_bad_token_that_comes_again_is_not_verified_again(void **state)
{
    struct fixture *f = *state;
    struct jwt_issuer other;
    const char *token;

    put(f, "users", "shop", "sub", "own:shop", f->issuer.keys);
    jwt_issuer_open(&other, "ES256", "k2");
    token = jwt_issuer_sign(&other, "{\"iss\":\"" ISS "\",\"aud\":\"shop\",\"exp\":9e9}");
    expect_refused(f, token, "\"kid\"");
    expect_refused(f, token, "\"kid\"");
    assert_int_equal(f->n_verified, 1);
    put(f, "another", "office", "sub", "own:shop", other.keys);
    expect_refused(f, token, "\"kid\"");
    assert_int_equal(f->n_verified, 2);
    jwt_issuer_close(&other);
}

static void a_token_that_names_nobody_is_good(void **state)
{
    static const char claims[] = "{\"iss\":\"" ISS "\",\"aud\":\"shop\",\"exp\":9e9}";
    struct fixture *f = *state;
    char long_name[200];

    put(f, "users", "shop", "sub", "read:shop", f->issuer.keys);
    expect_user(f, jwt_issuer_sign(&f->issuer, claims), "users", "", "read:shop");
    memset(long_name, 'a', sizeof long_name);
    long_name[129] = '\0';
    expect_refused(f, sign(f, "\"shop\"", long_name), "\"sub\" is not a valid user id");
    expect_refused(f, sign(f, "\"shop\"", "a\\u0000b"), "\"sub\" is not a valid user id");
}

static void keys_that_this_program_cannot_read_let_nobody_in(void **state)
{
    struct fixture *f = *state;

    put(f, "users", "shop", "sub", "own:shop", "{\"keys\":[]}");
    expect_refused(f, sign(f, "\"shop\"", "ann"), "no key that this node can use");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_user_has_the_rights_of_his_issuer, setup, teardown),
        cmocka_unit_test_setup_teardown(what_is_meant_for_others_is_left_to_them, setup, teardown),
        cmocka_unit_test_setup_teardown(a_good_token_is_verified_once, setup, teardown),
        cmocka_unit_test_setup_teardown(a_token_is_forgotten_when_its_issuer_changes, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(it_is_good_by_the_time_of_the_cluster, setup, teardown),
        cmocka_unit_test_setup_teardown(the_time_of_the_leader_counts_more_than_that_of_the_node,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(bad_tokens_do_not_push_good_ones_out, setup, teardown),
        cmocka_unit_test_setup_teardown(a_bad_token_that_comes_again_is_not_verified_again, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_token_that_names_nobody_is_good, setup, teardown),
        cmocka_unit_test_setup_teardown(keys_that_this_program_cannot_read_let_nobody_in, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
