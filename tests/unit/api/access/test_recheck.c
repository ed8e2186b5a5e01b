/* A request that a lagging node has accepted meets a token that has changed meanwhile. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>
#include <openssl/sha.h>

#include "tests/lib/api/api_fixture.h"
#include "tests/lib/api/jwt_issuer.h"

#define SECRET "holdfast_test-a"
#define ANN    "Authorization: Bearer " SECRET "\r\nContent-Type: application/json\r\n"
#define COUNT  NS "/items/n?add=1"
#define DRAIN  "{\"drained\":true}"
#define N2     "/v1/cluster/members/n2"

/* Another node's client sets the secret and the rights of the token @name. */
static void set_token(struct api_fixture *f, const char *name, const char *secret,
                      const char *rights)
{
    struct operation operation = {
        .kind = OPERATION_TOKEN_PUT,
        .token = {.name = slice_of_string(name), .rights = {FIELD_SET, slice_of_string(rights)}}};
    uint8_t hash[SHA256_DIGEST_LENGTH];

    if (secret != NULL) {
        SHA256((const uint8_t *)secret, strlen(secret), hash);
        operation.token.hashes = (struct text_field){FIELD_SET, slice_of(hash, sizeof hash)};
    }
    fake_node_operate(f->node, &operation);
}

static void delete_ann(struct api_fixture *f)
{
    fake_node_operate(f->node, &(struct operation){.kind = OPERATION_TOKEN_DELETE,
                                                   .token.name = slice_of_string("ann")});
}

static int setup(void **state)
{
    const int result = api_setup(state);
    struct api_fixture *f = *state;

    f->link = LINK_PRIVATE;
    set_token(f, "ann", SECRET, "admin");
    return result;
}

/* Begin a request, which gets no further than the first check of its rights. */
static struct reply *begin(struct api_fixture *f, const char *method, const char *target,
                           const char *headers, const char *body)
{
    struct reply *reply;

    f->node->holds_submissions = true;
    f->node->holds_tickets = true;
    reply = api_start(f, method, target, headers, slice_of_string(body));
    api_turn(f);
    assert_false(reply->is_done);
    return reply;
}

static void end(struct api_fixture *f, struct reply *reply, unsigned status)
{
    fake_node_release(f->node);
    api_finish(f, reply);
    assert_int_equal(reply->status, status);
    api_free(reply);
}

static void a_deleted_token_does_nothing(void **state)
{
    static const char *const requests[][3] = {
        {"GET", NS "/items", ""},
        {"POST", COUNT, ""},
        {"POST", NS "/transactions", "{\"ops\":[{\"method\":\"DELETE\",\"path\":\"items/n\"}]}"},
        {"POST", NS "/drafts", "{\"drafts\":[]}"},
        {"PUT", "/v1/tokens/anonymous", "{\"rights\":[]}"},
        {"GET", "/v1/snapshot", ""},
        {"GET", "/v1/requests?kind=audit", ""},
        {"PATCH", N2, DRAIN},
        {"DELETE", N2, ""},
        {"POST", "/v1/cluster/members",
         "{\"name\":\"n4\",\"peer_address\":\"h:1\",\"api_address\":\"h:2\"}"},
        {"POST", "/v1/cluster/transfer", "{}"},
    };
    struct api_fixture *f = *state;

    (void)api_expect(f, "POST", COUNT, "", NULL, 201, NULL);
    for (size_t i = 0; i < sizeof requests / sizeof *requests; i++) {
        struct reply *reply;

        set_token(f, "ann", SECRET, "admin");
        reply = begin(f, requests[i][0], requests[i][1], ANN, requests[i][2]);
        delete_ann(f);
        end(f, reply, 401);
    }
    assert_string_equal(reply_body(api_call(f, "GET", NS "/items/n", "", NULL)), "1");
    assert_int_equal(f->node->n_changes, 0);
}

static void a_deleted_token_gets_no_stored_response(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply;

    (void)api_expect(f, "POST", COUNT, ANN "Idempotency-Key: k\r\n", NULL, 201, NULL);
    reply = begin(f, "POST", COUNT, ANN "Idempotency-Key: k\r\n", "");
    delete_ann(f);
    end(f, reply, 401);
}

static void a_rotated_secret_or_a_removed_right_is_refused(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply = begin(f, "POST", COUNT, ANN, "");

    set_token(f, "ann", SECRET, "read:default");
    end(f, reply, 403);
    reply = begin(f, "GET", NS "/items", ANN, "");
    set_token(f, "ann", "holdfast_test-b", "admin");
    end(f, reply, 401);
}

static void a_cluster_that_was_closed_refuses_requests_without_a_token(void **state)
{
    struct api_fixture *f = *state;
    struct reply *write = begin(f, "POST", COUNT, "", "");
    struct reply *read = begin(f, "GET", NS "/items", "", "");

    set_token(f, "anonymous", NULL, "");
    end(f, write, 401);
    end(f, read, 401);
}

static void a_changed_token_that_keeps_its_right_writes_once(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply = begin(f, "POST", COUNT, ANN, "");

    set_token(f, "ann", SECRET, "admin monitor");
    end(f, reply, 201);
    assert_int_equal(f->node->n_submissions, 2);
    assert_string_equal(reply_body(api_call(f, "GET", NS "/items/n", "", NULL)), "1");
}

/* Otherwise the deletion of many tokens would hold up all writes. */
static void a_change_of_another_token_defers_nothing(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply = begin(f, "POST", COUNT, ANN, "");

    set_token(f, "bob", "holdfast_test-b", "admin");
    end(f, reply, 201);
    assert_int_equal(f->node->n_submissions, 1);
}

static void a_request_that_was_validated_for_other_rights_must_be_repeated(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply = begin(f, "POST", COUNT, ANN, "");

    set_token(f, "ann", SECRET, "write:default/items/other/");
    end(f, reply, 503);
    reply = begin(f, "POST", NS "/items/other/n?add=1", ANN, "");
    set_token(f, "ann", SECRET, "write:default/items/third/");
    end(f, reply, 503);
    (void)api_expect(f, "GET", NS "/items", "", NULL, 200, "\"items\":[]");
}

static void create_issuer(struct api_fixture *f, const char *name, const struct jwt_issuer *issuer)
{
    fake_node_operate(f->node, &(struct operation){
                                   .kind = OPERATION_ISSUER_PUT,
                                   .issuer = {.name = slice_of_string(name),
                                              .issuer = {FIELD_SET, slice_of_string(name)},
                                              .audience = {FIELD_SET, slice_of_string("shop")},
                                              .subject = {FIELD_SET, slice_of_string("sub")},
                                              .keys = {FIELD_SET, slice_of_string(issuer->keys)},
                                              .rights = {FIELD_SET, slice_of_string("own:default")},
                                              .origins = {.kind = FIELD_SET}}});
}

static void only_the_deletion_of_their_own_issuer_stops_users(void **state)
{
    struct api_fixture *f = *state;
    struct jwt_issuer issuer;
    struct reply *reply;
    char headers[1024];

    jwt_issuer_open(&issuer, "EdDSA", "k");
    set_token(f, "anonymous", NULL, "");
    create_issuer(f, "users", &issuer);
    (void)snprintf(headers, sizeof headers,
                   "Content-Type: application/json\r\nAuthorization: Bearer %s\r\n",
                   jwt_issuer_sign(&issuer, "{\"iss\":\"users\",\"aud\":\"shop\",\"sub\":\"u\","
                                            "\"exp\":99999999999}"));

    reply = begin(f, "PUT", NS "/sessions/first", headers, "{}");
    create_issuer(f, "others", &issuer);
    end(f, reply, 201);
    reply = begin(f, "PUT", NS "/sessions/second", headers, "{}");
    fake_node_operate(f->node, &(struct operation){.kind = OPERATION_ISSUER_DELETE,
                                                   .issuer.name = slice_of_string("users")});
    end(f, reply, 401);
    (void)api_expect(f, "GET", NS "/sessions/second", ANN, NULL, 404, NULL);
    jwt_issuer_close(&issuer);
}

static void a_node_without_a_leader_does_not_call_a_token_unknown(void **state)
{
    static const char unknown[] = "Authorization: Bearer holdfast_test-new\r\n";
    struct api_fixture *f = *state;

    f->node->ticket_status = STATUS_NO_LEADER;
    api_refuses(f, "POST", COUNT, unknown, NULL, "no-leader", NULL);
    api_refuses(f, "GET", "/v1/whoami", unknown, NULL, "no-leader", NULL);
    api_refuses(f, "GET", NS "/items?consistency=stale", unknown, NULL, "unauthenticated", NULL);
    (void)api_expect(f, "GET", NS "/items?consistency=stale", ANN, NULL, 200, NULL);
}

static void without_a_leader_only_the_socket_may_ask_for_a_member_change(void **state)
{
    struct api_fixture *f = *state;

    f->node->ticket_status = STATUS_NO_LEADER;
    api_refuses(f, "PATCH", N2, ANN, DRAIN, "no-leader", NULL);
    assert_int_equal(f->node->n_changes, 0);
    f->link = LINK_SOCKET;
    (void)api_expect(f, "PATCH", N2, "", DRAIN, 200, NULL);
}

static void a_token_expires_by_the_clocks_while_cluster_time_is_held(void **state)
{
    struct api_fixture *f = *state;
    const uint64_t expiry_ms = f->node->state->now_ms + 60000;

    (void)api_expect(f, "PATCH", "/v1/tokens/ann", "", "{\"ttl_ms\":60000}", 200, NULL);
    f->node->status.majority_ms = expiry_ms - 1;
    f->thread.status_expires_ms = 0;
    (void)api_expect(f, "GET", NS "/items", ANN, NULL, 200, NULL);
    f->node->status.majority_ms = expiry_ms;
    f->thread.status_expires_ms = 0;
    api_refuses(f, "GET", NS "/items", ANN, NULL, "unauthenticated", NULL);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, api_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_deleted_token_does_nothing),
        TEST(a_deleted_token_gets_no_stored_response),
        TEST(a_rotated_secret_or_a_removed_right_is_refused),
        TEST(a_cluster_that_was_closed_refuses_requests_without_a_token),
        TEST(a_changed_token_that_keeps_its_right_writes_once),
        TEST(a_change_of_another_token_defers_nothing),
        TEST(a_request_that_was_validated_for_other_rights_must_be_repeated),
        TEST(only_the_deletion_of_their_own_issuer_stops_users),
        TEST(a_node_without_a_leader_does_not_call_a_token_unknown),
        TEST(without_a_leader_only_the_socket_may_ask_for_a_member_change),
        TEST(a_token_expires_by_the_clocks_while_cluster_time_is_held),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
