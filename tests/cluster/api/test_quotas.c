/* Clients of all nodes write until a quota refuses them, and the leader dies meanwhile: what the
 * namespace then holds is the quota, to the last item and task. */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/served_cluster.h"

#define NS           "/v1/namespaces/default"
#define WRITERS      6u
#define KEY          "%u-%06u" /* Of a writer: 8 bytes, ... */
#define VALUE        "12345678"
#define ITEM_BYTES   16u /* ... and as many of its value. */
#define ITEMS        test_rounds(1500, 6000)
#define TASKS        test_rounds(1000, 2000)
#define BEFORE_DEATH 500u

struct fixture;

struct writer {
    struct fixture *f;
    unsigned number;
    pthread_t thread;
};

struct fixture {
    struct cluster cluster;
    struct http_client clients[CLUSTER_NODES];
    struct answer answer;
    struct writer writers[WRITERS];
    bool creates_tasks; /* Else items. */
    atomic_uint n_written;
    atomic_uint n_failures; /* Writers that got an answer which makes no sense. */
    bool has_passed;
};

/* The request @nth of a writer, which each node answers alike, however often it is sent. */
static enum http_outcome write_one(const struct writer *writer, unsigned nth,
                                   struct http_client *client, struct http_response *response)
{
    char target[64];
    char header[64];
    char body[128];

    (void)snprintf(header, sizeof header, "Idempotency-Key: %d-" KEY "\r\n",
                   writer->f->creates_tasks, writer->number, nth);
    if (writer->f->creates_tasks) {
        (void)snprintf(body, sizeof body, "{\"tasks\":[{\"id\":\"" KEY "\",\"agent_id\":\"a\"}]}",
                       writer->number, nth);
        return http_call_patiently(client, response, "POST", NS "/tasks", header, body);
    }
    (void)snprintf(target, sizeof target, NS "/items/" KEY, writer->number, nth);
    return http_call_patiently(client, response, "PUT", target, header, VALUE);
}

/* Write one after the other, each on the next node, until there is no more room. */
static void *write_all(void *data)
{
    struct writer *writer = data;
    struct fixture *f = writer->f;
    struct http_client clients[CLUSTER_NODES];
    unsigned status = 0;
    unsigned nth = 0;

    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        clients[i] = cluster_client(&f->cluster.nodes[i]);
    }
    for (unsigned turn = writer->number; status != 507; turn++) {
        struct http_response response = {0};
        enum http_outcome outcome =
            write_one(writer, nth, &clients[turn % CLUSTER_NODES], &response);

        status = outcome == HTTP_ANSWERED ? response.status : 0;
        http_response_close(&response);
        if (status == 201) {
            nth++;
            atomic_fetch_add(&f->n_written, 1);
        } else if (status != 0 && status != 503 && status != 504 && status != 507) {
            atomic_fetch_add(&f->n_failures, 1);
            break;
        }
    }
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        http_client_close(&clients[i]);
    }
    return NULL;
}

/* --- The cluster --- */

static int start_all(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    *state = f;
    served_cluster_start(&f->cluster, f->clients);
    for (unsigned i = 0; i < WRITERS; i++) {
        f->writers[i] = (struct writer){.f = f, .number = i};
    }
    return 0;
}

static int end_all(void **state)
{
    struct fixture *f = *state;

    served_cluster_end(&f->cluster, f->clients, &f->answer, f->has_passed);
    free(f);
    return 0;
}

/* --- The test --- */

static bool is_under_way(void *data)
{
    struct fixture *f = data;

    return atomic_load(&f->n_written) >= BEFORE_DEATH;
}

static void set_quota(struct fixture *f, const char *name, unsigned limit)
{
    char body[80];

    (void)snprintf(body, sizeof body, "{\"quotas\":{\"%s\":%u}}", name, limit);
    expect(&f->answer, &f->clients[0], 200, "PATCH", NS, NULL, body);
}

/* All writers write until they are refused; the leader dies on the way, and comes back. */
static void write_until_refused(struct fixture *f)
{
    unsigned leader = cluster_find_leader(&f->cluster, CLUSTER_NOBODY);

    assert_int_not_equal(leader, CLUSTER_NOBODY);
    atomic_store(&f->n_written, 0);
    for (unsigned i = 0; i < WRITERS; i++) {
        assert_int_equal(pthread_create(&f->writers[i].thread, NULL, write_all, &f->writers[i]), 0);
    }
    assert_true(await_condition(is_under_way, f));
    cluster_kill(&f->cluster, leader);
    http_client_close(&f->clients[leader]); /* It connects again. */
    assert_true(cluster_start(&f->cluster));
    for (unsigned i = 0; i < WRITERS; i++) {
        assert_int_equal(pthread_join(f->writers[i].thread, NULL), 0);
    }
    assert_int_equal(atomic_load(&f->n_failures), 0);
}

/* Each node has counted the same, and gives the first request of each writer its first answer. */
static void check_nodes(struct fixture *f, const char *count, unsigned expected)
{
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        expect(&f->answer, &f->clients[i], 200, "GET", NS "/stats", NULL, NULL);
        assert_int_equal(answer_integer(&f->answer, count), expected);
    }
    for (unsigned i = 0; i < WRITERS; i++) {
        struct http_response response = {0};

        assert_int_equal(
            write_one(&f->writers[i], 0, &f->clients[(i + 1) % CLUSTER_NODES], &response),
            HTTP_ANSWERED);
        assert_int_equal(response.status, 201);
        assert_true(http_header_is(&response, "Idempotency-Replayed", "true"));
        http_response_close(&response);
    }
}

static void quotas_are_exact_though_the_leader_dies(void **state)
{
    struct fixture *f = *state;
    char text[512];

    set_quota(f, "max_bytes", ITEMS * ITEM_BYTES + ITEM_BYTES - 1);
    write_until_refused(f);
    assert_int_equal(atomic_load(&f->n_written), ITEMS);
    check_nodes(f, "bytes", ITEMS * ITEM_BYTES);

    expect(&f->answer, &f->clients[0], 200, "PATCH", NS, NULL, "{\"quotas\":null}");
    set_quota(f, "max_tasks", TASKS);
    f->creates_tasks = true;
    write_until_refused(f);
    assert_int_equal(atomic_load(&f->n_written), TASKS);
    check_nodes(f, "tasks.queued", TASKS);

    if (!cluster_states_are_equal(&f->cluster, text, sizeof text)) {
        fail_msg("%s", text);
    }
    f->has_passed = true;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(quotas_are_exact_though_the_leader_dies, start_all,
                                        end_all),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
