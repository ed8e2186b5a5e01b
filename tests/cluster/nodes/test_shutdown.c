/* A node that is to end, and serves on until balancers have noticed: --shutdown-delay. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/served_cluster.h"

#define ITEM "/v1/namespaces/default/items/a"

struct fixture {
    struct cluster cluster;
    struct http_client clients[CLUSTER_NODES];
    struct answer answer;
    unsigned leader; /* As it was asked to end. */
    bool passed;
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    *state = f;
    assert_true(cluster_open(&f->cluster));
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    served_cluster_end(&f->cluster, f->clients, &f->answer, f->passed);
    free(f);
    return 0;
}

static void start(struct fixture *f, const char *delay)
{
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        f->cluster.nodes[i].extra[0] = "--shutdown-delay";
        f->cluster.nodes[i].extra[1] = delay;
    }
    assert_true(cluster_start(&f->cluster));
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        f->clients[i] = cluster_client(&f->cluster.nodes[i]);
    }
}

static void assert_ends(struct cluster_node *node)
{
    assert_true(process_await(&node->process));
    assert_true(process_exited_with(&node->process, 0));
}

/* Nothing else is wrong with it, once it has heard of the next leader. */
static bool is_closing(void *data)
{
    struct fixture *f = data;

    expect(&f->answer, &f->clients[f->leader], 503, "GET", "/readyz", NULL, NULL);
    return strcmp(answer_string(&f->answer, "causes[0]"), "closing") == 0;
}

static void a_node_that_is_to_end_serves_until_a_second_signal(void **state)
{
    struct fixture *f = *state;
    unsigned leader;
    struct cluster_node *node;

    start(f, "1h");
    leader = cluster_find_leader(&f->cluster, CLUSTER_NOBODY);
    assert_int_not_equal(leader, CLUSTER_NOBODY);
    node = &f->cluster.nodes[leader];
    assert_true(process_signal(&node->process, SIGTERM));

    assert_int_not_equal(cluster_find_leader(&f->cluster, leader), CLUSTER_NOBODY);
    f->leader = leader;
    assert_true(await_condition(is_closing, f));
    expect(&f->answer, &f->clients[leader], 201, "PUT", ITEM, NULL, "1");
    expect(&f->answer, &f->clients[leader], 200, "GET", ITEM, NULL, NULL);

    assert_true(process_signal(&node->process, SIGTERM));
    assert_ends(node);
    f->passed = true;
}

static void signal_all(struct fixture *f)
{
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        assert_true(process_signal(&f->cluster.nodes[i].process, SIGTERM));
    }
}

/* Leadership does not go around among them, and the last one has nobody to give it to. */
static void nodes_that_are_to_end_together_still_serve(void **state)
{
    struct fixture *f = *state;

    start(f, "1h");
    signal_all(f);
    expect(&f->answer, &f->clients[0], 201, "PUT", ITEM, NULL, "1");
    f->passed = true;
}

static void nodes_end_when_the_delay_is_over(void **state)
{
    struct fixture *f = *state;
    uint64_t start_ms;

    start(f, "2");
    start_ms = now_ms();
    signal_all(f);
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        assert_ends(&f->cluster.nodes[i]);
        assert_true(now_ms() - start_ms >= 1900); /* The clock of a node's loop lags a little. */
    }
    f->passed = true;
}

/* The write waits longer for its outcome than the shutdown waits for requests. */
static void a_node_without_a_majority_ends_cleanly_during_a_write(void **state)
{
    struct fixture *f = *state;
    struct http_client client;
    unsigned leader;

    start(f, "0");
    leader = cluster_find_leader(&f->cluster, CLUSTER_NOBODY);
    assert_int_not_equal(leader, CLUSTER_NOBODY);
    cluster_kill(&f->cluster, (leader + 1) % CLUSTER_NODES);
    cluster_kill(&f->cluster, (leader + 2) % CLUSTER_NODES);
    client = cluster_client(&f->cluster.nodes[leader]);
    client.timeout_ms = 300;
    (void)http_call(&client, &f->answer.response, "PUT", ITEM, NULL, "1"); /* It cannot succeed. */
    http_client_close(&client);

    assert_true(process_signal(&f->cluster.nodes[leader].process, SIGTERM));

    assert_ends(&f->cluster.nodes[leader]);
    f->passed = true;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_node_that_is_to_end_serves_until_a_second_signal),
        TEST(nodes_that_are_to_end_together_still_serve),
        TEST(nodes_end_when_the_delay_is_over),
        TEST(a_node_without_a_majority_ends_cleanly_during_a_write),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
