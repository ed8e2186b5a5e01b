/* Nodes that ask before they restart, as scripts on all machines do at the same time: holdfast
 * drain --for-restart. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/lib/base/command_line.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/soon.h"
#include "tests/lib/load/under_load.h"

#define LOOKS_MS 500 /* A node looks at the table of members five times meanwhile. */

struct asking {
    struct under_load *load;
    struct process commands[CLUSTER_NODES];
    bool is_done[CLUSTER_NODES];
    unsigned next; /* Who may restart. */
};

/* Ask through the node's socket, as deploy/restart-in-turn does. */
static void ask(struct asking *asking, unsigned node)
{
    const struct cluster_node *asked = &asking->load->cluster.nodes[node];
    const char *program = getenv("HOLDFAST_CLI");
    char log[CLUSTER_MAX_PATH + 32];
    const char *const arguments[] = {program == NULL ? "./holdfast" : program,
                                     "drain",
                                     asked->name,
                                     "--for-restart",
                                     "-t",
                                     "1h",
                                     "-e",
                                     asked->data_directory,
                                     NULL};

    (void)snprintf(log, sizeof log, "%s/%s.drain", asking->load->cluster.directory, asked->name);
    assert_true(process_start(&asking->commands[node], arguments, NULL, log));
}

static bool one_may_restart(void *data)
{
    struct asking *asking = data;

    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        if (!asking->is_done[i] && !process_is_alive(&asking->commands[i])) {
            asking->next = i;
            return true;
        }
    }
    return false;
}

static void nodes_that_ask_together_restart_one_after_the_other(void **state)
{
    struct under_load *f = *state;
    struct asking asking = {.load = f};

    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        ask(&asking, i);
    }
    for (unsigned turn = 0; turn < CLUSTER_NODES; turn++) {
        assert_true(await_condition(one_may_restart, &asking));
        assert_true(process_exited_with(&asking.commands[asking.next], 0));
        asking.is_done[asking.next] = true;
        under_load_stop_node(f, asking.next);
        for (unsigned i = 0; i < CLUSTER_NODES; i++) { /* Until it is back, nobody else may. */
            assert_true(asking.is_done[i] || process_is_alive(&asking.commands[i]));
        }
        assert_true(cluster_start_node(&f->cluster, asking.next));
    }
    assert_true(cluster_wait_ready(&f->cluster));
    under_load_verify(f);
    f->passed = true;
}

static bool is_undrained(void *data)
{
    json_t *view = expect_view(data);
    bool is_drained = json_is_true(value_at(view, "members[n1].drained"));

    json_decref(view);
    return !is_drained;
}

static void signal_others(struct under_load *f, int number)
{
    for (unsigned i = 1; i < CLUSTER_NODES; i++) {
        assert_true(process_signal(&f->cluster.nodes[i].process, number));
    }
}

/* A new process ends the drain of the one before it, but not one that it was asked for itself. */
static void a_node_that_has_just_started_keeps_its_turn(void **state)
{
    struct under_load *f = *state;
    struct asking asking = {.load = f};
    struct cluster_node *node = &f->cluster.nodes[0];

    under_load_stop_node(f, 0);
    assert_true(writers_wait_progress(&f->writers));
    /* It cannot catch up before it has its turn. */
    signal_others(f, SIGSTOP);
    assert_true(cluster_start_node(&f->cluster, 0));
    json_decref(expect_view(node));
    assert_true(cluster_hold_writes(node));
    signal_others(f, SIGCONT);
    ask(&asking, 0);
    expect_soon(&f->cluster.nodes[1], "members[n1].drained", "true");
    assert_true(cluster_release_writes(node));
    assert_true(process_await(&asking.commands[0]));
    assert_true(process_exited_with(&asking.commands[0], 0));

    assert_true(cluster_wait_ready(&f->cluster));
    assert_false(wait_until(is_undrained, &f->cluster.nodes[1], LOOKS_MS));
    under_load_verify(f);
    f->passed = true;
}

static void a_node_that_is_catching_up_keeps_a_drain_from_another_node(void **state)
{
    struct under_load *f = *state;
    struct command_line cli = {.directory = f->cluster.directory};
    struct cluster_node *node = &f->cluster.nodes[0];

    under_load_stop_node(f, 0);
    assert_true(writers_wait_progress(&f->writers));
    signal_others(f, SIGSTOP);
    node->extra[0] = "--zone"; /* It shows that the others have the node's first announcement. */
    node->extra[1] = "new";
    assert_true(cluster_start_node(&f->cluster, 0));
    json_decref(expect_view(node));
    assert_true(cluster_hold_writes(node));
    signal_others(f, SIGCONT);
    expect_soon(&f->cluster.nodes[1], "members[n1].zone", "\"new\"");
    assert_true(
        command_line_run(&cli, "drain n1 -e http://127.0.0.1:%u", f->cluster.nodes[1].api_port));
    assert_true(cluster_release_writes(node));

    assert_true(cluster_wait_ready(&f->cluster));
    assert_false(wait_until(is_undrained, &f->cluster.nodes[1], LOOKS_MS));
    command_line_close(&cli);
    under_load_verify(f);
    f->passed = true;
}

static void a_cluster_of_one_does_not_wait(void **state)
{
    struct under_load *f = *state;
    struct cluster_node *node = &f->cluster.nodes[0];
    struct command_line cli = {.directory = f->cluster.directory};
    char alone[64];

    (void)snprintf(alone, sizeof alone, "%s=127.0.0.1:%u", node->name, node->peer_port);
    node->initial_cluster = alone;
    assert_true(cluster_start_node(&f->cluster, 0));
    assert_true(cluster_wait_node_ready(&f->cluster, 0));
    assert_true(command_line_run(&cli, "drain %s --for-restart -e http://127.0.0.1:%u", node->name,
                                 node->api_port));
    command_line_close(&cli);
    f->passed = true;
}

static int setup_with_held_writes(void **state)
{
    *state = under_load_open(cluster_interpose_library());
    return 0;
}

static int prepare(void **state)
{
    *state = under_load_prepare();
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(nodes_that_ask_together_restart_one_after_the_other,
                                        under_load_setup, under_load_teardown),
        cmocka_unit_test_setup_teardown(a_node_that_has_just_started_keeps_its_turn,
                                        setup_with_held_writes, under_load_teardown),
        cmocka_unit_test_setup_teardown(a_node_that_is_catching_up_keeps_a_drain_from_another_node,
                                        setup_with_held_writes, under_load_teardown),
        cmocka_unit_test_setup_teardown(a_cluster_of_one_does_not_wait, prepare,
                                        under_load_teardown),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
