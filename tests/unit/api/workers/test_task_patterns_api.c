/* What docs/workers.md advises: tasks together with sessions, with other agents, and with those who
 * wait for them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/lib/api/api_fixture.h"

#define JSON  "Content-Type: application/json\r\n"
#define TURNS 100u /* More than any answer needs that does not wait for time to pass. */

/* The first number called "epoch" in the last answer. */
static unsigned long epoch_in(const struct api_fixture *f)
{
    const char *found = strstr(reply_body(f->last), "\"epoch\":");

    assert_non_null(found);
    return strtoul(found + strlen("\"epoch\":"), NULL, 10);
}

static unsigned long start_worker(struct api_fixture *f, const char *agent)
{
    char target[64];

    (void)snprintf(target, sizeof target, NS "/agents/%s/instances/i", agent);
    (void)api_expect(f, "PUT", target, "", NULL, 201, NULL);
    return epoch_in(f);
}

/* Start a poll for one task that may wait. */
static struct reply *start_poll(struct api_fixture *f, const char *agent, unsigned long epoch)
{
    char target[64];
    char body[64];

    (void)snprintf(target, sizeof target, NS "/agents/%s/instances/i/poll", agent);
    (void)snprintf(body, sizeof body, "{\"epoch\":%lu,\"take\":1,\"wait_ms\":30000}", epoch);
    return api_start(f, "POST", target, JSON, slice_of_string(body));
}

static void turn(struct api_fixture *f, const struct reply *reply, unsigned most)
{
    for (unsigned i = 0; i < most && !reply->is_done; i++) {
        api_turn(f);
    }
}

/* The poll brings the task; gives its epoch. */
static unsigned long expect_task(struct api_fixture *f, struct reply *reply, const char *id)
{
    char text[64];

    turn(f, reply, TURNS);
    assert_true(reply->is_done);
    (void)snprintf(text, sizeof text, "{\"tasks\":[{\"id\":\"%s\"", id);
    assert_non_null(strstr(reply_body(reply), text));
    api_free(f->last);
    f->last = reply;
    return epoch_in(f);
}

static void complete(struct api_fixture *f, const char *id, unsigned long epoch)
{
    char target[64];
    char body[64];

    (void)snprintf(target, sizeof target, NS "/tasks/%s/complete", id);
    (void)snprintf(body, sizeof body, "{\"epoch\":%lu,\"result\":7}", epoch);
    (void)api_expect(f, "POST", target, "", body, 200, "\"status\":\"succeeded\"");
}

static struct reply *start_waiting(struct api_fixture *f, const char *id)
{
    char target[64];

    (void)snprintf(target, sizeof target, NS "/tasks/%s?wait_ms=30000", id);
    return api_start(f, "GET", target, "", slice_of(NULL, 0));
}

static void expect_end(struct api_fixture *f, struct reply *reply)
{
    turn(f, reply, TURNS);
    assert_true(reply->is_done);
    assert_non_null(strstr(reply_body(reply), "\"result\":7}"));
    api_free(reply);
}

static void an_agent_may_wait_for_another_one_in_the_same_session(void **state)
{
    struct api_fixture *f = *state;
    unsigned long planner = start_worker(f, "planner");
    unsigned long coder = start_worker(f, "coder");
    unsigned long plan;
    struct reply *reply;

    (void)api_expect(
        f, "POST", NS "/tasks", "",
        "{\"tasks\":[{\"id\":\"plan\",\"agent_id\":\"planner\",\"session_id\":\"s\"}]}", 201, NULL);
    plan = expect_task(f, start_poll(f, "planner", planner), "plan");
    (void)api_expect(f, "POST", NS "/tasks", "",
                     "{\"tasks\":[{\"id\":\"code\",\"agent_id\":\"coder\",\"session_id\":\"s\"}]}",
                     201, NULL);
    reply = start_waiting(f, "code");
    turn(f, reply, TURNS);
    assert_false(reply->is_done);

    complete(f, "code", expect_task(f, start_poll(f, "coder", coder), "code"));
    expect_end(f, reply);
    complete(f, "plan", plan);
}

/* Before the wait, and after each step of it. */
static void a_wait_ends_with_the_task_at_any_moment(void **state)
{
    struct api_fixture *f = *state;
    char body[96];
    char id[16];

    for (unsigned n_turns = 0; n_turns < 20; n_turns++) {
        struct reply *reply;

        (void)snprintf(id, sizeof id, "t%u", n_turns);
        (void)snprintf(body, sizeof body, "{\"tasks\":[{\"id\":\"%s\",\"agent_id\":\"a\"}]}", id);
        (void)api_expect(f, "POST", NS "/tasks", "", body, 201, NULL);
        reply = start_waiting(f, id);
        turn(f, reply, n_turns);
        assert_false(reply->is_done);
        complete(f, id, 0);
        expect_end(f, reply);
        expect_end(f, start_waiting(f, id));
    }
}

static void end_task(struct reply *reply)
{
    const struct operation complete = {
        .kind = OPERATION_TASK_COMPLETE,
        .task = {.id = slice_of_string("t"), .value = slice_of_string("7")}};
    struct api_fixture *f = reply->data;

    fake_node_operate(f->node, &complete);
}

/* Two requests look at one moment of the state, and the task ends between them. */
static void a_wait_ends_with_a_task_that_ended_while_it_began(void **state)
{
    struct api_fixture *f = *state;
    struct reply *first;
    struct reply *waiting;

    (void)api_expect(f, "POST", NS "/tasks", "", "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\"}]}",
                     201, NULL);
    first = api_start(f, "GET", NS "/tasks/t", "", slice_of(NULL, 0));
    first->on_done = end_task;
    first->data = f;
    waiting = start_waiting(f, "t");
    turn(f, first, TURNS);
    assert_non_null(strstr(reply_body(first), "\"queued\""));
    expect_end(f, waiting);
    api_free(first);
}

static void a_task_created_with_its_session_never_runs_before_it(void **state)
{
    static const char ops[] =
        "{\"ops\":[{\"method\":\"POST\",\"path\":\"tasks\",\"body\":{\"tasks\":["
        "{\"id\":\"%s\",\"agent_id\":\"a\",\"session_id\":\"s\"}]}},"
        "{\"method\":\"PUT\",\"path\":\"sessions/s\",\"headers\":{\"If-None-Match\":\"*\"},"
        "\"body\":{}}]}";
    struct api_fixture *f = *state;
    struct reply *reply = start_poll(f, "a", start_worker(f, "a"));
    char body[512];

    turn(f, reply, TURNS);
    assert_false(reply->is_done);
    (void)snprintf(body, sizeof body, ops, "first");
    (void)api_expect(f, "POST", NS "/transactions", "", body, 200, NULL);
    (void)expect_task(f, reply, "first");
    (void)api_expect(f, "GET", NS "/sessions/s?consistency=stale", "", NULL, 200, NULL);

    (void)snprintf(body, sizeof body, ops, "second"); /* There is no task without its session. */
    api_refuses(f, "POST", NS "/transactions", "", body, "precondition-failed", NULL);
    (void)api_expect(f, "GET", NS "/tasks/second", "", NULL, 404, NULL);
}

static void a_transaction_that_ends_a_task_has_its_effects_once(void **state)
{
    struct api_fixture *f = *state;
    unsigned long worker = start_worker(f, "a");
    char body[256];
    char *first;

    (void)api_expect(f, "PUT", NS "/sessions/s", "", "{}", 201, NULL);
    (void)api_expect(f, "POST", NS "/tasks", "",
                     "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\",\"session_id\":\"s\"}]}", 201,
                     NULL);
    (void)snprintf(body, sizeof body,
                   "{\"ops\":[{\"method\":\"POST\",\"path\":\"sessions/s/events\",\"body\":"
                   "{\"events\":[{\"type\":\"message\",\"data\":\"done\"}]}},"
                   "{\"method\":\"POST\",\"path\":\"tasks/t/complete\",\"body\":{\"epoch\":%lu}}]}",
                   expect_task(f, start_poll(f, "a", worker), "t"));
    (void)api_expect(f, "POST", NS "/transactions", "Idempotency-Key: k\r\n", body, 200, NULL);
    first = strdup(reply_body(f->last));
    (void)api_expect(f, "POST", NS "/transactions", "Idempotency-Key: k\r\n", body, 200, first);
    api_refuses(f, "POST", NS "/transactions", "", body, "fenced", NULL);
    (void)api_expect(f, "GET", NS "/sessions/s", "", NULL, 200, "\"event_count\":1,");
    free(first);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_agent_may_wait_for_another_one_in_the_same_session),
        TEST(a_wait_ends_with_the_task_at_any_moment),
        TEST(a_wait_ends_with_a_task_that_ended_while_it_began),
        TEST(a_task_created_with_its_session_never_runs_before_it),
        TEST(a_transaction_that_ends_a_task_has_its_effects_once),
    };

    return cmocka_run_group_tests_name("task_patterns_api", tests, NULL, NULL);
}
