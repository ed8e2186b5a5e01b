/* Limits that clients meet: the limit itself is accepted, and one more is refused by its field. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/core/limits.h"
#include "tests/lib/api/api_fixture.h"

#define TASKS    NS "/tasks"
#define INSTANCE NS "/agents/a/instances/i"
#define POLL     INSTANCE "/poll"
#define ISSUER   "/v1/issuers/users"

/* The start of a body that creates one task. */
#define TASK "{\"tasks\":[{\"agent_id\":\"a\","
#define KEY                                                                                        \
    "{\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"x\":\"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo\"}"
#define KEYS_BEFORE "{\"keys\":[" KEY "],\"x\":\""

/* What the limit counts. */
enum part {
    PART_NUMBER, /* The value itself. */
    PART_BYTES,  /* Copies of the filler. */
    PART_LIST,   /* Copies of the filler, with commas between them. */
    PART_MEMBERS /* Members of an object: different names, with the filler as the value. */
};

struct limit {
    const char *method;
    const char *target;
    const char *before; /* The body before the part, ... */
    enum part part;
    const char *filler;
    const char *after; /* ... and after it. */
    uint64_t most;
    unsigned status; /* At the limit. */
    const char *field;
};

static void append_part(struct buffer *body, const struct limit *limit, uint64_t n)
{
    if (limit->part == PART_NUMBER) {
        buffer_append_number(body, n);
        return;
    }
    for (uint64_t i = 0; i < n; i++) {
        if (limit->part != PART_BYTES && i > 0) {
            buffer_append_byte(body, ',');
        }
        if (limit->part == PART_MEMBERS) {
            buffer_append_format(body, "\"m%u\":", (unsigned)i);
        }
        buffer_append_string(body, limit->filler);
    }
}

static const char *make_text(struct buffer *body, const struct limit *limit, uint64_t n)
{
    buffer_clear(body);
    buffer_append_string(body, limit->before);
    append_part(body, limit, n);
    buffer_append_string(body, limit->after);
    buffer_append_byte(body, 0);
    return (const char *)body->data;
}

static void check_limits(struct api_fixture *f, const struct limit *limits, size_t n)
{
    struct buffer body = BUFFER_EMPTY;

    for (const struct limit *limit = limits; limit < limits + n; limit++) {
        api_refuses(f, limit->method, limit->target, "", make_text(&body, limit, limit->most + 1),
                    "invalid-field", limit->field);
        (void)api_expect(f, limit->method, limit->target, "", make_text(&body, limit, limit->most),
                         limit->status, NULL);
    }
    buffer_close(&body);
}

static void new_tasks_have_limits(void **state)
{
    static const struct limit limits[] = {
        {"POST", TASKS, "{\"tasks\":[", PART_LIST, "{\"agent_id\":\"a\"}", "]}",
         LIMIT_CREATED_TASKS, 201, "/tasks"},
        {"POST", TASKS, TASK "\"payload\":\"", PART_BYTES, "x", "\"}]}", LIMIT_TASK_BYTES - 2, 201,
         "/tasks/0/payload"},
        {"POST", TASKS, TASK "\"parallel\":", PART_NUMBER, NULL, "}]}", LIMIT_LANE_PARALLEL, 201,
         "/tasks/0/parallel"},
        {"POST", TASKS, TASK "\"priority\":", PART_NUMBER, NULL, "}]}", LIMIT_TASK_PRIORITY, 201,
         "/tasks/0/priority"},
        {"POST", TASKS, TASK "\"max_attempts\":", PART_NUMBER, NULL, "}]}", LIMIT_TASK_ATTEMPTS,
         201, "/tasks/0/max_attempts"},
        {"POST", TASKS, TASK "\"delay_ms\":", PART_NUMBER, NULL, "}]}", LIMIT_TTL_MS, 201,
         "/tasks/0/delay_ms"},
    };

    check_limits(*state, limits, sizeof limits / sizeof *limits);
}

/* A task that no worker has had has the epoch 0. */
static void what_is_said_of_a_task_has_limits(void **state)
{
    static const struct limit limits[] = {
        {"POST", TASKS "/t/progress", "{\"epoch\":0,\"progress\":\"", PART_BYTES, "x", "\"}",
         LIMIT_PROGRESS_BYTES - 2, 200, "/progress"},
        {"POST", TASKS "/t/complete", "{\"epoch\":0,\"result\":\"", PART_BYTES, "x", "\"}",
         LIMIT_TASK_BYTES - 2, 200, "/result"},
    };

    (void)api_expect(*state, "POST", TASKS, "", TASK "\"id\":\"t\"}]}", 201, NULL);

    check_limits(*state, limits, sizeof limits / sizeof *limits);
}

static void instances_and_polls_have_limits(void **state)
{
    static const struct limit limits[] = {
        {"PUT", INSTANCE, "{\"ttl_ms\":", PART_NUMBER, NULL, "}", LIMIT_LEASE_MS, 201, "/ttl_ms"},
        /* That registration has the epoch 2. */
        {"POST", POLL, "{\"epoch\":2,\"take\":", PART_NUMBER, NULL, "}", LIMIT_TAKEN_TASKS, 200,
         "/take"},
        {"POST", POLL, "{\"epoch\":2,\"holding\":{", PART_MEMBERS, "1", "}}", LIMIT_HELD_TASKS, 200,
         "/holding"},
        {"POST", POLL, "{\"epoch\":2,\"complete\":[", PART_LIST, "{\"id\":\"t\",\"epoch\":1}", "]}",
         LIMIT_HELD_TASKS, 200, "/complete"},
        {"PUT", INSTANCE, "{\"address\":\"", PART_BYTES, "x", "\"}", LIMIT_INSTANCE_ADDRESS_BYTES,
         201, "/address"},
    };

    check_limits(*state, limits, sizeof limits / sizeof *limits);
}

static void lists_of_operations_and_keys_have_limits(void **state)
{
    static const struct limit limits[] = {
        {"POST", NS "/transactions", "{\"ops\":[", PART_LIST,
         "{\"method\":\"PUT\",\"path\":\"items/a\",\"body\":1}", "]}", LIMIT_TRANSACTION_OPS, 200,
         "/ops"},
        {"POST", NS "/items", "{\"keys\":[", PART_LIST, "\"a\"", "]}", LIMIT_PAGE_ROWS, 200,
         "/keys"},
    };

    check_limits(*state, limits, sizeof limits / sizeof *limits);
}

static void schedules_have_limits(void **state)
{
    static const struct limit cron = {"PUT",
                                      NS "/schedules/s",
                                      "{\"cron\":\"* * * * *",
                                      PART_BYTES,
                                      " ",
                                      "\",\"task\":{\"agent_id\":\"a\"}}",
                                      LIMIT_SCHEDULE_TIMING_BYTES - (sizeof "* * * * *" - 1),
                                      201,
                                      "/cron"};
    static const struct limit path = {
        .before = NS "/schedules/", .part = PART_BYTES, .filler = "x", .after = ""};
    static const char body[] = "{\"cron\":\"* * * * *\",\"task\":{\"agent_id\":\"a\"}}";
    struct api_fixture *f = *state;
    struct buffer target = BUFFER_EMPTY;

    check_limits(f, &cron, 1);

    api_refuses(f, "PUT", make_text(&target, &path, LIMIT_SCHEDULE_ID_BYTES + 1), "", body,
                "invalid-field", "schedule");
    (void)api_expect(f, "PUT", make_text(&target, &path, LIMIT_SCHEDULE_ID_BYTES), "", body, 201,
                     NULL);
    buffer_close(&target);
}

static void issuers_have_limits(void **state)
{
    static const struct limit limits[] = {
        {"PATCH", ISSUER, "{\"audience\":\"", PART_BYTES, "x", "\"}", LIMIT_ISSUER_TEXT_BYTES, 200,
         "/audience"},
        {"PATCH", ISSUER, "{\"keys\":" KEYS_BEFORE, PART_BYTES, "x", "\"}}",
         LIMIT_ISSUER_KEYS_BYTES - (sizeof KEYS_BEFORE "\"}" - 1), 200, "/keys"},
        {"PATCH", ISSUER, "{\"origins\":[\"https://", PART_BYTES, "x", "\"]}",
         LIMIT_ORIGINS_BYTES - (sizeof "https://" - 1), 200, "/origins"},
    };

    (void)api_expect(*state, "PUT", ISSUER, "",
                     "{\"issuer\":\"a\",\"audience\":\"b\",\"keys\":" KEY ",\"rights\":[]}", 201,
                     NULL);

    check_limits(*state, limits, sizeof limits / sizeof *limits);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(new_tasks_have_limits),           TEST(what_is_said_of_a_task_has_limits),
        TEST(instances_and_polls_have_limits), TEST(lists_of_operations_and_keys_have_limits),
        TEST(schedules_have_limits),           TEST(issuers_have_limits),
    };

    return cmocka_run_group_tests_name("limits", tests, NULL, NULL);
}
