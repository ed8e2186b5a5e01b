/* Attempts as workers and their clients see them: errors, back-off, and refused epochs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/core/limits.h"
#include "tests/lib/api/api_fixture.h"

#define TASKS    NS "/tasks"
#define TASK     TASKS "/t"
#define INSTANCE NS "/agents/a/instances/i"

static void post(struct api_fixture *f, const char *target, const char *body, unsigned status,
                 const char *text)
{
    (void)api_expect(f, "POST", target, "", body, status, text);
}

static void the_longest_backoff_is_not_below_the_first(void **state)
{
    static const char task[] =
        "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\",\"max_backoff_ms\":1}]}";
    struct api_fixture *f = *state;

    api_refuses(f, "POST", TASKS, "",
                "{\"tasks\":[{\"agent_id\":\"a\",\"backoff_ms\":6,"
                "\"max_backoff_ms\":5}]}",
                "invalid-field", "/tasks/0/max_backoff_ms");
    post(f, TASKS,
         "{\"tasks\":[{\"agent_id\":\"a\",\"backoff_ms\":5,"
         "\"max_backoff_ms\":5}]}",
         201, NULL);
    (void)api_expect(f, "PUT", NS "/schedules/s", "",
                     "{\"cron\":\"@daily\",\"task\":{\"agent_id\":\"a\","
                     "\"when_busy\":\"reject\",\"max_backoff_ms\":7000}}",
                     201, "\"max_backoff_ms\":7000,");
    post(f, TASKS, task, 201, NULL);
}

static void blocks_says_whether_its_task_is_unknown_or_may_have_started(void **state)
{
    static const char tasks[] = "{\"tasks\":[{\"agent_id\":\"a\"},{\"agent_id\":\"a\","
                                "\"blocks\":\"t\"}]}";
    struct api_fixture *f = *state;

    api_refuses(f, "POST", TASKS, "", tasks, "invalid-field", "/tasks/1/blocks");
    post(f, TASKS, tasks, 400, "does not exist");
    api_refuses(f, "POST", NS "/transactions", "",
                "{\"ops\":[{\"method\":\"POST\",\"path\":\"tasks\",\"else\":\"skip\","
                "\"body\":{\"tasks\":[{\"agent_id\":\"a\",\"blocks\":\"t\"}]}}]}",
                "invalid-field", "/ops/0/body/tasks/0/blocks");
    post(f, TASKS, "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\"}]}", 201, NULL);
    post(f, TASKS, tasks, 409, "may have started");
}

/* The instance, whose epoch is 2, takes the task t with the epoch 4. */
static void begin_attempt(struct api_fixture *f, const char *tasks)
{
    (void)api_expect(f, "PUT", INSTANCE, "", "{}", 201, "\"epoch\":2,");
    post(f, TASKS, tasks, 201, NULL);
    post(f, INSTANCE "/poll", "{\"epoch\":2,\"take\":1}", 200, "\"epoch\":4,");
}

static void maintain_after(struct api_fixture *f, uint64_t ms)
{
    const struct operation maintain = {.kind = OPERATION_MAINTAIN, .maintain.max_records = 100};

    fake_node_pass(f->node, ms);
    fake_node_operate(f->node, &maintain);
}

/* Both a late complete and a write with Task-Epoch are told @reason. */
static void expect_fenced(struct api_fixture *f, const char *reason)
{
    char text[64];

    (void)snprintf(text, sizeof text, "\"reason\":\"%s\"", reason);
    post(f, NS "/transactions",
         "{\"ops\":[{\"method\":\"POST\",\"path\":\"tasks/t/complete\","
         "\"body\":{\"epoch\":4}}]}",
         409, text);
    (void)api_expect(f, "PUT", NS "/items/k", "Task-Epoch: t=4\r\n", "1", 409, text);
}

static void a_worker_that_was_lost_in_the_last_attempt_is_told_so(void **state)
{
    struct api_fixture *f = *state;

    begin_attempt(f, "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\",\"max_attempts\":1}]}");
    (void)api_expect(f, "PUT", INSTANCE, "", "{}", 201, NULL);
    maintain_after(f, 1);

    (void)api_expect(f, "GET", TASK, "", NULL, 200, "\"error\":{\"type\":\"worker-lost\",");
    expect_fenced(f, "worker-lost");
    post(f, TASK "/retry", "{}", 200, NULL);
    expect_fenced(f, "requeued");
    post(f, TASK "/cancel", "{}", 200, NULL);
    expect_fenced(f, "cancelled");
}

static void a_late_worker_is_told_of_the_timeout_and_then_of_its_successor(void **state)
{
    struct api_fixture *f = *state;

    begin_attempt(f, "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\",\"timeout_ms\":5,"
                     "\"backoff_ms\":0}]}");
    maintain_after(f, 5);

    expect_fenced(f, "timeout");
    post(f, INSTANCE "/poll", "{\"epoch\":2,\"take\":1}", 200, "\"attempt\":2,");
    expect_fenced(f, "taken-over");
}

static void an_epoch_that_is_over_or_never_was_is_explained(void **state)
{
    struct api_fixture *f = *state;

    begin_attempt(f, "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\"}]}");

    post(f, TASK "/complete", "{\"epoch\":5}", 409, "\"reason\":\"unknown-epoch\"");
    (void)api_expect(f, "PUT", NS "/items/k", "Task-Epoch: u=4\r\n", "1", 409,
                     "\"reason\":\"no-task\"");
    post(f, TASK "/complete", "{\"epoch\":4}", 200, NULL);
    expect_fenced(f, "succeeded");
    fake_node_restore(f->node);
    expect_fenced(f, "restored");
}

/* Fail a new task with an error whose @member is @n times "x", and then @given. The row must
 * have as many, and then @kept. */
static void expect_kept(struct api_fixture *f, const char *member, size_t n, const char *given,
                        const char *kept)
{
    char start[LIMIT_TASK_ERROR_BYTES + 1] = "";
    char body[2 * LIMIT_TASK_ERROR_BYTES];
    char text[2 * LIMIT_TASK_ERROR_BYTES];

    memset(start, 'x', n);
    (void)snprintf(text, sizeof text, "\"%s\":\"%s%s\"", member, start, kept);
    (void)snprintf(body, sizeof body,
                   "{\"ops\":[{\"method\":\"POST\",\"path\":\"tasks\","
                   "\"body\":{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\","
                   "\"retention_ms\":0}]}},{\"method\":\"POST\",\"path\":\"tasks/t/fail\","
                   "\"body\":{\"epoch\":0,\"error\":{\"%s\":\"%s%s\"}}},"
                   "{\"method\":\"POST\",\"path\":\"tasks/t/cancel\"}]}",
                   member, start, given);
    post(f, NS "/transactions", body, 200, text);
    maintain_after(f, 1);
}

static void the_text_of_an_error_is_cut_and_never_refused(void **state)
{
    struct api_fixture *f = *state;

    expect_kept(f, "message", LIMIT_TASK_ERROR_BYTES, "", "");
    expect_kept(f, "message", LIMIT_TASK_ERROR_BYTES, "y", "");
    expect_kept(f, "message", LIMIT_TASK_ERROR_BYTES - 3, "\\ud83d\\ude00", "");
    expect_kept(f, "message", LIMIT_TASK_ERROR_BYTES - 2, "\\ud83d", "");
    expect_kept(f, "message", 1, "\\u0000\\udc80", "\\u0000\\udc80");
    expect_kept(f, "type", LIMIT_ID_BYTES, "y", "");
    expect_kept(f, "type", LIMIT_ID_BYTES - 1, "\\u0000", "");
    expect_kept(f, "type", 1, "\\n\\u0085\\ud83d!", "  \xef\xbf\xbd!");
    post(f, TASKS, "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\"}]}", 201, NULL);
    post(f, TASK "/fail", "{\"epoch\":0,\"error\":{\"type\":\"\",\"message\":\"m\"}}", 200,
         "\"error\":{\"type\":null,\"message\":\"m\"}");
}

static struct reply *start_waiting(struct api_fixture *f, const char *poll)
{
    struct reply *reply = api_start(f, "POST", INSTANCE "/poll",
                                    "Content-Type: application/json\r\n", slice_of_string(poll));

    for (unsigned i = 0; i < 20; i++) {
        api_turn(f);
    }
    assert_false(reply->is_done);
    return reply;
}

/* Takes @reply. */
static void expect_answer(struct api_fixture *f, struct reply *reply, const char *text)
{
    api_finish(f, reply);
    assert_non_null(strstr(reply_body(reply), text));
    api_free(reply);
}

#define WAITING_POLL "{\"epoch\":2,\"holding\":{\"t\":4},\"wait_ms\":5000}"
#define GONE         "\"stop\":{\"t\":\"gone\"}"

static void a_waiting_poll_hears_of_each_end_of_an_attempt(void **state)
{
    static const char *const steps[] = {TASK "/complete", TASK "/fail", TASK "/release"};

    (void)state;
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        struct reply *reply;
        void *f = NULL;

        assert_int_equal(api_setup(&f), 0);
        begin_attempt(f, "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\"}]}");
        reply = start_waiting(f, WAITING_POLL);
        post(f, steps[i], "{\"epoch\":4}", 200, NULL);
        expect_answer(f, reply, GONE);
        assert_int_equal(api_teardown(&f), 0);
    }
}

static void a_waiting_poll_hears_of_a_timeout_but_not_of_progress(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply;

    begin_attempt(f, "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\",\"timeout_ms\":700}]}");
    reply = start_waiting(f, WAITING_POLL);
    post(f, TASK "/progress", "{\"epoch\":4,\"progress\":1}", 200, NULL);
    maintain_after(f, 700);

    expect_answer(f, reply, GONE);
}

static void a_poll_that_completed_one_task_hears_of_another(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply;

    begin_attempt(f, "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\"},{\"id\":\"u\","
                     "\"agent_id\":\"a\"}]}");
    post(f, INSTANCE "/poll", "{\"epoch\":2,\"holding\":{\"t\":4},\"take\":1}", 200,
         "\"epoch\":5,");
    reply = start_waiting(f, "{\"epoch\":2,\"holding\":{\"t\":4,\"u\":5},"
                             "\"complete\":[{\"id\":\"u\",\"epoch\":5}],\"wait_ms\":5000}");
    post(f, TASK "/complete", "{\"epoch\":4}", 200, NULL);

    expect_answer(f, reply, GONE);
}

static void a_waiting_poll_hears_that_its_namespace_is_deleted(void **state)
{
    static const char poll[] = "/v1/namespaces/n/agents/a/instances/i/poll";
    struct api_fixture *f = *state;
    struct reply *reply;

    (void)api_expect(f, "PUT", "/v1/namespaces/n", "", "{}", 201, NULL);
    (void)api_expect(f, "PUT", "/v1/namespaces/n/agents/a/instances/i", "", "{}", 201, NULL);
    post(f, "/v1/namespaces/n/tasks", "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\"}]}", 201, NULL);
    post(f, poll, "{\"epoch\":3,\"take\":1}", 200, "\"epoch\":5,");
    reply = api_start(f, "POST", poll, "Content-Type: application/json\r\n",
                      slice_of_string("{\"epoch\":3,\"holding\":{\"t\":5},\"wait_ms\":5000}"));
    post(f, TASKS, "{\"tasks\":[{\"agent_id\":\"other\"}]}", 201, NULL);
    assert_false(reply->is_done);
    (void)api_expect(f, "DELETE", "/v1/namespaces/n", "", NULL, 204, NULL);

    /* Not an error yet: the namespace may have moved, or be replaced by one of the same name. */
    expect_answer(f, reply, "\"tasks\":[]");
    post(f, poll, "{\"epoch\":3,\"holding\":{\"t\":5},\"wait_ms\":5000}", 404,
         "namespace-not-found");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_longest_backoff_is_not_below_the_first),
        TEST(blocks_says_whether_its_task_is_unknown_or_may_have_started),
        TEST(a_worker_that_was_lost_in_the_last_attempt_is_told_so),
        TEST(a_late_worker_is_told_of_the_timeout_and_then_of_its_successor),
        TEST(an_epoch_that_is_over_or_never_was_is_explained),
        TEST(the_text_of_an_error_is_cut_and_never_refused),
        TEST(a_waiting_poll_hears_of_each_end_of_an_attempt),
        TEST(a_waiting_poll_hears_of_a_timeout_but_not_of_progress),
        TEST(a_poll_that_completed_one_task_hears_of_another),
        TEST(a_waiting_poll_hears_that_its_namespace_is_deleted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
