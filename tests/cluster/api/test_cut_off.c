/* A node that has lost the majority: its clients find out, and can go to another node. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/stream_client.h"

#define NS     "/v1/namespaces/default"
#define ACCEPT "Accept: text/event-stream\r\n"
#define REST   " HTTP/1.1\r\nHost: 127.0.0.1\r\n" ACCEPT "\r\n"

static struct cluster cluster;
static struct http_client client;
static struct answer answer;
static unsigned n_passed;
static struct stream_client streams[2];

/* The leader is left alone, with a stream and a feed open. */
static int setup(void **state)
{
    unsigned survivor;

    (void)state;
    assert_true(cluster_open(&cluster) && cluster_start(&cluster));
    survivor = cluster_find_leader(&cluster, CLUSTER_NOBODY);
    assert_int_not_equal(survivor, CLUSTER_NOBODY);
    client = cluster_client(&cluster.nodes[survivor]);
    expect(&answer, &client, 201, "POST", NS "/sessions/s/events", NULL,
           "{\"create\":{},\"events\":[{\"type\":\"t\",\"data\":1}]}");
    stream_open(&streams[0], cluster.nodes[survivor].api_port, "GET " NS "/sessions/s/events" REST);
    stream_open(&streams[1], cluster.nodes[survivor].api_port, "GET " NS "/changes" REST);
    stream_expect(&streams[0], "}\n\n");
    stream_expect(&streams[1], "}\n\n");
    cluster_kill(&cluster, (survivor + 1) % CLUSTER_NODES);
    cluster_kill(&cluster, (survivor + 2) % CLUSTER_NODES);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    stream_close(&streams[0]);
    stream_close(&streams[1]);
    http_client_close(&client);
    answer_close(&answer);
    cluster_close(&cluster, n_passed == 2);
    return 0;
}

static void a_read_is_refused_on_a_connection_that_asked_for_a_stream(void **state)
{
    (void)state;
    expect(&answer, &client, 200, "GET", NS "/sessions/s/events", ACCEPT, NULL);
    expect(&answer, &client, 503, "GET", NS "/sessions/s", NULL, NULL);
    expect_problem(&answer, "no-leader");
    n_passed++;
}

static void open_streams_and_feeds_end(void **state)
{
    (void)state;
    assert_true(stream_finish(&streams[0]));
    assert_true(stream_finish(&streams[1]));
    n_passed++;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_read_is_refused_on_a_connection_that_asked_for_a_stream),
        cmocka_unit_test(open_streams_and_feeds_end),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, setup, teardown);
}
