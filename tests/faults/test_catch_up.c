/* A node joins while more is written than the logs of the others hold. It catches up from their
 * journals, and needs only one snapshot, whoever is killed meanwhile. */
#include <glob.h>
#include <limits.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/soon.h"
#include "tests/lib/load/under_load.h"

#define JOINER  CLUSTER_NODES
#define REQUEST "a member requested a state transfer peer=n4"

#define ITEMS      8
#define ITEM_BYTES (1u << 20)
/* Of items: members hold 256 MiB of log during a transfer. */
#define WRITES_BEYOND_THE_LOG 280
#define REPLAYED_ENTRIES      4096 /* A new node gets the state instead of more. */
#define KILLS                 test_rounds(1, 4)
#define KILL_AFTER_MS         900 /* At most. */

struct fixture {
    struct under_load *load;
    struct cluster *cluster;
    struct cluster_node *joiner;
    bool has_seen_steps;
};

/* --- What the nodes say --- */

static json_int_t integer_of(const json_t *object, const char *name)
{
    return json_integer_value(json_object_get(object, name));
}

/* Also checks that the joiner has acknowledged no entry while it lacks steps. */
static bool leader_sees_missing_steps(void *data)
{
    struct fixture *f = data;
    unsigned leader = cluster_find_leader(f->cluster, JOINER);
    json_t *view = leader == CLUSTER_NOBODY ? NULL : cluster_view(&f->cluster->nodes[leader]);
    const json_t *members = json_object_get(view, "members");

    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);

        if (integer_of(json_object_get(member, "receiving"), "missing_steps") > 0) {
            assert_string_equal(json_string_value(json_object_get(member, "name")), "n4");
            assert_int_equal(integer_of(member, "match_index"), 0);
            f->has_seen_steps = true;
        }
    }
    json_decref(view);
    return f->has_seen_steps;
}

static unsigned find_sender(const struct fixture *f)
{
    for (unsigned node = 0; node < CLUSTER_NODES; node++) {
        if (cluster_log_has(&f->cluster->nodes[node], REQUEST)) {
            return node;
        }
    }
    fail_msg("no member was asked for the state");
    return CLUSTER_NOBODY;
}

/* Gives how many files the journals of the founders have. */
static size_t find_journals(const struct fixture *f, glob_t *files)
{
    for (unsigned node = 0; node < CLUSTER_NODES; node++) {
        char pattern[PATH_MAX];
        int rv;

        (void)snprintf(pattern, sizeof pattern, "%s/journal/*",
                       f->cluster->nodes[node].data_directory);
        rv = glob(pattern, node == 0 ? 0 : GLOB_APPEND, NULL, files);
        assert_true(rv == 0 || rv == GLOB_NOMATCH);
    }
    return files->gl_pathc;
}

static bool journals_are_empty(void *data)
{
    glob_t files = {0};
    size_t n = find_journals(data, &files);

    globfree(&files);
    return n == 0;
}

/* --- What is done to them --- */

/* Through the founders in turn, so that none of them falls behind the log. @noise 0: the values
 * compress well, which spares the archive. */
static void write_items(const struct fixture *f, unsigned n, uint64_t noise)
{
    struct http_response response = {0};
    char *value = calloc(1, ITEM_BYTES + 1);
    struct patience patience = patience_start();
    char target[64];

    assert_non_null(value);
    for (unsigned at = 0; at < ITEM_BYTES; at++) {
        value[at] = (char)('a' + (noise == 0 ? 0 : random_next(&noise) % 26));
    }
    value[0] = value[ITEM_BYTES - 1] = '"';
    for (unsigned written = 0; written < n;) {
        struct http_client client = cluster_client(&f->cluster->nodes[written % CLUSTER_NODES]);

        (void)snprintf(target, sizeof target, "/v1/namespaces/default/items/large/%u",
                       written % ITEMS);
        /* Elections and back pressure refuse some. */
        if (http_call(&client, &response, "PUT", target, NULL, value) == HTTP_ANSWERED &&
            response.status < 300) {
            written++;
        }
        http_client_close(&client);
        assert_true(patience_is_left(&patience, written));
    }
    free(value);
    http_response_close(&response);
}

static void start_joiner(struct fixture *f)
{
    assert_true(cluster_start_node(f->cluster, JOINER));
    expect_metric_reaches(f->joiner, "holdfast_state_received_bytes", ITEM_BYTES + 1);
}

static void outrun_the_frozen_joiner(struct fixture *f)
{
    start_joiner(f);
    assert_true(process_signal(&f->joiner->process, SIGSTOP));
    write_items(f, WRITES_BEYOND_THE_LOG, 0);
}

/* With an archive, a member may send a full backup instead of a snapshot. */
static void assert_joined(struct fixture *f, unsigned n_snapshots)
{
    unsigned n_requests;

    assert_true(cluster_wait_node_ready(f->cluster, JOINER));
    assert_true(cluster_start(f->cluster));
    n_requests = cluster_log_has(f->joiner, "receiving a full backup") ? 1 : 0;
    for (unsigned node = 0; node < CLUSTER_NODES; node++) {
        n_requests += cluster_log_count(&f->cluster->nodes[node], REQUEST);
    }
    assert_int_equal(n_requests, n_snapshots);
    assert_int_equal(cluster_log_count(f->joiner, "replacing this node's state"), n_snapshots);
    expect_log_soon(f->joiner, "catching up from the journal");
    atomic_store(&f->joiner->is_absent, false);
    under_load_goes_on(f->load);
    under_load_verify(f->load);
}

/* --- Tests --- */

static struct fixture *open_fixture(const char *archive)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    f->load = under_load_prepare();
    f->cluster = &f->load->cluster;
    f->joiner = &f->cluster->nodes[JOINER];
    assert_true(cluster_open_more(f->cluster, 1));
    for (unsigned node = 0; node <= JOINER; node++) {
        const char *const flags[] = {"--archive", archive, "--transfer-rate", "1M"};

        memcpy(f->cluster->nodes[node].extra, flags, sizeof flags);
    }
    assert_true(cluster_start(f->cluster));
    under_load_begin(f->load);
    write_items(f, ITEMS, test_seed());
    expect_metric_reaches(&f->cluster->nodes[0], "holdfast_raft_commit_index",
                          REPLAYED_ENTRIES + 1);
    return f;
}

/* The first full backups race with the items, and may be too small to interrupt their transfer. */
static int setup_with_archive(void **state)
{
    static const char made[] = "created a full backup";
    struct fixture *f = open_fixture("local");
    struct answer answer = {0};

    *state = f;
    for (unsigned node = 0; node < CLUSTER_NODES; node++) {
        struct http_client client = cluster_client(&f->cluster->nodes[node]);

        expect_log_soon(&f->cluster->nodes[node], made);
        expect(&answer, &client, 202, "POST", "/v1/archives", NULL, NULL);
        http_client_close(&client);
    }
    for (unsigned node = 0; node < CLUSTER_NODES; node++) {
        expect_log_lines_soon(&f->cluster->nodes[node], made, 2);
    }
    answer_close(&answer);
    return 0;
}

static int setup_without_archive(void **state)
{
    *state = open_fixture("none");
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    under_load_close(f->load);
    free(f);
    return 0;
}

static void one_snapshot_is_enough_though_its_sender_is_killed(void **state)
{
    struct fixture *f = *state;

    assert_true(journals_are_empty(f));
    outrun_the_frozen_joiner(f);
    assert_true(process_signal(&f->joiner->process, SIGCONT));
    expect_log_soon(f->joiner, "received the state");
    cluster_kill(f->cluster, find_sender(f));

    assert_true(await_condition(leader_sees_missing_steps, f));
    assert_joined(f, 1);
    assert_true(await_condition(journals_are_empty, f));
    f->load->passed = true;
}

static void one_snapshot_is_enough_though_the_joiner_is_killed(void **state)
{
    static const char *const moments[] = {"received the state", "catching up from the journal",
                                          "state caught up to index"};
    struct fixture *f = *state;
    uint64_t random = test_seed();

    start_joiner(f);
    cluster_kill(f->cluster, JOINER);
    write_items(f, WRITES_BEYOND_THE_LOG, 0);
    for (size_t i = 0; i < sizeof moments / sizeof *moments; i++) {
        assert_true(cluster_start_node(f->cluster, JOINER));
        expect_log_soon(f->joiner, moments[i]);
        cluster_kill(f->cluster, JOINER);
        for (unsigned kills = 0; i == 1 && kills < KILLS; kills++) {
            assert_true(cluster_start_node(f->cluster, JOINER));
            pause_ms((unsigned)(random_next(&random) % KILL_AFTER_MS));
            cluster_kill(f->cluster, JOINER);
        }
    }
    assert_true(cluster_start_node(f->cluster, JOINER));

    assert_joined(f, 1);
    f->load->passed = true;
}

static void a_gap_in_all_journals_takes_another_snapshot(void **state)
{
    struct fixture *f = *state;
    glob_t files = {0};

    outrun_the_frozen_joiner(f);
    assert_true(find_journals(f, &files) > 0);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        if (strstr(files.gl_pathv[i], "-open") == NULL) {
            assert_int_equal(unlink(files.gl_pathv[i]), 0);
        }
    }
    globfree(&files);
    assert_true(process_signal(&f->joiner->process, SIGCONT));

    assert_joined(f, 2);
    expect_log_soon(f->joiner, "no member has the next entry in its journal");
    f->load->passed = true;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(one_snapshot_is_enough_though_its_sender_is_killed,
                                        setup_without_archive, teardown),
        cmocka_unit_test_setup_teardown(one_snapshot_is_enough_though_the_joiner_is_killed,
                                        setup_with_archive, teardown),
        cmocka_unit_test_setup_teardown(a_gap_in_all_journals_takes_another_snapshot,
                                        setup_without_archive, teardown),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
