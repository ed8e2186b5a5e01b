/* Attempts as workers and their clients see them: errors, back-off, and refused epochs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/lib/api/api_fixture.h"

#define TASKS    NS "/tasks"
#define TASK     TASKS "/t"
#define INSTANCE NS "/agents/a/instances/i"

static void post(struct api_fixture *f, const char *target, const char *body, unsigned status, const char *text)
{
    (void)api_expect(f, "POST", target, "", body, status, text);
}

static void the_longest_backoff_needs_level_3_and_is_not_below_the_first(void **state)
{
    static const char task[] = "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\",\"max_backoff_ms\":1}]}";
    struct api_fixture *f = *state;

    api_refuses(f, "POST", TASKS, "", "{\"tasks\":[{\"agent_id\":\"a\",\"backoff_ms\":6," "\"max_backoff_ms\":5}]}", "invalid-field", "/tasks/0/max_backoff_ms");
    post(f, TASKS, "{\"tasks\":[{\"agent_id\":\"a\",\"backoff_ms\":5," "\"max_backoff_ms\":5}]}", 201, NULL);
    (void)api_expect(f, "PUT", NS "/schedules/s", "", "{\"cron\":\"@daily\",\"task\":{\"agent_id\":\"a\"," "\"when_busy\":\"reject\",\"max_backoff_ms\":7000}}", 201, "\"max_backoff_ms\":7000}");
    post(f, TASKS, task, 201, NULL);
    f->node->status.feature_level = 2;
    post(f, TASKS, task, 503, "not-ready");
}

static void blocks_says_whether_its_task_is_unknown_or_may_have_started(void **state)
{
    static const char tasks[] = "{\"tasks\":[{\"agent_id\":\"a\"},{\"agent_id\":\"a\"," "\"blocks\":\"t\"}]}";
    struct api_fixture *f = *state;

    api_refuses(f, "POST", TASKS, "", tasks, "invalid-field", "/tasks/1/blocks");
    post(f, TASKS, tasks, 400, "does not exist");
    api_refuses(f, "POST", NS "/transactions", "", "{\"ops\":[{\"method\":\"POST\",\"path\":\"tasks\",\"else\":\"skip\"," "\"body\":{\"tasks\":[{\"agent_id\":\"a\",\"blocks\":\"t\"}]}}]}", "invalid-field", "/ops/0/body/tasks/0/blocks");
    post(f, TASKS, "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\"}]}", 201, NULL);
    post(f, TASKS, tasks, 409, "may have started");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_longest_backoff_needs_level_3_and_is_not_below_the_first),
        TEST(blocks_says_whether_its_task_is_unknown_or_may_have_started),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
