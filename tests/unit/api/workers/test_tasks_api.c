/* Agents, instances and tasks as clients see them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "tests/lib/api/api_fixture.h"

#define AGENT    NS "/agents/a"
#define INSTANCE AGENT "/instances/i"
#define POLL     INSTANCE "/poll"
#define JSON     "Content-Type: application/json\r\n"

static void create(struct api_fixture *f, const char *tasks)
{
    char body[1024];

    (void)snprintf(body, sizeof body, "{\"tasks\":[%s]}", tasks);
    (void)api_expect(f, "POST", NS "/tasks", "", body, 201, "\"status\":\"queued\"");
}

/* Register the instance, which gives the epoch 2 in a new state. */
static void begin(struct api_fixture *f)
{
    (void)api_expect(f, "PUT", INSTANCE, "", "{\"ttl_ms\":90000}", 201, "\"epoch\":2,");
}

static struct reply *start_poll(struct api_fixture *f, const char *body)
{
    struct reply *reply = api_start(f, "POST", POLL, JSON, slice_of_string(body));

    for (unsigned i = 0; i < 20; i++) {
        api_turn(f);
    }
    return reply;
}

static void a_worker_gets_a_task_and_completes_it(void **state)
{
    struct api_fixture *f = *state;

    begin(f);
    create(f, "{\"id\":\"t\",\"agent_id\":\"a\",\"payload\":{\"n\":1e400},\"session_id\":\"s\"}");
    (void)api_expect(f, "POST", POLL, "", "{\"epoch\":2,\"holding\":{},\"take\":1}", 200,
                     "\"payload\":{\"n\":1e400},\"progress\":null}],\"stop\":{}}");
    assert_int_equal(f->node->renewed_lease, 2);
    (void)api_expect(f, "GET", AGENT, "", NULL, 200, "\"instances\":1,\"queued\":0,\"running\":1,");
    (void)api_expect(f, "POST", NS "/tasks/t/progress", "", "{\"epoch\":4,\"progress\":[1]}", 200,
                     "\"status\":\"running\"");
    (void)api_expect(f, "POST", NS "/tasks/t/complete", "", "{\"epoch\":4,\"result\":\"x\"}", 200,
                     "\"status\":\"succeeded\"");
    (void)api_expect(f, "GET", NS "/tasks/t", "", NULL, 200,
                     "\"payload\":{\"n\":1e400},\"progress\":[1],\"result\":\"x\"}");
    api_refuses(f, "POST", NS "/tasks/t/fail", "", "{\"epoch\":3}", "fenced", NULL);
}

static void a_poll_waits_for_a_task(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply;

    begin(f);
    reply = start_poll(f, "{\"epoch\":2,\"take\":1,\"wait_ms\":30000}");
    assert_false(reply->is_done);
    create(f, "{\"id\":\"t\",\"agent_id\":\"a\"}");
    api_finish(f, reply);
    assert_non_null(strstr(reply_body(reply), "\"id\":\"t\""));
    api_free(reply);
}

static void a_poll_ends_when_its_time_is_over(void **state)
{
    struct api_fixture *f = *state;

    begin(f);
    (void)api_expect(f, "POST", POLL, "", "{\"epoch\":2,\"take\":1,\"wait_ms\":5}", 200,
                     "{\"tasks\":[],\"stop\":{}}");
    (void)api_expect(f, "POST", POLL, "", "{\"epoch\":2}", 200, "{\"tasks\":[],\"stop\":{}}");
}

static void a_waiting_poll_brings_a_task_when_a_pause_is_over(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply;

    begin(f);
    reply = start_poll(f, "{\"epoch\":2,\"take\":1,\"wait_ms\":5000}");
    (void)api_expect(f, "PATCH", AGENT, "", "{\"pause_ms\":100}", 200, NULL);
    create(f, "{\"id\":\"t\",\"agent_id\":\"a\"}");
    f->node->state->now_ms += 100;
    api_finish(f, reply);
    assert_non_null(strstr(reply_body(reply), "\"id\":\"t\""));
    api_free(reply);
}

static void a_waiting_poll_goes_through_the_log_once_when_the_next_start_is_due(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply;
    unsigned before;

    begin(f);
    create(f, "{\"id\":\"t\",\"agent_id\":\"a\"},{\"id\":\"u\",\"agent_id\":\"a\"}");
    (void)api_expect(f, "PATCH", AGENT, "", "{\"max_starts_per_minute\":100}", 200, NULL);
    (void)api_expect(f, "POST", POLL, "", "{\"epoch\":2,\"take\":2}", 200, "\"epoch\":5,");
    before = f->node->n_submissions;
    reply = start_poll(f, "{\"epoch\":2,\"holding\":{\"t\":5},\"take\":1,\"wait_ms\":5000}");
    f->node->state->now_ms += 600;
    api_finish(f, reply);
    assert_non_null(strstr(reply_body(reply), "\"id\":\"u\""));
    assert_int_equal(f->node->n_submissions, before + 1);
    api_free(reply);
}

static void a_busy_worker_hears_of_a_cancel(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply;

    begin(f);
    create(f, "{\"id\":\"t\",\"agent_id\":\"a\"}");
    (void)api_expect(f, "POST", POLL, "", "{\"epoch\":2,\"take\":1}", 200, "\"epoch\":4,");
    reply = start_poll(f, "{\"epoch\":2,\"holding\":{\"t\":4},\"take\":1,\"wait_ms\":30000}");
    assert_false(reply->is_done);
    (void)api_expect(f, "POST", NS "/tasks/t/cancel", "", NULL, 200, "\"cancelling\":true");
    api_finish(f, reply);
    assert_non_null(strstr(reply_body(reply), "\"stop\":{\"t\":\"cancelled\"}"));
    api_free(reply);
}

static void a_process_that_lost_its_name_is_told(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply;

    (void)api_expect(f, "POST", POLL, "", "{\"epoch\":2}", 404, "not-found");
    begin(f);
    reply = start_poll(f, "{\"epoch\":2,\"take\":1,\"wait_ms\":30000}");
    (void)api_expect(f, "PUT", INSTANCE, "", NULL, 201, "\"epoch\":3,");
    api_finish(f, reply);
    assert_int_equal(reply->status, 409);
    assert_non_null(strstr(reply_body(reply), "\"epoch\":3"));
    api_free(reply);
    (void)api_expect(f, "POST", POLL, "", "{\"epoch\":2}", 409, "fenced");
}

static void a_new_poll_takes_the_place_of_the_old_one(void **state)
{
    struct api_fixture *f = *state;
    struct reply *first;
    struct reply *second;

    begin(f);
    first = start_poll(f, "{\"epoch\":2,\"take\":1,\"wait_ms\":30000}");
    second = start_poll(f, "{\"epoch\":2,\"take\":1,\"wait_ms\":30000}");
    assert_true(first->is_done);
    assert_false(second->is_done);
    create(f, "{\"id\":\"t\",\"agent_id\":\"a\"}");
    api_finish(f, second);
    api_free(first);
    api_free(second);
}

static void a_task_can_be_waited_for(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply;

    create(f, "{\"id\":\"t\",\"agent_id\":\"a\"}");
    reply = api_start(f, "GET", NS "/tasks/t?wait_ms=30000", "", slice_of(NULL, 0));
    for (unsigned i = 0; i < 20; i++) {
        api_turn(f);
    }
    assert_false(reply->is_done);
    (void)api_expect(f, "POST", NS "/tasks/t/complete", "", "{\"epoch\":0,\"result\":7}", 200,
                     NULL);
    api_finish(f, reply);
    assert_non_null(strstr(reply_body(reply), "\"result\":7}"));
    api_free(reply);
    (void)api_expect(f, "GET", NS "/tasks/t?wait_ms=30000", "", NULL, 200, "succeeded");
}

static void effects_come_with_the_end_or_not_at_all(void **state)
{
    static const char ops[] =
        "{\"ops\":[{\"method\":\"PUT\",\"path\":\"items/done\",\"body\":1},"
        "{\"method\":\"POST\",\"path\":\"tasks/t/complete\",\"body\":{\"epoch\":0}}]}";
    struct api_fixture *f = *state;

    create(f, "{\"id\":\"t\",\"agent_id\":\"a\"}");
    (void)api_expect(f, "POST", NS "/transactions", "", ops, 200, NULL);
    (void)api_expect(f, "DELETE", NS "/items/done", "", NULL, 204, NULL);
    api_refuses(f, "POST", NS "/transactions", "", ops, "fenced", NULL);
    (void)api_expect(f, "GET", NS "/items/done", "", NULL, 404, NULL);
}

static void tasks_are_listed_by_what_they_belong_to(void **state)
{
    struct api_fixture *f = *state;

    create(f, "{\"id\":\"sum\",\"agent_id\":\"a\"},"
              "{\"id\":\"p1\",\"agent_id\":\"b\",\"blocks\":\"sum\",\"user_id\":\"u\"},"
              "{\"id\":\"p2\",\"agent_id\":\"b\",\"blocks\":\"sum\",\"session_id\":\"s\"}");
    (void)api_expect(f, "GET", NS "/tasks?blocks=sum&values&order=asc", "", NULL, 200,
                     "{\"items\":[{\"id\":\"p1\"");
    (void)api_expect(f, "GET", NS "/tasks?session_id=s", "", NULL, 200,
                     "{\"items\":[{\"id\":\"p2\"");
    (void)api_expect(f, "GET", NS "/tasks?user_id=u&agent_id=a", "", NULL, 200, "{\"items\":[],");
    (void)api_expect(f, "GET", NS "/tasks?agent_id=b&status=queued&limit=1", "", NULL, 200,
                     "{\"items\":[{\"id\":\"p2\"");
    (void)api_expect(f, "GET", NS "/agents", "", NULL, 200, "{\"items\":[{\"id\":\"a\"");
    (void)api_expect(f, "GET", AGENT "/instances", "", NULL, 200, "{\"items\":[],");
    (void)api_expect(f, "POST", NS "/agents/b/retry", "", NULL, 200,
                     "{\"retried\":0,\"more\":false}");
}

static void a_time_may_have_any_offset(void **state)
{
    (void)api_expect(
        *state, "POST", NS "/tasks", "",
        "{\"tasks\":[{\"agent_id\":\"a\",\"run_at\":\"2030-01-31T10:00:00.25+01:00\"}]}", 201,
        "\"run_at\":\"2030-01-31T09:00:00.250Z\"");
}

static void what_is_wrong_is_named(void **state)
{
    struct api_fixture *f = *state;

    api_refuses(f, "POST", NS "/tasks", "", "{\"tasks\":[]}", "invalid-field", "/tasks");
    api_refuses(f, "POST", NS "/tasks", "", "{\"tasks\":[{\"id\":\"t\"}]}", "invalid-field",
                "/tasks/0/agent_id");
    api_refuses(f, "POST", NS "/tasks", "",
                "{\"tasks\":[{\"agent_id\":\"a\",\"run_at\":\"tomorrow\"}]}", "invalid-field",
                "/tasks/0/run_at");
    api_refuses(f, "POST", NS "/tasks", "",
                "{\"tasks\":[{\"agent_id\":\"a\",\"run_at\":\"2030-01-31T09:00:00\"}]}",
                "invalid-field", "/tasks/0/run_at");
    api_refuses(f, "POST", NS "/tasks", "", "{\"tasks\":[{\"agent_id\":\"a\",\"priority\":10}]}",
                "invalid-field", "/tasks/0/priority");
    api_refuses(f, "PUT", INSTANCE, "", "{\"ttl_ms\":10}", "invalid-field", "/ttl_ms");
    api_refuses(f, "POST", POLL, "", "{\"take\":1}", "invalid-field", "/epoch");
    api_refuses(f, "POST", POLL, "", "{\"epoch\":1,\"holding\":{\"t\":\"x\"}}", "invalid-field",
                "/holding");
    api_refuses(f, "DELETE", INSTANCE, "", NULL, "invalid-field", "epoch");
    api_refuses(f, "GET", NS "/tasks?status=done", "", NULL, "invalid-field", "status");
    (void)api_expect(f, "GET", NS "/tasks/none", "", NULL, 404, NULL);
}

static void a_busy_lane_names_the_task(void **state)
{
    struct api_fixture *f = *state;

    create(f, "{\"id\":\"t\",\"agent_id\":\"a\",\"lane\":\"l\"}");
    (void)api_expect(f, "POST", NS "/tasks", "",
                     "{\"tasks\":[{\"agent_id\":\"a\",\"lane\":\"l\",\"when_busy\":\"reject\"}]}",
                     409, "\"task_id\":\"t\"");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_worker_gets_a_task_and_completes_it),
        TEST(a_poll_waits_for_a_task),
        TEST(a_poll_ends_when_its_time_is_over),
        TEST(a_waiting_poll_brings_a_task_when_a_pause_is_over),
        TEST(a_waiting_poll_goes_through_the_log_once_when_the_next_start_is_due),
        TEST(a_busy_worker_hears_of_a_cancel),
        TEST(a_process_that_lost_its_name_is_told),
        TEST(a_new_poll_takes_the_place_of_the_old_one),
        TEST(a_task_can_be_waited_for),
        TEST(effects_come_with_the_end_or_not_at_all),
        TEST(tasks_are_listed_by_what_they_belong_to),
        TEST(a_time_may_have_any_offset),
        TEST(what_is_wrong_is_named),
        TEST(a_busy_lane_names_the_task),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
