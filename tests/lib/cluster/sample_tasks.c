#include "tests/lib/cluster/sample_tasks.h"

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

#define AGENT   "agents/durable"
#define PARENTS "agents/parents"
#define EFFECTS "sessions/effects/events"

/* What the handler of each task does, in this order. */
enum stage { STAGE_OFFER, STAGE_FAILURE, STAGE_APPROVAL, STAGE_PAYMENT, STAGES };

static const char *const stage_names[STAGES] = {"offer", "failure", "approval", "payment"};

static const struct sample_task {
    const char *id;
    enum stage stops_at; /* The first stage that its first run does not complete. */
    bool is_signalled;   /* After that run. */
} tasks[] = {
    {"half-done", STAGE_FAILURE, false},
    {"signalled-early", STAGE_FAILURE, true},
    {"suspended", STAGE_APPROVAL, false},
    {"woken", STAGE_APPROVAL, true},
};

#define N_TASKS (sizeof tasks / sizeof tasks[0])

struct worker {
    struct http_client *client;
    const char *ns;
    struct answer answer;       /* To its last request. */
    json_int_t epochs[N_TASKS]; /* Of the tasks that it holds. */
};

/* --- Requests --- */

/* Send @body, which is released, to a path in the namespace. NULL: no body. */
static void call(struct worker *worker, unsigned status, const char *method, const char *path,
                 json_t *body)
{
    static unsigned n_calls;
    char *text = body == NULL ? NULL : json_dumps(body, JSON_COMPACT);
    char target[256];
    char key[64];

    (void)snprintf(target, sizeof target, "/v1/namespaces/%s/%s", worker->ns, path);
    (void)snprintf(key, sizeof key, "Idempotency-Key: sample-tasks-%u\r\n", n_calls++);
    expect(&worker->answer, worker->client, status, method, target, body == NULL ? NULL : key,
           text);
    free(text);
    json_decref(body);
}

/* "tasks/ID" and @rest, static until the next call. */
static const char *path_of(size_t task, const char *rest)
{
    static char path[64];

    (void)snprintf(path, sizeof path, "tasks/%s%s", tasks[task].id, rest);
    return path;
}

/* The value of a step or a signal, which differs for each task and stage. */
static json_t *value_of(size_t task, enum stage stage)
{
    return json_pack("{s:s, s:s, s:[f,n,s]}", "task", tasks[task].id, "stage", stage_names[stage],
                     "more", 0.5, "\xe2\x82\xac");
}

static void send_signal(struct worker *worker, unsigned status, size_t task)
{
    call(worker, status, "POST", path_of(task, "/signal"),
         json_pack("{s:s, s:o}", "name", stage_names[STAGE_APPROVAL], "value",
                   value_of(task, STAGE_APPROVAL)));
}

/* For json_decref(). */
static json_t *read_records(struct worker *worker, size_t task)
{
    call(worker, 200, "GET", path_of(task, "/steps?values"), NULL);
    return json_deep_copy(answer_member(&worker->answer, "items"));
}

/* --- The worker --- */

/* Register, which replaces an earlier worker of @agent, and poll until @count tasks have arrived.
 * Returns their epochs by their ids, for json_decref(). */
static json_t *take(struct worker *worker, const char *agent, size_t count)
{
    struct patience patience = patience_start();
    json_t *holding = json_object();
    json_int_t epoch;
    char path[64];

    (void)snprintf(path, sizeof path, "%s/instances/worker", agent);
    call(worker, 201, "PUT", path, json_pack("{s:i}", "ttl_ms", 300000));
    epoch = answer_integer(&worker->answer, "epoch");
    (void)snprintf(path, sizeof path, "%s/instances/worker/poll", agent);
    while (json_object_size(holding) < count) {
        const json_t *given;

        assert_true(patience_is_left(&patience, json_object_size(holding)));
        call(worker, 200, "POST", path,
             json_pack("{s:I, s:O, s:i, s:i}", "epoch", epoch, "holding", holding, "take",
                       (int)count, "wait_ms", 1000));
        given = answer_member(&worker->answer, "tasks");
        for (size_t i = 0; i < json_array_size(given); i++) {
            const json_t *row = json_array_get(given, i);

            assert_int_equal(json_object_set(holding, json_string_value(json_object_get(row, "id")),
                                             json_object_get(row, "epoch")),
                             0);
        }
    }
    return holding;
}

static void take_tasks(struct worker *worker)
{
    json_t *holding = take(worker, AGENT, N_TASKS);

    for (size_t task = 0; task < N_TASKS; task++) {
        worker->epochs[task] = json_integer_value(json_object_get(holding, tasks[task].id));
    }
    json_decref(holding);
}

/* Store a step together with its effect, which is an event with the step's value. */
static void commit_step(struct worker *worker, unsigned status, size_t task, enum stage stage)
{
    json_t *step =
        json_pack("{s:I, s:s}", "epoch", worker->epochs[task], "name", stage_names[stage]);
    json_t *outcome = stage == STAGE_FAILURE
                          ? json_pack("{s:{s:s, s:s}}", "error", "type", "e", "message", "m")
                          : json_pack("{s:o}", "value", value_of(task, stage));

    assert_int_equal(json_object_update_new(step, outcome), 0);
    call(worker, status, "POST", "transactions",
         json_pack("{s:[{s:s, s:s, s:o}, {s:s, s:s, s:{s:{}, s:[{s:s, s:o}]}}]}", "ops", "method",
                   "POST", "path", path_of(task, "/steps"), "body", step, "method", "POST", "path",
                   EFFECTS, "body", "create", "events", "type", "effect", "data",
                   value_of(task, stage)));
}

static const json_t *find_record(const json_t *records, enum stage stage)
{
    char path[32];

    (void)snprintf(path, sizeof path, "[%s]", stage_names[stage]);
    return value_at(records, path);
}

static void assert_outcome(const json_t *record, size_t task, enum stage stage)
{
    json_t *value = value_of(task, stage);

    assert_non_null(record);
    assert_string_equal(json_string_value(value_at(record, "status")),
                        stage == STAGE_FAILURE ? "failed" : "done");
    if (stage == STAGE_FAILURE) {
        assert_string_equal(json_string_value(value_at(record, "error.message")), "m");
    } else {
        assert_true(json_equal(value_at(record, "value"), value));
    }
    json_decref(value);
}

static void run_first(struct worker *worker, size_t task)
{
    for (enum stage stage = 0; stage < tasks[task].stops_at; stage++) {
        commit_step(worker, 200, task, stage);
    }
    if (tasks[task].stops_at == STAGE_APPROVAL) {
        call(worker, 200, "POST", path_of(task, "/suspend"),
             json_pack("{s:I, s:s, s:i}", "epoch", worker->epochs[task], "name",
                       stage_names[STAGE_APPROVAL], "timeout_ms", 86400000));
    }
}

/* The stages of the first run have their records, which refuse a repeat. The others execute now. */
static void run_again(struct worker *worker, size_t task)
{
    json_t *records = read_records(worker, task);

    for (enum stage stage = 0; stage < STAGES; stage++) {
        const json_t *record = find_record(records, stage);

        if (stage == STAGE_APPROVAL) {
            assert_outcome(record, task, stage);
        } else if (stage < tasks[task].stops_at) {
            assert_outcome(record, task, stage);
            commit_step(worker, 409, task, stage);
            expect_problem(&worker->answer, "step-exists");
        } else {
            assert_null(record);
            commit_step(worker, 200, task, stage);
        }
    }
    call(worker, 200, "POST", path_of(task, "/complete"),
         json_pack("{s:I, s:O}", "epoch", worker->epochs[task], "result",
                   value_at(find_record(records, STAGE_OFFER), "value")));
    json_decref(records);
}

/* --- The outcome --- */

static unsigned count_effects(const json_t *events, size_t task, enum stage stage)
{
    json_t *value = value_of(task, stage);
    unsigned count = 0;

    for (size_t i = 0; i < json_array_size(events); i++) {
        count += json_equal(value_at(json_array_get(events, i), "data"), value) != 0;
    }
    json_decref(value);
    return count;
}

static void assert_succeeded(struct worker *worker, size_t task)
{
    json_t *result = value_of(task, STAGE_OFFER);

    call(worker, 200, "GET", path_of(task, ""), NULL);
    assert_string_equal(answer_string(&worker->answer, "status"), "succeeded");
    assert_true(json_equal(answer_member(&worker->answer, "result"), result));
    assert_int_equal(answer_integer(&worker->answer, "steps"), STAGES);
    call(worker, 200, "GET", EFFECTS, NULL);
    for (enum stage stage = 0; stage < STAGES; stage++) {
        assert_int_equal(count_effects(answer_member(&worker->answer, "items"), task, stage),
                         stage == STAGE_APPROVAL ? 0 : 1);
    }
    json_decref(result);
}

void sample_tasks_begin(struct http_client *client, const char *ns)
{
    struct worker worker = {.client = client, .ns = ns};

    for (size_t task = 0; task < N_TASKS; task++) {
        call(&worker, 201, "POST", "tasks",
             json_pack("{s:[{s:s, s:s, s:i}]}", "tasks", "id", tasks[task].id, "agent_id",
                       "durable", "backoff_ms", 1));
    }
    take_tasks(&worker);
    for (size_t task = 0; task < N_TASKS; task++) {
        run_first(&worker, task);
        if (tasks[task].is_signalled) {
            send_signal(&worker, 201, task);
        }
    }
    answer_close(&worker.answer);
}

static json_t *read_task(struct worker *worker, size_t task)
{
    static const char *const fields[] = {"agent_id", "created_at", "backoff_ms",
                                         "steps",    "step_bytes", "suspended_on"};
    json_t *kept = json_pack("{s:o}", "records", read_records(worker, task));

    call(worker, 200, "GET", path_of(task, ""), NULL);
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        const json_t *value = answer_member(&worker->answer, fields[i]);

        assert_int_equal(json_object_set_new(kept, fields[i], json_deep_copy(value)), 0);
    }
    assert_int_not_equal(answer_integer(&worker->answer, "steps"), 0);
    return kept;
}

json_t *sample_tasks_read(struct http_client *client, const char *ns)
{
    struct worker worker = {.client = client, .ns = ns};
    json_t *all = json_object();

    for (size_t task = 0; task < N_TASKS; task++) {
        assert_int_equal(json_object_set_new(all, tasks[task].id, read_task(&worker, task)), 0);
    }
    answer_close(&worker.answer);
    return all;
}

void sample_tasks_finish(struct http_client *client, const char *ns)
{
    struct worker worker = {.client = client, .ns = ns};

    for (size_t task = 0; task < N_TASKS; task++) {
        if (tasks[task].is_signalled) {
            send_signal(&worker, 409, task);
            expect_problem(&worker.answer, "signal-exists");
            continue;
        }
        if (tasks[task].stops_at == STAGE_APPROVAL) {
            call(&worker, 200, "GET", path_of(task, ""), NULL);
            assert_string_equal(answer_string(&worker.answer, "waiting.reason"), "suspended");
        }
        send_signal(&worker, 201, task);
    }
    /* The agents of a restored copy of a namespace are paused. */
    call(&worker, 200, "PATCH", AGENT, json_pack("{s:i}", "pause_ms", 0));
    take_tasks(&worker);
    for (size_t task = 0; task < N_TASKS; task++) {
        run_again(&worker, task);
        assert_succeeded(&worker, task);
    }
    answer_close(&worker.answer);
}

/* --- A family --- */

/* Take the parent, and send @body with its epoch to @path. */
static void run_parent(struct worker *worker, const char *path, json_t *body)
{
    json_t *holding = take(worker, PARENTS, 1);

    assert_int_equal(json_object_set(body, "epoch", json_object_get(holding, "parent")), 0);
    call(worker, 200, "POST", path, body);
    json_decref(holding);
}

static void create_child(struct worker *worker, const char *id, const char *parent)
{
    call(worker, 201, "POST", "tasks",
         json_pack("{s:[{s:s, s:s, s:s, s:i}]}", "tasks", "id", id, "agent_id", "children",
                   "parent", parent, "retention_ms", 1000));
}

static void complete_child(struct worker *worker, const char *path)
{
    char target[64];
    json_int_t epoch;

    call(worker, 200, "GET", path, NULL);
    epoch = answer_integer(&worker->answer, "epoch");
    (void)snprintf(target, sizeof target, "%s/complete", path);
    call(worker, 200, "POST", target, json_pack("{s:I, s:s}", "epoch", epoch, "result", path));
}

void sample_tasks_begin_family(struct http_client *client, const char *ns)
{
    struct worker worker = {.client = client, .ns = ns};

    call(&worker, 201, "POST", "tasks",
         json_pack("{s:[{s:s, s:s}]}", "tasks", "id", "parent", "agent_id", "parents"));
    create_child(&worker, "early-child", "parent");
    create_child(&worker, "late-child", "parent");
    create_child(&worker, "grandchild", "late-child");
    complete_child(&worker, "tasks/early-child");
    run_parent(&worker, "tasks/parent/suspend",
               json_pack("{s:s, s:i, s:b}", "name", "all", "timeout_ms", 86400000, "children", 1));
    answer_close(&worker.answer);
}

void sample_tasks_finish_family(struct http_client *client, const char *ns)
{
    struct worker worker = {.client = client, .ns = ns};
    struct patience patience = patience_start();

    call(&worker, 200, "GET", "tasks/parent", NULL);
    assert_int_equal(answer_integer(&worker.answer, "children"), 1);
    assert_true(json_is_true(answer_member(&worker.answer, "waits_for_children")));
    call(&worker, 200, "GET", "tasks?parent=parent", NULL);
    assert_int_equal(json_array_size(answer_member(&worker.answer, "items")), 2);
    call(&worker, 200, "GET", "tasks/early-child", NULL); /* Beyond its retention. */
    assert_string_equal(answer_string(&worker.answer, "result"), "tasks/early-child");

    complete_child(&worker, "tasks/late-child");
    do {
        assert_true(patience_pause(&patience, 0));
        call(&worker, 200, "GET", "tasks/grandchild", NULL);
    } while (strcmp(answer_string(&worker.answer, "status"), "queued") == 0);
    assert_string_equal(answer_string(&worker.answer, "error.type"), "parent-ended");
    call(&worker, 200, "PATCH", PARENTS, json_pack("{s:i}", "pause_ms", 0));
    run_parent(&worker, "tasks/parent/complete", json_object());
    answer_close(&worker.answer);
}
