/* What all namespaces hold together, as /metrics shows it. */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "api/metrics/metric_table.h"
#include "storage/machine/totals.h"
#include "tests/lib/api/api_fixture.h"
#include "tests/lib/base/patience.h"

#define MINUTE_MS 60000u
#define DAY_MS    (24 * 60 * MINUTE_MS)
#define INSTANCE  NS "/agents/a/instances/i"
#define OUTAGE    ",\"error\":{\"type\":\"outage\"}"

static struct totals_sums add_up(struct api_fixture *f)
{
    const struct state_fixture *state = f->node->state;
    atomic_bool is_stopping = false;
    struct totals_sums sums;
    struct view view = {0};
    struct error error;

    assert_int_equal(totals_add_up(state->store, &view, state->now_ms, &is_stopping, &sums, &error),
                     STATUS_OK);
    view_close(&view);
    return sums;
}

static void create_task(struct api_fixture *f, const char *fields)
{
    char body[200];

    (void)snprintf(body, sizeof body, "{\"tasks\":[{\"agent_id\":\"a\"%s}]}", fields);
    (void)api_expect(f, "POST", NS "/tasks", "", body, 201, NULL);
}

static void start_worker(struct api_fixture *f)
{
    (void)api_expect(f, "PUT", INSTANCE, "", "{\"ttl_ms\":90000}", 201, "\"epoch\":2,");
}

static void all_namespaces_are_added_up(void **state)
{
    struct api_fixture *f = *state;
    struct totals_sums sums;

    (void)api_expect(f, "PUT", "/v1/namespaces/other", "", "{}", 201, NULL);
    (void)api_expect(f, "PUT", NS "/sessions/s", "", "{}", 201, NULL);
    (void)api_expect(f, "PUT", "/v1/namespaces/other/sessions/s", "", "{}", 201, NULL);
    (void)api_expect(f, "PUT", "/v1/namespaces/other/sessions/t", "", "{\"status\":\"paused\"}",
                     201, NULL);
    create_task(f, "");
    create_task(f, ",\"id\":\"t\"");
    (void)api_expect(f, "POST", NS "/tasks/t/cancel", "", "{}", 200, NULL);

    sums = add_up(f);

    assert_int_equal(sums.sessions_by_status[SESSION_ACTIVE], 2);
    assert_int_equal(sums.sessions_by_status[SESSION_PAUSED], 1);
    assert_int_equal(sums.tasks_by_status[TASK_QUEUED], 1);
    assert_int_equal(sums.tasks_by_status[TASK_CANCELLED], 1);
}

static void the_fullest_quota_counts(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", NS "/items/i", "", "123", 201, NULL); /* 4 bytes with its key. */
    assert_true(add_up(f).quota_used == 0);
    (void)api_expect(f, "PATCH", NS, "", "{\"quotas\":{\"max_bytes\":16}}", 200, NULL);
    assert_true(add_up(f).quota_used == 0.25);
    (void)api_expect(f, "PUT", "/v1/namespaces/b", "", "{\"quotas\":{\"max_tasks\":9}}", 201, NULL);
    (void)api_expect(f, "PATCH", NS, "", "{\"quotas\":{\"max_bytes\":99,\"max_tasks\":2}}", 200,
                     NULL);
    create_task(f, "");

    assert_true(add_up(f).quota_used == 0.5);
}

static void the_task_that_waits_longest_is_found_behind_urgent_ones(void **state)
{
    struct api_fixture *f = *state;

    start_worker(f);
    assert_int_equal(add_up(f).longest_wait_ms, 0);
    create_task(f, ",\"delay_ms\":86400000");
    create_task(f, ",\"id\":\"t\"");
    fake_node_pass(f->node, 10 * MINUTE_MS);
    create_task(f, ",\"priority\":9");
    fake_node_pass(f->node, 5 * MINUTE_MS);

    assert_int_equal(add_up(f).longest_wait_ms / MINUTE_MS, 15);
    (void)api_expect(f, "POST", NS "/tasks/t/cancel", "", "{}", 200, NULL);
    assert_int_equal(add_up(f).longest_wait_ms / MINUTE_MS, 5);
}

static void an_agent_that_never_had_a_worker_counts(void **state)
{
    struct api_fixture *f = *state;

    create_task(f, "");
    fake_node_pass(f->node, 15 * MINUTE_MS);

    assert_int_equal(add_up(f).longest_wait_ms / MINUTE_MS, 15);
}

static void an_agent_whose_workers_left_long_ago_counts(void **state)
{
    struct api_fixture *f = *state;

    start_worker(f);
    (void)api_expect(f, "DELETE", INSTANCE "?epoch=2", "", NULL, 204, NULL);
    create_task(f, "");
    fake_node_pass(f->node, DAY_MS - MINUTE_MS);
    assert_int_equal(add_up(f).longest_wait_ms / MINUTE_MS, 24 * 60 - 1);
    fake_node_pass(f->node, 2 * MINUTE_MS);

    assert_int_equal(add_up(f).longest_wait_ms / MINUTE_MS, 24 * 60 + 1);
}

static void a_paused_agent_waits_for_nobody(void **state)
{
    struct api_fixture *f = *state;

    start_worker(f);
    create_task(f, "");
    (void)api_expect(f, "PATCH", NS "/agents/a", "", "{\"pause_ms\":600000}", 200, NULL);
    fake_node_pass(f->node, 5 * MINUTE_MS);
    assert_int_equal(add_up(f).longest_wait_ms, 0);
    fake_node_pass(f->node, 10 * MINUTE_MS);

    assert_int_equal(add_up(f).longest_wait_ms / MINUTE_MS, 15);
}

static void a_deleted_namespace_waits_for_nobody(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", "/v1/namespaces/b", "", "{}", 201, NULL);
    (void)api_expect(f, "PUT", "/v1/namespaces/b/agents/a/instances/i", "", "{}", 201, NULL);
    (void)api_expect(f, "POST", "/v1/namespaces/b/tasks", "", "{\"tasks\":[{\"agent_id\":\"a\"}]}",
                     201, NULL);
    fake_node_pass(f->node, MINUTE_MS);
    assert_int_equal(add_up(f).longest_wait_ms / MINUTE_MS, 1);
    (void)api_expect(f, "DELETE", "/v1/namespaces/b", "", NULL, 204, NULL);

    assert_int_equal(add_up(f).longest_wait_ms, 0);
}

static void only_tasks_that_did_end_are_counted(void **state)
{
    static const char complete[] =
        "{\"ops\":[{\"method\":\"POST\",\"path\":\"tasks/t/complete\",\"body\":{\"epoch\":4}}%s]}";
    static const char refused[] = ",{\"method\":\"DELETE\",\"path\":\"sessions/s\"}";
    struct api_fixture *f = *state;
    const struct machine *machine = f->node->state->machine;
    char body[200];

    start_worker(f);
    create_task(f, ",\"id\":\"t\"");
    (void)api_expect(f, "POST", INSTANCE "/poll", "", "{\"epoch\":2,\"take\":1}", 200,
                     "\"epoch\":4");
    (void)snprintf(body, sizeof body, complete, refused);
    (void)api_expect(f, "POST", NS "/transactions", "", body, 404, "\"op\":1");
    assert_int_equal(machine_tasks_ended(machine, TASK_SUCCEEDED), 0);
    (void)snprintf(body, sizeof body, complete, "");
    (void)api_expect(f, "POST", NS "/transactions", "", body, 200, NULL);

    assert_int_equal(machine_tasks_ended(machine, TASK_SUCCEEDED), 1);
    assert_int_equal(machine_tasks_ended(machine, TASK_FAILED), 0);
}

/* Lets the worker start the task "t", and returns the epoch of that attempt. */
static uint64_t start_task(struct api_fixture *f)
{
    (void)api_expect(f, "POST", INSTANCE "/poll", "", "{\"epoch\":2,\"take\":1}", 200,
                     "\"id\":\"t\"");
    return machine_revision(f->node->state->machine);
}

/* Sends @verb, which is fail or release, for the task "t" and without a delay. */
static void give_back(struct api_fixture *f, uint64_t epoch, const char *verb, const char *fields,
                      unsigned status)
{
    char target[100];
    char body[200];

    (void)snprintf(target, sizeof target, NS "/tasks/t/%s", verb);
    (void)snprintf(body, sizeof body, "{\"epoch\":%" PRIu64 ",\"delay_ms\":0%s}", epoch, fields);
    (void)api_expect(f, "POST", target, "", body, status, NULL);
}

static void each_wait_for_a_provider_is_counted(void **state)
{
    static const struct {
        const char *verb;
        const char *fields;
        uint64_t waits; /* So far. */
    } tries[] = {
        {"release", "", 0},
        {"fail", ",\"error\":{\"type\":\"outages\",\"message\":\"outage\"}", 0},
        {"fail", OUTAGE, 1},
        {"release", "", 2}, /* The task keeps its error. */
        {"fail", "", 2},
        {"release", "", 2},
        {"fail", OUTAGE ",\"retry\":false", 2},
    };
    struct api_fixture *f = *state;

    start_worker(f);
    create_task(f, ",\"id\":\"t\",\"max_attempts\":10");

    for (size_t i = 0; i < sizeof tries / sizeof *tries; i++) {
        give_back(f, start_task(f), tries[i].verb, tries[i].fields, 200);
        assert_int_equal(machine_outage_waits(f->node->state->machine), tries[i].waits);
    }
}

static void a_cancelled_task_does_not_wait_for_its_provider(void **state)
{
    struct api_fixture *f = *state;
    uint64_t epoch;

    start_worker(f);
    create_task(f, ",\"id\":\"t\"");
    epoch = start_task(f);
    (void)api_expect(f, "POST", NS "/tasks/t/cancel", "", "{}", 200, NULL);

    give_back(f, epoch, "fail", OUTAGE, 200);

    assert_int_equal(machine_outage_waits(f->node->state->machine), 0);
}

static void a_refused_wait_for_a_provider_is_not_counted(void **state)
{
    static const char failure[] =
        "{\"ops\":[{\"method\":\"POST\",\"path\":\"tasks/t/fail\",\"body\":{\"epoch\":4" OUTAGE
        "}}%s]}";
    struct api_fixture *f = *state;
    const struct machine *machine = f->node->state->machine;
    char body[200];

    start_worker(f);
    create_task(f, ",\"id\":\"t\"");
    assert_int_equal(start_task(f), 4);
    (void)snprintf(body, sizeof body, failure, ",{\"method\":\"DELETE\",\"path\":\"sessions/s\"}");
    (void)api_expect(f, "POST", NS "/transactions", "", body, 404, "\"op\":1");
    assert_int_equal(machine_outage_waits(machine), 0);

    (void)snprintf(body, sizeof body, failure, "");
    (void)api_expect(f, "POST", NS "/transactions", "", body, 200, NULL);
    give_back(f, 4, "fail", OUTAGE, 409);

    assert_int_equal(machine_outage_waits(machine), 1);
}

static bool has_sums(void *totals)
{
    struct totals_sums sums;

    return totals_get(totals, &sums);
}

static void the_thread_has_the_sums_for_metrics(void **state)
{
    struct api_fixture *f = *state;
    struct buffer text = BUFFER_EMPTY;
    struct metric_values values = {0};
    struct totals *totals;
    struct error error;

    create_task(f, "");
    assert_int_equal(totals_open(f->node->state->store, &totals, &error), STATUS_OK);
    assert_true(await_condition(has_sums, totals));
    values.has[METRIC_TOTALS] = totals_get(totals, &values.totals);
    metric_table_write(&values, &text);
    totals_close(totals);
    buffer_append_byte(&text, '\0');

    assert_non_null(strstr((const char *)text.data, "\nholdfast_sessions{status=\"active\"} 0\n"));
    assert_non_null(strstr((const char *)text.data, "\nholdfast_tasks{status=\"queued\"} 1\n"));
    assert_non_null(
        strstr((const char *)text.data, "\nholdfast_tasks_oldest_wait_seconds 0.000\n"));
    assert_non_null(strstr((const char *)text.data, "\nholdfast_answer_bytes 0\n"));
    assert_non_null(strstr((const char *)text.data, "\nholdfast_quota_used_ratio 0.0000\n"));
    buffer_close(&text);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(all_namespaces_are_added_up),
        TEST(the_fullest_quota_counts),
        TEST(the_task_that_waits_longest_is_found_behind_urgent_ones),
        TEST(an_agent_that_never_had_a_worker_counts),
        TEST(an_agent_whose_workers_left_long_ago_counts),
        TEST(a_paused_agent_waits_for_nobody),
        TEST(a_deleted_namespace_waits_for_nobody),
        TEST(only_tasks_that_did_end_are_counted),
        TEST(each_wait_for_a_provider_is_counted),
        TEST(a_cancelled_task_does_not_wait_for_its_provider),
        TEST(a_refused_wait_for_a_provider_is_not_counted),
        TEST(the_thread_has_the_sums_for_metrics),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
