/* Nodes with default timeouts that are far apart, with TLS and without. They advertise ports of
 * bench-wan, which needs no root for that. tests/faults has the tests with real TCP behavior. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/core/memory.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/base/ports.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/member_changes.h"
#include "tests/lib/faults/wan.h"
#include "tests/lib/load/under_load.h"

/* A read on the standby takes two, which is more than the configured election timeout. */
#define ROUND_TRIP_MS 80u
#define MBIT_PER_S    40u
#define LARGE_BYTES   (1u << 20) /* So does sending this. */
#define STANDBY       CLUSTER_NODES
#define ITEM          "/v1/namespaces/default/items/large"

struct fixture {
    struct under_load *load;
    struct wan wan;
    char advertised[CLUSTER_NODES + 1][24];
};

static int setup(void **state)
{
    struct fixture *f = memory_new_zeroed(1, sizeof *f);
    struct cluster *cluster;

    *state = f;
    f->load = under_load_prepare();
    cluster = &f->load->cluster;
    cluster->elects_quickly = true;
    assert_true(cluster_open_more(cluster, 1));
    wan_start(&f->wan);
    wan_command(&f->wan, "line 0 0 %u 0 %u 0", ROUND_TRIP_MS / 2, MBIT_PER_S);
    for (unsigned i = 0; i < cluster->n_nodes; i++) {
        unsigned port = port_take();

        /* The proxy cannot tell who connects, so all callers are site 15. */
        wan_command(&f->wan, "tcp 15 %u %u %u", i + 1, port, cluster->nodes[i].peer_port);
        (void)snprintf(f->advertised[i], sizeof f->advertised[i], "127.0.0.1:%u", port);
        cluster->nodes[i].extra[0] = "--peer-advertise";
        cluster->nodes[i].extra[1] = f->advertised[i];
    }
    cluster->nodes[STANDBY].extra[2] = "--role=standby";
    (void)snprintf(cluster->initial_cluster, sizeof cluster->initial_cluster, "n1=%s,n2=%s,n3=%s",
                   f->advertised[0], f->advertised[1], f->advertised[2]);
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    under_load_close(f->load);
    wan_stop(&f->wan);
    free(f);
    return 0;
}

static void expect_large_write_on_standby(struct fixture *f)
{
    struct http_client voter = cluster_client(&f->load->cluster.nodes[0]);
    struct http_client standby = cluster_client(&f->load->cluster.nodes[STANDBY]);
    char *value = memory_new_zeroed(LARGE_BYTES + 1, 1);
    struct answer answer = {0};
    uint64_t began_ms = now_ms();

    memset(value, 'x', LARGE_BYTES);
    value[0] = value[LARGE_BYTES - 1] = '"';

    expect(&answer, &voter, 201, "PUT", ITEM, NULL, value);
    expect(&answer, &standby, 200, "GET", ITEM, NULL, NULL);

    assert_int_equal(answer.response.body.size, LARGE_BYTES);
    /* The nodes have found no shortcut. */
    assert_true(now_ms() - began_ms >= 2 * ROUND_TRIP_MS + LARGE_BYTES * 8 / (MBIT_PER_S * 1000));
    assert_true(wan_command(&f->wan, "bytes 0 0") >= 2 * LARGE_BYTES);
    answer_close(&answer);
    http_client_close(&standby);
    http_client_close(&voter);
    free(value);
}

static void expect_more_writes(struct under_load *load)
{
    uint64_t total = atomic_load(&load->writers.acknowledged) + 4 * WRITERS;

    if (!writers_wait_total(&load->writers, total)) {
        const char *failure = writers_failure(&load->writers);

        fail_msg("%s", failure != NULL ? failure : "no write was acknowledged");
    }
}

static void distant_nodes_serve_and_fail_over(void **state)
{
    struct fixture *f = *state;
    struct under_load *load = f->load;

    assert_true(cluster_start(&load->cluster));
    member_join(&load->cluster, STANDBY);
    expect_large_write_on_standby(f);
    under_load_begin(load);
    expect_more_writes(load);

    cluster_kill(&load->cluster, load->leader);
    expect_more_writes(load);
    assert_true(cluster_start(&load->cluster));

    wan_command(&f->wan, "line 0 0 0 0 0 0"); /* Verifying takes many reads. */
    under_load_verify(load);
    load->passed = true;
}

/* The standby joins by HTTPS, so it must trust the certificate that its own authority signed. */
static void distant_nodes_serve_and_fail_over_with_tls(void **state)
{
    struct fixture *f = *state;
    struct cluster *cluster = &f->load->cluster;
    struct cluster_node *standby = &cluster->nodes[STANDBY];

    (void)snprintf(cluster->authority, sizeof cluster->authority, "%.140s/key.pem",
                   cluster->directory);
    assert_true(cluster_make_authority(cluster->authority));
    (void)snprintf(standby->join, sizeof standby->join, "https://127.0.0.1:%u",
                   cluster->nodes[0].api_port);

    distant_nodes_serve_and_fail_over(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(distant_nodes_serve_and_fail_over, setup, teardown),
        cmocka_unit_test_setup_teardown(distant_nodes_serve_and_fail_over_with_tls, setup,
                                        teardown),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
