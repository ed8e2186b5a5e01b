/* Each route with each right, and with none; tokens that are unknown, expired, or came so that
 * others could read them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>
#include <openssl/sha.h>

#include "api/access/access.h"
#include "api/keys/certificates.h"
#include "api/server/routes.h"
#include "base/net/node_token.h"
#include "storage/nouns/issuer.h"
#include "storage/nouns/token.h"
#include "tests/lib/api/api_fixture.h"
#include "tests/lib/api/jwt_issuer.h"
#include "tests/lib/base/test_authority.h"

#define SECRET            "holdfast_0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define METHODS_OF_ROUTES 5
#define BEARER            "Authorization: Bearer " SECRET "\r\n"

/* With the hash of SECRET, but for the entry that has none. */
static void put_token(struct api_fixture *f, const char *name, const char *rights)
{
    uint8_t hash[SHA256_DIGEST_LENGTH];
    struct operation put = {
        .kind = OPERATION_TOKEN_PUT,
        .token = {.name = slice_of_string(name),
                  .rights = {.kind = FIELD_SET, .value = slice_of_string(rights)}},
    };

    (void)SHA256((const uint8_t *)SECRET, sizeof SECRET - 1, hash);
    if (strcmp(name, TOKEN_ANONYMOUS) != 0) {
        put.token.hashes = (struct text_field){FIELD_SET, slice_of(hash, sizeof hash)};
    }
    fake_node_operate(f->node, &put);
}

static unsigned status_of(struct api_fixture *f, const char *method, const char *target,
                          const char *headers)
{
    return api_call(f, method, target, headers, strcmp(method, "GET") == 0 ? NULL : "{}")->status;
}

/* The pattern with something in place of its captures. */
static void fill_in(const char *pattern, char *target, size_t size)
{
    size_t length = 0;

    while (*pattern != '\0' && length + 8 < size) {
        if (*pattern == '{') {
            length += (size_t)snprintf(target + length, size - length, "%s",
                                       strncmp(pattern, "{ns}", 4) == 0 ? "shop" : "x");
            pattern = strchr(pattern, '}') + 1;
        } else {
            target[length++] = *pattern++;
        }
    }
    target[length] = '\0';
}

static void on_call(struct request *request)
{
    struct response response = {.status = 204};

    request_respond(request, &response);
}

/* The table of the API with handlers that do nothing. */
static const struct route *harmless_routes(void)
{
    static struct route table[100];
    unsigned n = 0;

    for (; routes[n].pattern != NULL; n++) {
        struct route *route = &table[n];
        struct route_handler *handlers[METHODS_OF_ROUTES] = {&route->get, &route->put, &route->post,
                                                             &route->patch, &route->delete};

        assert_true(n + 1 < sizeof table / sizeof *table);
        *route = routes[n];
        for (unsigned i = 0; i < METHODS_OF_ROUTES; i++) {
            handlers[i]->call = handlers[i]->call == NULL ? NULL : on_call;
        }
    }
    return table;
}

#define IN "/v1/namespaces/{ns}"

/* What each request requires. It is not derived from routes[], so that a mistake there shows. */
static const struct requirement {
    const char *pattern;
    const char *methods;
    enum right right;
    enum { WHOLE, PART } scope; /* PART: a right for some sessions or items can be enough. */
} requirements[] = {
    {IN, "GET", RIGHT_READ, WHOLE},
    {IN, "PUT PATCH DELETE", RIGHT_ADMIN, WHOLE},
    {IN "/agents", "GET", RIGHT_READ, WHOLE},
    {IN "/agents/{a}", "GET", RIGHT_READ, WHOLE},
    {IN "/agents/{a}", "PUT PATCH DELETE", RIGHT_WRITE, WHOLE},
    {IN "/agents/{a}/cancel", "POST", RIGHT_WRITE, WHOLE},
    {IN "/agents/{a}/instances", "GET", RIGHT_READ, WHOLE},
    {IN "/agents/{a}/instances/{i}", "GET", RIGHT_READ, WHOLE},
    {IN "/agents/{a}/instances/{i}", "PUT DELETE", RIGHT_WRITE, WHOLE},
    {IN "/agents/{a}/instances/{i}/poll", "POST", RIGHT_WRITE, WHOLE},
    {IN "/agents/{a}/purge", "POST", RIGHT_WRITE, WHOLE},
    {IN "/agents/{a}/retry", "POST", RIGHT_WRITE, WHOLE},
    {IN "/agents/{a}/summary", "GET", RIGHT_READ, WHOLE},
    {IN "/changes", "GET", RIGHT_READ, PART},
    {IN "/erasures", "GET", RIGHT_READ, WHOLE},
    {IN "/erasures/{id}", "GET", RIGHT_READ, WHOLE},
    {IN "/export", "GET", RIGHT_BACKUP, WHOLE},
    {IN "/import", "GET POST", RIGHT_ADMIN, WHOLE},
    {IN "/import/{id}", "DELETE", RIGHT_ADMIN, WHOLE},
    {IN "/import/{id}/batches/{n}", "PUT", RIGHT_ADMIN, WHOLE},
    {IN "/import/{id}/end", "POST", RIGHT_ADMIN, WHOLE},
    {IN "/items", "GET POST", RIGHT_READ, PART},
    {IN "/search/items", "POST", RIGHT_READ, PART},
    {IN "/items", "DELETE", RIGHT_WRITE, PART},
    {IN "/items/{key...}", "GET", RIGHT_READ, PART},
    {IN "/items/{key...}", "PUT POST PATCH DELETE", RIGHT_WRITE, PART},
    {IN "/schedules", "GET", RIGHT_READ, WHOLE},
    {IN "/schedules/{id}", "GET", RIGHT_READ, WHOLE},
    {IN "/schedules/{id}", "PUT PATCH DELETE", RIGHT_WRITE, WHOLE},
    {IN "/sessions", "GET", RIGHT_READ, PART},
    {IN "/sessions", "POST", RIGHT_WRITE, PART},
    {IN "/sessions/{s}", "GET", RIGHT_READ, PART},
    {IN "/sessions/{s}", "PUT PATCH DELETE", RIGHT_WRITE, PART},
    {IN "/sessions/{s}/claim", "POST", RIGHT_WRITE, WHOLE},
    {IN "/sessions/{s}/drafts/{id}", "POST", RIGHT_WRITE, PART},
    {IN "/drafts", "POST", RIGHT_WRITE, PART},
    {IN "/sessions/{s}/events", "GET", RIGHT_READ, PART},
    {IN "/sessions/{s}/events", "POST DELETE", RIGHT_WRITE, PART},
    {IN "/sessions/{s}/release", "POST", RIGHT_WRITE, WHOLE},
    {IN "/sessions/{s}/touch", "POST", RIGHT_WRITE, PART},
    {IN "/silence/{member}", "GET", RIGHT_READ, PART},
    {IN "/stats", "GET", RIGHT_READ, WHOLE},
    {IN "/tasks", "GET", RIGHT_READ, WHOLE},
    {IN "/tasks", "POST", RIGHT_WRITE, WHOLE},
    {IN "/tasks/{t}", "GET", RIGHT_READ, WHOLE},
    {IN "/tasks/{t}/cancel", "POST", RIGHT_WRITE, WHOLE},
    {IN "/tasks/{t}/complete", "POST", RIGHT_WRITE, WHOLE},
    {IN "/tasks/{t}/fail", "POST", RIGHT_WRITE, WHOLE},
    {IN "/tasks/{t}/progress", "POST", RIGHT_WRITE, WHOLE},
    {IN "/tasks/{t}/release", "POST", RIGHT_WRITE, WHOLE},
    {IN "/tasks/{t}/retry", "POST", RIGHT_WRITE, WHOLE},
    {IN "/tasks/{t}/signal", "POST", RIGHT_WRITE, WHOLE},
    {IN "/tasks/{t}/steps", "GET", RIGHT_READ, WHOLE},
    {IN "/tasks/{t}/steps", "POST", RIGHT_WRITE, WHOLE},
    {IN "/tasks/{t}/suspend", "POST", RIGHT_WRITE, WHOLE},
    {IN "/transactions", "POST", RIGHT_READ, PART}, /* Each write in it is checked. */
    {IN "/users/{u}", "DELETE", RIGHT_WRITE, WHOLE},
    {"/v1/agents", "GET", RIGHT_MONITOR, WHOLE},
    {"/v1/archives", "GET", RIGHT_LIST_BACKUPS, WHOLE},
    {"/v1/archives", "POST", RIGHT_BACKUP, WHOLE},
    {"/v1/archives/{id}", "GET", RIGHT_LIST_BACKUPS, WHOLE},
    {"/v1/archives/{id}/content", "GET", RIGHT_BACKUP, WHOLE},
    {"/v1/cluster", "GET", RIGHT_MONITOR, WHOLE},
    {"/v1/cluster/members", "POST", RIGHT_FREE, WHOLE}, /* The handler checks the caller. */
    {"/v1/cluster/members/{name}", "PATCH DELETE", RIGHT_ADMIN, WHOLE},
    {"/v1/cluster/rates", "GET", RIGHT_MONITOR, WHOLE},
    {"/v1/cluster/time", "POST", RIGHT_ADMIN, WHOLE},
    {"/v1/cluster/transfer", "POST", RIGHT_ADMIN, WHOLE},
    {"/v1/issuers", "GET", RIGHT_ADMIN, WHOLE},
    {"/v1/issuers/{name}", "GET PUT PATCH DELETE", RIGHT_ADMIN, WHOLE},
    {"/v1/namespaces", "GET", RIGHT_MONITOR, WHOLE},
    {"/v1/requests", "GET", RIGHT_ADMIN, WHOLE},
    {"/v1/snapshot", "GET", RIGHT_BACKUP, WHOLE},
    {"/v1/tokens", "GET", RIGHT_ADMIN, WHOLE},
    {"/v1/tokens/{name}", "GET PUT PATCH DELETE", RIGHT_ADMIN, WHOLE},
    {"/v1/whoami", "GET", RIGHT_FREE, WHOLE},
    {"/", "GET", RIGHT_FREE, WHOLE},
    {"/livez", "GET", RIGHT_FREE, WHOLE},
    {"/metrics", "GET", RIGHT_MONITOR, WHOLE},
    {"/openapi.json", "GET", RIGHT_FREE, WHOLE},
    {"/problems/{name}", "GET", RIGHT_FREE, WHOLE},
    {"/readyz", "GET", RIGHT_FREE, WHOLE},
    {"/ui", "GET", RIGHT_FREE, WHOLE},
    {"/ui/{file...}", "GET", RIGHT_FREE, WHOLE},
};

static enum right required_right(const struct route *route, enum method method)
{
    for (size_t i = 0; i < sizeof requirements / sizeof *requirements; i++) {
        const struct requirement *row = &requirements[i];

        if (strcmp(row->pattern, route->pattern) == 0 &&
            strstr(row->methods, method_name(method)) != NULL &&
            route->in_part == (row->scope == PART)) {
            return row->right;
        }
    }
    fail_msg("requirements[] lacks %s %s, or has another scope", method_name(method),
             route->pattern);
    return RIGHT_ADMIN;
}

static void try_route(struct api_fixture *f, const struct route *route, enum method method,
                      enum right given)
{
    enum right needed = required_right(route, method);
    bool may = needed == RIGHT_FREE || given == RIGHT_ADMIN || needed == given ||
               (needed == RIGHT_READ && given == RIGHT_WRITE) ||
               (needed == RIGHT_LIST_BACKUPS && (given == RIGHT_MONITOR || given == RIGHT_BACKUP));
    char target[128];
    unsigned status;

    fill_in(route->pattern, target, sizeof target);
    status = status_of(f, method_name(method), target, BEARER);
    if (status != (may ? 204u : 403u)) {
        fail_msg("%s %s: %u", method_name(method), target, status);
    }
    assert_true(may || strstr(reply_body(f->last), "\"needs\":\"") != NULL);
    assert_int_equal(status_of(f, method_name(method), target, ""),
                     needed == RIGHT_FREE ? 204 : 401);
}

static void each_route_wants_its_right(void **state)
{
    static const char *const names[] = {
        [RIGHT_READ] = "read:shop", [RIGHT_WRITE] = "write:shop", [RIGHT_MONITOR] = "monitor",
        [RIGHT_BACKUP] = "backup",  [RIGHT_ADMIN] = "admin",
    };
    struct api_fixture *f = *state;

    f->link = LINK_PRIVATE;
    f->routes = harmless_routes();
    put_token(f, TOKEN_ANONYMOUS, "");
    for (enum right given = RIGHT_READ; given <= RIGHT_ADMIN; given++) {
        put_token(f, "web", names[given]);
        for (const struct route *route = f->routes; route->pattern != NULL; route++) {
            for (enum method method = METHOD_GET; method < METHOD_OPTIONS; method++) {
                if (method != METHOD_HEAD && route_handler(route, method).call != NULL) {
                    try_route(f, route, method, given);
                }
            }
        }
    }
}

static void without_a_token_the_anonymous_entry_counts(void **state)
{
    struct api_fixture *f = *state;

    assert_int_equal(status_of(f, "GET", "/v1/namespaces", ""), 200); /* As ever. */
    put_token(f, TOKEN_ANONYMOUS, "read:default");
    assert_int_equal(status_of(f, "GET", "/v1/namespaces", ""), 401);
    assert_non_null(reply_header(f->last, "WWW-Authenticate"));
    assert_int_equal(status_of(f, "GET", NS "/items", ""), 200);
    assert_int_equal(status_of(f, "PUT", NS "/items/a", ""), 401);
    /* What others mean by this header is none of our business. */
    assert_int_equal(status_of(f, "GET", NS "/items", "Authorization: Basic YTpi\r\n"), 200);
    assert_int_equal(status_of(f, "GET", NS "/items", "Authorization: Bearer eyJhbGciOi\r\n"), 200);
    f->link = LINK_SOCKET;
    assert_int_equal(status_of(f, "PUT", NS "/items/a", ""), 201);
}

/* What it had written to its disk may be older than the rights. */
static void a_node_that_has_just_started_refuses_nobody_for_good(void **state)
{
    struct api_fixture *f = *state;

    put_token(f, TOKEN_ANONYMOUS, "read:default");
    f->node->status.causes = NODE_CAUSE_BEHIND;
    assert_int_equal(status_of(f, "GET", NS "/items", ""), 200);
    assert_int_equal(status_of(f, "PUT", NS "/items/a", ""), 503);
    assert_non_null(strstr(reply_body(f->last), "/problems/not-ready"));
}

/* A proxy on the node's machine passes on what anybody sends. */
static void only_the_socket_gives_rights(void **state)
{
    static const enum request_link links[] = {LINK_REMOTE, LINK_PRIVATE, LINK_LOOPBACK};
    struct api_fixture *f = *state;

    put_token(f, TOKEN_ANONYMOUS, "");
    for (size_t i = 0; i < sizeof links / sizeof *links; i++) {
        f->link = links[i];
        assert_int_equal(status_of(f, "GET", NS "/items", ""), 401);
    }
    f->link = LINK_SOCKET;
    assert_int_equal(status_of(f, "GET", NS "/items", ""), 200);
}

static void a_token_is_good_only_where_nobody_can_read_it(void **state)
{
    const struct operation remove = {.kind = OPERATION_TOKEN_DELETE,
                                     .token = {.name = slice_of_string("web")}};
    struct api_fixture *f = *state;

    put_token(f, TOKEN_ANONYMOUS, "");
    put_token(f, "web", "write:default");
    f->link = LINK_PRIVATE;
    assert_int_equal(status_of(f, "PUT", NS "/items/a", BEARER), 201);
    api_refuses(f, "GET", "/v1/namespaces", BEARER, NULL, "forbidden", NULL);
    api_refuses(f, "GET", NS "/items", "Authorization: Bearer holdfast_0\r\n", NULL,
                "unauthenticated", NULL);
    f->link = LINK_REMOTE;
    api_refuses(f, "GET", NS "/items", BEARER, NULL, "tls-required", NULL);
    f->link = LINK_PRIVATE;
    (void)api_expect(f, "GET", "/v1/whoami", BEARER, NULL, 200,
                     "{\"name\":\"web\",\"rights\":[\"write:default\"]}");
    (void)api_expect(f, "GET", "/v1/whoami", "", NULL, 200, "{\"name\":null,\"rights\":[]}");
    fake_node_operate(f->node, &remove);
    api_refuses(f, "GET", NS "/items", BEARER, NULL, "unauthenticated", NULL);
}

static void put_issuer(struct api_fixture *f, const struct jwt_issuer *issuer)
{
    struct operation put = {
        .kind = OPERATION_ISSUER_PUT,
        .issuer = {.name = slice_of_string("users"),
                   .issuer = {FIELD_SET, slice_of_string("https://id.invalid")},
                   .audience = {FIELD_SET, slice_of_string("shop")},
                   .keys = {FIELD_SET, slice_of_string(issuer->keys)},
                   .rights = {FIELD_SET, slice_of_string("read:default")}},
    };

    fake_node_operate(f->node, &put);
}

/* It costs more than other requests to tell that a signature is not valid. */
static void who_tries_tokens_of_users_has_to_wait(void **state)
{
    static const char claims[] = "{\"iss\":\"https://id.invalid\",\"aud\":\"shop\",\"exp\":9e9}";
    struct api_fixture *f = *state;
    struct jwt_issuer issuer;
    struct jwt_issuer other;
    struct reply *reply;
    char headers[1024];

    jwt_issuer_open(&issuer, "EdDSA", "k1");
    jwt_issuer_open(&other, "EdDSA", "k1");
    put_issuer(f, &issuer);
    f->link = LINK_PRIVATE;
    (void)snprintf(headers, sizeof headers, "Authorization: Bearer %s\r\n",
                   jwt_issuer_sign(&other, claims));
    reply = api_start(f, "GET", NS "/items?consistency=stale", headers, slice_of(NULL, 0));
    assert_false(reply->is_done);
    api_finish(f, reply);
    assert_int_equal(reply->status, 401);
    assert_non_null(strstr(reply_body(reply), "signature is not valid"));
    api_free(reply);
    jwt_issuer_close(&other);
    jwt_issuer_close(&issuer);
}

/* Another node has executed it already, where it was made. */
static void a_token_that_was_made_just_now_is_good_everywhere(void **state)
{
    static const char *const targets[] = {NS "/items", "/v1/whoami"};
    const struct operation remove = {.kind = OPERATION_TOKEN_DELETE,
                                     .token = {.name = slice_of_string("web")}};
    struct api_fixture *f = *state;
    struct reply *reply;

    put_token(f, TOKEN_ANONYMOUS, "");
    f->link = LINK_PRIVATE;
    for (unsigned i = 0; i < 2; i++) {
        f->node->holds_tickets = true;
        reply = api_start(f, "GET", targets[i], BEARER, slice_of(NULL, 0));
        api_turn(f);
        assert_false(reply->is_done);
        put_token(f, "web", "read:default");
        fake_node_release(f->node);
        api_finish(f, reply);
        assert_int_equal(reply->status, 200);
        api_free(reply);
        fake_node_operate(f->node, &remove);
    }
}

static void a_transaction_needs_what_its_operations_need(void **state)
{
    static const char reading[] = "{\"ops\":[{\"method\":\"GET\",\"path\":\"items/a\"}]}";
    static const char writing[] =
        "{\"ops\":[{\"method\":\"PUT\",\"path\":\"items/a\",\"body\":1}]}";
    struct api_fixture *f = *state;

    put_token(f, TOKEN_ANONYMOUS, "read:default");
    (void)api_expect(f, "POST", NS "/transactions", "", reading, 200, NULL);
    api_refuses(f, "POST", NS "/transactions", "", writing, "unauthenticated", NULL);
}

static void stored_answers_belong_to_one_token(void **state)
{
    static const char key[] = BEARER "Idempotency-Key: k\r\n";
    struct api_fixture *f = *state;

    f->link = LINK_PRIVATE;
    put_token(f, "web", "write:default");
    (void)api_expect(f, "PUT", NS "/items/a", key, "1", 201, NULL);
    (void)api_expect(f, "PUT", NS "/items/a", key, "1", 201, NULL);
    assert_non_null(reply_header(f->last, "Idempotency-Replayed"));
    (void)api_expect(f, "PUT", NS "/items/b", "Idempotency-Key: k\r\n", "2", 201, NULL);
    assert_null(reply_header(f->last, "Idempotency-Replayed"));
}

/* Does the log tell of this read of an archive? */
static bool is_content_audited(struct api_fixture *f, const char *token, const char *condition)
{
    char headers[256];
    const struct reply *reply;
    struct response response;

    (void)snprintf(headers, sizeof headers, "%s%s", token, condition);
    f->routes = harmless_routes();
    reply = api_call(f, "GET", "/v1/archives/a/content", headers, NULL);
    f->routes = NULL;
    response = (struct response){.status = reply->status};
    return access_is_audited(&reply->request, &response);
}

static void a_node_may_read_archives_with_what_the_key_gives(void **state)
{
    struct api_fixture *f = *state;
    struct buffer ca = BUFFER_EMPTY;
    struct authority *authorities[2] = {NULL, authority_new()};
    char token[NODE_TOKEN_BYTES];
    char header[64 + NODE_TOKEN_BYTES];

    f->node->authority = test_authority_open(&ca);
    authorities[0] = authority_file_get(f->node->authority);
    f->link = LINK_PRIVATE;
    put_token(f, TOKEN_ANONYMOUS, "");
    for (unsigned i = 0; i < 2; i++) {
        node_token_make(authorities[i], token);
        (void)snprintf(header, sizeof header, "Authorization: Bearer %s\r\n", token);
        (void)api_expect(f, "GET", "/v1/whoami", header, NULL, i == 0 ? 200 : 401,
                         i == 0 ? "\"rights\":[\"backup\"]" : NULL);
        assert_int_equal(is_content_audited(f, header, ""), true);
        assert_int_equal(is_content_audited(f, header, "If-Match: \"1\"\r\n"), i != 0);
        authority_release(authorities[i]);
    }
    authority_file_close(f->node->authority);
    f->node->authority = NULL;
    buffer_close(&ca);
}

/* The node of a new cluster with an authority, or one that joins: its state is still empty. */
static void nobody_may_do_anything_before_the_first_entry(void **state)
{
    struct api_fixture *f = *state;
    struct state_fixture *empty = state_new();
    struct store *store = f->thread.store;
    struct buffer ca = BUFFER_EMPTY;
    struct authority_file *authority = test_authority_open(&ca);
    const struct certificates_options options = {.authority = authority};

    f->thread.store = empty->store;
    assert_int_not_equal(status_of(f, "PUT", NS "/items/a", ""), 503); /* Open clusters go on. */
    assert_int_equal(certificates_open(&options, &f->thread.certificates, NULL), STATUS_OK);
    f->link = LINK_PRIVATE;
    api_refuses(f, "PUT", NS "/items/a", "", "1", "not-ready", NULL);
    api_refuses(f, "PUT", NS "/items/a", BEARER, "1", "not-ready", NULL);
    assert_int_equal(status_of(f, "GET", "/livez", ""), 200);

    view_close(&f->thread.view);
    f->thread.store = store;
    certificates_close(f->thread.certificates);
    f->thread.certificates = NULL;
    authority_file_close(authority);
    buffer_close(&ca);
    state_free(empty);
}

/* What came while it waited is for nobody then. */
static void who_waits_needs_the_right_until_the_end(void **state)
{
    static const struct {
        const char *method;
        const char *target;
        const char *body;
    } waits[] = {
        {"GET", NS "/tasks/t?wait_ms=30000", ""},
        {"POST", NS "/agents/b/instances/i/poll", "{\"epoch\":3,\"take\":1,\"wait_ms\":30000}"},
    };
    struct api_fixture *f = *state;
    struct reply *replies[2];

    put_token(f, TOKEN_ANONYMOUS, "write:default");
    (void)api_expect(f, "PUT", NS "/agents/b/instances/i", "", "{\"ttl_ms\":100000}", 201,
                     "\"epoch\":3,");
    (void)api_expect(f, "POST", NS "/tasks", "", "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\"}]}",
                     201, NULL);
    for (unsigned i = 0; i < 2; i++) {
        replies[i] =
            api_start(f, waits[i].method, waits[i].target, "Content-Type: application/json\r\n",
                      slice_of_string(waits[i].body));
        for (unsigned n = 0; n < 20; n++) {
            api_turn(f);
        }
        assert_false(replies[i]->is_done);
    }
    put_token(f, TOKEN_ANONYMOUS, "");
    f->link = LINK_SOCKET;
    (void)api_expect(f, "POST", NS "/tasks", "", "{\"tasks\":[{\"id\":\"u\",\"agent_id\":\"b\"}]}",
                     201, NULL);
    for (unsigned i = 0; i < 2; i++) {
        api_finish(f, replies[i]);
        assert_int_equal(replies[i]->status, 401);
        api_free(replies[i]);
    }
}

static void the_log_names_a_token_that_others_could_read(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply;

    put_token(f, "web", "read");
    f->link = LINK_REMOTE;
    reply = api_call(f, "GET", "/v1/whoami", BEARER, NULL);
    assert_int_equal(reply->status, 403);
    assert_int_equal(reply->request.caller_size, 3);
    assert_memory_equal(reply->request.caller, "web", 3);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)
    const struct CMUnitTest tests[] = {
        TEST(each_route_wants_its_right),
        TEST(without_a_token_the_anonymous_entry_counts),
        TEST(a_node_that_has_just_started_refuses_nobody_for_good),
        TEST(only_the_socket_gives_rights),
        TEST(a_token_is_good_only_where_nobody_can_read_it),
        TEST(who_tries_tokens_of_users_has_to_wait),
        TEST(a_token_that_was_made_just_now_is_good_everywhere),
        TEST(a_transaction_needs_what_its_operations_need),
        TEST(stored_answers_belong_to_one_token),
        TEST(a_node_may_read_archives_with_what_the_key_gives),
        TEST(nobody_may_do_anything_before_the_first_entry),
        TEST(who_waits_needs_the_right_until_the_end),
        TEST(the_log_names_a_token_that_others_could_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
