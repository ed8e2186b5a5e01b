/* Workers that wait on all nodes, and what reaches them, also after all nodes were killed. */
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/expect.h"
#include "tests/lib/cluster/soon.h"

#define NS               "/v1/namespaces/default"
#define API_THREADS      8u
#define API_THREADS_TEXT "8"
#define POLLS            1000u
#define TASKS            20u /* That come one by one. */
#define BATCH            245u

static struct cluster cluster;

/* --- Requests --- */

static struct http_client client_of(unsigned node)
{
    return cluster_client(&cluster.nodes[node % CLUSTER_NODES]);
}

static json_t *read_answer(const struct http_response *response)
{
    if (response->status >= 300) {
        fail_msg("%u: %s", response->status, (const char *)response->body.data);
    }
    return json_loadb((const char *)response->body.data, response->body.size, 0, NULL);
}

/* Ask until the node is ready for it. */
static json_t *ask(struct http_client *client, const char *method, const char *target,
                   const char *body)
{
    struct patience patience = patience_start();
    struct http_response response = {0};
    json_t *json;

    while (http_call_patiently(client, &response, method, target, NULL, body) != HTTP_ANSWERED) {
        assert_true(patience_pause(&patience, 0)); /* The node may have been restarted. */
    }
    json = read_answer(&response);
    http_response_close(&response);
    return json;
}

static void tell(struct http_client *client, const char *method, const char *target,
                 const char *body)
{
    json_decref(ask(client, method, target, body));
}

static long long epoch_in(const json_t *row)
{
    return json_integer_value(json_object_get(row, "epoch"));
}

/* A request whose answer is received later. */
static void start(struct http_client *client, const char *method, const char *target,
                  const char *body)
{
    char request[512];
    int size = snprintf(request, sizeof request,
                        "%s %s HTTP/1.1\r\nHost: h\r\nContent-Type: application/json\r\n"
                        "Content-Length: %zu\r\n\r\n%s",
                        method, target, strlen(body), body);

    assert_true(size > 0 && (size_t)size < sizeof request);
    assert_true(http_connect(client) && http_send(client, slice_of(request, (size_t)size)));
}

static json_t *finish(struct http_client *client)
{
    struct http_response response = {0};
    json_t *json;

    assert_int_equal(http_receive(client, false, &response), HTTP_ANSWERED);
    json = read_answer(&response);
    http_response_close(&response);
    return json;
}

static void start_poll(struct http_client *client, const char *instance, long long epoch,
                       const char *holding)
{
    char target[96];
    char body[160];

    (void)snprintf(target, sizeof target, NS "/agents/%s/poll", instance);
    (void)snprintf(body, sizeof body,
                   "{\"epoch\":%lld,\"holding\":{%s},\"take\":1,\"wait_ms\":30000}", epoch,
                   holding);
    start(client, "POST", target, body);
}

static long long start_worker(struct http_client *client, const char *instance, unsigned ttl_ms)
{
    char target[96];
    char body[32];
    json_t *row;
    long long epoch;

    (void)snprintf(target, sizeof target, NS "/agents/%s", instance);
    (void)snprintf(body, sizeof body, "{\"ttl_ms\":%u}", ttl_ms);
    row = ask(client, "PUT", target, body);
    epoch = epoch_in(row);
    json_decref(row);
    return epoch;
}

/* Wait for one task, which has to be @id; gives its epoch. */
static long long take(struct http_client *client, const char *instance, long long epoch,
                      const char *id)
{
    const json_t *task = NULL;
    json_t *polled = NULL;
    long long of_task;

    while (task == NULL) { /* Each poll has an end, too. */
        json_decref(polled);
        start_poll(client, instance, epoch, "");
        polled = finish(client);
        task = json_array_get(json_object_get(polled, "tasks"), 0);
    }
    assert_string_equal(json_string_value(json_object_get(task, "id")), id);
    of_task = epoch_in(task);
    json_decref(polled);
    return of_task;
}

/* --- Many polls, few tasks --- */

struct crowd {
    struct http_client clients[POLLS];
    long long epochs[POLLS];
    bool is_taken[POLLS]; /* By the number of the task. */
    unsigned n_taken;
};

static void start_crowd_poll(struct crowd *crowd, unsigned i)
{
    char instance[32];

    (void)snprintf(instance, sizeof instance, "crowd/instances/w%u", i);
    start_poll(&crowd->clients[i], instance, crowd->epochs[i], "");
}

/* Take the answers that have come. A worker whose poll ended without a task polls again. */
static void take_answers(struct crowd *crowd)
{
    for (unsigned i = 0; i < POLLS; i++) {
        struct pollfd poller = {.fd = crowd->clients[i].fd, .events = POLLIN};
        const char *id;
        json_t *polled;

        if (!crowd->clients[i].connected || poll(&poller, 1, 0) != 1) {
            continue;
        }
        polled = finish(&crowd->clients[i]);
        id = json_string_value(value_at(polled, "tasks[0].id"));
        if (id == NULL) {
            start_crowd_poll(crowd, i);
        } else {
            unsigned long number = strtoul(id + 1, NULL, 10);

            assert_true(number < POLLS && !crowd->is_taken[number]);
            crowd->is_taken[number] = true;
            crowd->n_taken++;
            http_client_close(&crowd->clients[i]);
        }
        json_decref(polled);
    }
}

static void await_taken(struct crowd *crowd, unsigned n)
{
    struct patience patience = patience_start();

    for (take_answers(crowd); crowd->n_taken < n; take_answers(crowd)) {
        assert_true(patience_pause(&patience, crowd->n_taken));
    }
}

static void gather(struct crowd *crowd)
{
    char target[96];

    for (unsigned i = 0; i < POLLS; i++) {
        crowd->clients[i] = client_of(i);
        if (i < CLUSTER_NODES) {
            tell(&crowd->clients[i], "PUT", NS "/agents/crowd", "{}"); /* Now it is ready. */
        }
        (void)snprintf(target, sizeof target, NS "/agents/crowd/instances/w%u", i);
        start(&crowd->clients[i], "PUT", target, "{\"ttl_ms\":90000}");
    }
    for (unsigned i = 0; i < POLLS; i++) {
        json_t *row = finish(&crowd->clients[i]);

        crowd->epochs[i] = epoch_in(row);
        json_decref(row);
    }
    for (unsigned i = 0; i < POLLS; i++) {
        start_crowd_poll(crowd, i);
    }
}

static uint64_t count_commands(void)
{
    return expect_metric(&cluster.nodes[0], "holdfast_executed_commands_total");
}

static void create_some(struct http_client *client, unsigned first, unsigned n)
{
    struct buffer body = BUFFER_EMPTY;

    buffer_append_string(&body, "{\"tasks\":[");
    for (unsigned i = first; i < first + n; i++) {
        buffer_append_format(&body, "%s{\"id\":\"c%u\",\"agent_id\":\"crowd\"}",
                             i == first ? "" : ",", i);
    }
    buffer_append(&body, "]}", sizeof "]}");
    tell(client, "POST", NS "/tasks", (const char *)body.data);
    buffer_close(&body);
}

/* Create one and wait until a worker has it. Gives how many commands that took. */
static uint64_t hand_out(struct crowd *crowd, struct http_client *client, unsigned number)
{
    uint64_t before = count_commands();
    char target[64];
    json_t *row;

    create_some(client, number, 1);
    await_taken(crowd, number + 1);
    (void)snprintf(target, sizeof target, NS "/tasks/c%u", number);
    row = ask(client, "GET", target, NULL); /* After this, the node has executed the poll. */
    assert_int_equal(json_integer_value(json_object_get(row, "attempt")), 1);
    json_decref(row);
    return count_commands() - before;
}

/* It is created, and one poll gets it. */
#define FEWEST_COMMANDS 2u

/* Each node has eight api threads, and polls wait on all of them. The cluster may have commands of
 * its own to execute meanwhile, and a busy machine may let a second node go for a task. */
static void a_task_that_a_thousand_polls_wait_for_wakes_one(void **state)
{
    struct crowd *crowd = calloc(1, sizeof *crowd);
    struct http_client client = client_of(0);
    uint64_t n_commands = 0;
    unsigned n_alone = 0;
    unsigned n = 0;

    (void)state;
    gather(crowd);
    while (hand_out(crowd, &client, n++) >
           FEWEST_COMMANDS) { /* Some polls are still on their way. */
        assert_true(n < POLLS / 2);
    }
    for (unsigned i = 0; i < TASKS; i++) {
        uint64_t n_of_it = hand_out(crowd, &client, n++);

        n_commands += n_of_it;
        n_alone += n_of_it == FEWEST_COMMANDS ? 1 : 0;
    }
    print_message("%u tasks took %u commands, and %u of them one poll each\n", TASKS,
                  (unsigned)n_commands, n_alone);
    assert_true(n_alone > 0);
    assert_true(n_commands < TASKS * CLUSTER_NODES * API_THREADS / 2);

    for (; n < POLLS; n += BATCH < POLLS - n ? BATCH : POLLS - n) {
        create_some(&client, n, BATCH < POLLS - n ? BATCH : POLLS - n);
    }
    await_taken(crowd, POLLS);
    http_client_close(&client);
    free(crowd);
}

/* --- Cancelling --- */

static void expect_stop(struct http_client *worker, const char *id)
{
    json_t *polled = finish(worker);
    const json_t *reason = json_object_get(json_object_get(polled, "stop"), id);

    assert_string_equal(json_string_value(reason), "cancelled");
    json_decref(polled);
}

static void a_busy_worker_hears_of_a_cancel_also_after_a_restart(void **state)
{
    struct http_client worker = client_of(1);
    struct http_client client = client_of(2);
    long long epoch = start_worker(&worker, "busy/instances/i", 90000);
    char holding[32];
    uint64_t sent_ms;

    (void)state;
    tell(&client, "POST", NS "/tasks", "{\"tasks\":[{\"id\":\"b1\",\"agent_id\":\"busy\"}]}");
    (void)snprintf(holding, sizeof holding, "\"b1\":%lld",
                   take(&worker, "busy/instances/i", epoch, "b1"));
    start_poll(&worker, "busy/instances/i", epoch, holding);
    sent_ms = now_ms();
    tell(&client, "POST", NS "/tasks/b1/cancel", "{}");
    expect_stop(&worker, "b1");
    print_message("it heard of it after %u ms\n", (unsigned)(now_ms() - sent_ms));

    tell(&client, "POST", NS "/tasks", "{\"tasks\":[{\"id\":\"b2\",\"agent_id\":\"busy\"}]}");
    (void)snprintf(holding, sizeof holding, "\"b2\":%lld",
                   take(&worker, "busy/instances/i", epoch, "b2"));
    tell(&client, "POST", NS "/tasks/b2/cancel", "{}");
    cluster_kill_all(&cluster);
    assert_true(cluster_start(&cluster));
    http_client_close(&worker);
    tell(&worker, "PUT", NS "/agents/busy", "{}"); /* It knows what the others support. */
    start_poll(&worker, "busy/instances/i", epoch, holding);
    expect_stop(&worker, "b2");
    http_client_close(&worker);
    http_client_close(&client);
}

/* --- All is killed --- */

static void a_session_goes_on_after_all_was_killed_during_its_task(void **state)
{
    static const char create[] = "{\"tasks\":[{\"id\":\"%s\",\"agent_id\":\"chat\",\"session_id\":"
                                 "\"s\",\"backoff_ms\":10}]}";
    struct http_client worker = client_of(0);
    long long epoch = start_worker(&worker, "chat/instances/old", 1000);
    char body[128];

    (void)state;
    (void)snprintf(body, sizeof body, create, "s1");
    tell(&worker, "POST", NS "/tasks", body);
    (void)take(&worker, "chat/instances/old", epoch, "s1");
    cluster_kill_all(&cluster); /* The worker, too. */
    http_client_close(&worker);
    assert_true(cluster_start(&cluster));

    epoch = start_worker(&worker, "chat/instances/new", 90000);
    (void)snprintf(body, sizeof body, create, "s2");
    tell(&worker, "POST", NS "/tasks", body);
    (void)snprintf(body, sizeof body, "{\"epoch\":%lld}",
                   take(&worker, "chat/instances/new", epoch, "s1"));
    tell(&worker, "POST", NS "/tasks/s1/complete", body);
    (void)take(&worker, "chat/instances/new", epoch, "s2");
    http_client_close(&worker);
}

/* --- One cluster for all --- */

static int start_cluster(void **state)
{
    (void)state;
    if (!cluster_open(&cluster)) {
        return -1;
    }
    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        cluster.nodes[i].extra[0] = "--api-threads";
        cluster.nodes[i].extra[1] = API_THREADS_TEXT;
    }
    return cluster_start(&cluster) ? 0 : -1;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_task_that_a_thousand_polls_wait_for_wakes_one),
        cmocka_unit_test(a_busy_worker_hears_of_a_cancel_also_after_a_restart),
        cmocka_unit_test(a_session_goes_on_after_all_was_killed_during_its_task),
    };
    int failed;

    process_limit_test(PROCESS_LIMIT_S);
    failed = cmocka_run_group_tests_name("polls", tests, start_cluster, NULL);

    cluster_close(&cluster, failed == 0);
    return failed;
}
