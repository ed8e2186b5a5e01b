#include "tests/lib/load/changing_cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/soon.h"

#define NODES          7
#define WARM_UP_WRITES 20
#define HEALTHY_MS     1000 /* A leader counts on a member for so long after it heard from it. */

/* --- The cluster --- */

unsigned changing_leader(struct changing_cluster *f)
{
    unsigned leader = cluster_find_leader(&f->cluster, CLUSTER_NOBODY);

    assert_int_not_equal(leader, CLUSTER_NOBODY);
    return leader;
}

void changing_await_missed(struct changing_cluster *f, unsigned silent)
{
    struct patience patience = patience_start();
    bool is_missed = false;
    char path[48];

    (void)snprintf(path, sizeof path, "members[%s].last_contact_ms", f->cluster.nodes[silent].name);
    while (!is_missed) {
        unsigned leader = cluster_find_leader(&f->cluster, silent);
        const json_t *silence;
        json_t *view;

        assert_int_not_equal(leader, CLUSTER_NOBODY);
        view = expect_view(&f->cluster.nodes[leader]);
        silence = value_at(view, path);
        is_missed = json_is_null(silence) || json_integer_value(silence) > HEALTHY_MS;
        json_decref(view);
        assert_true(patience_pause(&patience, 0));
    }
}

/* --- The load --- */

static void assert_writers_are_well(struct changing_cluster *f)
{
    const char *failure = writers_failure(&f->writers);

    if (failure != NULL) {
        fail_msg("%s (see %s)", failure, f->cluster.directory);
    }
}

void changing_await_writes(struct changing_cluster *f)
{
    int i;

    for (i = 0; i < WARM_UP_WRITES; i++) {
        bool progress = writers_wait_progress(&f->writers);

        assert_writers_are_well(f);
        if (!progress) {
            fail_msg("no writes go on: see %s", f->cluster.directory);
        }
    }
}

void changing_write(struct changing_cluster *f)
{
    struct http_client client = cluster_client(&f->cluster.nodes[0]);
    struct answer answer = {0};

    expect(&answer, &client, 201, "PUT", "/v1/namespaces/default/sessions/shared", NULL, "{}");
    answer_close(&answer);
    http_client_close(&client);
    writers_start(&f->writers, &f->cluster, test_seed());
    registers_start(&f->registers, &f->cluster, test_seed());
    f->writing = true;
    changing_await_writes(f);
}

static void stop_load(struct changing_cluster *f)
{
    if (f->writing) {
        f->writing = false;
        writers_stop(&f->writers);
        registers_stop(&f->registers);
    }
}

void changing_verify(struct changing_cluster *f)
{
    struct registers_summary summary;
    const char *wrong;
    char text[1024] = "";
    unsigned node;

    stop_load(f);
    assert_writers_are_well(f);
    for (node = 0; node < f->cluster.n_nodes; node++) {
        if (atomic_load(&f->cluster.nodes[node].is_absent)) {
            continue;
        }
        wrong = writers_verify(&f->writers, node);
        if (wrong != NULL) {
            fail_msg("n%u: %s (see %s)", node + 1, wrong, f->cluster.directory);
        }
    }
    wrong = registers_check(&f->registers, &summary);
    if (wrong != NULL) {
        fail_msg("%s (see %s)", wrong, f->cluster.directory);
    }
    if (!cluster_states_are_equal(&f->cluster, text, sizeof text)) {
        fail_msg("the states differ: %s", text);
    }
    print_message("%llu writes, each there exactly once; %zu operations are linearizable\n",
                  (unsigned long long)atomic_load(&f->writers.acknowledged), summary.operations);
}

void changing_kill_and_restart(struct changing_cluster *f, unsigned node)
{
    cluster_kill(&f->cluster, node);
    changing_await_writes(f);
    assert_true(cluster_start_node(&f->cluster, node));
    assert_true(cluster_wait_node_ready(&f->cluster, node));
}

/* --- Fixtures --- */

struct changing_cluster *changing_open(unsigned n_founders, const char *target_voters,
                                       const char *replace_dead_after)
{
    struct changing_cluster *f = calloc(1, sizeof *f);
    size_t used = 0;
    unsigned i;

    assert_non_null(f);
    assert_true(cluster_open(&f->cluster));
    assert_true(cluster_open_more(&f->cluster, NODES - CLUSTER_NODES));
    for (i = 0; i < NODES; i++) {
        struct cluster_node *node = &f->cluster.nodes[i];

        node->extra[0] = "--target-voters";
        node->extra[1] = target_voters;
        node->extra[2] = "--replace-dead-after";
        node->extra[3] = replace_dead_after;
        if (i < n_founders) {
            used +=
                (size_t)snprintf(f->founders + used, sizeof f->founders - used, "%s%s=127.0.0.1:%u",
                                 i == 0 ? "" : ",", node->name, node->peer_port);
            node->initial_cluster = f->founders;
            continue;
        }
        atomic_store(&node->is_absent, true);
        (void)snprintf(node->join, sizeof node->join, "http://127.0.0.1:%u,http://127.0.0.1:%u",
                       f->cluster.nodes[i % n_founders].api_port, f->cluster.nodes[0].api_port);
    }
    return f;
}

int changing_start(void **state, struct changing_cluster *f)
{
    *state = f;
    assert_true(cluster_start(&f->cluster));
    return 0;
}

int changing_setup(void **state)
{
    return changing_start(state, changing_open(3, "3", "0"));
}

int changing_teardown(void **state)
{
    struct changing_cluster *f = *state;

    stop_load(f);
    if (f->writers.cluster != NULL) {
        writers_close(&f->writers);
        registers_close(&f->registers);
    }
    cluster_close(&f->cluster, f->passed);
    free(f);
    return 0;
}
