/* Users by the tokens of an issuer: each has his own sessions and items, and finds no others. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "storage/nouns/issuer.h"
#include "storage/nouns/token.h"
#include "tests/lib/api/api_fixture.h"
#include "tests/lib/api/jwt_issuer.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/storage/state.h"

#define ISS   "https://id.invalid"
#define EXP_S (STATE_START_MS / 1000 + 600)

static struct jwt_issuer issuer;

static void give_rights(struct api_fixture *f, const char *rights)
{
    const struct operation put = {.kind = OPERATION_ISSUER_PUT,
                                  .issuer = {.name = slice_of_string("web"),
                                             .issuer = given_text(ISS),
                                             .audience = given_text("shop"),
                                             .subject = given_text("sub"),
                                             .keys = given_text(issuer.keys),
                                             .rights = given_text(rights)}};

    fake_node_operate(f->node, &put);
}

static void close_to_anonymous(struct api_fixture *f)
{
    const struct operation close = {
        .kind = OPERATION_TOKEN_PUT,
        .token = {.name = slice_of_string(TOKEN_ANONYMOUS), .rights = given_text("")}};

    fake_node_operate(f->node, &close);
}

static int set_up(void **state)
{
    struct api_fixture *f;

    jwt_issuer_open(&issuer, "EdDSA", "k");
    if (api_setup(state) != 0) {
        return -1;
    }
    f = *state;
    f->link = LINK_PRIVATE;
    close_to_anonymous(f);
    give_rights(f, "own:default write:default/items/cart/{sub}/");
    return 0;
}

static int tear_down(void **state)
{
    jwt_issuer_close(&issuer);
    return api_teardown(state);
}

/* The header of @user; valid until the next one. */
static const char *by(const char *user)
{
    static char header[2048];
    char claims[256];

    (void)snprintf(claims, sizeof claims,
                   "{\"iss\":\"" ISS "\",\"aud\":\"shop\",\"sub\":\"%s\",\"exp\":%llu}", user,
                   EXP_S);
    (void)snprintf(header, sizeof header, "Authorization: Bearer %s\r\n",
                   jwt_issuer_sign(&issuer, claims));
    return header;
}

static void expect(struct api_fixture *f, const char *user, const char *method, const char *target,
                   const char *body, unsigned status, const char *shown)
{
    (void)api_expect(f, method, target, by(user), body, status, shown);
}

static void a_user_is_known_by_his_id(void **state)
{
    struct api_fixture *f = *state;

    expect(f, "ann", "GET", "/v1/whoami", NULL, 200, "{\"name\":\"web\",\"user_id\":\"ann\",");
    expect(f, "ann", "GET", "/v1/namespaces", NULL, 403, "monitor");
    expect(f, "ann", "GET", NS "/tasks", NULL, 403, "read:default");
    f->link = LINK_REMOTE;
    expect(f, "ann", "GET", NS "/sessions/s", NULL, 403, "tls-required");
}

static void new_sessions_are_their_users(void **state)
{
    static const char append[] = "{\"create\":{},\"events\":[{\"type\":\"message\",\"data\":1}]}";
    struct api_fixture *f = *state;

    expect(f, "ann", "PUT", NS "/sessions/a", "{}", 201, "\"user_id\":\"ann\"");
    expect(f, "ann", "POST", NS "/sessions", "{\"user_id\":\"ann\"}", 201, "\"user_id\":\"ann\"");
    expect(f, "ann", "POST", NS "/sessions/b/events", append, 201, NULL);
    expect(f, "ann", "GET", NS "/sessions/b", NULL, 200, "\"user_id\":\"ann\"");
    expect(f, "ann", "POST", NS "/sessions", "{\"user_id\":\"bob\"}", 403, NULL);
    expect(f, "ann", "PATCH", NS "/sessions/a", "{\"user_id\":\"bob\"}", 403, NULL);
    expect(f, "ann", "PATCH", NS "/sessions/a", "{\"user_id\":null}", 403, NULL);
    expect(f, "ann", "PATCH", NS "/sessions/a", "{\"state\":{\"a\":1}}", 200, NULL);
}

static void the_sessions_of_others_are_not_there(void **state)
{
    static const char events[] = "{\"events\":[{\"type\":\"message\",\"data\":1}]}";
    static const char create[] = "{\"create\":{},\"events\":[{\"type\":\"message\",\"data\":1}]}";
    struct api_fixture *f = *state;

    expect(f, "ann", "PUT", NS "/sessions/a", "{}", 201, NULL);
    expect(f, "bob", "GET", NS "/sessions/a", NULL, 404, "not-found");
    expect(f, "bob", "PATCH", NS "/sessions/a", "{\"state\":{}}", 404, "not-found");
    expect(f, "bob", "DELETE", NS "/sessions/a", NULL, 404, "not-found");
    expect(f, "bob", "POST", NS "/sessions/a/touch", "{}", 404, "not-found");
    expect(f, "bob", "GET", NS "/sessions/a/events", NULL, 404, "not-found");
    expect(f, "bob", "POST", NS "/sessions/a/events", events, 404, "not-found");
    expect(f, "bob", "DELETE", NS "/sessions/a/events?after_seq=0", NULL, 404, "not-found");
    expect(f, "bob", "POST", NS "/sessions/a/drafts/d", "{\"from\":0,\"parts\":[1]}", 404,
           "not-found");
    expect(f, "bob", "PUT", NS "/sessions/a", "{}", 403, "forbidden");
    expect(f, "bob", "POST", NS "/sessions/a/events", create, 403, "forbidden");
    expect(f, "bob", "GET", NS "/sessions?user_id=ann", NULL, 403, "forbidden");
    expect(f, "bob", "GET", NS "/sessions", NULL, 403, "user_id");
    expect(f, "bob", "GET", NS "/sessions?user_id=bob", NULL, 200, "\"items\":[]");
    expect(f, "ann", "GET", NS "/sessions?user_id=ann", NULL, 200, "\"id\":\"a\"");
    expect(f, "ann", "DELETE", NS "/sessions/a", NULL, 204, NULL);
}

/* Each operation is judged as if it had come alone, and what is not there looks the same. */
static void a_transaction_does_not_lead_to_others(void **state)
{
    struct api_fixture *f = *state;

    expect(f, "ann", "PUT", NS "/sessions/a", "{}", 201, NULL);
    expect(f, "bob", "POST", NS "/transactions",
           "{\"ops\":[{\"method\":\"PUT\",\"path\":\"sessions/b\",\"body\":{}},"
           "{\"method\":\"GET\",\"path\":\"sessions/a\"},"
           "{\"method\":\"GET\",\"path\":\"sessions/none\"}]}",
           200, "{\"status\":404},{\"status\":404}");
    expect(f, "bob", "GET", NS "/sessions/b", NULL, 200, "\"user_id\":\"bob\"");
    expect(f, "bob", "POST", NS "/transactions",
           "{\"ops\":[{\"method\":\"GET\",\"path\":\"sessions/b\"},"
           "{\"method\":\"GET\",\"path\":\"sessions/a\"}]}",
           200, "{\"status\":404}");
    expect(f, "bob", "POST", NS "/transactions",
           "{\"ops\":[{\"method\":\"PUT\",\"path\":\"items/cart/bob/x\",\"body\":1},"
           "{\"method\":\"DELETE\",\"path\":\"sessions/a\"}]}",
           404, "\"op\":1");
    expect(f, "bob", "GET", NS "/items/cart/bob/x", NULL, 404, NULL);
    expect(f, "bob", "POST", NS "/transactions",
           "{\"ops\":[{\"method\":\"POST\",\"path\":\"tasks\","
           "\"body\":{\"tasks\":[{\"agent_id\":\"a\"}]}}]}",
           403, "\"op\":0");
}

static void each_user_has_items_of_his_own(void **state)
{
    struct api_fixture *f = *state;

    expect(f, "a", "PUT", NS "/items/cart/a/x", "1", 201, NULL);
    expect(f, "ab", "PUT", NS "/items/cart/ab/x", "1", 201, NULL);
    expect(f, "a", "GET", NS "/items/cart/ab/x", NULL, 403, NULL);
    expect(f, "ab", "GET", NS "/items/cart/a/x", NULL, 403, NULL);
    expect(f, "a/b", "GET", NS "/items/cart/a/b/x", NULL, 403, NULL);
    expect(f, "", "GET", NS "/items/cart//x", NULL, 403, NULL);
    expect(f, "a", "GET", NS "/items?prefix=cart/a", NULL, 403, NULL);
    expect(f, "a", "GET", NS "/items?prefix=cart/a/", NULL, 200, "cart/a/x");
    expect(f, "a", "GET", NS "/items/cart/a/../ab/x", NULL, 400, NULL);
}

static void an_idempotency_key_belongs_to_one_user(void **state)
{
    struct api_fixture *f = *state;
    char headers[2200];

    (void)snprintf(headers, sizeof headers, "%sIdempotency-Key: k\r\n", by("ann"));
    (void)api_expect(f, "POST", NS "/sessions", headers, "{}", 201, "\"user_id\":\"ann\"");
    (void)snprintf(headers, sizeof headers, "%sIdempotency-Key: k\r\n", by("bob"));
    (void)api_expect(f, "POST", NS "/sessions", headers, "{}", 201, "\"user_id\":\"bob\"");
    assert_null(reply_header(f->last, "Idempotency-Replayed"));
}

static bool turn_until_the_end(struct api_fixture *f, struct reply *reply)
{
    struct buffer bytes = BUFFER_EMPTY;
    struct patience patience = patience_start();
    bool is_open = true;

    while (is_open && patience_is_left(&patience, 0)) {
        api_turn(f);
        is_open = api_read(reply, 4096, &bytes);
    }
    buffer_close(&bytes);
    return !is_open;
}

/* The stream of @user's session, once it is open. */
static struct reply *follow(struct api_fixture *f, const char *user)
{
    struct reply *reply;
    char headers[2200];

    expect(f, user, "PUT", NS "/sessions/a", "{}", 201, NULL);
    (void)snprintf(headers, sizeof headers, "%sAccept: text/event-stream\r\n", by(user));
    f->thread.rights_wait_ms = 1;
    reply = api_start(f, "GET", NS "/sessions/a/events", headers, slice_of(NULL, 0));
    api_finish(f, reply);
    assert_int_equal(reply->status, 200);
    assert_non_null(reply->source);
    return reply;
}

static void a_stream_ends_with_its_token(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply = follow(f, "ann");

    f->node->state->now_ms = (EXP_S + 61) * 1000;
    close_to_anonymous(f); /* The time goes on with entries. */
    assert_true(turn_until_the_end(f, reply));
    api_free(reply);
    expect(f, "ann", "GET", NS "/sessions/a", NULL, 401, "expired");
}

static void a_stream_ends_with_the_rights_of_its_issuer(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply = follow(f, "ann");

    give_rights(f, "read:other");
    assert_true(turn_until_the_end(f, reply));
    api_free(reply);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_user_is_known_by_his_id),
        TEST(new_sessions_are_their_users),
        TEST(the_sessions_of_others_are_not_there),
        TEST(a_transaction_does_not_lead_to_others),
        TEST(each_user_has_items_of_his_own),
        TEST(an_idempotency_key_belongs_to_one_user),
        TEST(a_stream_ends_with_its_token),
        TEST(a_stream_ends_with_the_rights_of_its_issuer),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
