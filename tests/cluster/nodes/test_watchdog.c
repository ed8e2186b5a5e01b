/* Threads of a real node that spin, wait or are busy (tests/lib/faults/stall.c). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/soon.h"

#define EXIT_STUCK 6 /* docs/operations.md */
#define ITEM       "/v1/namespaces/default/items/a"
/* The watchdog finds a thread that spins with 10 samples at the earliest. */
#define SAMPLES   16
#define PIPELINED 1000u
#define THREADS   3 /* That it watches: api, consensus and apply. */

struct fixture {
    struct cluster cluster;
    struct cluster_node *node;
    struct http_client client;
    struct answer answer;
    bool passed;
};

static struct fixture fixture;

/* A cluster of one. */
static int setup(void **state)
{
    const char *stall = getenv("HOLDFAST_STALL");
    struct fixture *f = &fixture;

    *f = (struct fixture){.node = &f->cluster.nodes[0]};
    assert_true(cluster_open(&f->cluster));
    f->cluster.preload = stall == NULL ? "./tests/lib/faults/stall.so" : stall;
    (void)snprintf(f->cluster.initial_cluster, sizeof f->cluster.initial_cluster, "%s=%s:%u",
                   f->node->name, f->node->address, f->node->peer_port);
    f->node->extra[0] = "--api-threads=1";
    assert_true(cluster_start_node(&f->cluster, 0));
    assert_true(cluster_wait_node_ready(&f->cluster, 0));
    f->client = cluster_client(f->node);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    http_client_close(&f->client);
    answer_close(&f->answer);
    cluster_close(&f->cluster, f->passed);
    return 0;
}

static void begin(struct fixture *f, const char *what)
{
    assert_true(cluster_break_disk(f->node, what));
}

static void end(struct fixture *f, const char *what)
{
    assert_true(cluster_mend_disk(f->node, what));
}

static void expect_exit(struct fixture *f)
{
    assert_true(process_await(&f->node->process));
    assert_true(process_exited_with(&f->node->process, EXIT_STUCK));
}

static void expect_backtrace(const struct fixture *f, const char *sentence)
{
    expect_log_soon(f->node, sentence);
    expect_log_soon(f->node, "(stall_spin) ");
    expect_log_soon(f->node, " holdfastd+0x");
}

static void a_stuck_api_thread_ends_the_node_although_it_holds_locks(void **state)
{
    struct fixture *f = *state;

    begin(f, ".locks");
    begin(f, ".spin-api");

    expect_exit(f);
    expect_backtrace(f, "the api thread is stuck");
    f->passed = true;
}

static void a_stuck_consensus_thread_ends_the_node_and_a_restart_helps(void **state)
{
    struct fixture *f = *state;

    expect(&f->answer, &f->client, 201, "PUT", ITEM, NULL, "1");
    begin(f, ".spin-consensus");

    expect_exit(f);
    expect_backtrace(f, "the consensus thread is stuck");
    end(f, ".spin-consensus");
    http_client_close(&f->client);
    assert_true(cluster_start_node(&f->cluster, 0));
    assert_true(cluster_wait_node_ready(&f->cluster, 0));
    expect(&f->answer, &f->client, 200, "GET", ITEM, NULL, NULL);
    f->passed = true;
}

static void the_node_ends_although_its_log_blocks(void **state)
{
    struct fixture *f = *state;

    begin(f, ".log");
    begin(f, ".spin-consensus");

    expect_exit(f);
    assert_false(cluster_log_has(f->node, "is stuck"));
    f->passed = true;
}

static void a_stuck_apply_thread_makes_the_node_not_ready_until_it_continues(void **state)
{
    struct fixture *f = *state;
    struct http_client writer = cluster_client(f->node);

    begin(f, ".spin-apply");
    /* The write gives the thread work; its answer does not matter. */
    assert_true(http_connect(&writer));
    assert_true(http_send(&writer, slice_of_string("DELETE " ITEM " HTTP/1.1\r\nHost: h\r\n\r\n")));
    expect_log_soon(f->node, "the apply thread is stuck");
    http_client_close(&writer);
    expect_backtrace(f, "the node is not ready until the thread resumes");
    expect(&f->answer, &f->client, 503, "GET", "/readyz", NULL, NULL);
    assert_string_equal(answer_string(&f->answer, "causes[0]"), "apply-stuck");
    assert_non_null(strstr(answer_string(&f->answer, "detail"), "apply thread"));
    end(f, ".spin-apply");
    assert_true(cluster_wait_node_ready(&f->cluster, 0));
    expect(&f->answer, &f->client, 201, "PUT", ITEM "2", NULL, "1");
    f->passed = true;
}

/* How often the watchdog has looked at each thread since ".samples" began. */
static long count_samples(const struct fixture *f)
{
    char path[CLUSTER_MAX_PATH + 16];
    struct stat file;

    (void)snprintf(path, sizeof path, "%s.samples", f->node->fail_path);
    assert_int_equal(stat(path, &file), 0);
    return file.st_size / THREADS;
}

/* The api thread works without a pause, while the consensus thread does not return to its loop at
 * all, and is charged for an hour in which the machine was suspended. */
static void threads_that_are_busy_or_wait_are_not_stuck(void **state)
{
    struct fixture *f = *state;
    struct patience patience = patience_start();

    begin(f, ".samples");
    begin(f, ".busy-api");
    begin(f, ".wait-consensus");
    for (bool was_suspended = false; count_samples(f) < SAMPLES;) {
        if (!was_suspended && count_samples(f) >= SAMPLES / 2) {
            begin(f, ".suspended");
            was_suspended = true;
        }
        expect(&f->answer, &f->client, 200, "GET", "/livez", NULL, NULL);
        assert_true(patience_is_left(&patience, (uint64_t)count_samples(f)));
    }
    end(f, ".busy-api");
    end(f, ".wait-consensus");

    assert_true(cluster_wait_node_ready(&f->cluster, 0));
    assert_false(cluster_log_has(f->node, "is stuck"));
    f->passed = true;
}

static bool has_read_to_end(void *data)
{
    const struct http_client *client = data;
    char bytes[65536];

    return recv(client->fd, bytes, sizeof bytes, MSG_DONTWAIT) == 0;
}

/* Or a client could end a node with expensive requests. These take 40 s, as the node counts. */
static void many_requests_in_one_turn_of_the_loop_are_progress(void **state)
{
    struct fixture *f = *state;
    struct buffer requests = BUFFER_EMPTY;

    for (unsigned i = 1; i <= PIPELINED; i++) {
        buffer_append_format(&requests, "GET /livez HTTP/1.1\r\nHost: h\r\n%s\r\n",
                             i == PIPELINED ? "Connection: close\r\n" : "");
    }
    begin(f, ".busy-api");

    assert_true(http_connect(&f->client) && http_send(&f->client, buffer_slice(&requests)));
    assert_true(await_condition(has_read_to_end, &f->client));

    assert_false(cluster_log_has(f->node, "is stuck"));
    assert_true(process_is_alive(&f->node->process));
    buffer_close(&requests);
    f->passed = true;
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_stuck_api_thread_ends_the_node_although_it_holds_locks),
        TEST(a_stuck_consensus_thread_ends_the_node_and_a_restart_helps),
        TEST(the_node_ends_although_its_log_blocks),
        TEST(a_stuck_apply_thread_makes_the_node_not_ready_until_it_continues),
        TEST(threads_that_are_busy_or_wait_are_not_stuck),
        TEST(many_requests_in_one_turn_of_the_loop_are_progress),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
