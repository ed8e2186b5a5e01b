/* Standbys that are started with --temporary, and are stopped, killed and cut off, while clients
 * write. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "tests/lib/base/command_line.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/member_changes.h"
#include "tests/lib/cluster/soon.h"
#include "tests/lib/load/temporary_nodes.h"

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
    struct under_load *f = temporary_prepare(state, "--target-voters=5");
    struct http_client client = cluster_client(&f->cluster.nodes[0]);
    struct answer answer = {0};

    assert_true(cluster_start(&f->cluster));
    expect_ballast(&f->cluster, 0, 1); /* They need a state transfer. */
    under_load_begin(f);
    temporary_start(f, FIRST_TEMPORARY, END_TEMPORARY);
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
    cluster_kill(&f->cluster, FIRST_TEMPORARY);
    expect_soon(&f->cluster.nodes[0], "members[n4].healthy", "false");
    assert_true(run_command(f, "status --wait", "NOT HEALTHY, temporary"));
    temporary_start(f, FIRST_TEMPORARY, FIRST_TEMPORARY + 1);
    expect_log_lines_soon(&f->cluster.nodes[FIRST_TEMPORARY], "this node is joining", 2);

    temporary_stop(f, FIRST_TEMPORARY, END_TEMPORARY);
    for (unsigned i = FIRST_TEMPORARY; i < END_TEMPORARY; i++) {
        member_wait_role(&f->cluster, i, "");
    }
    under_load_verify(f);
    answer_close(&answer);
    http_client_close(&client);
    f->passed = true;
}

static void silent_ones_are_removed_and_join_again_if_they_still_run(void **state)
{
    struct under_load *f = temporary_prepare(state, "--remove-temporary-after=5");
    struct cluster_node *paused = &f->cluster.nodes[FIRST_TEMPORARY + 1];

    f->cluster.nodes[FIRST_TEMPORARY + 2].extra[0] = "--role=standby";
    assert_true(cluster_start(&f->cluster));
    temporary_start(f, FIRST_TEMPORARY, END_TEMPORARY);
    cluster_kill(&f->cluster, FIRST_TEMPORARY + 2);
    cluster_kill(&f->cluster, FIRST_TEMPORARY);
    assert_true(process_signal(&paused->process, SIGSTOP));
    member_wait_role(&f->cluster, FIRST_TEMPORARY, "");
    member_wait_role(&f->cluster, FIRST_TEMPORARY + 1, "");
    member_wait_role(&f->cluster, FIRST_TEMPORARY + 2, "standby");

    assert_true(process_signal(&paused->process, SIGCONT));
    expect_log_lines_soon(paused, "this node has joined", 2);
    assert_true(cluster_wait_node_ready(&f->cluster, FIRST_TEMPORARY + 1));

    /* Without a leader it is not ready, and still stops with success. */
    for (unsigned i = 0; i < FIRST_TEMPORARY; i++) {
        cluster_kill(&f->cluster, i);
    }
    expect_soon(paused, "ready", "false");
    temporary_stop(f, FIRST_TEMPORARY + 1, FIRST_TEMPORARY + 2);
    expect_log_soon(paused, "no leader confirmed the removal");
    f->passed = true;
}

static void one_reports_the_archives_of_the_others(void **state)
{
    struct under_load *f = temporary_prepare(state, NULL);
    struct command_line cli = {.directory = f->cluster.directory};
    struct cluster_node *node = &f->cluster.nodes[FIRST_TEMPORARY];
    char shared[CLUSTER_MAX_PATH + 64];

    assert_true(cluster_start(&f->cluster));
    temporary_start(f, FIRST_TEMPORARY, FIRST_TEMPORARY + 1);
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
        TEST(one_reports_the_archives_of_the_others),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
