/* Why tasks wait, and the summary of an agent. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "storage/tasks/summary.h"
#include "tests/lib/api/api_fixture.h"

#define AGENT     NS "/agents/a"
#define INSTANCE  AGENT "/instances/i"
#define MINUTE_MS 60000u

static void get(struct api_fixture *f, const char *target, const char *text)
{
    (void)api_expect(f, "GET", target, "", NULL, 200, text);
}

static void patch_agent(struct api_fixture *f, const char *body)
{
    (void)api_expect(f, "PATCH", AGENT, "", body, 200, NULL);
}

static void create(struct api_fixture *f, const char *id, const char *fields)
{
    char body[300];

    (void)snprintf(body, sizeof body, "{\"tasks\":[{\"agent_id\":\"a\",\"id\":\"%s\"%s}]}", id,
                   fields);
    (void)api_expect(f, "POST", NS "/tasks", "", body, 201, NULL);
}

/* The task "join", which waits for "part". */
static void create_join(struct api_fixture *f)
{
    (void)api_expect(f, "POST", NS "/tasks", "",
                     "{\"tasks\":[{\"agent_id\":\"a\",\"id\":\"join\",\"delay_ms\":60000},"
                     "{\"agent_id\":\"a\",\"id\":\"part\",\"blocks\":\"join\"}]}",
                     201, NULL);
}

static void create_many(struct api_fixture *f, const char *prefix, unsigned n, const char *fields)
{
    for (unsigned i = 0; i < n; i++) {
        char id[32];

        (void)snprintf(id, sizeof id, "%s%u", prefix, i);
        create(f, id, fields);
    }
}

static unsigned long long number_of(const struct reply *reply, const char *name)
{
    const char *found = strstr(reply_body(reply), name);

    assert_non_null(found);
    return strtoull(found + strlen(name), NULL, 10);
}

static unsigned long long start_worker(struct api_fixture *f)
{
    return number_of(api_expect(f, "PUT", INSTANCE, "", "{}", 201, NULL), "\"epoch\":");
}

/* Returns the epoch of the task. */
static unsigned long long take(struct api_fixture *f, unsigned long long worker)
{
    char body[100];

    (void)snprintf(body, sizeof body, "{\"epoch\":%llu,\"take\":1}", worker);
    return number_of(api_expect(f, "POST", INSTANCE "/poll", "", body, 200, NULL), "\"epoch\":");
}

/* @type is JSON. */
static void run_and_fail(struct api_fixture *f, unsigned long long worker, const char *id,
                         const char *type)
{
    char target[100];
    char body[200];

    (void)snprintf(target, sizeof target, NS "/tasks/%s/fail", id);
    (void)snprintf(body, sizeof body,
                   "{\"epoch\":%llu,\"error\":{\"type\":%s,\"message\":\"of %s\"}}",
                   take(f, worker), type, id);
    (void)api_expect(f, "POST", target, "", body, 200, NULL);
}

static void fail_new_task(struct api_fixture *f, unsigned long long worker, const char *id,
                          const char *type)
{
    create(f, id, ",\"max_attempts\":1");
    run_and_fail(f, worker, id, type);
}

static void the_reasons_of_an_agent_hold_in_their_order(void **state)
{
    struct api_fixture *f = *state;
    unsigned long long worker;

    create(f, "first", "");
    create(f, "t", "");
    patch_agent(f, "{\"pause_ms\":1000,\"max_running\":1,\"max_starts_per_minute\":1}");
    get(f, NS "/tasks/t", "\"waiting\":{\"reason\":\"paused\",\"until\":\"");
    fake_node_pass(f->node, 1000);
    get(f, NS "/tasks/t", "\"waiting\":{\"reason\":\"no-worker\"}");
    worker = start_worker(f);
    get(f, NS "/tasks/t", "\"waiting\":{\"reason\":\"busy\"}");
    get(f, INSTANCE, "\"running\":0}");
    (void)take(f, worker);
    get(f, NS "/tasks/t", "\"waiting\":{\"reason\":\"max-running\"}");
    get(f, AGENT "/instances", "\"running\":1}");
    patch_agent(f, "{\"max_running\":2}");
    get(f, NS "/tasks?status=queued", "\"waiting\":{\"reason\":\"rate\",\"until\":\"");
    get(f, NS "/tasks/first", "\"status\":\"running\"");
    assert_null(strstr(reply_body(f->last), "waiting"));
}

static void the_reasons_of_a_task_come_before_those_of_its_agent(void **state)
{
    struct api_fixture *f = *state;
    const unsigned long long worker = start_worker(f);

    create(f, "failing", ",\"lane\":\"l\",\"backoff_ms\":5000");
    run_and_fail(f, worker, "failing", "\"E\"");
    create(f, "behind", ",\"lane\":\"l\"");
    create(f, "later", ",\"delay_ms\":60000");
    create_join(f);
    patch_agent(f, "{\"pause_ms\":60000}");

    get(f, NS "/tasks/failing", "\"waiting\":{\"reason\":\"backoff\",\"until\":\"");
    get(f, NS "/tasks/behind", "\"waiting\":{\"reason\":\"lane\",\"task_id\":\"failing\"}");
    get(f, NS "/tasks/later", "\"waiting\":{\"reason\":\"scheduled\",\"until\":\"");
    get(f, NS "/tasks/join", "\"waiting\":{\"reason\":\"blocked\",\"task_id\":\"part\"}");
    get(f, AGENT "/summary",
        "\"waiting\":{\"items\":[{\"reason\":\"blocked\",\"count\":1,\"oldest\":{\"id\":\"join\"");
    get(f, AGENT "/summary", "{\"reason\":\"lane\",\"count\":1,\"oldest\":{\"id\":\"behind\"");
}

static void end_a_new_part(struct api_fixture *f, unsigned number)
{
    char id[32];
    char target[100];

    (void)snprintf(id, sizeof id, "p%u", number);
    (void)snprintf(target, sizeof target, NS "/tasks/%s/cancel", id);
    create(f, id, ",\"blocks\":\"join\"");
    (void)api_expect(f, "POST", target, "", "{}", 200, NULL);
}

static void only_the_newest_parts_are_searched(void **state)
{
    struct api_fixture *f = *state;

    create_join(f);
    for (unsigned i = 1; i < WAITING_PARTS; i++) {
        end_a_new_part(f, i);
    }
    get(f, NS "/tasks/join", "{\"reason\":\"blocked\",\"task_id\":\"part\"}");
    end_a_new_part(f, WAITING_PARTS);

    get(f, NS "/tasks/join", "{\"reason\":\"blocked\"}");
}

static void the_oldest_wait_counts_ready_tasks_also_behind_urgent_ones(void **state)
{
    struct api_fixture *f = *state;

    create(f, "later", ",\"delay_ms\":86400000");
    get(f, AGENT, "\"oldest_wait_ms\":null");
    create(f, "old", "");
    fake_node_pass(f->node, 10 * MINUTE_MS);
    create_many(f, "u", WAITING_READY_TASKS - 1, ",\"priority\":9");
    get(f, NS "/agents", NULL);
    assert_int_equal(number_of(f->last, "\"oldest_wait_ms\":") / MINUTE_MS, 10);
    create(f, "one-more", ",\"priority\":9");

    get(f, AGENT, NULL);
    assert_int_equal(number_of(f->last, "\"oldest_wait_ms\":") / MINUTE_MS, 0);
}

static void failures_are_grouped_by_type_and_minute(void **state)
{
    struct api_fixture *f = *state;
    const unsigned long long worker = start_worker(f);

    fail_new_task(f, worker, "too-old", "\"E\"");
    fake_node_pass(f->node, MINUTE_MS);
    fail_new_task(f, worker, "old", "\"E\"");
    fake_node_pass(f->node, (SUMMARY_MINUTES - 1) * MINUTE_MS);
    fail_new_task(f, worker, "new", "\"E\"");
    fail_new_task(f, worker, "other", "\"A\"");

    get(f, AGENT "/summary",
        "\"failures\":{\"items\":[{\"type\":\"E\",\"count\":3,\"newest\":{\"id\":\"new\","
        "\"message\":\"of new\",");
    get(f, AGENT "/summary",
        "\"per_minute\":[1,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,1]},{\"type\":\"A\",\"count\":1,");
    get(f, AGENT "/summary", "\"waiting\":{\"items\":[],\"complete\":true}");
    api_refuses(f, "GET", NS "/agents/none/summary", "", NULL, "not-found", NULL);
}

static void a_summary_says_when_types_are_left_out(void **state)
{
    struct api_fixture *f = *state;
    const unsigned long long worker = start_worker(f);

    for (unsigned i = 0; i < SUMMARY_TYPES; i++) {
        char id[32];
        char type[32];

        (void)snprintf(id, sizeof id, "t%u", i);
        (void)snprintf(type, sizeof type, "\"E%u\"", i);
        fail_new_task(f, worker, id, type);
    }
    get(f, AGENT "/summary", "],\"complete\":true}}");
    fail_new_task(f, worker, "x", "\"Z\"");
    get(f, AGENT "/summary", "],\"complete\":false}}");
    fail_new_task(f, worker, "y", "\"Z\"");

    get(f, AGENT "/summary", "\"failures\":{\"items\":[{\"type\":\"Z\",\"count\":2,");
}

static void a_summary_says_when_tasks_are_left_out(void **state)
{
    struct api_fixture *f = *state;
    const unsigned long long worker = start_worker(f);

    for (unsigned i = 0; i < SUMMARY_TASKS; i++) {
        char id[32];

        (void)snprintf(id, sizeof id, "f%u", i);
        fail_new_task(f, worker, id, "\"E\"");
    }
    create_many(f, "q", SUMMARY_TASKS, ",\"delay_ms\":86400000");
    get(f, AGENT "/summary", "],\"complete\":true},\"failures\"");
    get(f, AGENT "/summary", "],\"complete\":true}}");
    fail_new_task(f, worker, "x", "\"E\"");
    create(f, "y", "");

    get(f, AGENT "/summary", "\"count\":10000,\"oldest\":{\"id\":\"q0\"");
    get(f, AGENT "/summary", "],\"complete\":false},\"failures\"");
    get(f, AGENT "/summary", "\"count\":10000,\"newest\":{\"id\":\"x\"");
    get(f, AGENT "/summary", "],\"complete\":false}}");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_reasons_of_an_agent_hold_in_their_order),
        TEST(the_reasons_of_a_task_come_before_those_of_its_agent),
        TEST(only_the_newest_parts_are_searched),
        TEST(the_oldest_wait_counts_ready_tasks_also_behind_urgent_ones),
        TEST(failures_are_grouped_by_type_and_minute),
        TEST(a_summary_says_when_types_are_left_out),
        TEST(a_summary_says_when_tasks_are_left_out),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
