/* A node that was away for so long that the others' logs do not reach back to it: it gets the whole
 * state from one of them, whoever of them dies meanwhile, and however often it dies itself. */
#include <glob.h>
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include <cmocka.h>

#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/member_changes.h"
#include "tests/lib/cluster/soon.h"
#include "tests/lib/load/under_load.h"

#define KILLS         test_rounds(2, 4)
#define KILL_AFTER_MS 700 /* At most. */

static unsigned a_follower(const struct under_load *f)
{
    return (f->leader + 1) % CLUSTER_NODES;
}

static void leave_behind(struct under_load *f, unsigned node)
{
    under_load_goes_on(f);
    cluster_kill(&f->cluster, node);
    under_load_goes_on(f);
    expect_ballast(&f->cluster, f->leader, test_seed());
    assert_true(cluster_start_node(&f->cluster, node));
    expect_log_soon(&f->cluster.nodes[node], "needs a state transfer");
}

static void assert_caught_up(struct under_load *f, unsigned node)
{
    assert_true(cluster_wait_node_ready(&f->cluster, node));
    expect_log_soon(&f->cluster.nodes[node], "replacing this node's state");
    under_load_goes_on(f);
    under_load_verify(f);
    f->passed = true;
}

static void a_node_left_behind_gets_the_state(void **state)
{
    struct under_load *f = *state;

    leave_behind(f, a_follower(f));
    assert_caught_up(f, a_follower(f));
}

/* It would not see what becomes of a write, and the client would not hear it. */
static void a_node_without_the_state_sends_clients_elsewhere(void **state)
{
    static const char item[] = "/v1/namespaces/default/items/a";
    struct under_load *f = *state;
    struct http_client client = cluster_client(&f->cluster.nodes[a_follower(f)]);
    struct answer answer = {0};

    leave_behind(f, a_follower(f));
    expect(&answer, &client, 503, "PUT", item, NULL, "1");
    expect_problem(&answer, "not-ready");
    expect(&answer, &client, 503, "GET", item, NULL, NULL);
    expect_problem(&answer, "not-ready");

    answer_close(&answer);
    http_client_close(&client);
    f->passed = true;
}

static int setup_with_rate(void **state, const char *rate)
{
    struct under_load *f = under_load_prepare();

    f->cluster.has_short_logs = !test_is_full();

    for (unsigned node = 0; node < CLUSTER_NODES; node++) {
        f->cluster.nodes[node].extra[0] = "--transfer-rate";
        f->cluster.nodes[node].extra[1] = rate;
    }
    assert_true(cluster_start(&f->cluster));
    under_load_begin(f);
    *state = f;
    return 0;
}

/* The state behind short logs is small: at a lower rate, its transfer can still be interrupted. */
static int setup(void **state)
{
    return setup_with_rate(state, test_is_full() ? "64M" : "8M");
}

static int setup_slow_transfer(void **state)
{
    return setup_with_rate(state, "64K");
}

static void it_gets_it_however_often_it_dies_meanwhile(void **state)
{
    struct under_load *f = *state;
    uint64_t random = test_seed();

    leave_behind(f, a_follower(f));
    for (unsigned i = 0; i < KILLS; i++) {
        pause_ms((unsigned)(random_next(&random) % KILL_AFTER_MS));
        cluster_kill(&f->cluster, a_follower(f));
        assert_true(cluster_start_node(&f->cluster, a_follower(f)));
    }
    assert_caught_up(f, a_follower(f));
}

/* With one more away there is no majority until it is back; nothing is lost by that. */
static void it_gets_it_if_those_who_have_it_die_meanwhile(void **state)
{
    struct under_load *f = *state;
    uint64_t random = test_seed();

    leave_behind(f, a_follower(f));
    for (unsigned node = 0; node < CLUSTER_NODES; node++) {
        if (node != a_follower(f)) {
            pause_ms((unsigned)(random_next(&random) % KILL_AFTER_MS));
            cluster_kill(&f->cluster, node);
            assert_true(cluster_start_node(&f->cluster, node));
            assert_true(cluster_wait_node_ready(&f->cluster, node));
        }
    }
    if (!process_is_alive(&f->cluster.nodes[a_follower(f)].process)) {
        /* It heard no leader for long, and wants its old log back: it may be needed. */
        assert_true(cluster_start_node(&f->cluster, a_follower(f)));
    }
    assert_caught_up(f, a_follower(f));
}

/* The nice value of the only thread of @process with this name. */
static int niceness_of(const struct process *process, const char *name)
{
    char path[PATH_MAX];
    glob_t threads;
    int thread = 0;

    (void)snprintf(path, sizeof path, "/proc/%d/task/*/stat", (int)process->pid);
    assert_int_equal(glob(path, 0, NULL, &threads), 0);
    for (size_t i = 0; i < threads.gl_pathc; i++) {
        FILE *file = fopen(threads.gl_pathv[i], "re");
        char line[64] = "";
        char *rest;
        long id;

        if (file == NULL) {
            continue; /* It has ended. */
        }
        id = strtol(fgets(line, sizeof line, file) == NULL ? "" : line, &rest, 10);
        (void)fclose(file);
        (void)snprintf(path, sizeof path, " (%s) ", name);
        if (strncmp(rest, path, strlen(path)) == 0) {
            assert_int_equal(thread, 0);
            thread = (int)id;
        }
    }
    globfree(&threads);
    assert_int_not_equal(thread, 0);
    return getpriority(PRIO_PROCESS, (id_t)thread);
}

/* With a tenth of a share, a transfer takes ten times as long where the processors are busy. */
static void a_transfer_has_the_priority_of_clients(void **state)
{
    struct under_load *f = *state;
    const struct process *process = &f->cluster.nodes[0].process;

    assert_int_equal(niceness_of(process, "images"), niceness_of(process, "apply"));
    assert_int_equal(niceness_of(process, "transfer"), niceness_of(process, "apply"));
    f->passed = true;
}

static void the_restart_with_the_state_keeps_a_new_drain_and_the_process_name(void **state)
{
    struct under_load *f = *state;
    const struct cluster_node *node = &f->cluster.nodes[a_follower(f)];
    char target[64];
    char path[64];

    (void)snprintf(target, sizeof target, "/v1/cluster/members/%s", node->name);
    (void)snprintf(path, sizeof path, "members[%s].drained", node->name);
    member_change(&f->cluster, a_follower(f), "PATCH", target, "{\"drained\":true}");
    expect_soon(&f->cluster.nodes[f->leader], path, "true");
    leave_behind(f, a_follower(f));
    expect_soon(&f->cluster.nodes[f->leader], path, "false");
    /* Until then, the node repeats its request, which would also end the next drain. */
    expect_log_soon(node, "the leader has ended any drain");
    assert_false(cluster_log_has(node, "replacing this node's state"));
    member_change(&f->cluster, a_follower(f), "PATCH", target, "{\"drained\":true}");

    assert_caught_up(f, a_follower(f));
    f->passed = false;
    pause_ms(KILL_AFTER_MS); /* It would have ended the drain by now. */
    expect_soon(node, path, "true");
    (void)snprintf(path, sizeof path, "/proc/%d/comm", (int)node->process.pid);
    FILE *name = fopen(path, "re");
    assert_non_null(name);
    assert_string_equal(fgets(target, sizeof target, name), "holdfastd\n");
    assert_int_equal(fclose(name), 0);
    f->passed = true;
}

static int setup_transfer_of_seconds(void **state)
{
    return setup_with_rate(state, test_is_full() ? "16M" : "2M");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, under_load_teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_node_left_behind_gets_the_state),
        cmocka_unit_test_setup_teardown(a_node_without_the_state_sends_clients_elsewhere,
                                        setup_slow_transfer, under_load_teardown),
        TEST(it_gets_it_however_often_it_dies_meanwhile),
        TEST(it_gets_it_if_those_who_have_it_die_meanwhile),
        cmocka_unit_test_setup_teardown(
            the_restart_with_the_state_keeps_a_new_drain_and_the_process_name,
            setup_transfer_of_seconds, under_load_teardown),
        TEST(a_transfer_has_the_priority_of_clients),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
