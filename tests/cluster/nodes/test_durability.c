/* An acknowledgement means that a majority has the write on its disk: with the log writes of two
 * nodes held back by the library of tests/lib/faults/interpose.c, there is none. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/cluster.h"
#include "tests/lib/cluster/expect.h"

#define HELD_MS     test_rounds(1000, 3000) /* Many times what a write takes. */
#define ITEM        "/v1/namespaces/default/items/held"
#define SESSION     "/v1/namespaces/default/sessions/held"
#define APPEND      "{\"events\":[{\"type\":\"t\",\"data\":1}],\"create\":{}}"
#define KEY         "Idempotency-Key: held\r\n"

struct fixture {
    struct cluster cluster;
    struct http_client clients[CLUSTER_NODES];
    struct answer answer;
    unsigned leader;
    bool passed;
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);
    unsigned i;

    assert_non_null(f);
    *state = f;
    assert_true(cluster_open(&f->cluster));
    f->cluster.preload = cluster_interpose_library();
    assert_true(cluster_start(&f->cluster));
    for (i = 0; i < CLUSTER_NODES; i++) {
        f->clients[i] = cluster_client(&f->cluster.nodes[i]);
    }
    f->leader = cluster_find_leader(&f->cluster, CLUSTER_NOBODY);
    assert_int_not_equal(f->leader, CLUSTER_NOBODY);
    expect(&f->answer, &f->clients[f->leader], 201, "PUT", ITEM, NULL, "0");
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    unsigned i;

    for (i = 0; i < CLUSTER_NODES; i++) {
        http_client_close(&f->clients[i]);
    }
    answer_close(&f->answer);
    cluster_close(&f->cluster, f->passed);
    free(f);
    return 0;
}

static void put(struct fixture *f, unsigned node, const char *body)
{
    expect(&f->answer, &f->clients[node], 200, "PUT", ITEM, NULL, body);
}

/* Send a write without waiting for its answer. */
static void begin_write(struct fixture *f, unsigned node, const char *head, const char *body)
{
    struct buffer request = BUFFER_EMPTY;

    buffer_append_format(&request,
                         "%sHost: 127.0.0.1\r\nContent-Type: application/json\r\n"
                         "Content-Length: %zu\r\n\r\n%s",
                         head, strlen(body), body);
    assert_true(http_connect(&f->clients[node]));
    assert_true(http_send(&f->clients[node], buffer_slice(&request)));
    buffer_close(&request);
}

static void assert_not_acknowledged(struct fixture *f, unsigned node)
{
    struct http_response response = {0};

    f->clients[node].timeout_ms = HELD_MS;
    assert_false(http_receive(&f->clients[node], false, &response) == HTTP_ANSWERED &&
                 response.status < 300);
    f->clients[node].timeout_ms = 0;
    http_response_close(&response);
}

static bool holds_a_write(void *data)
{
    return cluster_held_writes(data) > 0;
}

static void await_held_write(struct fixture *f, unsigned node)
{
    assert_true(await_condition(holds_a_write, &f->cluster.nodes[node]));
}

static void one_held_disk_stops_nothing(void **state)
{
    struct fixture *f = *state;
    unsigned follower = (f->leader + 1) % CLUSTER_NODES;

    assert_true(cluster_hold_writes(&f->cluster.nodes[follower]));

    put(f, f->leader, "1");
    await_held_write(f, follower);

    assert_true(cluster_release_writes(&f->cluster.nodes[follower]));
    expect(&f->answer, &f->clients[follower], 200, "GET", ITEM, NULL, NULL);
    assert_string_equal((const char *)f->answer.response.body.data, "1");
    f->passed = true;
}

static void hold_two_and_release(struct fixture *f, unsigned first, unsigned second)
{
    char text[512];
    unsigned node;

    assert_true(cluster_hold_writes(&f->cluster.nodes[first]));
    assert_true(cluster_hold_writes(&f->cluster.nodes[second]));

    for (node = 0; node < CLUSTER_NODES; node++) {
        begin_write(f, node, "PUT " ITEM " HTTP/1.1\r\n", "1");
    }
    await_held_write(f, first);
    await_held_write(f, second);
    for (node = 0; node < CLUSTER_NODES; node++) {
        assert_not_acknowledged(f, node);
    }

    assert_true(cluster_release_writes(&f->cluster.nodes[first]));
    assert_true(cluster_release_writes(&f->cluster.nodes[second]));
    put(f, f->leader, "2");
    for (node = 0; node < CLUSTER_NODES; node++) {
        put(f, node, "3");
        expect(&f->answer, &f->clients[node], 200, "GET", ITEM, NULL, NULL);
        assert_string_equal((const char *)f->answer.response.body.data, "3");
    }
    assert_true(cluster_states_are_equal(&f->cluster, text, sizeof text));
    f->passed = true;
}

static void nothing_is_acknowledged_while_both_followers_disks_are_held(void **state)
{
    struct fixture *f = *state;

    hold_two_and_release(f, (f->leader + 1) % CLUSTER_NODES, (f->leader + 2) % CLUSTER_NODES);
}

static void nothing_is_acknowledged_while_the_leaders_and_another_disk_are_held(void **state)
{
    struct fixture *f = *state;

    hold_two_and_release(f, f->leader, (f->leader + 1) % CLUSTER_NODES);
}

/* As if the power had gone: what was held is lost on two nodes. */
static void a_held_write_whose_nodes_die_acts_once_when_it_is_sent_again(void **state)
{
    struct fixture *f = *state;
    unsigned first = (f->leader + 1) % CLUSTER_NODES;
    unsigned second = (f->leader + 2) % CLUSTER_NODES;
    unsigned node;

    assert_true(cluster_hold_writes(&f->cluster.nodes[first]));
    assert_true(cluster_hold_writes(&f->cluster.nodes[second]));
    begin_write(f, f->leader, "POST " SESSION "/events HTTP/1.1\r\n" KEY, APPEND);
    await_held_write(f, first);
    await_held_write(f, second);
    assert_not_acknowledged(f, f->leader);

    cluster_kill_all(&f->cluster);
    assert_true(cluster_release_writes(&f->cluster.nodes[first]));
    assert_true(cluster_release_writes(&f->cluster.nodes[second]));
    assert_true(cluster_start(&f->cluster));

    for (node = 0; node < CLUSTER_NODES; node++) {
        http_client_close(&f->clients[node]);
        expect(&f->answer, &f->clients[node], 201, "POST", SESSION "/events", KEY, APPEND);
        assert_int_equal(answer_integer(&f->answer, "last_seq"), 1);
    }
    expect(&f->answer, &f->clients[0], 200, "GET", SESSION, NULL, NULL);
    assert_int_equal(answer_integer(&f->answer, "event_count"), 1);
    f->passed = true;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(one_held_disk_stops_nothing),
        TEST(nothing_is_acknowledged_while_both_followers_disks_are_held),
        TEST(nothing_is_acknowledged_while_the_leaders_and_another_disk_are_held),
        TEST(a_held_write_whose_nodes_die_acts_once_when_it_is_sent_again),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
