/* Nodes that lose their disks and are started with their old command line, as platforms do it that
 * run one process per name: --replace-lost. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/lib/base/command_line.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/member_changes.h"
#include "tests/lib/cluster/soon.h"
#include "tests/lib/load/under_load.h"

#define EXIT_REMOVED 4
#define RETURNED     CLUSTER_NODES /* The place of a node whose disk turns up again. */

static char urls[CLUSTER_NODES * 32];

/* All nodes have one command line, for each start. */
static int prepare(void **state)
{
    struct under_load *f = under_load_prepare();

    *state = f;
    urls[0] = '\0';
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        size_t used = strlen(urls);

        (void)snprintf(urls + used, sizeof urls - used, "%shttp://127.0.0.1:%u", i == 0 ? "" : ",",
                       f->cluster.nodes[i].api_port);
        f->cluster.nodes[i].extra[0] = "--join";
        f->cluster.nodes[i].extra[1] = urls;
        f->cluster.nodes[i].extra[2] = "--replace-lost";
        f->cluster.nodes[i].extra[3] = test_is_full() ? NULL : "--replace-lost-after=5";
    }
    return 0;
}

static int setup_with_load(void **state)
{
    struct under_load *f;

    (void)prepare(state); /* What fails ends the test. */
    f = *state;
    assert_true(cluster_start(&f->cluster));
    under_load_begin(f);
    return 0;
}

/* Its disk is not gone, but somewhere else: at @kept. */
static void lose_disk(struct under_load *f, unsigned node, const char *kept)
{
    cluster_kill(&f->cluster, node);
    if (rename(f->cluster.nodes[node].data_directory, kept) != 0) {
        fail_msg("%s was not moved", f->cluster.nodes[node].data_directory);
    }
    assert_true(cluster_start_node(&f->cluster, node));
}

static void assert_is_replaced(struct under_load *f, unsigned node)
{
    if (!cluster_wait_node_ready(&f->cluster, node)) {
        fail_msg("n%u did not come back: see %s", node + 1, f->cluster.directory);
    }
    /* It was not ready before it had its vote. */
    expect_log_soon(&f->cluster.nodes[node], "this node has joined");
    member_wait_role(&f->cluster, node, "voter");
    under_load_goes_on(f);
}

static void keep_path(const struct under_load *f, const char *name, char path[CLUSTER_MAX_PATH])
{
    (void)snprintf(path, CLUSTER_MAX_PATH, "%.100s/%s", f->cluster.directory, name);
}

/* The old node starts again, somewhere else, with all that it had. */
static void assert_old_node_ends(struct under_load *f, unsigned number, const char *kept)
{
    struct cluster_node *old = &f->cluster.nodes[RETURNED];
    char state[CLUSTER_MAX_PATH + 32];
    struct stat found;

    assert_true(cluster_open_more(&f->cluster, 1));
    memcpy(old->name, f->cluster.nodes[number].name, sizeof old->name);
    (void)snprintf(old->data_directory, sizeof old->data_directory, "%s", kept);
    assert_true(cluster_start_node(&f->cluster, RETURNED));
    assert_true(process_await(&old->process));
    assert_true(process_exited_with(&old->process, EXIT_REMOVED));
    (void)snprintf(state, sizeof state, "%s/state/data.mdb", kept);
    assert_int_equal(stat(state, &found), 0);
    assert_true(found.st_size > 0);
}

static void lost_nodes_are_replaced_one_after_the_other(void **state)
{
    struct under_load *f = *state;
    unsigned leader = f->leader;
    char kept[2][CLUSTER_MAX_PATH];

    keep_path(f, "first", kept[0]);
    keep_path(f, "second", kept[1]);
    lose_disk(f, leader, kept[0]);
    assert_is_replaced(f, leader);
    lose_disk(f, (leader + 1) % CLUSTER_NODES, kept[1]);
    assert_is_replaced(f, (leader + 1) % CLUSTER_NODES);

    assert_old_node_ends(f, leader, kept[0]);
    under_load_goes_on(f);
    under_load_verify(f);
    f->passed = true;
}

struct survivor {
    struct http_client client;
    struct http_response response;
};

static bool names_recover(void *data)
{
    struct survivor *survivor = data;

    return http_call(&survivor->client, &survivor->response, "GET", "/v1/cluster", NULL, NULL) ==
               HTTP_ANSWERED &&
           survivor->response.status == 200 &&
           strstr((const char *)survivor->response.body.data, "holdfast recover") != NULL;
}

static void two_lost_at_once_are_left_to_people(void **state)
{
    struct under_load *f = *state;
    struct survivor survivor = {.client = cluster_client(&f->cluster.nodes[0])};
    char kept[2][CLUSTER_MAX_PATH];

    assert_true(cluster_start(&f->cluster));
    keep_path(f, "first", kept[0]);
    keep_path(f, "second", kept[1]);
    cluster_kill(&f->cluster, 1); /* Both, before one of them is back. */
    lose_disk(f, 2, kept[0]);
    lose_disk(f, 1, kept[1]);

    assert_true(await_condition(names_recover, &survivor));
    expect_log_soon(&f->cluster.nodes[0], "holdfast recover");
    for (unsigned i = 1; i < CLUSTER_NODES; i++) {
        assert_true(process_is_alive(&f->cluster.nodes[i].process));
        assert_false(cluster_log_has(&f->cluster.nodes[i], "this node is joining cluster="));
    }
    http_response_close(&survivor.response);
    http_client_close(&survivor.client);
    f->passed = true;
}

/* Somebody still has the text by which a member was invited. */
static void an_invitation_pushes_nobody_out(void **state)
{
    struct under_load *f = *state;
    struct cluster_node *node = &f->cluster.nodes[2];
    struct command_line cli = {.directory = f->cluster.directory};
    char kept[CLUSTER_MAX_PATH];
    char authority[CLUSTER_MAX_PATH];
    const char *invitation;

    keep_path(f, "authority.pem", authority);
    assert_true(cluster_make_authority(authority));
    memcpy(f->cluster.authority, authority, sizeof authority);
    assert_true(cluster_start(&f->cluster));
    assert_true(command_line_run(&cli, "member invite %s -e '%s' --authority '%s' -o json",
                                 node->name, f->cluster.nodes[0].data_directory, authority));
    invitation = strstr(command_line_text(&cli, "start"), "--invitation ");
    assert_non_null(invitation);

    cluster_kill(&f->cluster, 2);
    keep_path(f, "kept", kept);
    assert_int_equal(rename(node->data_directory, kept), 0);
    f->cluster.authority[0] = '\0';
    (void)snprintf(node->join, sizeof node->join, "http://127.0.0.1:%u",
                   f->cluster.nodes[0].api_port);
    node->extra[0] = "--replace-lost";
    node->extra[1] = "--invitation";
    node->extra[2] = invitation + strlen("--invitation ");
    assert_true(cluster_start_node(&f->cluster, 2));
    assert_true(process_await(&node->process));
    expect_log_soon(node, "already exists, with id");

    assert_true(remove_tree(node->data_directory));
    assert_int_equal(rename(kept, node->data_directory), 0);
    memcpy(f->cluster.authority, authority, sizeof authority);
    node->extra[1] = NULL;
    assert_true(cluster_start(&f->cluster));
    command_line_close(&cli);
    f->passed = true;
}

#define TEST(name, setup) cmocka_unit_test_setup_teardown(name, setup, under_load_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(two_lost_at_once_are_left_to_people, prepare),
        TEST(an_invitation_pushes_nobody_out, prepare),
        TEST(lost_nodes_are_replaced_one_after_the_other, setup_with_load),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
