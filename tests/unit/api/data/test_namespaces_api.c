/* What a namespace holds, as clients see it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/api/api_fixture.h"

static void stats_count_what_there_is(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", NS "/items/ab", "", "\"cd\"", 201, NULL);
    (void)api_expect(f, "PUT", NS "/sessions/s", "", "{\"status\":\"paused\"}", 201, NULL);
    (void)api_expect(f, "POST", NS "/sessions/s/events", "",
                     "{\"events\":[{\"type\":\"t\",\"data\":1}]}", 201, NULL);
    (void)api_expect(f, "PUT", NS "/agents/a/instances/i", "", "{}", 201, NULL);
    (void)api_expect(f, "POST", NS "/tasks", "",
                     "{\"tasks\":[{\"id\":\"t1\",\"agent_id\":\"a\"},"
                     "{\"id\":\"t2\",\"agent_id\":\"a\",\"payload\":12345}]}",
                     201, NULL);
    (void)api_expect(f, "POST", NS "/tasks/t1/cancel", "", NULL, 200, NULL);

    (void)api_expect(
        f, "GET", NS "/stats", "", NULL, 200,
        "{\"sessions\":{\"active\":0,\"paused\":1,\"closed\":0},\"events\":1,"
        "\"items\":1,\"bytes\":22,\"answer_bytes\":0,\"instances\":1,\"tasks\":{\"queued\":1,"
        "\"running\":0,\"succeeded\":0,\"failed\":0,\"cancelled\":1}}");
    api_refuses(f, "GET", "/v1/namespaces/none/stats", "", NULL, "namespace-not-found", NULL);
    api_refuses(f, "GET", NS "/stats?prefix=a", "", NULL, "invalid-field", "prefix");
}

static void quotas_are_set_and_shown(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", "/v1/namespaces/t", "",
                     "{\"quotas\":{\"max_bytes\":100,\"max_tasks\":null,\"writes_per_s\":7}}", 201,
                     "\"quotas\":{\"max_bytes\":100,\"max_tasks\":null,\"writes_per_s\":7,");
    (void)api_expect(f, "PATCH", "/v1/namespaces/t", "",
                     "{\"quotas\":{\"max_tasks\":5,\"writes_per_s\":null}}", 200,
                     "\"quotas\":{\"max_bytes\":100,\"max_tasks\":5,\"writes_per_s\":null,");
    (void)api_expect(f, "PATCH", "/v1/namespaces/t", "", "{\"metadata\":{\"a\":\"b\"}}", 200,
                     "\"max_bytes\":100,\"max_tasks\":5");
    (void)api_expect(f, "GET", "/v1/namespaces/t", "", NULL, 200, "\"max_bytes\":100");
    (void)api_expect(f, "PATCH", "/v1/namespaces/t", "", "{\"quotas\":null}", 200,
                     "\"quotas\":{\"max_bytes\":null,\"max_tasks\":null,\"writes_per_s\":null,"
                     "\"max_answer_bytes\":null}");
    (void)api_expect(f, "PATCH", "/v1/namespaces/t", "", "{\"quotas\":{\"max_bytes\":1}}", 200,
                     NULL);
    (void)api_expect(f, "PUT", "/v1/namespaces/t", "", "{}", 200, "\"max_bytes\":1");
    (void)api_expect(f, "PUT", "/v1/namespaces/t", "", "{\"quotas\":{\"max_tasks\":2}}", 200,
                     "\"max_bytes\":null,\"max_tasks\":2");
}

static void quotas_are_checked(void **state)
{
    static const char *const wrong[] = {"0", "-1", "1.5", "\"10\"", "true", "9223372036854775808"};
    struct api_fixture *f = *state;
    char body[80];

    for (unsigned i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        (void)snprintf(body, sizeof body, "{\"quotas\":{\"max_tasks\":%s}}", wrong[i]);
        api_refuses(f, "PATCH", NS, "", body, "invalid-field", "/quotas/max_tasks");
    }
    api_refuses(f, "PUT", NS, "", "{\"quotas\":{\"max_items\":1}}", "invalid-field",
                "/quotas/max_items");
    api_refuses(f, "PUT", NS, "", "{\"quotas\":5}", "invalid-field", "/quotas");
}

static void the_quota_of_answers_refuses_only_requests_with_a_key(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PATCH", NS, "", "{\"quotas\":{\"max_answer_bytes\":1}}", 200,
                     "\"max_answer_bytes\":1}");
    (void)api_expect(f, "PUT", NS "/items/a", "", "1", 201, NULL);
    (void)api_expect(f, "PUT", NS "/items/a", "Idempotency-Key: k\r\n", "2", 507,
                     "\"quota\":\"max_answer_bytes\",\"limit\":1,\"used\":0}");
    (void)api_expect(f, "PUT", NS, "", "{\"quotas\":{}}", 200, "\"max_answer_bytes\":null}");
    (void)api_expect(f, "PUT", NS "/items/a", "Idempotency-Key: k\r\n", "2", 200, NULL);
}

static void a_refusal_names_the_quota_and_what_is_used(void **state)
{
    struct api_fixture *f = *state;
    const char *facts = "\"quota\":\"max_bytes\",\"limit\":10,\"used\":4}";

    (void)api_expect(f, "PATCH", NS, "", "{\"quotas\":{\"max_bytes\":10}}", 200, NULL);
    (void)api_expect(f, "PUT", NS "/items/a", "", "123", 201, NULL);

    (void)api_expect(f, "PUT", NS "/items/b", "", "1234567", 507, facts);
    assert_non_null(strstr(reply_body(f->last), "max_bytes is 10, and 4 are used"));
    assert_string_equal(reply_header(f->last, "Holdfast-Problem"), "quota-exceeded");
    (void)api_expect(f, "POST", NS "/transactions", "",
                     "{\"ops\":[{\"method\":\"PUT\",\"path\":\"items/b\",\"body\":1},"
                     "{\"method\":\"PUT\",\"path\":\"items/c\",\"body\":12345}]}",
                     507, facts); /* All of it, so that no "op" is named. */
}

/* Other namespaces, and what frees space or ends a task, do not wait. */
static void who_writes_too_fast_is_told_when_to_come_again(void **state)
{
    struct api_fixture *f = *state;
    unsigned writes = 0;

    (void)api_expect(f, "PUT", "/v1/namespaces/t", "", "{\"quotas\":{\"writes_per_s\":1}}", 201,
                     NULL);
    (void)api_expect(f, "POST", "/v1/namespaces/t/tasks", "",
                     "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\"}]}", 201, NULL);
    while (api_call(f, "PUT", "/v1/namespaces/t/items/k", "", "1")->status < 300) {
        assert_true(++writes < 1000);
    }
    assert_int_equal(f->last->status, 429);
    assert_string_equal(reply_header(f->last, "Holdfast-Problem"), "rate-limited");
    assert_non_null(reply_header(f->last, "Retry-After"));
    assert_non_null(strstr(reply_body(f->last), "\"retry_after_ms\":"));

    (void)api_expect(f, "PUT", NS "/items/k", "", "1", 201, NULL);
    (void)api_expect(f, "POST", "/v1/namespaces/t/tasks/t/complete", "", "{\"epoch\":0}", 200,
                     NULL);
    (void)api_expect(f, "PATCH", "/v1/namespaces/t", "", "{\"quotas\":null}", 200, NULL);
    (void)api_expect(f, "PUT", "/v1/namespaces/t/items/k2", "", "1", 201, NULL);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(stats_count_what_there_is),
        TEST(quotas_are_set_and_shown),
        TEST(quotas_are_checked),
        TEST(the_quota_of_answers_refuses_only_requests_with_a_key),
        TEST(a_refusal_names_the_quota_and_what_is_used),
        TEST(who_writes_too_fast_is_told_when_to_come_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
