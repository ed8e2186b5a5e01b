/* One tenant floods all nodes: it is refused beyond its rate, and nobody else is. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/served_cluster.h"
#include "tests/lib/cluster/soon.h"

#define FLOOD  "/v1/namespaces/flood"
#define CALM   "/v1/namespaces/default"
#define ROUNDS 30u

struct fixture {
    struct cluster cluster;
    struct http_client clients[CLUSTER_NODES];
    struct answer answer;
    bool has_passed;
};

static int start_all(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    *state = f;
    served_cluster_start(&f->cluster, f->clients);
    expect(&f->answer, &f->clients[0], 201, "PUT", FLOOD, NULL,
           "{\"quotas\":{\"writes_per_s\":2}}");
    return 0;
}

static int end_all(void **state)
{
    struct fixture *f = *state;

    served_cluster_end(&f->cluster, f->clients, &f->answer, f->has_passed);
    free(f);
    return 0;
}

/* The commands that all entries of the log had, as this node executed them. */
static uint64_t executed(struct fixture *f, unsigned node)
{
    return expect_metric(&f->cluster.nodes[node], "holdfast_executed_commands_total");
}

static void a_flood_costs_no_log_entries_and_hits_nobody_else(void **state)
{
    struct fixture *f = *state;
    uint64_t before = executed(f, 0);
    struct patience patience = patience_start();
    unsigned accepted = 0;
    unsigned refused = 0;

    for (unsigned i = 0; i < ROUNDS; i++) {
        /* Each node once, and more while the test is too slow to be a flood. */
        for (unsigned node = 0; node < CLUSTER_NODES || refused <= accepted; node++) {
            struct http_response response = {0};

            assert_int_equal(
                http_call_patiently(&f->clients[node % CLUSTER_NODES], &response, "POST",
                                    FLOOD "/sessions/s/events", NULL,
                                    "{\"create\":{},\"events\":[{\"type\":\"t\",\"data\":1}]}"),
                HTTP_ANSWERED);
            assert_true(response.status == 201 || response.status == 429);
            assert_true(patience_is_left(&patience, i));
            accepted += response.status == 201 ? 1 : 0;
            refused += response.status == 429 ? 1 : 0;
            http_response_close(&response);
        }
        expect(&f->answer, &f->clients[i % CLUSTER_NODES], i == 0 ? 201 : 200, "PUT",
               CALM "/items/k", NULL, "1");
    }
    expect(&f->answer, &f->clients[1], 200, "GET", FLOOD "/sessions/s", NULL, NULL);
    assert_int_equal(answer_integer(&f->answer, "event_count"), accepted);
    expect(&f->answer, &f->clients[1], 204, "DELETE", FLOOD "/sessions/s", NULL, NULL);
    assert_true(executed(f, 0) - before < ROUNDS + accepted + refused / 2);
    f->has_passed = true;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_flood_costs_no_log_entries_and_hits_nobody_else)};

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests_name("rates", tests, start_all, end_all);
}
