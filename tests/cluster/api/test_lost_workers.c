/* Workers and gateways that miss an answer, stall, or want the same session: nothing is done twice,
 * and who was replaced writes nothing. */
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
#include "tests/lib/faults/relay.h"

#define N_TESTS 3
#define NS      "/v1/namespaces/default"
#define SESSION NS "/sessions/s"
#define ROUNDS  20u

struct fixture {
    struct cluster cluster;
    struct http_client clients[CLUSTER_NODES];
    struct answer answer;
    struct relay relay; /* A proxy before the nodes, if a test started it. */
    unsigned passed;
};

/* --- Nodes --- */

static int start_all(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    *state = f;
    served_cluster_start(&f->cluster, f->clients);
    return 0;
}

static int end_all(void **state)
{
    struct fixture *f = *state;

    relay_stop(&f->relay);
    served_cluster_end(&f->cluster, f->clients, &f->answer, f->passed == N_TESTS);
    free(f);
    return 0;
}

/* --- Workers --- */

struct worker {
    struct fixture *f;
    struct http_client *client;
    char path[96]; /* Of its instance. */
    long long epoch;
};

static struct worker start_worker(struct fixture *f, unsigned node, const char *name,
                                  unsigned ttl_ms)
{
    struct worker worker = {.f = f, .client = &f->clients[node]};
    char body[64];

    (void)snprintf(worker.path, sizeof worker.path, NS "/agents/%s", name);
    (void)snprintf(body, sizeof body, "{\"ttl_ms\":%u}", ttl_ms);
    expect(&f->answer, worker.client, 201, "PUT", worker.path, NULL, body);
    worker.epoch = answer_integer(&f->answer, "epoch");
    return worker;
}

/* @holding is JSON. The answer is in the fixture. */
static void poll_for(struct worker *worker, const char *holding, unsigned take, unsigned wait_ms)
{
    char target[128];
    char body[256];

    (void)snprintf(target, sizeof target, "%s/poll", worker->path);
    (void)snprintf(body, sizeof body, "{\"epoch\":%lld,\"holding\":%s,\"take\":%u,\"wait_ms\":%u}",
                   worker->epoch, holding, take, wait_ms);
    expect(&worker->f->answer, worker->client, 200, "POST", target, NULL, body);
}

/* --- The tests --- */

static void a_task_comes_again_if_a_proxy_drops_the_answer(void **state)
{
    struct fixture *f = *state;
    struct worker worker = start_worker(f, 0, "proxied/instances/w", 60000);
    struct http_response response = {0};
    struct relay *relay = &f->relay;
    struct http_client proxied;
    char target[128];
    char body[64];

    for (unsigned i = 0; i < RELAY_TARGETS; i++) {
        relay->targets[i].address = "127.0.0.1";
        relay->targets[i].port = f->cluster.nodes[i].api_port;
    }
    assert_true(relay_start(relay));
    expect(&f->answer, worker.client, 201, "POST", NS "/tasks", NULL,
           "{\"tasks\":[{\"id\":\"p\",\"agent_id\":\"proxied\"}]}");

    proxied = (struct http_client){.port = relay->targets[1].relay_port};
    relay_lose(relay, RELAY_LOSE_ANSWER, "/poll", 1, false);
    (void)snprintf(target, sizeof target, "%s/poll", worker.path);
    (void)snprintf(body, sizeof body, "{\"epoch\":%lld,\"take\":1}", worker.epoch);
    assert_int_equal(http_call(&proxied, &response, "POST", target, NULL, body), HTTP_LOST);
    assert_true(relay_is_lost(relay));
    expect(&f->answer, worker.client, 200, "GET", NS "/tasks/p", NULL, NULL);
    assert_string_equal(answer_string(&f->answer, "status"), "running");

    poll_for(&worker, "{}", 0, 0);
    assert_string_equal(answer_string(&f->answer, "tasks[0].id"), "p");
    assert_int_equal(answer_integer(&f->answer, "tasks[0].attempt"), 1);
    http_response_close(&response);
    http_client_close(&proxied);
    f->passed++;
}

/* Append an event to the session in the name of a task. */
static void append(struct worker *worker, const char *task, long long epoch, unsigned status)
{
    char headers[64];
    char body[128];

    (void)snprintf(headers, sizeof headers, "Task-Epoch: %s=%lld\r\n", task, epoch);
    (void)snprintf(body, sizeof body, "{\"events\":[{\"type\":\"t\",\"data\":%lld}]}", epoch);
    expect(&worker->f->answer, worker->client, status, "POST", SESSION "/events", headers, body);
}

static void a_worker_that_stalled_keeps_what_nobody_took_and_writes_for_nothing_else(void **state)
{
    struct fixture *f = *state;
    struct worker slow = start_worker(f, 1, "stalling/instances/slow", 1000);
    struct worker quick = start_worker(f, 2, "stalling/instances/quick", 60000);
    struct patience patience = patience_start();
    const char *lost;
    const char *kept;
    long long epochs[2];
    long long newer;
    char holding[64];

    expect(&f->answer, slow.client, 201, "PUT", SESSION, NULL, "{}");
    expect(&f->answer, slow.client, 201, "POST", NS "/tasks", NULL,
           "{\"tasks\":[{\"id\":\"a\",\"agent_id\":\"stalling\",\"backoff_ms\":0},"
           "{\"id\":\"b\",\"agent_id\":\"stalling\",\"backoff_ms\":0}]}");
    poll_for(&slow, "{}", 2, 0);
    epochs[0] = answer_integer(&f->answer, "tasks[0].epoch");
    epochs[1] = answer_integer(&f->answer, "tasks[1].epoch");
    (void)snprintf(holding, sizeof holding, "{\"a\":%lld,\"b\":%lld}", epochs[0], epochs[1]);
    append(&slow, "a", epochs[0], 201);
    append(&slow, "b", epochs[1], 201);

    do { /* Until the lease of the other one has ended. */
        poll_for(&quick, "{}", 1, 20000);
    } while (value_at(f->answer.body, "tasks[0]") == NULL && patience_is_left(&patience, 0));
    lost = strcmp(answer_string(&f->answer, "tasks[0].id"), "a") == 0 ? "a" : "b";
    kept = lost[0] == 'a' ? "b" : "a";
    newer = answer_integer(&f->answer, "tasks[0].epoch");
    for (unsigned i = 0; i < 3; i++) {
        append(&quick, lost, newer, 201);
        append(&slow, lost, epochs[lost[0] - 'a'], 409);
        expect_problem(&f->answer, "fenced");
    }
    append(&slow, kept, epochs[kept[0] - 'a'], 201);
    expect(&f->answer, slow.client, 200, "GET", SESSION, NULL, NULL);
    assert_int_equal(answer_integer(&f->answer, "last_seq"), 2 + 3 + 1);

    poll_for(&slow, holding, 0, 0);
    assert_int_equal(json_object_size(answer_member(&f->answer, "stop")), 1);
    assert_string_equal(json_string_value(json_object_get(answer_member(&f->answer, "stop"), lost)),
                        "gone");
    (void)snprintf(holding, sizeof holding, NS "/tasks/%s", kept);
    expect(&f->answer, slow.client, 200, "GET", holding, NULL, NULL);
    assert_string_equal(answer_string(&f->answer, "holder"), "stalling/slow");
    assert_int_equal(answer_integer(&f->answer, "attempt"), 1);
    f->passed++;
}

/* --- Gateways --- */

static void send_claim(const struct worker *gateway, unsigned number, long long takeover)
{
    struct buffer request = BUFFER_EMPTY;
    char body[128];

    (void)snprintf(body, sizeof body,
                   "{\"holder\":\"gw/g%u\",\"holder_epoch\":%lld,\"takeover\":%lld}", number,
                   gateway->epoch, takeover);
    buffer_append_format(&request,
                         "POST " NS "/sessions/contested/claim HTTP/1.1\r\nHost: h\r\n"
                         "Content-Type: application/json\r\nContent-Length: %zu\r\n\r\n%s",
                         strlen(body), body);
    assert_true(http_connect(gateway->client));
    assert_true(http_send(gateway->client, buffer_slice(&request)));
    buffer_close(&request);
}

/* Both ask at the same time, on different nodes. Gives who has the session then. */
static unsigned compete(struct worker gateways[CLUSTER_NODES], unsigned owner, long long epoch)
{
    unsigned winner = owner;

    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        if (i != owner) {
            send_claim(&gateways[i], i, epoch);
        }
    }
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        struct answer answer = {0};

        if (i == owner) {
            continue;
        }
        assert_int_equal(http_receive(gateways[i].client, false, &answer.response), HTTP_ANSWERED);
        if (answer.response.status == 200) {
            assert_int_equal(winner, owner); /* It is the only one. */
            winner = i;
        } else {
            assert_int_equal(answer.response.status, 409);
        }
        answer_close(&answer);
    }
    assert_int_not_equal(winner, owner);
    return winner;
}

static void of_two_gateways_that_take_over_one_wins(void **state)
{
    struct fixture *f = *state;
    struct worker gateways[CLUSTER_NODES];
    char name[32];
    char holder[8];
    unsigned owner = 0;
    long long epoch = 0; /* Nobody has it at first. */

    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        (void)snprintf(name, sizeof name, "gw/instances/g%u", i);
        gateways[i] = start_worker(f, i, name, 60000);
    }
    expect(&f->answer, &f->clients[0], 201, "PUT", NS "/sessions/contested", NULL, "{}");
    for (unsigned round = 0; round < ROUNDS; round++) {
        owner = compete(gateways, owner, epoch);
        expect(&f->answer, &f->clients[0], 200, "GET", NS "/sessions/contested", NULL, NULL);
        (void)snprintf(holder, sizeof holder, "gw/g%u", owner);
        assert_string_equal(answer_string(&f->answer, "owner.holder"), holder);
        assert_true(answer_integer(&f->answer, "epoch") > epoch);
        epoch = answer_integer(&f->answer, "epoch");
    }
    f->passed++;
}

int main(void)
{
    const struct CMUnitTest tests[N_TESTS] = {
        cmocka_unit_test(a_task_comes_again_if_a_proxy_drops_the_answer),
        cmocka_unit_test(a_worker_that_stalled_keeps_what_nobody_took_and_writes_for_nothing_else),
        cmocka_unit_test(of_two_gateways_that_take_over_one_wins),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, start_all, end_all);
}
