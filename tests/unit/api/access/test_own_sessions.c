/* Users by the tokens of an issuer: each has his own sessions and items, and finds no others. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>
#include <openssl/sha.h>

#include "base/text/hex.h"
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

static void give_to_anonymous(struct api_fixture *f, const char *rights)
{
    const struct operation put = {
        .kind = OPERATION_TOKEN_PUT,
        .token = {.name = slice_of_string(TOKEN_ANONYMOUS), .rights = given_text(rights)}};

    fake_node_operate(f->node, &put);
}

static void close_to_anonymous(struct api_fixture *f)
{
    give_to_anonymous(f, "");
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

/* A write of the app's server, which may do everything. */
static void as_server(struct api_fixture *f, const char *method, const char *target,
                      const char *body)
{
    f->link = LINK_SOCKET;
    assert_in_range(api_call(f, method, target, "", body)->status, 200, 204);
    f->link = LINK_PRIVATE;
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
    expect(f, "bob", "POST", NS "/transactions",
           "{\"ops\":[{\"method\":\"GET\",\"path\":\"tasks?session_id=a\"}]}", 403, "\"op\":0");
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

static void expect_user_of_item(struct api_fixture *f, const char *key, const char *shown)
{
    char target[128];

    (void)snprintf(target, sizeof target, NS "/items?prefix=%s", key);
    expect(f, "ann", "GET", target, NULL, 200, shown);
}

static void items_below_the_id_of_a_user_get_that_user_id(void **state)
{
    static const char own[] = "\"user_id\":\"ann\"";
    struct api_fixture *f = *state;

    give_rights(f, "write:default/items/board/ write:default/items/cart/{sub}/");
    as_server(f, "PUT", NS "/items/cart/ann/patched", "{}");
    expect(f, "ann", "PUT", NS "/items/cart/ann/put", "1", 201, NULL);
    expect(f, "ann", "PATCH", NS "/items/cart/ann/patched", "{\"a\":1}", 200, NULL);
    expect(f, "ann", "POST", NS "/items/cart/ann/sum?add=1", NULL, 201, NULL);
    expect(f, "ann", "POST", NS "/transactions",
           "{\"ops\":[{\"method\":\"PUT\",\"path\":\"items/cart/ann/both\",\"body\":1}]}", 200,
           NULL);
    expect(f, "ann", "PUT", NS "/items/board/shared", "1", 201, NULL);

    expect_user_of_item(f, "cart/ann/put", own);
    expect_user_of_item(f, "cart/ann/patched", own);
    expect_user_of_item(f, "cart/ann/sum", own);
    expect_user_of_item(f, "cart/ann/both", own);
    expect_user_of_item(f, "board/shared", "\"user_id\":null");
}

static void a_user_cannot_give_own_items_to_another(void **state)
{
    struct api_fixture *f = *state;

    expect(f, "ann", "PUT", NS "/items/cart/ann/x?user_id=ann", "1", 201, NULL);
    expect(f, "ann", "PUT", NS "/items/cart/ann/x?user_id=bob", "1", 403, "user_id");
    expect(f, "ann", "PATCH", NS "/items/cart/ann/x?user_id=bob", "2", 403, "user_id");
    expect(f, "ann", "POST", NS "/items/cart/ann/x?add=1&user_id=bob", NULL, 403, "user_id");
    expect(f, "ann", "POST", NS "/transactions",
           "{\"ops\":[{\"method\":\"PUT\",\"path\":\"items/cart/ann/x?user_id=bob\",\"body\":1}]}",
           403, "\"op\":0");
}

/* Bob's response for the session @id, which replaces the % in @request. The caller frees it. */
static char *ask_about(struct api_fixture *f, const char *const request[3], char id)
{
    char *target = strdup(request[1]);
    char *body = request[2] == NULL ? NULL : strdup(request[2]);
    char *response;

    *strchr(strchr(target, '%') != NULL || body == NULL ? target : body, '%') = id;
    (void)api_call(f, request[0], target, by("bob"), body);
    assert_true(asprintf(&response, "%u %s", f->last->status, reply_body(f->last)) > 0);
    free(target);
    free(body);
    return response;
}

static void sessions_of_others_look_like_missing_ones_also_after_deletion(void **state)
{
    static const char *const requests[][3] = {
        {"GET", NS "/sessions/%", NULL},
        {"PATCH", NS "/sessions/%", "{}"},
        {"DELETE", NS "/sessions/%", NULL},
        {"POST", NS "/sessions/%/touch", "{}"},
        {"GET", NS "/sessions/%/events", NULL},
        {"POST", NS "/sessions/%/events", "{\"events\":[{\"type\":\"t\",\"data\":1}]}"},
        {"DELETE", NS "/sessions/%/events?after_seq=0", NULL},
        {"POST", NS "/sessions/%/drafts/d", "{\"from\":0,\"parts\":[1]}"},
        {"POST", NS "/transactions", "{\"ops\":[{\"method\":\"GET\",\"path\":\"sessions/%\"}]}"},
        {"POST", NS "/transactions", "{\"ops\":[{\"method\":\"CHECK\",\"path\":\"sessions/%\"}]}"},
        {"POST", NS "/transactions",
         "{\"ops\":[{\"method\":\"CHECK\",\"path\":\"sessions/"
         "%\",\"headers\":{\"If-Match\":\"*\"}}]}"},
        {"POST", NS "/transactions",
         "{\"ops\":[{\"method\":\"CHECK\",\"path\":\"sessions/b\"},"
         "{\"method\":\"GET\",\"path\":\"sessions/%\"}]}"},
        {"POST", NS "/transactions",
         "{\"ops\":[{\"method\":\"DELETE\",\"path\":\"sessions/%\",\"else\":\"skip\"}]}"},
    };
    struct api_fixture *f = *state;

    expect(f, "ann", "PUT", NS "/sessions/a", "{}", 201, NULL);
    expect(f, "ann", "PUT", NS "/sessions/d", "{}", 201, NULL);
    expect(f, "ann", "DELETE", NS "/sessions/d", NULL, 204, NULL);
    for (size_t i = 0; i < sizeof requests / sizeof *requests; i++) {
        char *missing = ask_about(f, requests[i], 'm');
        char *alive = ask_about(f, requests[i], 'a');
        char *deleted = ask_about(f, requests[i], 'd');

        assert_string_equal(alive, missing);
        assert_string_equal(deleted, missing);
        free(missing);
        free(alive);
        free(deleted);
    }
    expect(f, "bob", "PUT", NS "/sessions/d", "{}", 403, "not available");
    expect(f, "ann", "GET", NS "/sessions/d", NULL, 410, NULL);
    expect(f, "ann", "PUT", NS "/sessions/d", "{}", 410, NULL);
}

static void a_draft_does_not_tell_about_tasks(void **state)
{
    struct api_fixture *f = *state;
    char headers[2200];

    expect(f, "ann", "PUT", NS "/sessions/a", "{}", 201, NULL);
    (void)snprintf(headers, sizeof headers, "%sTask-Epoch: t=1\r\n", by("ann"));
    (void)api_expect(f, "POST", NS "/sessions/a/drafts/d", headers, "{\"from\":0,\"parts\":[1]}",
                     403, "Task-Epoch");
}

static void each_draft_of_a_batch_needs_its_own_right(void **state)
{
    struct api_fixture *f = *state;
    const char *results;

    expect(f, "ann", "PUT", NS "/sessions/a", "{}", 201, NULL);
    expect(f, "bob", "PUT", NS "/sessions/b", "{}", 201, NULL);
    expect(f, "ann", "POST", NS "/drafts",
           "{\"drafts\":[{\"session_id\":\"b\",\"id\":\"d\",\"from\":0,\"parts\":[1]},"
           "{\"session_id\":\"a\",\"id\":\"d\",\"from\":0,\"parts\":[1],\"task_id\":\"t\",\"task_"
           "epoch\":1},"
           "{\"session_id\":\"a\",\"id\":\"e\",\"from\":0,\"parts\":[1]}]}",
           200, "},{\"status\":200,\"parts\":1}]}");
    results = strstr(reply_body(f->last), "[{\"type\":\"/problems/not-found\"");
    assert_non_null(results);
    assert_non_null(strstr(results, "},{\"type\":\"/problems/forbidden\""));
}

static void a_request_without_a_token_cannot_use_up_the_key_of_a_user(void **state)
{
    static const uint8_t owned[] = "web/ann\0k";
    struct api_fixture *f = *state;
    uint8_t hash[SHA256_DIGEST_LENGTH];
    char key[2 * sizeof hash + 1];
    char headers[2200];

    give_to_anonymous(f, "write:default/items/board/");
    hex_text(SHA256(owned, sizeof owned - 1, hash), sizeof hash, key);
    (void)snprintf(headers, sizeof headers, "Idempotency-Key: %s\r\n", key);
    (void)api_expect(f, "POST", NS "/items/board/n?add=1", headers, NULL, 201, NULL);
    (void)api_expect(f, "POST", NS "/items/board/n?add=1", headers, NULL, 201, NULL);
    assert_non_null(reply_header(f->last, "Idempotency-Replayed"));

    (void)snprintf(headers, sizeof headers, "%sIdempotency-Key: k\r\n", by("ann"));
    (void)api_expect(f, "POST", NS "/sessions", headers, "{}", 201, NULL);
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
static struct reply *open_stream(struct api_fixture *f, const char *user)
{
    struct reply *reply;
    char headers[2200];

    (void)snprintf(headers, sizeof headers, "%sAccept: text/event-stream\r\n", by(user));
    f->thread.rights_wait_ms = 1;
    reply = api_start(f, "GET", NS "/sessions/a/events", headers, slice_of(NULL, 0));
    api_finish(f, reply);
    assert_int_equal(reply->status, 200);
    assert_non_null(reply->source);
    return reply;
}

static struct reply *follow(struct api_fixture *f, const char *user)
{
    expect(f, user, "PUT", NS "/sessions/a", "{}", 201, NULL);
    return open_stream(f, user);
}

/* Append all that the stream has now to @frames, and return them as text. */
static const char *read_frames(struct api_fixture *f, struct reply *reply, struct buffer *frames,
                               const char *last)
{
    struct patience patience = patience_start();

    while (frames->size == 0 || memmem(frames->data, frames->size, last, strlen(last)) == NULL) {
        assert_true(patience_is_left(&patience, 0));
        api_turn(f);
        assert_true(api_read(reply, 4096, frames));
    }
    *buffer_reserve(frames, 1) = 0;
    return (const char *)frames->data;
}

static void a_reused_session_id_does_not_lead_to_earlier_tasks(void **state)
{
    struct api_fixture *f = *state;
    struct buffer frames = BUFFER_EMPTY;
    struct reply *reply;

    expect(f, "bob", "PUT", NS "/sessions/a", "{\"ttl_ms\":500}", 201, NULL);
    as_server(f, "POST", NS "/tasks",
              "{\"tasks\":[{\"id\":\"old1\",\"agent_id\":\"w\",\"session_id\":\"a\"},"
              "{\"id\":\"old2\",\"agent_id\":\"w\",\"session_id\":\"a\",\"user_id\":\"bob\"}]}");
    fake_node_pass(f->node, 1000);
    as_server(f, "PUT", NS "/sessions/a", "{}");
    as_server(f, "POST", NS "/tasks",
              "{\"tasks\":[{\"id\":\"old3\",\"agent_id\":\"w\",\"session_id\":\"a\","
              "\"user_id\":\"bob\"}]}");
    as_server(f, "PATCH", NS "/sessions/a", "{\"user_id\":\"ann\"}");
    reply = open_stream(f, "ann");
    assert_true(api_read(reply, 4096, &frames));
    as_server(f, "POST", NS "/tasks/old1/cancel", NULL);
    as_server(f, "POST", NS "/tasks/old3/cancel", NULL);
    as_server(f, "POST", NS "/tasks",
              "{\"tasks\":[{\"id\":\"new1\",\"agent_id\":\"w\",\"session_id\":\"a\"},"
              "{\"id\":\"new2\",\"agent_id\":\"w\",\"session_id\":\"a\",\"user_id\":\"ann\"}]}");

    assert_non_null(strstr(read_frames(f, reply, &frames, "new2"), "new1"));
    assert_null(strstr((const char *)frames.data, "old"));
    buffer_close(&frames);
    api_free(reply);
}

static struct reply *follow_unfinished(struct api_fixture *f, const char *user)
{
    struct reply *reply;
    char headers[2200];

    (void)snprintf(headers, sizeof headers, "%sAccept: text/event-stream\r\n", by(user));
    reply =
        api_start(f, "GET", NS "/sessions/a/events?tasks=unfinished", headers, slice_of(NULL, 0));
    api_finish(f, reply);
    assert_int_equal(reply->status, 200);
    return reply;
}

static void unfinished_tasks_of_others_are_not_sent(void **state)
{
    struct api_fixture *f = *state;
    struct buffer frames = BUFFER_EMPTY;
    struct reply *reply;

    as_server(f, "POST", NS "/tasks",
              "{\"tasks\":[{\"id\":\"other1\",\"agent_id\":\"w\",\"session_id\":\"a\"}]}");
    fake_node_pass(f->node, 1000);
    as_server(f, "PUT", NS "/sessions/a", "{}");
    as_server(f, "POST", NS "/tasks",
              "{\"tasks\":[{\"id\":\"mine1\",\"agent_id\":\"w\",\"session_id\":\"a\"},"
              "{\"id\":\"other2\",\"agent_id\":\"w\",\"session_id\":\"a\",\"user_id\":\"bob\"},"
              "{\"id\":\"mine2\",\"agent_id\":\"w\",\"session_id\":\"a\",\"user_id\":\"ann\"},"
              "{\"id\":\"other3\",\"agent_id\":\"w\",\"session_id\":\"a\",\"user_id\":\"bob\"}]}");
    as_server(f, "PATCH", NS "/sessions/a", "{\"user_id\":\"ann\"}");
    as_server(f, "POST", NS "/tasks/mine2/cancel", NULL);
    reply = follow_unfinished(f, "ann");

    assert_non_null(strstr(read_frames(f, reply, &frames, "mine2"), "mine1"));
    assert_null(strstr((const char *)frames.data, "other"));
    buffer_close(&frames);
    api_free(reply);
}

static void read_own_reads_and_follows_only_own_sessions(void **state)
{
    static const char get[] = "{\"ops\":[{\"method\":\"GET\",\"path\":\"sessions/a\"}]}";
    struct api_fixture *f = *state;
    struct buffer frames = BUFFER_EMPTY;
    struct reply *reply;

    give_rights(f, "read-own:default");
    as_server(
        f, "POST", NS "/sessions/a/events",
        "{\"create\":{\"user_id\":\"ann\"},\"events\":[{\"type\":\"t\",\"data\":\"hello\"}]}");

    expect(f, "ann", "GET", NS "/sessions/a", NULL, 200, "\"user_id\":\"ann\"");
    expect(f, "ann", "GET", NS "/sessions/a/events", NULL, 200, "hello");
    expect(f, "ann", "GET", NS "/sessions?user_id=ann", NULL, 200, "\"id\":\"a\"");
    expect(f, "ann", "POST", NS "/transactions", get, 200, "\"user_id\":\"ann\"");
    reply = follow_unfinished(f, "ann");
    (void)read_frames(f, reply, &frames, "hello");
    expect(f, "ann", "GET", NS "/items/a", NULL, 403, NULL);
    expect(f, "ann", "GET", NS "/tasks", NULL, 403, NULL);
    expect(f, "bob", "GET", NS "/sessions/a", NULL, 404, "not-found");
    expect(f, "bob", "GET", NS "/sessions/a/events", NULL, 404, "not-found");
    expect(f, "bob", "GET", NS "/sessions?user_id=ann", NULL, 403, NULL);
    expect(f, "bob", "POST", NS "/transactions", get, 200, "\"status\":404");
    buffer_close(&frames);
    api_free(reply);
}

static void expect_no_writes(struct api_fixture *f, unsigned draft_status)
{
    static const char events[] = "{\"events\":[{\"type\":\"t\",\"data\":1}]}";

    expect(f, "ann", "POST", NS "/sessions", "{}", 403, NULL);
    expect(f, "ann", "PUT", NS "/sessions/a", "{}", 403, NULL);
    expect(f, "ann", "PATCH", NS "/sessions/a", "{\"state\":{}}", 403, NULL);
    expect(f, "ann", "POST", NS "/sessions/a/touch", "{}", 403, NULL);
    expect(f, "ann", "DELETE", NS "/sessions/a", NULL, 403, NULL);
    expect(f, "ann", "POST", NS "/sessions/a/events", events, 403, NULL);
    expect(f, "ann", "DELETE", NS "/sessions/a/events?after_seq=0", NULL, 403, NULL);
    expect(f, "ann", "POST", NS "/sessions/a/drafts/d", "{\"from\":0,\"parts\":[1]}", draft_status,
           NULL);
    expect(f, "ann", "POST", NS "/transactions",
           "{\"ops\":[{\"method\":\"DELETE\",\"path\":\"sessions/a\"}]}", 403, NULL);
}

static void read_own_writes_nothing_even_beside_a_right_to_write_items(void **state)
{
    struct api_fixture *f = *state;

    as_server(f, "PUT", NS "/sessions/a", "{\"user_id\":\"ann\"}");
    give_rights(f, "read-own:default");
    expect_no_writes(f, 403);

    give_rights(f, "read-own:default write:default/items/cart/{sub}/");
    expect_no_writes(f, 404);
    expect(f, "ann", "POST", NS "/transactions",
           "{\"ops\":[{\"method\":\"CHECK\",\"path\":\"sessions/a\","
           "\"headers\":{\"If-Match\":\"*\"}},"
           "{\"method\":\"PUT\",\"path\":\"items/cart/ann/x\",\"body\":1}]}",
           200, NULL);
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
        TEST(items_below_the_id_of_a_user_get_that_user_id),
        TEST(a_user_cannot_give_own_items_to_another),
        TEST(sessions_of_others_look_like_missing_ones_also_after_deletion),
        TEST(a_draft_does_not_tell_about_tasks),
        TEST(each_draft_of_a_batch_needs_its_own_right),
        TEST(a_request_without_a_token_cannot_use_up_the_key_of_a_user),
        TEST(an_idempotency_key_belongs_to_one_user),
        TEST(a_reused_session_id_does_not_lead_to_earlier_tasks),
        TEST(unfinished_tasks_of_others_are_not_sent),
        TEST(read_own_reads_and_follows_only_own_sessions),
        TEST(read_own_writes_nothing_even_beside_a_right_to_write_items),
        TEST(a_stream_ends_with_its_token),
        TEST(a_stream_ends_with_the_rights_of_its_issuer),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
