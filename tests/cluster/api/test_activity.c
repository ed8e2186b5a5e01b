/* Any node tells the rates and the recent requests of all, also without a majority. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/soon.h"

#define NS      "/v1/namespaces/default"
#define N_TESTS 4

static struct cluster cluster;
static struct http_client clients[CLUSTER_NODES];
static struct answer answer;
static unsigned n_passed;
static char id[32];

static int set_up(void **state)
{
    (void)state;
    assert_true(cluster_open(&cluster) && cluster_start(&cluster));
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        clients[i] = cluster_client(&cluster.nodes[i]);
    }
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        http_client_close(&clients[i]);
    }
    answer_close(&answer);
    cluster_close(&cluster, n_passed == N_TESTS);
    return 0;
}

static void remember_id(void)
{
    (void)snprintf(id, sizeof id, "%s", answer_header(&answer, "Holdfast-Request-Id"));
    assert_int_equal(strlen(id), 24);
}

/* Ask the node until @n_missing members are missing; a busy one may be late. */
static void collect(unsigned node, const char *target, size_t n_missing)
{
    struct patience patience = patience_start();

    do {
        expect(&answer, &clients[node], 200, "GET", target, NULL, NULL);
    } while (json_array_size(answer_member(&answer, "missing")) != n_missing &&
             patience_pause(&patience, 0));
    assert_int_equal(json_array_size(answer_member(&answer, "missing")), n_missing);
}

/* The item of the answer with the remembered id. */
static const json_t *remembered_item(void)
{
    const json_t *items = answer_member(&answer, "items");

    for (size_t i = 0; i < json_array_size(items); i++) {
        if (strcmp(json_string_value(value_at(json_array_get(items, i), "id")), id) == 0) {
            return json_array_get(items, i);
        }
    }
    fail_msg("the request %s is not listed", id);
    return NULL;
}

static long long sum_of_steps(const char *name)
{
    const json_t *steps = answer_member(&answer, "steps");
    long long sum = 0;

    for (size_t i = 0; i < json_array_size(steps); i++) {
        sum += json_integer_value(value_at(json_array_get(steps, i), name));
    }
    return sum;
}

/* The command line, asking @node, must print @words. */
static void expect_printed(unsigned node, const char *arguments, const char *words)
{
    char log[CLUSTER_MAX_PATH + 16];

    (void)snprintf(log, sizeof log, "%s/commands.log", cluster.directory);
    assert_true(process_run(log,
                            "\"${HOLDFAST_CLI:-./holdfast}\" -t %ums -e 127.0.0.1:%u %s 2>&1 | "
                            "tee /dev/stderr | grep -F -e '%s'",
                            (unsigned)PATIENCE_MS, cluster.nodes[node].api_port, arguments, words));
}

static void each_answer_has_an_id_of_its_own(void **state)
{
    (void)state;
    expect(&answer, &clients[0], 200, "GET", "/livez", NULL, NULL);
    remember_id();
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        expect(&answer, &clients[i], 404, "GET", "/nowhere", NULL, NULL);
        assert_string_not_equal(answer_header(&answer, "Holdfast-Request-Id"), id);
        assert_string_equal(answer_header(&answer, "X-Content-Type-Options"), "nosniff");
    }
    n_passed++;
}

static void a_deletion_on_one_node_is_found_through_another(void **state)
{
    (void)state;
    expect(&answer, &clients[1], 201, "PUT", NS "/sessions/s", NULL, "{}");
    expect(&answer, &clients[1], 204, "DELETE", NS "/sessions/s", NULL, NULL);
    remember_id();

    collect(2, "/v1/requests?kind=audit", 0);
    assert_string_equal(json_string_value(value_at(remembered_item(), "node")), "n2");
    assert_string_equal(json_string_value(value_at(remembered_item(), "target")), "s");
    expect_log_soon(&cluster.nodes[1], "namespace=default action=delete-session target=s");
    expect_printed(1, "requests --audit", "default    delete-session  s");
    expect_printed(1, "requests --audit -o json", id);
    expect_printed(0, "session get s", "Z by \"anonymous\"");
    n_passed++;
}

static void requests_of_all_nodes_are_added_and_a_task_counts_once(void **state)
{
    struct patience patience = patience_start();
    char body[64];

    (void)state;
    expect(&answer, &clients[0], 201, "POST", NS "/tasks", NULL,
           "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\"}]}");
    expect(&answer, &clients[2], 201, "PUT", NS "/agents/a/instances/i", NULL,
           "{\"ttl_ms\":300000}");
    (void)snprintf(body, sizeof body, "{\"epoch\":%lld,\"holding\":{},\"take\":1}",
                   answer_integer(&answer, "epoch"));
    expect(&answer, &clients[2], 200, "POST", NS "/agents/a/instances/i/poll", NULL, body);
    (void)snprintf(body, sizeof body, "{\"epoch\":%lld}",
                   answer_integer(&answer, "tasks[0].epoch"));
    expect(&answer, &clients[2], 200, "POST", NS "/tasks/t/complete", NULL, body);

    do {
        collect(0, "/v1/cluster/rates", 0);
    } while ((sum_of_steps("tasks_succeeded") == 0 || sum_of_steps("writes") < 6) &&
             patience_pause(&patience, 0));
    assert_int_equal(sum_of_steps("tasks_succeeded"), 1);
    assert_true(sum_of_steps("writes") >= 6);
    expect_printed(0, "status --rates", "SUCCEEDED");
    n_passed++;
}

static void the_last_node_tells_that_requests_wait_for_a_leader(void **state)
{
    static const char *const methods[] = {"GET", "DELETE"};

    (void)state;
    cluster_kill(&cluster, 1);
    cluster_kill(&cluster, 2);
    expect_soon(&cluster.nodes[0], "leader", "null");

    for (size_t i = 0; i < sizeof methods / sizeof *methods; i++) {
        expect(&answer, &clients[0], 503, methods[i], NS "/items/k", NULL, NULL);
        remember_id();
        collect(0, "/v1/requests?kind=slow", 2);
        assert_true(json_integer_value(value_at(remembered_item(), "waits.leader_ms")) > 0);
        expect_log_soon(&cluster.nodes[0], id);
    }
    collect(0, "/v1/cluster/rates", 2);
    assert_true(sum_of_steps("writes") > 0);
    expect_printed(0, "requests --slow", "n3 is not included");
    n_passed++;
}

int main(void)
{
    const struct CMUnitTest tests[N_TESTS] = {
        cmocka_unit_test(each_answer_has_an_id_of_its_own),
        cmocka_unit_test(a_deletion_on_one_node_is_found_through_another),
        cmocka_unit_test(requests_of_all_nodes_are_added_and_a_task_counts_once),
        cmocka_unit_test(the_last_node_tells_that_requests_wait_for_a_leader),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
