/* The log of real nodes with --log-format ecs. Each look at a log checks all of its lines. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/os/clock.h"
#include "tests/lib/base/ecs_lines.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/soon.h"

#define NS          "/v1/namespaces/default"
#define TRACE       "4bf92f3577b34da6a3ce929d0e0e4736"
#define SPAN        "00f067aa0ba902b7"
#define TRACEPARENT "TraceParent:  00-" TRACE "-" SPAN "-01 \r\n"

struct fixture {
    struct cluster cluster;
    struct cluster_node *node;
    struct http_client client;
    struct answer answer;
    json_t *lines;
    bool passed;
};

static struct fixture fixture;

static int setup(void **state)
{
    struct fixture *f = &fixture;

    *f = (struct fixture){.node = &f->cluster.nodes[0]};
    assert_true(cluster_open(&f->cluster));
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        f->cluster.nodes[i].extra[0] = "--log-format=ecs";
    }
    f->client = cluster_client(f->node);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    json_decref(f->lines);
    http_client_close(&f->client);
    answer_close(&f->answer);
    cluster_close(&f->cluster, f->passed);
    return 0;
}

static void start_alone(struct fixture *f, const char *flag)
{
    (void)snprintf(f->cluster.initial_cluster, sizeof f->cluster.initial_cluster, "%s=%s:%u",
                   f->node->name, f->node->address, f->node->peer_port);
    f->node->extra[1] = flag;
    assert_true(cluster_start_node(&f->cluster, 0));
    assert_true(cluster_wait_node_ready(&f->cluster, 0));
}

/* The first line whose message has @text. It is valid until the next call. */
static const json_t *line_with(struct fixture *f, const char *text)
{
    const json_t *line;

    expect_log_soon(f->node, text);
    json_decref(f->lines);
    f->lines = ecs_lines_read(f->node->log_path);
    line = ecs_lines_find(f->lines, text);
    assert_non_null(line);
    return line;
}

static const json_t *line_of_answer(struct fixture *f)
{
    return line_with(f, answer_header(&f->answer, "Holdfast-Request-Id"));
}

static void a_cluster_logs_ecs_from_its_start_to_its_end(void **state)
{
    struct fixture *f = *state;
    const json_t *line;
    char id[32];

    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        f->cluster.nodes[i].extra[1] = "--log-level=debug";
    }
    assert_true(cluster_start(&f->cluster));
    line = line_with(f, "started version=");
    expect_text_field(line, "service.node.name", f->node->name);
    expect_number_field(line, "process.pid", f->node->process.pid);
    expect_text_field(line_with(f, "connected peer=n2"), "holdfast.member", "n2");
    line = line_with(f, "formed cluster=");
    expect_number_field(line, "holdfast.members", CLUSTER_NODES);
    assert_non_null(json_string_value(json_object_get(line, "holdfast.member_id")));
    (void)snprintf(id, sizeof id, "\"%s\"",
                   json_string_value(json_object_get(line, "holdfast.member_id")));
    expect_soon(f->node, "members[n1].id", id);

    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        f->node = &f->cluster.nodes[i];
        assert_true(process_signal(&f->node->process, SIGTERM));
        assert_true(process_await(&f->node->process));
        expect_number_field(line_with(f, "shutting down signal="), "holdfast.signal", SIGTERM);
    }
    f->passed = true;
}

static void audit_lines_have_the_trace_and_the_values_of_their_request(void **state)
{
    struct fixture *f = *state;
    const json_t *line;

    start_alone(f, "--slow-request=1h");
    expect(&f->answer, &f->client, 201, "PUT", "/v1/namespaces/shop", TRACEPARENT, "{}");
    line = line_of_answer(f);
    expect_text_field(line, "log.logger", "audit");
    expect_text_field(line, "trace.id", TRACE);
    expect_text_field(line, "span.id", SPAN);
    expect_text_field(line, "http.request.id", answer_header(&f->answer, "Holdfast-Request-Id"));
    expect_text_field(line, "http.request.method", "PUT");
    expect_text_field(line, "url.path", "/v1/namespaces/shop");
    expect_number_field(line, "http.response.status_code", 201);
    expect_text_field(line, "event.outcome", "success");
    expect_text_field(line, "client.ip", "127.0.0.1");

    expect(&f->answer, &f->client, 403, "PUT", NS "/items/a",
           TRACEPARENT "Origin: https://other.example\r\n", "1");
    line = line_of_answer(f);
    expect_text_field(line, "trace.id", TRACE);
    expect_text_field(line, "event.outcome", "failure");
    expect_text_field(line, "error.message", answer_string(&f->answer, "detail"));

    expect(&f->answer, &f->client, 200, "DELETE", NS "/items?prefix=a%22%20index%3D1", TRACEPARENT,
           NULL);
    line = line_of_answer(f);
    expect_text_field(line, "trace.id", TRACE);
    expect_text_field(line, "holdfast.namespace", "default");
    expect_text_field(line, "holdfast.target", "a\" index=1");
    expect_text_field(line, "holdfast.index", NULL);
    f->passed = true;
}

static void a_missing_invalid_or_repeated_traceparent_is_ignored(void **state)
{
    static const char *const headers[] = {NULL, "traceparent: 00-" TRACE "\r\n",
                                          (TRACEPARENT TRACEPARENT)};
    struct fixture *f = *state;
    char target[32];

    start_alone(f, "--slow-request=1h");
    expect(&f->answer, &f->client, 201, "PUT", "/v1/namespaces/shop", TRACEPARENT, "{}");
    for (unsigned i = 0; i < sizeof headers / sizeof *headers; i++) {
        (void)snprintf(target, sizeof target, "/v1/namespaces/n%u", i);
        expect(&f->answer, &f->client, 201, "PUT", target, headers[i], "{}");
        expect_text_field(line_of_answer(f), "trace.id", NULL);
    }
    f->passed = true;
}

/* A busy node may read both parts at once, or be at its limit of lines: the request is repeated. */
static const json_t *send_slowly(struct fixture *f, const char *start, const char *logged)
{
    struct patience patience = patience_start();

    while (!cluster_log_has(f->node, logged)) {
        assert_true(patience_pause(&patience, 0));
        assert_true(http_connect(&f->client));
        assert_true(http_send(&f->client, slice_of_string(start)));
        clock_sleep_ms(20);
        assert_true(http_send(
            &f->client, slice_of_string(" HTTP/1.1\r\nHost: 127.0.0.1\r\n" TRACEPARENT "\r\n")));
        answer_close(&f->answer);
        assert_int_equal(http_receive(&f->client, false, &f->answer.response), HTTP_ANSWERED);
    }
    return line_with(f, logged);
}

static void slow_requests_have_their_trace_whatever_the_size_of_the_answer(void **state)
{
    static char large[100000];
    struct fixture *f = *state;
    const json_t *line;
    json_int_t waits_ms = 0;

    start_alone(f, "--slow-request=1ms");
    line = send_slowly(f, "GET " NS "/items/a", "status=404");
    expect_text_field(line, "trace.id", TRACE);
    expect_text_field(line, "holdfast.route", "/v1/namespaces/{ns}/items/{key...}");
    waits_ms += json_integer_value(json_object_get(line, "holdfast.leader_ms"));
    waits_ms += json_integer_value(json_object_get(line, "holdfast.commit_ms"));
    waits_ms += json_integer_value(json_object_get(line, "holdfast.execution_ms"));
    waits_ms += json_integer_value(json_object_get(line, "holdfast.client_ms"));
    assert_true(waits_ms > 1);
    expect_number_field(line, "event.duration", waits_ms * 1000000);

    (void)snprintf(large, sizeof large, "\"%*s\"", (int)sizeof large - 3, "");
    expect(&f->answer, &f->client, 201, "PUT", NS "/items/a", NULL, large);
    line = send_slowly(f, "GET " NS "/items/a", "{key...} namespace=default status=200");
    expect_text_field(line, "trace.id", TRACE);
    f->passed = true;
}

static void a_preflight_allows_traceparent(void **state)
{
    struct fixture *f = *state;

    start_alone(f, "--cors-origin=https://shop.example");
    expect(&f->answer, &f->client, 204, "OPTIONS", NS "/items/a",
           "Origin: https://shop.example\r\nAccess-Control-Request-Method: GET\r\n"
           "Access-Control-Request-Headers: traceparent,tracestate\r\n",
           NULL);

    assert_non_null(strstr(answer_header(&f->answer, "Access-Control-Allow-Headers"),
                           "traceparent,tracestate"));
    f->passed = true;
}

static void wrong_settings_are_ecs_wherever_the_format_is_given(void **state)
{
    static const char *const cases[][3] = {
        {"", "--heartbeat=soon --log-format=ecs", "--heartbeat"},
        {"", "--unheard-of --log-format ecs", "--unheard-of"},
        {"HOLDFAST_LOG_FORMAT=ecs", "--config /dev/null/conf", "/dev/null/conf"},
        {"HOLDFAST_LOG_FORMAT=ecs HOLDFAST_NAM=a", "", "--name is missing"},
    };
    const char *daemon = getenv("HOLDFASTD") == NULL ? "./holdfastd" : getenv("HOLDFASTD");
    struct fixture *f = *state;

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_true(process_run(f->node->log_path, "%s '%s' %s; [ $? = 2 ]", cases[i][0], daemon,
                                cases[i][1]));
        expect_text_field(line_with(f, cases[i][2]), "log.level", "error");
    }
    expect_text_field(line_with(f, "HOLDFAST_NAM"), "log.level", "warn");

    /* A person reads this one. */
    assert_true(process_run(f->node->log_path,
                            "'%s' --log-format=ecs -x --check-config; [ $? = 2 ]", daemon));
    assert_true(cluster_log_has(f->node, "holdfastd: "));
    f->passed = true;
}

static void a_stuck_thread_is_logged_with_its_backtrace(void **state)
{
    const char *stall = getenv("HOLDFAST_STALL");
    struct fixture *f = *state;
    const json_t *line;

    f->cluster.preload = stall == NULL ? "./tests/lib/faults/stall.so" : stall;
    start_alone(f, "--api-threads=1");
    assert_true(cluster_break_disk(f->node, ".locks"));
    assert_true(cluster_break_disk(f->node, ".spin-api"));
    assert_true(process_await(&f->node->process));

    line = line_with(f, "thread is stuck");
    expect_text_field(line, "holdfast.thread", "api");
    assert_true(json_is_string(json_object_get(line, "error.stack_trace")));
    assert_non_null(
        strstr(json_string_value(json_object_get(line, "error.stack_trace")), "(stall_spin) "));
    f->passed = true;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_cluster_logs_ecs_from_its_start_to_its_end),
        TEST(audit_lines_have_the_trace_and_the_values_of_their_request),
        TEST(a_missing_invalid_or_repeated_traceparent_is_ignored),
        TEST(slow_requests_have_their_trace_whatever_the_size_of_the_answer),
        TEST(a_preflight_allows_traceparent),
        TEST(wrong_settings_are_ecs_wherever_the_format_is_given),
        TEST(a_stuck_thread_is_logged_with_its_backtrace),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
