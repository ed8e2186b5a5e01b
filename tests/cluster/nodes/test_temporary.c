/* Standbys that are started with --temporary, and are stopped, killed and cut off, while clients
 * write. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/core/limits.h"
#include "tests/lib/base/command_line.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/member_changes.h"
#include "tests/lib/cluster/soon.h"
#include "tests/lib/load/under_load.h"

#define FIRST       CLUSTER_NODES /* Of the temporary nodes. */
#define N_TEMPORARY 3U
#define END         (FIRST + N_TEMPORARY)

/* The temporary nodes stay absent for the writers. */
static struct under_load *prepare(void **state, const char *flag)
{
    struct under_load *f = under_load_prepare();

    *state = f;
    f->cluster.has_short_logs = true;
    assert_true(cluster_open_more(&f->cluster, N_TEMPORARY));
    for (unsigned i = 0; i < END; i++) {
        f->cluster.nodes[i].extra[0] = i < FIRST ? flag : "--temporary";
    }
    return f;
}

static void start(struct under_load *f, unsigned first, unsigned end)
{
    for (unsigned i = first; i < end; i++) {
        assert_true(cluster_start_node(&f->cluster, i));
    }
    for (unsigned i = first; i < end; i++) {
        assert_true(cluster_wait_node_ready(&f->cluster, i));
        member_wait_role(&f->cluster, i, "standby");
    }
}

static void stop(struct under_load *f, unsigned first, unsigned end)
{
    for (unsigned i = first; i < end; i++) {
        assert_true(process_signal(&f->cluster.nodes[i].process, SIGTERM));
    }
    for (unsigned i = first; i < end; i++) {
        assert_true(process_await(&f->cluster.nodes[i].process));
        assert_true(process_exited_with(&f->cluster.nodes[i].process, 0));
    }
}

/* If it succeeds, it prints @words. */
static bool run_command(struct under_load *f, const char *command, const char *words)
{
    struct command_line cli = {.directory = f->cluster.directory};
    bool is_done =
        command_line_run(&cli, "-e http://127.0.0.1:%u %s", f->cluster.nodes[0].api_port, command);

    assert_true(!is_done || command_line_has(&cli, words));
    command_line_close(&cli);
    return is_done;
}

static void they_join_together_never_vote_and_leave_together(void **state)
{
    struct under_load *f = prepare(state, "--target-voters=5");
    struct http_client client = cluster_client(&f->cluster.nodes[0]);
    struct answer answer = {0};

    assert_true(cluster_start(&f->cluster));
    expect_ballast(&f->cluster, 0, 1); /* They need a state transfer. */
    under_load_begin(f);
    start(f, FIRST, END);
    expect_soon(&f->cluster.nodes[0], "members[n4].temporary", "true");
    expect_soon(&f->cluster.nodes[0], "members[n1].temporary", "false");
    expect(&answer, &client, 409, "PATCH", "/v1/cluster/members/n4", NULL,
           "{\"role\":\"voter\",\"force\":true}");
    assert_string_equal(answer_string(&answer, "reason"), "role");
    expect(&answer, &client, 409, "POST", "/v1/cluster/transfer", NULL, "{\"to\":\"n4\"}");
    assert_true(run_command(f, "member list", ", temporary"));
    assert_false(run_command(f, "member replace n2 n4", ""));
    member_wait_role(&f->cluster, 1, "voter");

    /* After a crash, it starts empty and takes its own place. The dead one holds up nothing. */
    cluster_kill(&f->cluster, FIRST);
    expect_soon(&f->cluster.nodes[0], "members[n4].healthy", "false");
    assert_true(run_command(f, "status --wait", "NOT HEALTHY, temporary"));
    start(f, FIRST, FIRST + 1);
    expect_log_lines_soon(&f->cluster.nodes[FIRST], "this node is joining", 2);

    stop(f, FIRST, END);
    for (unsigned i = FIRST; i < END; i++) {
        member_wait_role(&f->cluster, i, "");
    }
    under_load_verify(f);
    answer_close(&answer);
    http_client_close(&client);
    f->passed = true;
}

static void silent_ones_are_removed_and_join_again_if_they_still_run(void **state)
{
    struct under_load *f = prepare(state, "--remove-temporary-after=5");
    struct cluster_node *paused = &f->cluster.nodes[FIRST + 1];

    f->cluster.nodes[FIRST + 2].extra[0] = "--role=standby";
    assert_true(cluster_start(&f->cluster));
    start(f, FIRST, END);
    cluster_kill(&f->cluster, FIRST + 2);
    cluster_kill(&f->cluster, FIRST);
    assert_true(process_signal(&paused->process, SIGSTOP));
    member_wait_role(&f->cluster, FIRST, "");
    member_wait_role(&f->cluster, FIRST + 1, "");
    member_wait_role(&f->cluster, FIRST + 2, "standby");

    assert_true(process_signal(&paused->process, SIGCONT));
    expect_log_lines_soon(paused, "this node has joined", 2);
    assert_true(cluster_wait_node_ready(&f->cluster, FIRST + 1));

    /* Without a leader it is not ready, and still stops with success. */
    for (unsigned i = 0; i < FIRST; i++) {
        cluster_kill(&f->cluster, i);
    }
    expect_soon(paused, "ready", "false");
    stop(f, FIRST + 1, FIRST + 2);
    expect_log_soon(paused, "no leader confirmed the removal");
    f->passed = true;
}

static void one_that_stops_while_it_joins_is_not_left_behind(void **state)
{
    struct under_load *f = prepare(state, "--transfer-rate=64K");
    struct cluster_node *node = &f->cluster.nodes[FIRST];

    assert_true(cluster_start(&f->cluster));
    expect_ballast(&f->cluster, 0, 1);
    assert_true(cluster_start_node(&f->cluster, FIRST));
    expect_soon(&f->cluster.nodes[0], "members[n4].needs_state", "true");
    stop(f, FIRST, FIRST + 1);
    member_wait_role(&f->cluster, FIRST, "");

    assert_true(cluster_start_node(&f->cluster, FIRST));
    expect_log_lines_soon(node, "this node is joining", 2);
    stop(f, FIRST, FIRST + 1);
    member_wait_role(&f->cluster, FIRST, "");
    f->passed = true;
}

static void one_that_stops_while_it_restarts_with_the_state_is_not_left_behind(void **state)
{
    struct under_load *f = prepare(state, NULL);
    struct cluster_node *node = &f->cluster.nodes[FIRST];
    const char *stall = getenv("HOLDFAST_STALL");

    assert_true(cluster_start(&f->cluster));
    expect_ballast(&f->cluster, 0, 1);

    /* Early in the restart, the main thread has the name of /proc/self/exe. */
    f->cluster.preload = stall == NULL ? "./tests/lib/faults/stall.so" : stall;
    assert_true(cluster_break_disk(node, ".wait-exe"));
    assert_true(cluster_start_node(&f->cluster, FIRST));
    expect_log_soon(node, "restarting with the received state");
    assert_true(process_signal(&node->process, SIGTERM));
    assert_int_equal(cluster_log_count(node, "started version="), 1);
    assert_true(cluster_mend_disk(node, ".wait-exe"));
    assert_true(process_await(&node->process));
    assert_true(process_exited_with(&node->process, 0));
    member_wait_role(&f->cluster, FIRST, "");
    f->passed = true;
}

static void a_state_that_arrives_during_the_shutdown_delay_causes_no_restart(void **state)
{
    struct under_load *f = prepare(state, NULL);
    struct process *asked = &f->cluster.nodes[0].process;

    f->cluster.nodes[FIRST + 1].extra[0] = "--role=standby";
    assert_true(cluster_start(&f->cluster));
    expect_ballast(&f->cluster, 0, 1);
    for (unsigned i = FIRST; i < FIRST + 2; i++) {
        struct cluster_node *node = &f->cluster.nodes[i];

        node->extra[1] = "--shutdown-delay=60";
        assert_true(process_signal(asked, SIGSTOP)); /* So the signal comes before the state. */
        assert_true(cluster_start_node(&f->cluster, i));
        expect_log_soon(node, "started version=");
        assert_true(process_signal(&node->process, SIGTERM));
        assert_true(process_signal(asked, SIGCONT));
        assert_true(process_await(&node->process));
        assert_true(process_exited_with(&node->process, 0));
        assert_int_equal(cluster_log_count(node, "restarting with the received state"), 1);
        assert_int_equal(cluster_log_count(node, "started version="), 1);
    }
    member_wait_role(&f->cluster, FIRST, "");

    /* The permanent member uses that state at its next start. */
    start(f, FIRST + 1, FIRST + 2);
    expect_log_soon(&f->cluster.nodes[FIRST + 1], "replacing this node's state");
    f->passed = true;
}

/* The state remembers only the last LIMIT_REMOVED_TEMPORARY removals. */
static void those_that_miss_more_removals_than_are_remembered_return(void **state)
{
    struct under_load *f = prepare(state, NULL);
    struct cluster_node *paused = &f->cluster.nodes[FIRST];
    char text[512];

    assert_true(cluster_start(&f->cluster));
    start(f, FIRST, FIRST + 1);
    member_wait_role(&f->cluster, FIRST, "standby");
    assert_true(cluster_states_are_equal(&f->cluster, text, sizeof text));
    assert_true(process_signal(&paused->process, SIGSTOP));
    member_forget(&f->cluster, FIRST);
    under_load_stop_node(f, 2);
    f->cluster.nodes[2].is_absent = true;
    for (unsigned n = 0; n < LIMIT_REMOVED_TEMPORARY; n += N_TEMPORARY - 1) {
        start(f, FIRST + 1, END);
        stop(f, FIRST + 1, END);
    }

    expect_ballast(&f->cluster, 0, 1); /* The voter cannot read the removals from the log. */
    f->cluster.nodes[2].is_absent = false;
    assert_true(cluster_start(&f->cluster));
    assert_true(process_signal(&paused->process, SIGCONT));
    expect_log_lines_soon(paused, "this node has joined", 2);
    assert_true(cluster_wait_node_ready(&f->cluster, FIRST));
    stop(f, FIRST, FIRST + 1);
    for (unsigned i = FIRST; i < END; i++) {
        member_wait_role(&f->cluster, i, "");
    }
    assert_true(cluster_states_are_equal(&f->cluster, text, sizeof text));
    f->passed = true;
}

static void one_waits_for_the_feature_level(void **state)
{
    struct under_load *f = prepare(state, NULL);

    f->cluster.nodes[2].extra[0] = "--feature-level=2";
    assert_true(cluster_start(&f->cluster));
    assert_true(cluster_start_node(&f->cluster, FIRST));
    expect_log_soon(&f->cluster.nodes[FIRST], "temporary members require level 3");
    expect_soon(&f->cluster.nodes[0], "members[n1].temporary", NULL);
    under_load_stop_node(f, 2);
    f->cluster.nodes[2].extra[0] = NULL;
    assert_true(cluster_start_node(&f->cluster, 2));
    assert_true(cluster_wait_node_ready(&f->cluster, FIRST));
    f->passed = true;
}

static void one_reports_the_archives_of_the_others(void **state)
{
    struct under_load *f = prepare(state, NULL);
    struct command_line cli = {.directory = f->cluster.directory};
    struct cluster_node *node = &f->cluster.nodes[FIRST];
    char shared[CLUSTER_MAX_PATH + 64];

    assert_true(cluster_start(&f->cluster));
    start(f, FIRST, FIRST + 1);
    expect_soon(node, "archive", "\"local\"");
    assert_true(
        command_line_run(&cli, "-e 127.0.0.1:%u user delete ann --wait -o json", node->api_port));
    assert_non_null(command_line_text(&cli, "archives_until"));
    command_line_close(&cli);

    (void)snprintf(shared, sizeof shared, "--archive=file://%s/all?shared", f->cluster.directory);
    under_load_stop_node(f, 2);
    f->cluster.nodes[2].extra[0] = shared;
    assert_true(cluster_start_node(&f->cluster, 2));
    expect_soon(node, "archive", "\"shared\"");
    expect_soon(node, "archived_by", "\"n3\"");
    f->passed = true;
}

#define TEST(name) cmocka_unit_test_teardown(name, under_load_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(they_join_together_never_vote_and_leave_together),
        TEST(silent_ones_are_removed_and_join_again_if_they_still_run),
        TEST(one_that_stops_while_it_joins_is_not_left_behind),
        TEST(one_that_stops_while_it_restarts_with_the_state_is_not_left_behind),
        TEST(a_state_that_arrives_during_the_shutdown_delay_causes_no_restart),
        TEST(those_that_miss_more_removals_than_are_remembered_return),
        TEST(one_reports_the_archives_of_the_others),
        TEST(one_waits_for_the_feature_level),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
