/* Members get a large state from an encrypted archive, while clients write. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "tests/lib/base/command_line.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/soon.h"
#include "tests/lib/load/under_load.h"
#include "tests/lib/servers/archive_place.h"

#define JOINER     CLUSTER_NODES
#define ITEM_BYTES 1000000U
#define ITEMS      18U /* More than the transfer rate allows in four seconds. */

struct fixture {
    struct under_load *load;
    struct cluster *cluster;
    struct archive_place place;
    char key_file[CLUSTER_MAX_PATH + 8];
};

static void write_key_file(struct fixture *f)
{
    FILE *file;

    (void)snprintf(f->key_file, sizeof f->key_file, "%s/keys", f->cluster->directory); /* Fits. */
    file = fopen(f->key_file, "w");
    assert_non_null(file);
    assert_int_equal(fchmod(fileno(file), 0600), 0);
    assert_true(fprintf(file, "k1 %064d\n", 1) > 0);
    assert_int_equal(fclose(file), 0);
}

/* More than the logs keep. The values compress well, so their incremental backups are small. */
static void write_items(const struct fixture *f)
{
    char *value = calloc(1, ITEM_BYTES + 1);
    struct http_response response = {0};

    assert_non_null(value);
    memset(value, 'x', ITEM_BYTES);
    value[0] = value[ITEM_BYTES - 1] = '"';
    for (unsigned i = 0; i < ITEMS; i++) {
        struct http_client client = cluster_client(&f->cluster->nodes[i % CLUSTER_NODES]);
        char target[64];

        (void)snprintf(target, sizeof target, "/v1/namespaces/default/items/large/%u", i);
        assert_int_equal(http_call_patiently(&client, &response, "PUT", target, NULL, value),
                         HTTP_ANSWERED);
        assert_in_range(response.status, 200, 201);
        http_client_close(&client);
    }
    http_response_close(&response);
    free(value);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    f->load = under_load_prepare();
    f->cluster = &f->load->cluster;
    f->cluster->has_short_logs = true;
    assert_true(cluster_open_more(f->cluster, 1));
    archive_place_open(&f->place, f->cluster->directory);
    write_key_file(f);
    for (unsigned node = 0; node <= JOINER; node++) {
        const char *const flags[] = {"--archive",
                                     f->place.url,
                                     "--archive-key-file",
                                     f->key_file,
                                     "--archive-interval=1s",
                                     "--transfer-rate=4M"};

        memcpy(f->cluster->nodes[node].extra, flags, sizeof flags);
    }
    assert_true(cluster_start(f->cluster));
    write_items(f);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    archive_place_close(&f->place, f->load->passed);
    under_load_close(f->load);
    free(f);
    return 0;
}

static void expect_caught_up_without_snapshot(struct fixture *f, unsigned node)
{
    assert_true(cluster_wait_node_ready(f->cluster, node));
    expect_log_soon(&f->cluster->nodes[node], "state caught up to index");
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        assert_false(cluster_log_has(&f->cluster->nodes[i], "requested a state transfer"));
    }
    atomic_store(&f->cluster->nodes[node].is_absent, false);
    under_load_goes_on(f->load);
    under_load_verify(f->load);
    f->load->passed = true;
}

/* Writes that are only in the journal count with their full size, and would favor a snapshot. */
static void wait_until_archived(const struct fixture *f)
{
    struct http_client client = cluster_client(&f->cluster->nodes[0]);
    struct patience patience = patience_start();
    struct answer answer = {0};
    uint64_t revision;

    expect(&answer, &client, 201, "PUT", "/v1/namespaces/default/items/last", NULL, "1");
    revision = (uint64_t)json_integer_value(json_object_get(answer.body, "revision"));
    assert_true(revision > ITEMS);
    for (unsigned i = 0; expect_metric(&f->cluster->nodes[i % CLUSTER_NODES],
                                       "holdfast_archive_revision{repository=\"0\"}") < revision;
         i++) {
        assert_true(patience_pause(&patience, 0));
    }
    answer_close(&answer);
    http_client_close(&client);
}

static void a_new_member_gets_a_full_backup_and_resumes_it_after_a_kill(void **state)
{
    struct fixture *f = *state;
    struct cluster_node *joiner = &f->cluster->nodes[JOINER];
    struct command_line cli = {.directory = f->cluster->directory};

    assert_true(command_line_run(&cli, "-e 127.0.0.1:%u archive now --timeout 5m",
                                 f->cluster->nodes[0].api_port));
    command_line_close(&cli);
    write_items(f);
    wait_until_archived(f);
    under_load_begin(f->load);

    assert_true(cluster_start_node(f->cluster, JOINER));
    expect_log_soon(joiner, "receiving a full backup");
    expect_metric_reaches(joiner, "holdfast_state_received_bytes", 1000);
    cluster_kill(f->cluster, JOINER);
    assert_true(cluster_start_node(f->cluster, JOINER));

    expect_caught_up_without_snapshot(f, JOINER);
}

static void a_member_that_was_away_keeps_its_state(void **state)
{
    struct fixture *f = *state;
    unsigned leader = cluster_find_leader(f->cluster, CLUSTER_NOBODY);
    unsigned away = (leader + 1) % CLUSTER_NODES;

    expect_metric_reaches(&f->cluster->nodes[away], "holdfast_store_used_bytes",
                          (uint64_t)ITEMS * ITEM_BYTES);
    under_load_begin(f->load);
    cluster_kill(f->cluster, away);
    expect_ballast(f->cluster, leader, test_seed());
    assert_true(cluster_start_node(f->cluster, away));

    expect_caught_up_without_snapshot(f, away);
    assert_false(cluster_log_has(&f->cluster->nodes[away], "replacing this node's state"));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_new_member_gets_a_full_backup_and_resumes_it_after_a_kill),
        TEST(a_member_that_was_away_keeps_its_state),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
