/* What a real node sends to a stub of Sentry. tests/interop/test_bugsink has a real server. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>
#undef stop /* A macro of cmocka 2. */

#include "tests/lib/api/stub_server.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/soon.h"

#define KEY     "0123dsnkey"
#define MARKER  "confidential"
#define ITEM    "/v1/namespaces/default/items/" MARKER
#define SENT    "holdfast_sentry_sent_total"
#define DROPPED "holdfast_sentry_dropped_total"
#define KILLED  "without recording a reason"

/* docs/operations.md */
#define EXIT_FAILED  1
#define EXIT_DAMAGED 3
#define EXIT_STUCK   6

static const struct stub_step accepts[] = {{STUB_ANSWER, 200, NULL, "{}"}, STUB_LAST};
static const struct stub_step is_silent[] = {{STUB_SILENT, 0, NULL, NULL}, STUB_LAST};
static const struct stub_step is_broken[] = {{STUB_ANSWER, 503, NULL, NULL}, STUB_LAST};

static struct {
    struct cluster cluster;
    struct cluster_node *node;
    struct stub_server *server;
    char dsn_flag[96];
    json_t *event;
    bool passed;
} f;

/* From its next start on, the node reports to a new server. */
static void serve(const struct stub_step *script)
{
    if (f.server != NULL) {
        stub_server_close(f.server);
    }
    f.server = stub_server_open(script);
    (void)snprintf(f.dsn_flag, sizeof f.dsn_flag, "--sentry-dsn=http://" KEY "@%s/prefix/7",
                   stub_server_url(f.server) + strlen("http://"));
}

/* A cluster of one, which does not run yet. */
static int setup(void **state)
{
    (void)state;
    memset(&f, 0, sizeof f);
    f.node = &f.cluster.nodes[0];
    assert_true(cluster_open(&f.cluster));
    (void)snprintf(f.cluster.initial_cluster, sizeof f.cluster.initial_cluster, "n1=%s:%u",
                   f.node->address, f.node->peer_port);
    f.node->extra[0] = f.dsn_flag;
    f.node->extra[1] = "--sentry-environment=staging";
    serve(accepts);
    return 0;
}

static int teardown(void **state)
{
    bool shows_key = cluster_log_has(f.node, KEY);

    (void)state;
    cluster_close(&f.cluster, f.passed);
    stub_server_close(f.server);
    json_decref(f.event);
    assert_false(shows_key);
    return 0;
}

static void start(void)
{
    assert_true(cluster_start_node(&f.cluster, 0));
    assert_true(cluster_wait_node_ready(&f.cluster, 0));
}

static void expect_exit(int status)
{
    assert_true(process_await(&f.node->process));
    assert_true(process_exited_with(&f.node->process, status));
}

static void fail_to_start(int status)
{
    assert_true(cluster_start_node(&f.cluster, 0));
    expect_exit(status);
}

static void stop(void)
{
    assert_true(process_signal(&f.node->process, SIGTERM));
    expect_exit(EXIT_SUCCESS);
}

static void start_and_kill(void)
{
    start();
    cluster_kill(&f.cluster, 0);
}

static void use_stall_library(void)
{
    const char *stall = getenv("HOLDFAST_STALL");

    f.cluster.preload = stall == NULL ? "./tests/lib/faults/stall.so" : stall;
}

/* An error after which the node continues: its apply thread is stuck in a client's write. */
static void cause_error(void)
{
    struct http_client client = cluster_client(f.node);

    assert_true(cluster_break_disk(f.node, ".spin-apply"));
    assert_true(http_connect(&client));
    assert_true(http_send(&client, slice_of_string("DELETE " ITEM " HTTP/1.1\r\nHost: h\r\n\r\n")));
    expect_log_soon(f.node, "the apply thread is stuck");
    assert_true(cluster_mend_disk(f.node, ".spin-apply"));
    http_client_close(&client);
}

static const char *field(const char *path)
{
    const char *text = json_string_value(value_at(f.event, path));

    assert_non_null(text);
    return text;
}

/* Wait for the @nth request, whose message must contain @words. field() then reads its event. */
static void expect_event(size_t nth, const char *words)
{
    struct patience patience = patience_start();
    const char *request;
    const char *event;

    while (stub_server_count(f.server) <= nth) {
        assert_true(patience_pause(&patience, 0));
    }
    request = stub_server_request(f.server, nth);
    assert_non_null(strstr(request, "POST /prefix/api/7/envelope/ "));
    assert_non_null(strstr(request, "X-Sentry-Auth: Sentry sentry_version=7, sentry_key=" KEY));
    assert_null(strstr(request, MARKER));
    assert_null(strstr(request, f.cluster.directory));
    event = strstr(request, "{\"type\":\"event\"");
    assert_non_null(event);
    json_decref(f.event);
    f.event = json_loads(strchr(event, '\n'), 0, NULL);
    assert_non_null(strstr(field("logentry.formatted"), words));
    assert_string_equal(field("fingerprint[1]"), field("logentry.formatted"));
    assert_string_equal(field("server_name"), "n1");
    assert_string_equal(field("release"), "holdfast@" HOLDFAST_VERSION);
    assert_string_equal(field("environment"), "staging");
}

static void an_error_is_sent_while_the_node_runs(void **state)
{
    (void)state;
    use_stall_library();
    start();

    cause_error();

    expect_event(0, "the apply thread is stuck");
    assert_string_equal(field("level"), "error");
    assert_non_null(strstr(field("extra.backtrace"), "holdfastd+0x"));
    expect_metric_soon(f.node, SENT, 1);
    f.passed = true;
}

/* Reports are sent in order, so one for the clean stop or a second one for the kill would come
 * before that of the signal. */
static void a_kill_and_a_signal_are_reported_once_and_a_clean_stop_is_not(void **state)
{
    (void)state;
    start();
    stop();
    start_and_kill();
    start();
    expect_event(0, KILLED);
    assert_string_equal(field("level"), "fatal");
    expect_metric_soon(f.node, SENT, 1);

    assert_true(process_signal(&f.node->process, SIGABRT));
    assert_true(process_await(&f.node->process));
    assert_true(WIFSIGNALED(f.node->process.status));
    assert_int_equal(WTERMSIG(f.node->process.status), SIGABRT);
    start();

    expect_event(1, "SIGABRT (external signal)");
    expect_metric_soon(f.node, SENT, 1);
    assert_int_equal(stub_server_count(f.server), 2);
    f.passed = true;
}

static void an_exit_by_the_watchdog_is_reported(void **state)
{
    (void)state;
    use_stall_library();
    start();
    assert_true(cluster_break_disk(f.node, ".locks"));
    assert_true(cluster_break_disk(f.node, ".spin-consensus"));
    expect_exit(EXIT_STUCK);

    f.cluster.preload = NULL;
    start();

    expect_event(0, "the consensus thread is stuck");
    assert_string_equal(field("level"), "fatal");
    f.passed = true;
}

static void a_failed_disk_is_reported_with_its_cause(void **state)
{
    struct http_client client = cluster_client(f.node);

    (void)state;
    f.cluster.preload = cluster_interpose_library();
    start();
    assert_true(cluster_break_disk(f.node, ".write"));
    assert_true(http_connect(&client));
    assert_true(http_send(&client, slice_of_string("PUT " ITEM " HTTP/1.1\r\nHost: h\r\n"
                                                   "Content-Type: application/json\r\n"
                                                   "Content-Length: 14\r\n\r\n\"" MARKER "\"")));
    expect_exit(EXIT_FAILED);
    http_client_close(&client);

    f.cluster.preload = NULL;
    start();

    expect_event(0, "exit status 1 (I/O error): could not ");
    f.passed = true;
}

static void a_node_that_fails_at_every_start_reports_it_without_the_details(void **state)
{
    char path[CLUSTER_MAX_PATH + 16];
    FILE *mark;

    (void)state;
    start();
    stop();
    (void)snprintf(path, sizeof path, "%s/damaged", f.node->data_directory);
    mark = fopen(path, "w");
    assert_non_null(mark);
    assert_true(fputs("the item " MARKER " is damaged", mark) >= 0);
    assert_int_equal(fclose(mark), 0);

    while (stub_server_count(f.server) < 2) {
        assert_true(cluster_log_count(f.node, MARKER) < 10);
        fail_to_start(EXIT_DAMAGED);
    }

    assert_true(cluster_log_has(f.node, MARKER));
    expect_event(
        0, "exit status 3 (damaged): data directory \"...\" was previously marked as damaged");
    expect_event(
        1, "exit status 3 (damaged): data directory \"...\" was previously marked as damaged");
    f.passed = true;
}

static void a_failed_first_start_leaves_the_directory_empty(void **state)
{
    (void)state;
    f.node->extra[2] = "--archive=nowhere";

    fail_to_start(2);

    assert_int_equal(rmdir(f.node->data_directory), 0);
    f.passed = true;
}

static void a_reason_stays_until_a_server_accepts_it(void **state)
{
    static const struct stub_step recovers[] = {
        {STUB_CLOSE, 0, NULL, NULL}, {STUB_ANSWER, 200, NULL, "{}"}, STUB_LAST};
    char id[64];

    (void)state;
    start_and_kill();
    serve(is_broken);
    start();
    expect_event(0, KILLED);
    (void)snprintf(id, sizeof id, "%s", field("event_id"));
    expect_log_soon(f.node, "the server returned status 503");
    stop();

    serve(recovers);
    start();

    expect_event(1, KILLED);
    assert_string_equal(field("event_id"), id);
    expect_metric_soon(f.node, SENT, 1);
    f.passed = true;
}

static void a_report_that_the_server_rejects_does_not_block_the_next(void **state)
{
    static const struct stub_step rejects[] = {{STUB_ANSWER, 400, NULL, NULL},
                                               {STUB_ANSWER, 403, NULL, NULL},
                                               {STUB_ANSWER, 200, NULL, "{}"},
                                               STUB_LAST};

    (void)state;
    serve(is_broken);
    start_and_kill();
    start_and_kill();
    start_and_kill();

    serve(rejects);
    start();

    expect_metric_soon(f.node, SENT, 1);
    expect_metric_soon(f.node, DROPPED, 2);
    f.passed = true;
}

static void during_a_rate_limit_errors_are_dropped_and_reasons_wait(void **state)
{
    static const struct stub_step limits[] = {
        {STUB_ANSWER, 200, "X-Sentry-Rate-Limits: 3600:error:key\r\n", "{}"}, STUB_LAST};
    static const struct stub_step limits_briefly[] = {
        {STUB_ANSWER, 429, "Retry-After: 1\r\n", NULL}, {STUB_ANSWER, 200, NULL, "{}"}, STUB_LAST};

    (void)state;
    serve(is_broken);
    start_and_kill();
    start_and_kill();
    serve(limits);
    use_stall_library();
    start();
    expect_metric_soon(f.node, SENT, 1);

    cause_error();

    expect_metric_soon(f.node, DROPPED, 1);
    assert_int_equal(stub_server_count(f.server), 1);
    stop();
    serve(limits_briefly);
    start();
    expect_event(1, KILLED);
    f.passed = true;
}

/* Its only request is still unanswered when the node has served a client and stopped. */
static void a_silent_server_delays_nothing(void **state)
{
    struct http_client client = cluster_client(f.node);
    struct answer answer = {0};

    (void)state;
    start_and_kill();
    serve(is_silent);
    start();
    expect_event(0, KILLED);

    expect(&answer, &client, 201, "PUT", ITEM, NULL, "1");
    answer_close(&answer);
    http_client_close(&client);
    stop();

    assert_false(cluster_log_has(f.node, "did not stop in time"));
    assert_false(cluster_log_has(f.node, "could not send a report"));
    f.passed = true;
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(an_error_is_sent_while_the_node_runs),
        TEST(a_kill_and_a_signal_are_reported_once_and_a_clean_stop_is_not),
        TEST(an_exit_by_the_watchdog_is_reported),
        TEST(a_failed_disk_is_reported_with_its_cause),
        TEST(a_node_that_fails_at_every_start_reports_it_without_the_details),
        TEST(a_failed_first_start_leaves_the_directory_empty),
        TEST(a_reason_stays_until_a_server_accepts_it),
        TEST(a_report_that_the_server_rejects_does_not_block_the_next),
        TEST(during_a_rate_limit_errors_are_dropped_and_reasons_wait),
        TEST(a_silent_server_delays_nothing),
    };
    const struct rlimit no_cores = {0, 0};

    if (setrlimit(RLIMIT_CORE, &no_cores) != 0) {
        return EXIT_FAILURE;
    }
    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
