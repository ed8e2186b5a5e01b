/* A restored cluster is lost before its first full backup is complete. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/archived_cluster.h"

#define RATE_FLAG 4U /* In a node's extra flags, in place of the interval of full backups. */

static unsigned port_of(const struct archived_cluster *f)
{
    return f->cluster.nodes[0].api_port;
}

/* Its full backup takes minutes at the lowest rate. */
static void fill(struct archived_cluster *f, char cluster_id[40])
{
    const char *directory = f->cluster.directory;

    assert_true(
        process_run("/dev/null", "head -c 1000000 /dev/zero | tr '\\0' a >%s/a", directory));
    for (unsigned i = 0; i < 8; i++) {
        assert_true(command_line_run(&f->cli, "-e 127.0.0.1:%u put big%u --string @%s/a",
                                     port_of(f), i, directory));
    }
    assert_true(command_line_run(&f->cli, "-e 127.0.0.1:%u archive now", port_of(f)));
    assert_true(command_line_run(&f->cli, "-e 127.0.0.1:%u status -o json", port_of(f)));
    (void)snprintf(cluster_id, 40, "%s", command_line_text(&f->cli, "cluster_id"));
}

/* @cluster_id becomes that of the new cluster. */
static void finish_and_start(struct archived_cluster *f, const char *url, char cluster_id[40])
{
    struct cluster_node *node = &f->cluster.nodes[0];

    assert_true(command_line_run(&f->cli,
                                 "restore '%s' --cluster %s --data-dir %s --name n1 --peer-address "
                                 "127.0.0.1:%u --api-address 127.0.0.1:%u -o json",
                                 url, cluster_id, node->data_directory, node->peer_port,
                                 node->api_port));
    (void)snprintf(cluster_id, 40, "%s", command_line_text(&f->cli, "cluster_id"));
    (void)snprintf(f->alone, sizeof f->alone, "n1=127.0.0.1:%u", node->peer_port);
    node->initial_cluster = f->alone;
    assert_true(cluster_start_node(&f->cluster, 0));
    assert_true(cluster_wait_node_ready(&f->cluster, 0));
}

static void restore_and_start(struct archived_cluster *f, const char *url, char cluster_id[40])
{
    assert_true(remove_tree(f->cluster.nodes[0].data_directory));
    finish_and_start(f, url, cluster_id);
}

static void write_and_await(struct archived_cluster *f, const char *key)
{
    assert_true(command_line_run(&f->cli, "-e 127.0.0.1:%u put %s 1 -o json", port_of(f), key));
    archived_cluster_await(f, (uint64_t)command_line_integer(&f->cli, "revision"));
}

static bool warns(void *data)
{
    struct archived_cluster *f = data;

    (void)command_line_run(&f->cli, "-e 127.0.0.1:%u status", port_of(f)); /* Only its text. */
    assert_true(command_line_has(&f->cli, "n1"));
    return command_line_has(&f->cli, "this cluster was restored");
}

static void slow_down(struct archived_cluster *f, const char *rate)
{
    f->cluster.nodes[0].extra[RATE_FLAG] = rate;
    f->cluster.nodes[0].extra[RATE_FLAG + 1] = NULL;
    f->cluster.nodes[1].is_absent = true;
    f->cluster.nodes[2].is_absent = true;
}

static void its_archived_writes_are_restored(void **state)
{
    struct archived_cluster *f = *state;
    char cluster_id[40];

    archived_cluster_need(f);
    fill(f, cluster_id);
    cluster_kill_all(&f->cluster);
    slow_down(f, "--transfer-rate=64K");
    for (unsigned generation = 0; generation < 2; generation++) {
        restore_and_start(f, f->place.url, cluster_id);
        write_and_await(f, generation == 0 ? "child" : "grandchild");
        assert_false(warns(f));
        cluster_kill(&f->cluster, 0);
        assert_true(
            command_line_run(&f->cli, "archive list '%s' --cluster %s", f->place.url, cluster_id));
        assert_true(command_line_has(&f->cli, "backups: 0 full"));
        assert_true(command_line_has(&f->cli, "restored from"));
        assert_false(command_line_has(&f->cli, "gap"));
    }
    restore_and_start(f, f->place.url, cluster_id);
    assert_true(command_line_run(&f->cli, "-e 127.0.0.1:%u get big7", port_of(f)));
    assert_true(command_line_run(&f->cli, "-e 127.0.0.1:%u get child", port_of(f)));
    assert_true(command_line_run(&f->cli, "-e 127.0.0.1:%u get grandchild", port_of(f)));
    f->passed = true;
}

static void in_another_repository_it_warns_until_then(void **state)
{
    struct archived_cluster *f = *state;
    char cluster_id[40];

    archived_cluster_need(f);
    fill(f, cluster_id);
    cluster_kill_all(&f->cluster);
    slow_down(f, "--transfer-rate=64K");
    (void)snprintf(f->list, sizeof f->list, "local file://%s/new?shared", f->cluster.directory);
    restore_and_start(f, f->place.url, cluster_id);
    assert_true(await_condition(warns, f));

    cluster_kill(&f->cluster, 0);
    slow_down(f, NULL);
    assert_true(cluster_start_node(&f->cluster, 0));
    assert_true(cluster_wait_node_ready(&f->cluster, 0));
    assert_true(command_line_run(&f->cli, "-e 127.0.0.1:%u archive now", port_of(f)));
    assert_false(warns(f));
    f->passed = true;
}

static void after_a_gap_in_the_old_chain_it_warns_too(void **state)
{
    struct archived_cluster *f = *state;
    struct cluster_node *node = &f->cluster.nodes[0];
    char cluster_id[40];

    archived_cluster_need(f);
    if (f->place.kind != ARCHIVE_PLACE_DIRECTORY) {
        skip();
    }
    fill(f, cluster_id);
    write_and_await(f, "in-the-gap");
    write_and_await(f, "after-it");
    cluster_kill_all(&f->cluster);
    slow_down(f, "--transfer-rate=64K");
    assert_true(remove_tree(node->data_directory));
    assert_true(command_line_run(&f->cli, "restore '%s' --data-dir %s --prepare", f->place.url,
                                 node->data_directory));
    assert_true(process_run("/dev/null",
                            "rm \"$(ls %s/shared/*/cluster/log/* | tail -n 2 | head -n 1)\"",
                            f->cluster.directory));
    finish_and_start(f, f->place.url, cluster_id);
    assert_true(await_condition(warns, f));
    f->passed = true;
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, archived_cluster_setup, archived_cluster_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(its_archived_writes_are_restored),
        TEST(after_a_gap_in_the_old_chain_it_warns_too),
        TEST(in_another_repository_it_warns_until_then),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
