/* Polls that bring results with them, that wait through many changes, and that adopt tasks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/core/limits.h"
#include "tests/lib/api/api_fixture.h"

#define INSTANCE NS "/agents/a/instances/i"
#define POLL     INSTANCE "/poll"
#define NOTHING  "{\"tasks\":[],\"stop\":{}}"

/* Tasks t and u, and a worker that has got t: its epoch is 5. */
static void begin(struct api_fixture *f)
{
    (void)api_expect(f, "PUT", INSTANCE, "", "{\"ttl_ms\":90000}", 201, "\"epoch\":2,");
    (void)api_expect(f, "POST", NS "/tasks", "", "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\"}]}",
                     201, "\"id\":\"t\"");
    (void)api_expect(f, "POST", NS "/tasks", "", "{\"tasks\":[{\"id\":\"u\",\"agent_id\":\"a\"}]}",
                     201, "\"id\":\"u\"");
    (void)api_expect(f, "POST", POLL, "", "{\"epoch\":2,\"take\":1}", 200, "\"id\":\"t\",");
}

static void a_poll_completes_a_task_and_brings_the_next(void **state)
{
    static const char poll[] = "{\"epoch\":2,\"complete\":[{\"id\":\"t\",\"epoch\":5,\"result\":{"
                               "\"n\":1e400}}],\"take\":1}";
    struct api_fixture *f = *state;

    begin(f);
    (void)api_expect(f, "POST", POLL, "", poll, 200, "{\"tasks\":[{\"id\":\"u\",");
    (void)api_expect(f, "GET", NS "/tasks/t", "", NULL, 200, "\"result\":{\"n\":1e400}}");
    /* The answer was lost: the same again. */
    (void)api_expect(f, "POST", POLL, "", poll, 200, "{\"tasks\":[{\"id\":\"u\",");
    (void)api_expect(f, "GET", NS "/agents/a", "", NULL, 200, "\"queued\":0,\"running\":1,");
}

static void a_full_disk_takes_results_and_starts_no_task(void **state)
{
    static const char poll[] = "{\"epoch\":2,\"complete\":[{\"id\":\"t\",\"epoch\":5}],\"take\":1}";
    struct api_fixture *f = *state;

    begin(f);
    f->node->status.storage_full = true;
    f->thread.status_expires_ms = 0;
    (void)api_expect(f, "POST", POLL, "", poll, 200, NOTHING);
    (void)api_expect(f, "GET", NS "/tasks/t", "", NULL, 200, "\"status\":\"succeeded\"");
    (void)api_expect(f, "POST", POLL, "", "{\"epoch\":2,\"take\":1}", 200, NOTHING);
    f->node->status.storage_full = false;
    f->thread.status_expires_ms = 0;
    (void)api_expect(f, "POST", POLL, "", poll, 200, "{\"tasks\":[{\"id\":\"u\",");
}

static void a_result_does_not_wait_for_the_next_task(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply;

    begin(f);
    (void)api_expect(f, "POST", POLL, "", "{\"epoch\":2,\"holding\":{\"t\":5},\"take\":1}", 200,
                     "{\"tasks\":[{\"id\":\"u\",");
    reply =
        api_start(f, "POST", POLL, "Content-Type: application/json\r\n",
                  slice_of_string("{\"epoch\":2,\"holding\":{\"t\":5,\"u\":6},\"wait_ms\":30000,"
                                  "\"complete\":[{\"id\":\"t\",\"epoch\":5}],\"take\":1}"));
    for (unsigned i = 0; i < 20; i++) {
        api_turn(f);
    }
    assert_false(reply->is_done);
    (void)api_expect(f, "GET", NS "/tasks/t", "", NULL, 200, "\"status\":\"succeeded\"");
    (void)api_expect(f, "POST", NS "/tasks", "", "{\"tasks\":[{\"id\":\"v\",\"agent_id\":\"a\"}]}",
                     201, "\"id\":\"v\"");
    api_finish(f, reply);
    assert_non_null(strstr(reply_body(reply), "{\"tasks\":[{\"id\":\"v\","));
    assert_non_null(strstr(reply_body(reply), "\"stop\":{}"));
    api_free(reply);
}

/* Its key now has a stored answer, so the poll could not bring a task that comes while it waits. */
static void a_poll_with_a_key_does_not_wait_after_it_was_executed(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply;

    begin(f);
    (void)api_expect(f, "POST", POLL, "", "{\"epoch\":2,\"holding\":{\"t\":5},\"take\":1}", 200,
                     "{\"tasks\":[{\"id\":\"u\",");
    reply =
        api_start(f, "POST", POLL, "Content-Type: application/json\r\nIdempotency-Key: k\r\n",
                  slice_of_string("{\"epoch\":2,\"holding\":{\"t\":5,\"u\":6},\"wait_ms\":30000,"
                                  "\"complete\":[{\"id\":\"t\",\"epoch\":5}],\"take\":1}"));
    for (unsigned i = 0; i < 20; i++) {
        api_turn(f);
    }
    assert_true(reply->is_done);
    assert_string_equal(reply_body(reply), NOTHING);
    api_free(reply);
    (void)api_expect(f, "GET", NS "/tasks/t", "", NULL, 200, "\"status\":\"succeeded\"");
}

static void what_is_not_its_own_is_not_completed(void **state)
{
    struct api_fixture *f = *state;

    begin(f);
    (void)api_expect(
        f, "POST", POLL, "",
        "{\"epoch\":2,\"complete\":[{\"id\":\"t\",\"epoch\":4},{\"id\":\"none\",\"epoch\":5}]}",
        200, "\"stop\":{\"t\":\"gone\",\"none\":\"gone\"}}");
    (void)api_expect(f, "GET", NS "/tasks/t", "", NULL, 200, "\"status\":\"running\"");
    (void)api_expect(f, "POST", POLL, "", "{\"epoch\":1,\"complete\":[{\"id\":\"t\",\"epoch\":5}]}",
                     409, "fenced");
    (void)api_expect(f, "GET", NS "/tasks/t", "", NULL, 200, "\"status\":\"running\"");
}

static void malformed_results_are_refused(void **state)
{
    struct api_fixture *f = *state;

    begin(f);
    api_refuses(f, "POST", POLL, "", "{\"epoch\":2,\"complete\":{}}", "invalid-field", "/complete");
    api_refuses(f, "POST", POLL, "", "{\"epoch\":2,\"complete\":[\"t\"]}", "invalid-field",
                "/complete/0");
    api_refuses(f, "POST", POLL, "", "{\"epoch\":2,\"complete\":[{\"id\":\"t\"}]}", "invalid-field",
                "/complete/0/epoch");
    api_refuses(f, "POST", POLL, "", "{\"epoch\":2,\"complete\":[{\"epoch\":5}]}", "invalid-field",
                "/complete/0/id");
    (void)api_expect(f, "GET", NS "/tasks/t", "", NULL, 200, "\"status\":\"running\"");
    (void)api_expect(f, "POST", POLL, "", "{\"epoch\":2,\"holding\":{\"t\":5},\"complete\":null}",
                     200, NOTHING);
}

/* While a poll waits, its thread finds 2001 revisions at once, the first from another request. */
static void expect_after_many_changes(struct api_fixture *f, const char *method, const char *target,
                                      const char *text)
{
    const struct operation put = item_put("k", "1");
    struct reply *reply;

    begin(f);
    reply = api_start(f, "POST", POLL, "Content-Type: application/json\r\n",
                      slice_of_string("{\"epoch\":2,\"holding\":{\"t\":5},\"take\":0,"
                                      "\"wait_ms\":30000}"));
    for (unsigned i = 0; i < 20; i++) {
        api_turn(f);
    }
    f->node->holds_waits = true;
    assert_true(api_call(f, method, target, "", NULL)->status < 300);
    for (unsigned i = 0; i < 2000; i++) {
        fake_node_operate(f->node, &put);
    }
    assert_false(reply->is_done);
    fake_node_release(f->node);
    for (unsigned i = 0; i < 20; i++) {
        api_turn(f);
    }
    assert_true(reply->is_done);
    assert_non_null(strstr(reply_body(reply), text));
    api_free(reply);
}

static void a_cancel_among_many_changes_reaches_a_waiting_poll(void **state)
{
    expect_after_many_changes(*state, "POST", NS "/tasks/t/cancel", "\"t\":\"cancelled\"");
}

static void the_end_of_its_instance_among_many_changes_reaches_a_waiting_poll(void **state)
{
    expect_after_many_changes(*state, "DELETE", INSTANCE "?epoch=2", "/problems/not-found");
}

/* It adopts one task of another instance with each poll, and leaves out those that it has. */
static void an_instance_adopts_no_more_tasks_than_the_limit(void **state)
{
    struct api_fixture *f = *state;
    const char *epoch;
    char body[128];

    (void)api_expect(f, "PUT", INSTANCE, "", "{}", 201, "\"epoch\":2,");
    (void)api_expect(f, "PUT", NS "/agents/a/instances/j", "", "{}", 201, "\"epoch\":3,");
    for (unsigned i = 1; i <= LIMIT_HELD_TASKS + 1; i++) {
        (void)snprintf(body, sizeof body, "{\"tasks\":[{\"id\":\"t%u\",\"agent_id\":\"a\"}]}", i);
        (void)api_expect(f, "POST", NS "/tasks", "", body, 201, NULL);
        (void)api_expect(f, "POST", NS "/agents/a/instances/j/poll", "", "{\"epoch\":3,\"take\":1}",
                         200, "\"epoch\":");
        epoch = strstr(reply_body(f->last), "\"epoch\":") + strlen("\"epoch\":");
        (void)snprintf(body, sizeof body, "{\"epoch\":2,\"holding\":{\"t%u\":%lu}}", i,
                       strtoul(epoch, NULL, 10));
        (void)api_expect(f, "POST", POLL, "", body, 200,
                         i <= LIMIT_HELD_TASKS ? "\"stop\":{}" : "\"stop\":{\"t257\":\"gone\"}");
    }
}

static void a_poll_takes_up_to_256_tasks(void **state)
{
    struct api_fixture *f = *state;
    char body[128];

    (void)api_expect(f, "PUT", INSTANCE, "", "{}", 201, "\"epoch\":2,");
    for (unsigned i = 1; i <= LIMIT_TAKEN_TASKS + 1; i++) {
        (void)snprintf(body, sizeof body, "{\"tasks\":[{\"id\":\"t%u\",\"agent_id\":\"a\"}]}", i);
        (void)api_expect(f, "POST", NS "/tasks", "", body, 201, NULL);
    }
    (void)api_expect(f, "POST", POLL, "", "{\"epoch\":2,\"take\":256}", 200, "\"t256\"");
    assert_null(strstr(reply_body(f->last), "\"t257\""));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_poll_completes_a_task_and_brings_the_next),
        TEST(a_full_disk_takes_results_and_starts_no_task),
        TEST(a_result_does_not_wait_for_the_next_task),
        TEST(a_poll_with_a_key_does_not_wait_after_it_was_executed),
        TEST(what_is_not_its_own_is_not_completed),
        TEST(malformed_results_are_refused),
        TEST(a_cancel_among_many_changes_reaches_a_waiting_poll),
        TEST(the_end_of_its_instance_among_many_changes_reaches_a_waiting_poll),
        TEST(an_instance_adopts_no_more_tasks_than_the_limit),
        TEST(a_poll_takes_up_to_256_tasks),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
