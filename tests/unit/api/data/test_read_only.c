/* The mode read-only of a namespace. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/lib/api/api_fixture.h"

#define JSON     "Content-Type: application/json\r\n"
#define INSTANCE NS "/agents/a/instances/i"
#define EVENTS   "{\"create\":{},\"events\":[{\"type\":\"t\",\"data\":1}]}"
#define TASKS    "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\"}]}"

static void make_read_only(struct api_fixture *f)
{
    (void)api_expect(f, "PATCH", NS, "", "{\"mode\":\"read-only\"}", 200, "\"mode\":\"read-only\"");
}

static void make_open(struct api_fixture *f)
{
    (void)api_expect(f, "PATCH", NS, "", "{\"mode\":\"open\"}", 200, "\"mode\":\"open\"");
}

static void writes_are_refused_and_reads_work(void **state)
{
    static const char *const writes[][3] = {
        {"PUT", NS "/items/a", "2"},
        {"DELETE", NS "/items/a", NULL},
        {"POST", NS "/sessions/s/events", EVENTS},
        {"DELETE", NS "/sessions/s", NULL},
        {"POST", NS "/tasks", TASKS},
        {"PUT", INSTANCE, "{}"},
        {"DELETE", NS "/users/u", NULL},
        {"POST", NS "/transactions",
         "{\"ops\":[{\"method\":\"GET\",\"path\":\"items/a\"},{\"method\":\"DELETE\",\"path\":"
         "\"items/a\"}]}"},
    };
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", NS "/items/a", "", "1", 201, NULL);
    (void)api_expect(f, "POST", NS "/sessions/s/events", "", EVENTS, 201, NULL);
    (void)api_expect(f, "PUT", "/v1/namespaces/other", "", "{}", 201, NULL);
    make_read_only(f);

    for (size_t i = 0; i < sizeof writes / sizeof *writes; i++) {
        api_refuses(f, writes[i][0], writes[i][1], "", writes[i][2], "read-only", NULL);
        assert_int_equal(f->last->status, 503);
        assert_string_equal(reply_header(f->last, "Retry-After"), "1");
    }
    (void)api_expect(f, "GET", NS "/items/a", "", NULL, 200, "1");
    (void)api_expect(f, "GET", NS "/sessions/s/events", "", NULL, 200, "\"last_seq\":1}");
    (void)api_expect(f, "POST", NS "/transactions", "Idempotency-Key: r\r\n",
                     "{\"ops\":[{\"method\":\"GET\",\"path\":\"items/a\"},{\"method\":\"CHECK\","
                     "\"path\":\"sessions/s\",\"headers\":{\"If-Match\":\"*\"}}]}",
                     200, NULL);
    (void)api_expect(f, "PUT", "/v1/namespaces/other/items/a", "", "1", 201, NULL);
}

static void a_repeated_request_gets_its_answer_and_a_refusal_is_not_kept(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", NS "/items/a", "Idempotency-Key: a\r\n", "1", 201, NULL);
    make_read_only(f);
    (void)api_expect(f, "PUT", NS "/items/a", "Idempotency-Key: a\r\n", "1", 201, NULL);
    assert_non_null(reply_header(f->last, "Idempotency-Replayed"));
    api_refuses(f, "PUT", NS "/items/b", "Idempotency-Key: b\r\n", "1", "read-only", NULL);
    make_open(f);
    (void)api_expect(f, "PUT", NS "/items/b", "Idempotency-Key: b\r\n", "1", 201, NULL);
    assert_null(reply_header(f->last, "Idempotency-Replayed"));
}

static void a_write_that_is_under_way_is_refused(void **state)
{
    const struct operation patch = {
        .kind = OPERATION_NAMESPACE_PATCH,
        .ns = {.name = slice_of_string("default"), .has_mode = true, .mode = NAMESPACE_READ_ONLY}};
    struct api_fixture *f = *state;
    struct reply *reply;

    f->node->holds_submissions = true;
    reply = api_start(f, "PUT", NS "/items/a", JSON, slice_of_string("1"));
    fake_node_operate(f->node, &patch);
    fake_node_release(f->node);
    api_finish(f, reply);
    assert_int_equal(reply->status, 503);
    api_free(reply);
    api_refuses(f, "GET", NS "/items/a", "", NULL, "not-found", NULL);
}

static void only_a_patch_sets_the_mode(void **state)
{
    struct api_fixture *f = *state;

    make_read_only(f);
    (void)api_expect(f, "PUT", NS, "", "{}", 200, "\"mode\":\"read-only\"");
    (void)api_expect(f, "PATCH", NS, "", "{\"metadata\":null}", 200, "\"mode\":\"read-only\"");
    (void)api_expect(f, "GET", "/v1/namespaces", "", NULL, 200, "\"mode\":\"read-only\"");
    api_refuses(f, "PUT", NS, "", "{\"mode\":\"open\"}", "invalid-field", "/mode");
    api_refuses(f, "PATCH", NS, "", "{\"mode\":\"importing\"}", "invalid-field", "/mode");
    api_refuses(f, "PATCH", NS, "", "{\"mode\":null}", "invalid-field", "/mode");
}

static void no_worker_takes_a_task(void **state)
{
    static const char poll[] = "{\"epoch\":2,\"take\":1,\"wait_ms\":30000}";
    struct api_fixture *f = *state;
    unsigned n_submissions;

    (void)api_expect(f, "PUT", INSTANCE, "", "{\"ttl_ms\":90000}", 201, "\"epoch\":2,");
    (void)api_expect(f, "POST", NS "/tasks", "", TASKS, 201, NULL);
    make_read_only(f);
    n_submissions = f->node->n_submissions;
    api_refuses(f, "POST", INSTANCE "/poll", "", poll, "read-only", NULL);
    assert_int_equal(f->node->n_submissions, n_submissions + 1);
    make_open(f);
    (void)api_expect(f, "POST", INSTANCE "/poll", "", poll, 200, "\"id\":\"t\",");
}

static void expiry_continues(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", NS "/items/a?ttl_ms=1000", "", "1", 201, NULL);
    make_read_only(f);
    fake_node_pass(f->node, 2000);
    (void)state_maintain(f->node->state, 100);
    assert_int_equal(state_counters(f->node->state).items, 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)
    const struct CMUnitTest tests[] = {
        TEST(writes_are_refused_and_reads_work),
        TEST(a_repeated_request_gets_its_answer_and_a_refusal_is_not_kept),
        TEST(a_write_that_is_under_way_is_refused),
        TEST(only_a_patch_sets_the_mode),
        TEST(no_worker_takes_a_task),
        TEST(expiry_continues),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
