/* Workers that poll on all nodes while leaders are killed: each task is done once, no two of one
 * lane at a time, and no lease is lost.
 *
 * HOLDFAST_TEST_WORKERS says how many workers there are (24), and HOLDFAST_TEST_TASKS how many
 * tasks are created for each leader (350). */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/text/timestamp.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/cluster.h"

#define MOST_WORKERS 2000u
#define MOST_LANES   (40u + MOST_WORKERS / 4)
#define BATCH        50u
#define PAUSE_MS     20u
#define NS           "/v1/namespaces/default"

struct work;

struct worker {
    struct work *work;
    unsigned number;
    pthread_t thread;
    struct http_client clients[CLUSTER_NODES];
    unsigned node;
    uint64_t epoch;
    uint64_t n_sent; /* Requests with an idempotency key. */
};

struct work {
    struct cluster *cluster;
    atomic_bool is_over;
    atomic_uint n_done;
    atomic_int active[MOST_LANES];
    atomic_bool has_failed; /* The first failure is in @failure, which is written once. */
    char failure[512];
    unsigned n_workers;
    struct worker workers[MOST_WORKERS + 1]; /* The one behind the last creates the tasks. */
};

static void complain(struct work *work, const char *what, const char *text)
{
    if (!atomic_exchange(&work->has_failed, true)) {
        (void)snprintf(work->failure, sizeof work->failure, "%s: %.400s", what, text);
    }
    atomic_store(&work->is_over, true);
}

/* Ask one node after the other until there is an answer that says something. False: there was none,
 * or it was a refusal. */
static bool ask(struct worker *worker, const char *method, const char *target, const char *headers,
                const char *body, struct http_response *response)
{
    struct patience patience = patience_start();

    while (patience_is_left(&patience, 0) && !atomic_load(&worker->work->has_failed)) {
        enum http_outcome outcome =
            http_call(&worker->clients[worker->node], response, method, target, headers, body);

        if (outcome == HTTP_ANSWERED && response->status != 503 && response->status != 504) {
            if (response->status < 300) {
                return true;
            }
            complain(worker->work, target, (const char *)response->body.data);
            return false;
        }
        http_response_close(response);
        *response = (struct http_response){0};
        worker->node = (worker->node + 1) % CLUSTER_NODES;
        pause_ms(PAUSE_MS);
    }
    complain(worker->work, target, "no node answers");
    return false;
}

static json_t *ask_json(struct worker *worker, const char *method, const char *target,
                        const char *headers, const char *body)
{
    struct http_response response = {0};
    json_t *json = NULL;

    if (ask(worker, method, target, headers, body, &response)) {
        json = json_loadb((const char *)response.body.data, response.body.size, 0, NULL);
    }
    http_response_close(&response);
    return json;
}

/* --- A worker --- */

static void register_worker(struct worker *worker)
{
    char target[96];
    json_t *row;

    (void)snprintf(target, sizeof target, NS "/agents/a/instances/w%u", worker->number);
    row = ask_json(worker, "PUT", target, NULL, "{\"ttl_ms\":60000}");
    worker->epoch = (uint64_t)json_integer_value(json_object_get(row, "epoch"));
    json_decref(row);
}

/* Its effect and its end in one transaction; the effect can come once only. */
static void do_task(struct worker *worker, json_t *task)
{
    const char *id = json_string_value(json_object_get(task, "id"));
    unsigned lane = (unsigned)json_integer_value(json_object_get(task, "payload"));
    struct http_response response = {0};
    char headers[64];
    char body[512];

    if (atomic_fetch_add(&worker->work->active[lane], 1) > 0) {
        complain(worker->work, "two tasks of one lane run at a time", id);
        return;
    }
    pause_ms(1);
    atomic_fetch_sub(&worker->work->active[lane], 1);
    (void)snprintf(headers, sizeof headers, "Idempotency-Key: w%u-%llu\r\n", worker->number,
                   (unsigned long long)worker->n_sent++);
    (void)snprintf(
        body, sizeof body,
        "{\"ops\":[{\"method\":\"PUT\",\"path\":\"items/done/%s\",\"body\":1,"
        "\"headers\":{\"If-None-Match\":\"*\"}},"
        "{\"method\":\"POST\",\"path\":\"tasks/%s/complete\",\"body\":{\"epoch\":%lld}}]}",
        id, id, (long long)json_integer_value(json_object_get(task, "epoch")));
    if (ask(worker, "POST", NS "/transactions", headers, body, &response)) {
        atomic_fetch_add(&worker->work->n_done, 1);
    }
    http_response_close(&response);
}

static void *run_worker(void *data)
{
    struct worker *worker = data;
    char target[96];
    char body[128];

    register_worker(worker);
    (void)snprintf(target, sizeof target, NS "/agents/a/instances/w%u/poll", worker->number);
    (void)snprintf(body, sizeof body, "{\"epoch\":%llu,\"holding\":{},\"take\":2,\"wait_ms\":1000}",
                   (unsigned long long)worker->epoch);
    while (!atomic_load(&worker->work->is_over)) {
        json_t *polled = ask_json(worker, "POST", target, NULL, body);
        json_t *tasks = json_object_get(polled, "tasks");

        for (size_t i = 0; i < json_array_size(tasks); i++) {
            do_task(worker, json_array_get(tasks, i));
        }
        json_decref(polled);
    }
    return NULL;
}

/* --- The test --- */

/* Known ids create nothing, so that it may be sent again. */
static void create_tasks(struct worker *creator, unsigned from)
{
    unsigned n_lanes = 40 + creator->work->n_workers / 4;
    struct http_response response = {0};
    struct buffer body = BUFFER_EMPTY;

    buffer_append_string(&body, "{\"tasks\":[");
    for (unsigned i = from; i < from + BATCH; i++) {
        buffer_append_format(
            &body, "%s{\"id\":\"t%u\",\"agent_id\":\"a\",\"lane\":\"l%u\",\"payload\":%u}",
            i == from ? "" : ",", i, i % n_lanes, i % n_lanes);
    }
    buffer_append_string(&body, "]}");
    buffer_append_byte(&body, '\0');
    (void)ask(creator, "POST", NS "/tasks", NULL, (const char *)body.data, &response);
    http_response_close(&response);
    buffer_close(&body);
}

static bool is_done(struct work *work)
{
    return atomic_load(&work->has_failed) ||
           atomic_load(&work->n_done) >= work->workers[work->n_workers].n_sent;
}

/* A lease that was lost would have cost an attempt. */
static void check_rows(struct worker *creator, unsigned n)
{
    json_t *agent = ask_json(creator, "GET", NS "/agents/a", NULL, NULL);
    char target[64];

    assert_int_equal(json_integer_value(json_object_get(agent, "succeeded")), n);
    assert_int_equal(json_integer_value(json_object_get(agent, "queued")), 0);
    json_decref(agent);
    for (unsigned i = 0; i < n; i++) {
        json_t *row;

        (void)snprintf(target, sizeof target, NS "/tasks/t%u?consistency=stale", i);
        row = ask_json(creator, "GET", target, NULL, NULL);
        assert_int_equal(json_integer_value(json_object_get(row, "attempt")), 1);
        json_decref(row);
    }
}

static void open_worker(struct work *work, unsigned number)
{
    struct worker *worker = &work->workers[number];

    worker->work = work;
    worker->number = number;
    worker->node = number % CLUSTER_NODES;
    for (unsigned node = 0; node < CLUSTER_NODES; node++) {
        worker->clients[node] = cluster_client(&work->cluster->nodes[node]);
    }
}

static void close_worker(struct worker *worker)
{
    for (unsigned node = 0; node < CLUSTER_NODES; node++) {
        http_client_close(&worker->clients[node]);
    }
}

static void open_work(struct work *work, struct cluster *cluster)
{
    work->cluster = cluster;
    for (unsigned i = 0; i <= work->n_workers; i++) {
        struct worker *worker = &work->workers[i];

        open_worker(work, i);
        if (i < work->n_workers) {
            assert_int_equal(pthread_create(&worker->thread, NULL, run_worker, worker), 0);
        }
    }
}

static void close_work(struct work *work)
{
    atomic_store(&work->is_over, true);
    for (unsigned i = 0; i <= work->n_workers; i++) {
        if (i < work->n_workers) {
            assert_int_equal(pthread_join(work->workers[i].thread, NULL), 0);
        }
        close_worker(&work->workers[i]);
    }
}

static unsigned number_of(const char *name, unsigned usual)
{
    const char *text = getenv(name);

    return text == NULL ? usual : (unsigned)strtoul(text, NULL, 10);
}

static void each_task_is_done_once_whoever_leads(void **state)
{
    struct cluster *cluster = calloc(1, sizeof *cluster);
    struct work *work = calloc(1, sizeof *work);
    unsigned n_rounds = test_rounds(2, 6);
    unsigned per_round = number_of("HOLDFAST_TEST_TASKS", 350);
    struct worker *creator;
    unsigned n = 0;
    struct patience patience;

    (void)state;
    work->n_workers = number_of("HOLDFAST_TEST_WORKERS", 24);
    assert_true(work->n_workers <= MOST_WORKERS);
    creator = &work->workers[work->n_workers];
    assert_true(cluster_open(cluster) && cluster_start(cluster));
    open_work(work, cluster);
    for (unsigned round = 0; round < n_rounds && !atomic_load(&work->has_failed); round++) {
        unsigned leader;

        for (unsigned i = BATCH; i < per_round; i += BATCH) {
            create_tasks(creator, n);
            n += BATCH;
        }
        leader = cluster_find_leader(cluster, CLUSTER_NOBODY);
        assert_int_not_equal(leader, CLUSTER_NOBODY);
        cluster_kill(cluster, leader);
        create_tasks(creator, n);
        n += BATCH;
        assert_true(cluster_start(cluster));
    }
    creator->n_sent = n;
    patience = patience_start();
    while (!is_done(work) && patience_pause(&patience, atomic_load(&work->n_done))) {
    }
    if (!atomic_load(&work->has_failed)) {
        assert_true(is_done(work));
        check_rows(creator, n);
    }
    close_work(work);
    if (atomic_load(&work->has_failed)) {
        cluster_close(cluster, false);
        fail_msg("%s", work->failure);
    }
    print_message("%u tasks, each done once by %u workers; %u leaders killed\n", n, work->n_workers,
                  n_rounds);
    cluster_close(cluster, true);
    free(work);
    free(cluster);
}

/* --- Owners of sessions --- */

#define SESSION NS "/sessions/s"

/* Claim the session for a new registration with a short lease; gives the epoch. */
static uint64_t claim(struct worker *worker)
{
    struct patience patience = patience_start();
    struct http_response response = {0};
    char body[96];
    uint64_t epoch;
    json_t *row;

    do { /* The lease may end before the claim arrives. */
        row = ask_json(worker, "PUT", NS "/agents/gw/instances/w", NULL, "{\"ttl_ms\":1000}");
        (void)snprintf(body, sizeof body, "{\"holder\":\"gw/w\",\"holder_epoch\":%lld}",
                       json_integer_value(json_object_get(row, "epoch")));
        json_decref(row);
        assert_int_equal(http_call_patiently(&worker->clients[worker->node], &response, "POST",
                                             SESSION "/claim", NULL, body),
                         HTTP_ANSWERED);
    } while (response.status == 409 && patience_pause(&patience, 0));
    assert_int_equal(response.status, 200);
    row = json_loadb((const char *)response.body.data, response.body.size, 0, NULL);
    http_response_close(&response);
    epoch = (uint64_t)json_integer_value(json_object_get(row, "epoch"));
    json_decref(row);
    return epoch;
}

static bool has_no_owner(void *data)
{
    json_t *row = ask_json(data, "GET", SESSION, NULL, NULL);
    bool is_free = json_is_null(json_object_get(row, "owner"));

    json_decref(row);
    return is_free;
}

static void a_session_is_free_once_its_owner_is_silent(void **state)
{
    struct cluster *cluster = calloc(1, sizeof *cluster);
    struct work *work = calloc(1, sizeof *work);
    struct worker *worker = &work->workers[0];
    uint64_t epoch;
    unsigned leader;

    (void)state;
    assert_true(cluster_open(cluster) && cluster_start(cluster));
    work->cluster = cluster;
    open_worker(work, 0);
    json_decref(ask_json(worker, "PUT", SESSION, NULL, "{}"));
    epoch = claim(worker);
    assert_int_not_equal(epoch, 0);
    leader = cluster_find_leader(cluster, CLUSTER_NOBODY);
    assert_int_not_equal(leader, CLUSTER_NOBODY);
    cluster_kill(cluster, leader); /* Its successor has to watch the lease. */

    assert_true(await_condition(has_no_owner, worker));
    assert_true(claim(worker) > epoch);
    assert_false(atomic_load(&work->has_failed));
    close_worker(worker);
    cluster_close(cluster, true);
    free(work);
    free(cluster);
}

/* --- Schedules --- */

#define SCHEDULED test_rounds(4, 8)

static json_t *get_scheduled(struct worker *worker)
{
    return ask_json(worker, "GET", NS "/tasks?agent_id=clock&order=asc", NULL, NULL);
}

static bool has_scheduled(void *data)
{
    json_t *page = get_scheduled(data);
    bool has = json_array_size(json_object_get(page, "items")) >= SCHEDULED;

    json_decref(page);
    return has;
}

/* Each second has its own task, named by it; a second in which nobody led may be missing, and of
 * several such the last one is made up. */
static void each_time_has_one_task_whoever_leads(void **state)
{
    struct cluster *cluster = calloc(1, sizeof *cluster);
    struct work *work = calloc(1, sizeof *work);
    struct worker *worker = &work->workers[0];
    const char *before = "";
    json_t *page;
    json_t *task;
    size_t i;

    (void)state;
    assert_true(cluster_open(cluster) && cluster_start(cluster));
    work->cluster = cluster;
    open_worker(work, 0);
    json_decref(ask_json(worker, "PUT", NS "/schedules/tick", NULL,
                         "{\"cron\":\"@every 1s\",\"task\":{\"agent_id\":\"clock\",\"lane\":null,"
                         "\"when_busy\":\"queue\"}}"));
    for (unsigned round = 0; round < 2; round++) {
        unsigned leader = cluster_find_leader(cluster, CLUSTER_NOBODY);

        assert_int_not_equal(leader, CLUSTER_NOBODY);
        cluster_kill(cluster, leader);
        assert_true(cluster_start(cluster));
    }
    assert_true(await_condition(has_scheduled, worker));
    page = get_scheduled(worker);
    json_array_foreach(json_object_get(page, "items"), i, task)
    {
        const char *id = json_string_value(json_object_get(task, "id"));

        assert_true(strncmp(id, "tick@20", 7) == 0);
        assert_true(strcmp(before, id) < 0);
        before = id;
    }
    json_decref(page);
    assert_false(atomic_load(&work->has_failed));
    close_worker(worker);
    cluster_close(cluster, true);
    free(work);
    free(cluster);
}

/* --- A limit on starts --- */

#define STARTS_PER_S 20u
#define RATED_TASKS  (2 * BATCH)

static int compare_times(const void *a, const void *b)
{
    return (*(const int64_t *)a > *(const int64_t *)b) -
           (*(const int64_t *)a < *(const int64_t *)b);
}

/* By the cluster's time, no span has more starts than the rate gives it, plus those of a second. */
static void check_starts(struct worker *creator)
{
    json_t *page = ask_json(creator, "GET", NS "/tasks?limit=500", NULL, NULL);
    const json_t *rows = json_object_get(page, "items");
    int64_t starts_ms[RATED_TASKS];

    assert_int_equal(json_array_size(rows), RATED_TASKS);
    for (unsigned i = 0; i < RATED_TASKS; i++) {
        const json_t *time = json_object_get(json_array_get(rows, i), "started_at");

        assert_true(timestamp_parse_signed(json_string_value(time), &starts_ms[i]));
    }
    json_decref(page);
    qsort(starts_ms, RATED_TASKS, sizeof *starts_ms, compare_times);
    for (unsigned first = 0; first < RATED_TASKS; first++) {
        for (unsigned last = first; last < RATED_TASKS; last++) {
            int64_t span_ms = starts_ms[last] - starts_ms[first];

            assert_true(last - first + 1 <= STARTS_PER_S + span_ms * STARTS_PER_S / 1000);
        }
    }
}

static bool has_used_the_first_second(void *data)
{
    struct work *work = data;

    return atomic_load(&work->has_failed) || atomic_load(&work->n_done) > STARTS_PER_S + 10;
}

static void workers_on_all_nodes_keep_within_the_rate_whoever_leads(void **state)
{
    struct cluster *cluster = calloc(1, sizeof *cluster);
    struct work *work = calloc(1, sizeof *work);
    struct patience patience;
    struct worker *creator;
    unsigned leader;

    (void)state;
    work->n_workers = 2 * CLUSTER_NODES;
    creator = &work->workers[work->n_workers];
    assert_true(cluster_open(cluster) && cluster_start(cluster));
    open_work(work, cluster);
    json_decref(ask_json(creator, "PUT", NS "/agents/a", NULL, "{\"max_starts_per_minute\":1200}"));
    create_tasks(creator, 0);
    create_tasks(creator, BATCH);
    creator->n_sent = RATED_TASKS;
    assert_true(await_condition(has_used_the_first_second, work));
    leader = cluster_find_leader(cluster, CLUSTER_NOBODY);
    assert_int_not_equal(leader, CLUSTER_NOBODY);
    cluster_kill(cluster, leader);
    assert_true(cluster_start(cluster));
    patience = patience_start();
    while (!is_done(work) && patience_pause(&patience, atomic_load(&work->n_done))) {
    }
    if (!atomic_load(&work->has_failed)) {
        assert_true(is_done(work));
        check_starts(creator);
    }
    close_work(work);
    cluster_close(cluster, !atomic_load(&work->has_failed));
    if (atomic_load(&work->has_failed)) {
        fail_msg("%s", work->failure);
    }
    free(work);
    free(cluster);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_task_is_done_once_whoever_leads),
        cmocka_unit_test(a_session_is_free_once_its_owner_is_silent),
        cmocka_unit_test(each_time_has_one_task_whoever_leads),
        cmocka_unit_test(workers_on_all_nodes_keep_within_the_rate_whoever_leads),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
