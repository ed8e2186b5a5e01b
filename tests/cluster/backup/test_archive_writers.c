/* Nodes whose lists of shared repositories differ, as after invitations, and what nodes report
 * about their repositories. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/base/command_line.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/soon.h"

struct fixture {
    struct cluster cluster;
    char urls[CLUSTER_NODES][CLUSTER_MAX_PATH + 32];
    bool passed;
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    assert_true(cluster_open(&f->cluster));
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    cluster_close(&f->cluster, f->passed);
    free(f);
    return 0;
}

static void give_repository(struct fixture *f, unsigned node, const char *name)
{
    (void)snprintf(f->urls[node], sizeof f->urls[node], "file://%s/%s?shared", f->cluster.directory,
                   name);
    f->cluster.nodes[node].extra[0] = "--archive";
    f->cluster.nodes[node].extra[1] = f->urls[node];
}

static void each_repository_is_written_by_the_node_that_has_it(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        give_repository(f, i, f->cluster.nodes[i].name);
    }
    assert_true(cluster_start(&f->cluster));

    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        const struct cluster_node *node = &f->cluster.nodes[i];
        char name[16];

        (void)snprintf(name, sizeof name, "\"%s\"", node->name);
        expect_soon(node, "archived_by", name);
        expect_metric_reaches(node, "holdfast_archive_index{repository=\"0\"}", 1);
        expect_log_soon(node, "use the same --archive on all nodes");
    }
    f->passed = true;
}

static bool shows_lag(void *data)
{
    json_t *view = cluster_view(data);
    bool is_shown = json_integer_value(json_object_get(view, "archive_lag_ms")) > 0;

    json_decref(view);
    return is_shown;
}

static void all_nodes_show_the_lag_of_a_repository_that_cannot_be_written(void **state)
{
    struct fixture *f = *state;

    give_repository(f, 0, "missing/below");
    for (unsigned i = 1; i < CLUSTER_NODES; i++) {
        f->cluster.nodes[i].extra[0] = "--archive";
        f->cluster.nodes[i].extra[1] = "none";
    }
    assert_true(cluster_start(&f->cluster));

    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        assert_true(await_condition(shows_lag, &f->cluster.nodes[i]));
    }
    f->passed = true;
}

static void status_warns_of_a_repository_that_is_too_small(void **state)
{
    struct fixture *f = *state;
    struct cluster_node *nodes = f->cluster.nodes;
    struct command_line cli = {.directory = f->cluster.directory};

    nodes[0].extra[0] = "--archive-local-space=1";
    nodes[0].extra[1] = "--archive-restore-target=1h";
    assert_true(cluster_start(&f->cluster));
    expect_metric_soon(&nodes[0], "holdfast_archive_retention_seconds{repository=\"0\"}", 0);
    expect_metric_soon(&nodes[0], "holdfast_archive_restore_target_seconds{repository=\"0\"}",
                       3600);
    expect_metric_soon(&nodes[1], "holdfast_archive_restore_target_seconds{repository=\"0\"}", 900);

    assert_true(command_line_run(&cli, "-e 127.0.0.1:%u status -o json", nodes[0].api_port));
    assert_true(command_line_has(
        &cli, "0 of the 30 days of --archive-retention, and now reaches back 0 days: raise"));
    command_line_close(&cli);
    f->passed = true;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_repository_is_written_by_the_node_that_has_it),
        TEST(all_nodes_show_the_lag_of_a_repository_that_cannot_be_written),
        TEST(status_warns_of_a_repository_that_is_too_small),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
