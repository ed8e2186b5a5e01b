/* What operators do with an agent: its limits, and actions on many of its tasks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "api/render/render_waiting.h"
#include "tests/lib/api/api_fixture.h"
#include "tests/lib/storage/task_fixture.h"

#define TASKS    NS "/tasks"
#define AGENT    NS "/agents/a"
#define INSTANCE AGENT "/instances/i"
#define LATEST   "\"max_revision\":1000000"

static void post(struct api_fixture *f, const char *target, const char *body, unsigned status,
                 const char *text)
{
    (void)api_expect(f, "POST", target, "", body, status, text);
}

static void get(struct api_fixture *f, const char *target, const char *text)
{
    (void)api_expect(f, "GET", target, "", NULL, 200, text);
}

static void create_many(struct api_fixture *f, unsigned n)
{
    struct buffer body = BUFFER_EMPTY;

    buffer_append_string(&body, "{\"tasks\":[{\"agent_id\":\"a\"}");
    for (unsigned i = 1; i < n; i++) {
        buffer_append_string(&body, ",{\"agent_id\":\"a\"}");
    }
    buffer_append(&body, "]}", 3);
    post(f, TASKS, (const char *)body.data, 201, NULL);
    buffer_close(&body);
}

/* The tasks t, with the error type e, and u, without one. */
static void fail_two(struct api_fixture *f)
{
    post(f, TASKS,
         "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\"},{\"id\":\"u\",\"agent_id\":\"a\"}]}", 201,
         NULL);
    post(f, TASKS "/t/fail", "{\"epoch\":0,\"retry\":false,\"error\":{\"type\":\"e\"}}", 200, NULL);
    post(f, TASKS "/u/fail", "{\"epoch\":0,\"retry\":false}", 200, NULL);
}

static void the_settings_stay_after_a_put_without_them(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", AGENT, "", "{}", 201,
                     "\"max_starts_per_minute\":null,\"manual\":false");
    get(f, AGENT, "\"last_failed_at\":null");
    (void)api_expect(f, "PATCH", AGENT, "", "{\"max_starts_per_minute\":1000000,\"manual\":true}",
                     200, NULL);
    (void)api_expect(f, "PUT", AGENT, "", "{}", 200,
                     "\"max_starts_per_minute\":1000000,\"manual\":true");
    (void)api_expect(f, "PUT", AGENT, "", "{\"max_starts_per_minute\":null,\"manual\":null}", 200,
                     "\"max_starts_per_minute\":null,\"manual\":false");
    api_refuses(f, "PATCH", AGENT, "", "{\"max_starts_per_minute\":1000001}", "invalid-field",
                "/max_starts_per_minute");
    api_refuses(f, "PATCH", AGENT, "", "{\"max_starts_per_minute\":0}", "invalid-field",
                "/max_starts_per_minute");
    api_refuses(f, "PATCH", AGENT, "", "{\"manual\":1}", "invalid-field", "/manual");
}

static void a_retry_without_a_filter_retries_all_failed_tasks(void **state)
{
    struct api_fixture *f = *state;

    fail_two(f);
    post(f, AGENT "/retry", "{ }", 200, "{\"retried\":2,\"more\":false}");
    post(f, TASKS, "{\"tasks\":[{\"id\":\"v\",\"agent_id\":\"a\"}]}", 201, NULL);
    post(f, TASKS "/v/fail", "{\"epoch\":0,\"retry\":false}", 200, NULL);
    post(f, AGENT "/retry", NULL, 200, "{\"retried\":1,\"more\":false}");
}

static void a_task_shows_its_attempts_and_can_skip_its_backoff(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", INSTANCE, "", "{}", 201, "\"epoch\":2,");
    post(f, TASKS, "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\",\"backoff_ms\":3600000}]}", 201,
         NULL);
    get(f, TASKS "/t", "\"attempts\":[]");
    post(f, INSTANCE "/poll", "{\"epoch\":2,\"take\":1}", 200, "\"epoch\":4,");
    post(f, TASKS "/t/fail", "{\"epoch\":4,\"error\":{\"type\":\"e\",\"message\":\"\\\"\"}}", 200,
         NULL);
    get(f, TASKS "/t", "\"attempts\":[{\"attempt\":1,\"holder\":\"a/i\",\"started_at\":\"20");
    get(f, TASKS "/t", "Z\",\"error\":{\"type\":\"e\",\"message\":\"\\\"\"}}]");

    post(f, TASKS "/t/retry", "{}", 200, NULL);
    post(f, INSTANCE "/poll", "{\"epoch\":2,\"take\":1}", 200, "\"tasks\":[]");
    api_refuses(f, "POST", TASKS "/t/retry", "", "{\"now\":1}", "invalid-field", "/now");
    post(f, TASKS "/t/retry", "{\"now\":true}", 200, NULL);
    post(f, INSTANCE "/poll", "{\"epoch\":2,\"take\":1}", 200, "\"attempt\":2,");
}

static void null_selects_the_failures_without_a_type(void **state)
{
    struct api_fixture *f = *state;

    fail_two(f);
    get(f, AGENT, "\"last_failed_at\":\"20");
    get(f, TASKS "/u", "{\"attempt\":0,\"holder\":null,\"started_at\":null,");
    post(f, AGENT "/retry", "{\"error_type\":null}", 200,
         "{\"retried\":1,\"more\":false,\"next_cursor\":null}");
    get(f, TASKS "/t", "\"status\":\"failed\"");
    post(f, AGENT "/retry", "{\"error_type\":\"\"}", 200, "\"retried\":0");
    post(f, AGENT "/retry", "{\"error_type\":\"e\"}", 200, "\"retried\":1");
}

static void a_wrong_request_changes_nothing(void **state)
{
    struct api_fixture *f = *state;

    fail_two(f);
    post(f, AGENT "/retry", "{\"error_type\":\"e\"", 400, NULL);
    post(f, AGENT "/retry", "{\"error_types\":[\"e\"]}", 400, "error_types");
    post(f, AGENT "/retry", "{\"errorType\":\"e\"}", 400, "errorType");
    post(f, AGENT "/retry", "[\"t\"]", 400, "must be a JSON object");
    post(f, AGENT "/retry", "anything", 400, NULL);
    api_refuses(f, "POST", AGENT "/retry", "", "{\"error_type\":1}", "invalid-field",
                "/error_type");
    api_refuses(f, "POST", AGENT "/retry", "", "{\"cursor\":\"x\"}", "invalid-field", "/cursor");
    api_refuses(f, "POST", AGENT "/retry", "", "{\"max_revision\":-1}", "invalid-field",
                "/max_revision");
    api_refuses(f, "POST", AGENT "/cancel", "", NULL, "invalid-field", "/max_revision");
    api_refuses(f, "POST", AGENT "/purge", "", "{\"status\":\"failed\"}", "invalid-field",
                "/max_revision");
    api_refuses(f, "POST", AGENT "/purge", "", "{\"status\":\"queued\"," LATEST "}",
                "invalid-field", "/status");
    post(f, NS "/agents/b/cancel", "{" LATEST "}", 404, "not-found");
    get(f, AGENT, "\"failed\":2,");
}

static void a_cursor_continues_only_its_own_request(void **state)
{
    struct api_fixture *f = *state;
    char body[256];
    char *cursor;

    for (unsigned i = 0; i < 7; i++) {
        create_many(f, 143);
    }
    post(f, AGENT "/cancel", "{" LATEST "}", 200, "{\"cancelled\":1000,\"more\":true,");
    cursor = api_next_cursor(f);
    (void)snprintf(body, sizeof body, "{" LATEST ",\"cursor\":\"%s\"}", cursor);
    free(cursor);
    api_refuses(f, "POST", AGENT "/retry", "", body, "invalid-field", "/cursor");
    api_refuses(f, "POST", NS "/agents/b/cancel", "", body, "invalid-field", "/cursor");
    post(f, AGENT "/cancel", body, 200, "{\"cancelled\":1,\"more\":false,\"next_cursor\":null}");
}

static void a_retry_stops_at_the_quota_and_a_purge_works_when_all_is_full(void **state)
{
    struct api_fixture *f = *state;

    fail_two(f);
    (void)api_expect(f, "PATCH", NS, "",
                     "{\"quotas\":{\"max_tasks\":1,\"max_bytes\":1,\"max_answer_bytes\":1}}", 200,
                     NULL);
    post(f, AGENT "/retry", "{" LATEST "}", 200, "{\"retried\":1,\"more\":true,");
    api_refuses(f, "POST", AGENT "/retry", "", "{" LATEST "}", "quota-exceeded", NULL);
    f->node->status.storage_full = true;
    post(f, AGENT "/cancel", "{" LATEST "}", 200, "\"cancelled\":1,");
    post(f, AGENT "/purge", "{\"status\":\"cancelled\"," LATEST "}", 200, "\"purged\":1,");
    (void)api_expect(f, "POST", AGENT "/purge", "Idempotency-Key: k\r\n",
                     "{\"status\":\"failed\"," LATEST "}", 200, "\"purged\":1,");
    get(f, NS "/stats", "\"bytes\":0,");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_settings_stay_after_a_put_without_them),
        TEST(a_retry_without_a_filter_retries_all_failed_tasks),
        TEST(a_task_shows_its_attempts_and_can_skip_its_backoff),
        TEST(null_selects_the_failures_without_a_type),
        TEST(a_wrong_request_changes_nothing),
        TEST(a_cursor_continues_only_its_own_request),
        TEST(a_retry_stops_at_the_quota_and_a_purge_works_when_all_is_full),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
