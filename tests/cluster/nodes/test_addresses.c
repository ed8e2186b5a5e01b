/* Members that appear at other addresses: all at once, or as a copy beside the original. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/base/ports.h"
#include "tests/lib/cluster/soon.h"
#include "tests/lib/load/under_load.h"

static void move_all(struct cluster *cluster)
{
    cluster_kill_all(cluster);
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        cluster->nodes[i].api_port = port_take();
        cluster->nodes[i].peer_port = port_take();
    }
    cluster_name_members(cluster);
}

static void expect_recorded(const struct cluster *cluster)
{
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        char path[64];
        char address[32];

        (void)snprintf(path, sizeof path, "members[%s].peer_address", cluster->nodes[i].name);
        (void)snprintf(address, sizeof address, "\"127.0.0.1:%u\"", cluster->nodes[i].peer_port);
        expect_soon(&cluster->nodes[0], path, address);
    }
}

static void all_move_with_a_new_initial_cluster_as_advised(void **state)
{
    struct under_load *f = *state = under_load_prepare();

    assert_true(cluster_start(&f->cluster));
    move_all(&f->cluster);
    assert_true(cluster_start_node(&f->cluster, 0));
    expect_log_soon(&f->cluster.nodes[0], "the new ones in --join or --initial-cluster");
    assert_true(cluster_start(&f->cluster));
    expect_recorded(&f->cluster);
    f->passed = true;
}

/* The last one starts late, and knows only the address of one that may not be the leader. */
static void all_of_an_encrypted_cluster_move_with_one_address_to_join(void **state)
{
    struct under_load *f = *state = under_load_prepare();
    struct cluster *cluster = &f->cluster;

    (void)snprintf(cluster->authority, sizeof cluster->authority, "%.100s/moving.pem",
                   cluster->directory);
    assert_true(cluster_make_authority(cluster->authority));
    assert_true(cluster_start(cluster));
    move_all(cluster);
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        unsigned known = i < 2 ? 0 : 1 - cluster_find_leader(cluster, 2);

        assert_in_range(known, 0, 1);
        (void)snprintf(cluster->nodes[i].join, sizeof cluster->nodes[i].join, "127.0.0.1:%u",
                       cluster->nodes[known].api_port);
        assert_true(cluster_start_node(cluster, i));
    }
    assert_true(cluster_wait_ready(cluster));
    expect_recorded(cluster);
    f->passed = true;
}

static void a_copy_of_a_running_member_exits_and_disturbs_nobody(void **state)
{
    struct under_load *f = *state = under_load_prepare();
    struct cluster_node *member = &f->cluster.nodes[2];
    struct cluster_node *copy = &f->cluster.nodes[CLUSTER_NODES];
    const char *const cp[] = {"/bin/cp", "-aT", member->data_directory, copy->data_directory, NULL};
    struct process copying = {0};

    assert_true(cluster_open_more(&f->cluster, 1));
    assert_true(cluster_start(&f->cluster));
    under_load_begin(f);
    assert_true(process_signal(&member->process, SIGSTOP));
    assert_true(process_start(&copying, cp, NULL, copy->log_path));
    assert_true(process_await(&copying) && process_exited_with(&copying, 0));
    assert_true(process_signal(&member->process, SIGCONT));
    under_load_goes_on(f);

    memcpy(copy->name, member->name, sizeof copy->name);
    assert_true(cluster_start_node(&f->cluster, CLUSTER_NODES));
    assert_true(process_await(&copy->process) && process_exited_with(&copy->process, 2));
    expect_log_soon(copy, "is already running at");
    expect_log_soon(&f->cluster.nodes[0], "a copy of the data directory of n3 was refused");
    assert_false(cluster_log_has(member, "lost connection"));
    expect_recorded(&f->cluster);
    under_load_verify(f);
    f->passed = true;
}

#define TEST(name) cmocka_unit_test_teardown(name, under_load_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(all_move_with_a_new_initial_cluster_as_advised),
        TEST(all_of_an_encrypted_cluster_move_with_one_address_to_join),
        TEST(a_copy_of_a_running_member_exits_and_disturbs_nobody),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
