/* No write ignores a condition, and no transaction skips a fence. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/lib/api/api_fixture.h"

#define INSTANCE NS "/agents/a/instances/i"
#define SESSION  NS "/sessions/s"
#define STALE    "If-Match: \"999\"\r\n"

/* The instance (epoch 2) owns the session s (epoch 4), and runs its task t (epoch 6). */
static void begin(struct api_fixture *f)
{
    (void)api_expect(f, "PUT", INSTANCE, "", "{}", 201, "\"epoch\":2,");
    (void)api_expect(f, "PUT", SESSION, "", "{}", 201, NULL);
    (void)api_expect(f, "POST", SESSION "/claim", "", "{\"holder\":\"a/i\",\"holder_epoch\":2}",
                     200, "\"epoch\":4");
    (void)api_expect(f, "POST", NS "/tasks", "",
                     "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\",\"session_id\":\"s\"}]}", 201,
                     NULL);
    (void)api_expect(f, "POST", INSTANCE "/poll", "", "{\"epoch\":2,\"take\":1}", 200,
                     "\"epoch\":6,");
}

/* A transaction of an operation with these @members that may be skipped, and of another write. */
static void expect_optional(struct api_fixture *f, const char *members, unsigned status)
{
    char body[512];

    (void)snprintf(body, sizeof body,
                   "{\"ops\":[{%s,\"else\":\"skip\"},{\"method\":\"PUT\","
                   "\"path\":\"items/rest\",\"body\":1}]}",
                   members);
    (void)api_expect(f, "POST", NS "/transactions", "", body, status,
                     status == 200 ? "skipped" : "fenced");
    (void)api_expect(f, "DELETE", NS "/items/rest", "", NULL, status == 200 ? 204 : 404, NULL);
}

static void a_fence_fails_the_transaction(void **state)
{
    struct api_fixture *f = *state;

    begin(f);
    expect_optional(f,
                    "\"method\":\"DELETE\",\"path\":\"items/k\","
                    "\"headers\":{\"Task-Epoch\":\"t=5\"}",
                    409);
    expect_optional(f,
                    "\"method\":\"DELETE\",\"path\":\"sessions/s\","
                    "\"headers\":{\"Session-Epoch\":\"3\"}",
                    409);
    expect_optional(f,
                    "\"method\":\"POST\",\"path\":\"tasks/t/complete\","
                    "\"body\":{\"epoch\":5}",
                    409);
}

static void another_reason_to_skip_does_not_hide_a_fence(void **state)
{
    struct api_fixture *f = *state;

    begin(f);
    expect_optional(f,
                    "\"method\":\"PUT\",\"path\":\"sessions/s\","
                    "\"headers\":{\"If-None-Match\":\"*\",\"Session-Epoch\":\"3\"}",
                    409);
    expect_optional(f,
                    "\"method\":\"PUT\",\"path\":\"sessions/s\","
                    "\"headers\":{\"If-None-Match\":\"*\",\"Session-Epoch\":\"4\"}",
                    200);
    expect_optional(f,
                    "\"method\":\"DELETE\",\"path\":\"sessions/gone\","
                    "\"headers\":{\"Session-Epoch\":\"4\"}",
                    409);
    expect_optional(f,
                    "\"method\":\"POST\",\"path\":\"tasks/t/fail\","
                    "\"headers\":{\"If-None-Match\":\"*\"},\"body\":{\"epoch\":5}",
                    409);
    expect_optional(f,
                    "\"method\":\"POST\",\"path\":\"tasks/t/fail\","
                    "\"headers\":{\"If-None-Match\":\"*\"},\"body\":{\"epoch\":6}",
                    200);
    expect_optional(f,
                    "\"method\":\"POST\",\"path\":\"tasks/gone/complete\","
                    "\"body\":{\"epoch\":6}",
                    409);
    expect_optional(f, "\"method\":\"POST\",\"path\":\"tasks/gone/cancel\"", 200);
}

static void a_condition_that_cannot_be_checked_is_refused(void **state)
{
    static const char ops[] = "{\"ops\":[{\"method\":\"PUT\",\"path\":\"items/k\",\"body\":1}]}";
    struct api_fixture *f = *state;

    begin(f);
    api_refuses(f, "POST", NS "/transactions", STALE, ops, "invalid-field", "If-Match");
    api_refuses(f, "POST", NS "/transactions", "If-None-Match: *\r\n", ops, "invalid-field",
                "If-None-Match");
    api_refuses(f, "DELETE", NS "/items?prefix=k", STALE, NULL, "invalid-field", "If-Match");
    api_refuses(f, "DELETE", NS "/users/u", STALE, NULL, "invalid-field", "If-Match");
    api_refuses(f, "POST", INSTANCE "/poll", STALE, "{\"epoch\":2,\"holding\":{\"t\":6}}",
                "invalid-field", "If-Match");
    api_refuses(f, "PUT", NS "/agents/a", "Session-Epoch: 4\r\n", "{}", "invalid-field",
                "Session-Epoch");
    api_refuses(f, "DELETE", "/v1/cluster/members/n2", STALE, NULL, "invalid-field", "If-Match");
    api_refuses(f, "POST", "/v1/archives", "Task-Epoch: t=6\r\n", NULL, "invalid-field",
                "Task-Epoch");
}

static void every_request_about_one_document_checks_its_revision(void **state)
{
    static const char *const requests[][3] = {
        {"POST", SESSION "/claim", "{\"holder\":\"a/i\",\"holder_epoch\":2}"},
        {"POST", SESSION "/release", "{\"epoch\":4}"},
        {"POST", SESSION "/drafts/e", "{\"from\":0,\"parts\":[1]}"},
        {"POST", NS "/agents/a/retry", NULL},
        {"GET", SESSION, NULL},
        {"GET", NS "/tasks/t", NULL},
        {"GET", NS "/agents/a", NULL},
        {"GET", NS, NULL},
        {"DELETE", INSTANCE "?epoch=2", NULL},
    };
    struct api_fixture *f = *state;

    begin(f);
    (void)api_expect(f, "PUT", INSTANCE, "If-None-Match: *\r\n", "{}", 412, "\"revision\":2");
    for (size_t i = 0; i < sizeof requests / sizeof *requests; i++) {
        const char *const *one = requests[i];

        (void)api_expect(f, one[0], one[1], STALE, one[2], 412, NULL);
        assert_in_range(api_call(f, one[0], one[1], "If-Match: *\r\n", one[2])->status, 200, 204);
    }
    (void)api_expect(f, "PUT", INSTANCE, "If-None-Match: *\r\n", "{}", 201, NULL);
}

static void a_former_owner_cannot_change_the_tasks_of_the_session(void **state)
{
    static const char tasks[] = "{\"tasks\":[{\"agent_id\":\"a\"},{\"agent_id\":\"a\","
                                "\"session_id\":\"s\"}]}";
    struct api_fixture *f = *state;

    begin(f);
    (void)api_expect(f, "POST", NS "/tasks", "Session-Epoch: 3\r\n", tasks, 409, "\"epoch\":4");
    (void)api_expect(f, "POST", NS "/tasks", "Session-Epoch: 4\r\n", tasks, 201, NULL);
    (void)api_expect(f, "POST", NS "/tasks/t/cancel", "Session-Epoch: 3\r\n", "{}", 409, "fenced");
    (void)api_expect(f, "POST", NS "/tasks/t/cancel", "Session-Epoch: 4\r\n", "{}", 200, NULL);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_fence_fails_the_transaction),
        TEST(another_reason_to_skip_does_not_hide_a_fence),
        TEST(a_condition_that_cannot_be_checked_is_refused),
        TEST(every_request_about_one_document_checks_its_revision),
        TEST(a_former_owner_cannot_change_the_tasks_of_the_session),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
