/* Durations, times and ids as programs compute them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/lib/api/api_fixture.h"

#define TASKS    NS "/tasks"
#define INSTANCE NS "/agents/a/instances/i"

static void durations_are_rounded(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", NS "/items/k?ttl_ms=1536.72", "", "1", 201, "\"ttl_ms\":1537,");
    (void)api_expect(f, "PUT", NS "/items/l?ttl_ms=1e-05", "", "1", 201, "\"ttl_ms\":1,");
    (void)api_expect(f, "PUT", NS "/sessions/s", "", "{\"ttl_ms\":1536.4}", 201,
                     "\"ttl_ms\":1536,");
    (void)api_expect(f, "PUT", INSTANCE, "", "{\"ttl_ms\":999.9999}", 201, "\"ttl_ms\":1000,");
    (void)api_expect(f, "PUT", NS "/schedules/s", "",
                     "{\"cron\":\"@daily\",\"task\":{\"agent_id\":\"a\",\"backoff_ms\":0.4,"
                     "\"timeout_ms\":2.5,\"retention_ms\":1.0001e3}}",
                     201, "\"backoff_ms\":0,\"timeout_ms\":3,\"retention_ms\":1000");
    (void)api_expect(f, "PUT", NS "/items/m?ttl_ms=1000000000000.4", "", "1", 201, NULL);
    api_refuses(f, "PUT", NS "/items/m?ttl_ms=1000000000000.5", "", "1", "invalid-field", "ttl_ms");
    api_refuses(f, "PUT", NS "/items/m?ttl_ms=1e999", "", "1", "invalid-field", "ttl_ms");
    api_refuses(f, "PUT", NS "/items/m?ttl_ms=NaN", "", "1", "invalid-field", "ttl_ms");
}

static void a_time_that_has_passed_is_now(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", INSTANCE, "", "{}", 201, "\"epoch\":2,");
    (void)api_expect(f, "POST", INSTANCE "/poll", "", "{\"epoch\":2,\"wait_ms\":-0.5}", 200, NULL);
    (void)api_expect(f, "PATCH", NS "/agents/a", "", "{\"pause_ms\":-3}", 200,
                     "\"paused_until\":null");
    (void)api_expect(f, "POST", TASKS, "",
                     "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\",\"delay_ms\":-3},"
                     "{\"id\":\"u\",\"agent_id\":\"a\",\"run_at\":\"0001-01-01T00:00Z\"}]}",
                     201, NULL);
    (void)api_expect(f, "GET", TASKS "/t?wait_ms=-12.5", "", NULL, 200, "queued");
    (void)api_expect(f, "POST", TASKS "/t/release", "", "{\"epoch\":0,\"delay_ms\":-1e3}", 200,
                     NULL);
    (void)api_expect(f, "POST", INSTANCE "/poll", "", "{\"epoch\":2,\"take\":2}", 200, NULL);
    (void)api_expect(f, "GET", NS "/agents/a", "", NULL, 200, "\"running\":2,");
}

/* Elsewhere, 0 and -1 mean "for ever". */
static void a_lifetime_is_not_negative(void **state)
{
    api_refuses(*state, "PUT", NS "/items/k?ttl_ms=-0.2", "", "1", "invalid-field", "ttl_ms");
    api_refuses(*state, "POST", TASKS, "", "{\"tasks\":[{\"agent_id\":\"a\",\"retention_ms\":-1}]}",
                "invalid-field", "/tasks/0/retention_ms");
}

static void an_id_that_no_path_can_name_is_refused(void **state)
{
    struct api_fixture *f = *state;

    api_refuses(f, "POST", TASKS, "", "{\"tasks\":[{\"id\":\"..\",\"agent_id\":\"a\"}]}",
                "invalid-field", "/tasks/0/id");
    api_refuses(f, "POST", TASKS, "", "{\"tasks\":[{\"agent_id\":\".\"}]}", "invalid-field",
                "/tasks/0/agent_id");
    api_refuses(f, "POST", TASKS, "", "{\"tasks\":[{\"agent_id\":\"a\",\"session_id\":\".\"}]}",
                "invalid-field", "/tasks/0/session_id");
    api_refuses(f, "PUT", NS "/schedules/s", "",
                "{\"cron\":\"@daily\",\"task\":{\"agent_id\":\"a\",\"user_id\":\"..\"}}",
                "invalid-field", "/task/user_id");
    api_refuses(f, "PUT", NS "/sessions/s", "", "{\"user_id\":\"..\"}", "invalid-field",
                "/user_id");
    api_refuses(f, "PUT", NS "/items/k?user_id=.", "", "1", "invalid-field", "user_id");
    api_refuses(f, "POST", NS "/sessions/s/events", "",
                "{\"events\":[{\"id\":\".\",\"type\":\"t\",\"data\":1}]}", "invalid-field",
                "/events/0/id");
    (void)api_expect(f, "POST", TASKS, "", "{\"tasks\":[{\"id\":\"...\",\"agent_id\":\".a\"}]}",
                     201, NULL);
    (void)api_expect(f, "GET", TASKS "/...", "", NULL, 200, NULL);
}

static void a_stored_task_with_such_an_id_can_still_be_done(void **state)
{
    struct api_fixture *f = *state;
    struct new_task task = {.id = slice_of_string(".."),
                            .agent_id = slice_of_string("a"),
                            .parallel = 1,
                            .max_attempts = 1,
                            .retention_ms = 1000};
    const struct operation create = {.kind = OPERATION_TASKS_CREATE, .tasks = {1, &task}};

    (void)api_expect(f, "PUT", INSTANCE, "", "{}", 201, "\"epoch\":2,");
    fake_node_operate(f->node, &create);

    (void)api_expect(f, "POST", INSTANCE "/poll", "", "{\"epoch\":2,\"take\":1}", 200,
                     "\"epoch\":4,");
    (void)api_expect(f, "POST", INSTANCE "/poll", "",
                     "{\"epoch\":2,\"complete\":[{\"id\":\"..\",\"epoch\":4}]}", 200, NULL);
    (void)api_expect(f, "GET", TASKS, "", NULL, 200, "succeeded");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(durations_are_rounded),
        TEST(a_time_that_has_passed_is_now),
        TEST(a_lifetime_is_not_negative),
        TEST(an_id_that_no_path_can_name_is_refused),
        TEST(a_stored_task_with_such_an_id_can_still_be_done),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
