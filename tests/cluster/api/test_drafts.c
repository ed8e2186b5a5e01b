/* A thousand answers are written at the same time, through all nodes: nothing of it is in the log,
 * and who comes late, to another node, gets every part. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/lib/cluster/served_cluster.h"
#include "tests/lib/cluster/stream_client.h"

#define NS       "/v1/namespaces/default/sessions/"
#define WRITERS  1000u
#define PARTS    50u
#define TOGETHER 10u /* Parts in one request. */

struct fixture {
    struct cluster cluster;
    struct http_client clients[CLUSTER_NODES];
    struct answer answer;
    bool passed;
};

static int open_cluster(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    *state = f;
    served_cluster_start(&f->cluster, f->clients);
    return 0;
}

static int close_cluster(void **state)
{
    struct fixture *f = *state;

    served_cluster_end(&f->cluster, f->clients, &f->answer, f->passed);
    free(f);
    return 0;
}

/* Of all nodes. */
static unsigned long long commands_in_log(struct fixture *f)
{
    static const char name[] = "\nholdfast_proposed_commands_total ";
    unsigned long long sum = 0;

    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        const char *line;

        expect(&f->answer, &f->clients[i], 200, "GET", "/metrics", NULL, NULL);
        line = strstr((const char *)f->answer.response.body.data, name);
        assert_non_null(line);
        sum += strtoull(line + strlen(name), NULL, 10);
    }
    return sum;
}

static void write_parts(struct fixture *f, unsigned writer, unsigned from)
{
    char target[64];
    char body[256];
    int size = snprintf(body, sizeof body, "{\"from\":%u,\"parts\":[", from);

    for (unsigned i = from; i < from + TOGETHER; i++) {
        size +=
            snprintf(body + size, sizeof body - (size_t)size, "%s\"%u\"", i == from ? "" : ",", i);
    }
    (void)snprintf(body + size, sizeof body - (size_t)size, "]}");
    (void)snprintf(target, sizeof target, NS "s%u/drafts/e", writer);
    expect(&f->answer, &f->clients[(writer + from) % CLUSTER_NODES], 200, "POST", target, NULL,
           body);
    assert_int_equal(answer_integer(&f->answer, "parts"), from + TOGETHER);
}

static void come_late(const struct fixture *f, unsigned writer)
{
    const struct cluster_node *node = &f->cluster.nodes[(writer + 1) % CLUSTER_NODES];
    struct stream_client stream = {0};
    char request[160];

    (void)snprintf(request, sizeof request,
                   "GET " NS "s%u/events HTTP/1.1\r\nHost: h\r\nAccept: text/event-stream\r\n\r\n",
                   writer);
    stream_open(&stream, node->api_port, request);
    stream_expect(&stream, ",\"48\",\"49\"]}\n\n:heartbeat 1000\n");
    assert_non_null(
        strstr((const char *)stream.body.data, "{\"id\":\"e\",\"from\":0,\"parts\":[\"0\","));
    stream_close(&stream);
}

static void a_thousand_drafts_cost_the_log_nothing(void **state)
{
    struct fixture *f = *state;
    unsigned long long before;

    for (unsigned i = 0; i < WRITERS; i++) {
        char target[64];

        (void)snprintf(target, sizeof target, NS "s%u", i);
        expect(&f->answer, &f->clients[i % CLUSTER_NODES], 201, "PUT", target, NULL, "{}");
    }
    before = commands_in_log(f);
    for (unsigned from = 0; from < PARTS; from += TOGETHER) {
        for (unsigned i = 0; i < WRITERS; i++) {
            write_parts(f, i, from);
        }
    }
    assert_true(commands_in_log(f) - before < WRITERS / 10); /* What the leader does by itself. */
    for (unsigned i = 0; i < WRITERS; i += 10) {
        come_late(f, i);
    }
    f->passed = true;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_thousand_drafts_cost_the_log_nothing, open_cluster,
                                        close_cluster),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
