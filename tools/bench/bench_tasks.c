/* The workers and producers of the tasks workload (bench_tasks.h). Each has its own connection.
 *
 * A worker registers with a PUT and then polls repeatedly; each poll also completes the task that
 * the previous one returned. A producer POSTs one task at a time: whenever fewer tasks are waiting
 * than there are workers or, with --rate (an open loop), when the next task is due.
 *
 * A task's payload starts with its send time, from which the worker computes the latency. A
 * rejected or unanswered request counts as an error. After a short delay, a worker repeats that
 * request, which is idempotent, and a producer continues with a new task. */
#include "tools/bench/bench_tasks.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/core/queue.h"
#include "tools/bench/bench_answer.h"
#include "tools/bench/bench_connection.h"
#include "tools/bench/bench_ticker.h"

#define POLL_MS     "1000"
#define REGISTER_MS 10000

struct run;

struct actor {
    struct run *run;
    struct bench_connection wire;
    bool is_worker;
    bool is_asked;
    uint64_t number; /* Workers and producers are numbered separately. */
    /* Prebuilt request lines and headers. @begin registers a worker. @go_on is a worker's poll,
     * or a producer's request to create a task. */
    struct buffer begin;
    struct buffer go_on;
    /* Workers only. */
    uint64_t epoch;                   /* 0 until the worker has registered. */
    char task_id[LIMIT_ID_BYTES + 1]; /* Task that the next poll completes; empty if none. */
    uint64_t task_epoch;
    /* Producers only. */
    uint64_t since_ns;
    struct link idle; /* Links the producer into run->idle while is_idle is set. */
    bool is_idle;
};

struct run {
    const struct bench_options *options;
    struct bench_tasks_result *result;
    struct bench_connections wires;
    struct actor *actors; /* The workers come first. */
    uv_loop_t loop;
    uv_timer_t clock;
    struct bench_ticker ticker;
    struct sockaddr_storage addresses[ENDPOINTS_MAX];
    struct buffer body;
    struct buffer padding;
    uint64_t begin_ns;
    uint64_t measure_ns;
    uint64_t end_ns;
    uint64_t n_registered;
    uint64_t n_waiting; /* Tasks sent but not yet received by a worker. */
    uint64_t n_begun;   /* Tasks started so far; open loop only. */
    struct queue idle;  /* Producers that are ready to send a task. */
};

static bool is_measured(const struct run *run, uint64_t time_ns)
{
    return time_ns >= run->measure_ns && time_ns < run->end_ns;
}

/* --- Requests --- */

/* Build a request head up to, but excluding, the value of Content-Length. */
static struct buffer make_head(const struct run *run, const char *method, const char *path)
{
    struct buffer head = BUFFER_EMPTY;

    buffer_append_format(&head, "%s /v1/namespaces/%s/%s", method, run->options->ns, path);
    bench_options_append_fields(run->options, &head);
    buffer_append_string(&head, "Content-Type: application/json\r\nContent-Length: ");
    return head;
}

/* Send a request consisting of @head and run->body. */
static void ask(struct actor *actor, const struct buffer *head)
{
    struct buffer *out = &actor->wire.out;

    buffer_append_slice(out, buffer_slice(head));
    buffer_append_number(out, actor->run->body.size);
    buffer_append_string(out, "\r\n\r\n");
    buffer_append_slice(out, buffer_slice(&actor->run->body));
    buffer_clear(&actor->run->body);
    actor->is_asked = true;
    (void)bench_connection_send(&actor->wire); /* on_broken() reports a failure. */
}

static void ask_as_worker(struct actor *actor)
{
    struct buffer *body = &actor->run->body;

    if (actor->epoch == 0) {
        buffer_append_string(body, "{\"ttl_ms\":60000}");
        ask(actor, &actor->begin);
        return;
    }
    buffer_append_string(body, "{\"take\":1,\"wait_ms\":" POLL_MS ",\"epoch\":");
    buffer_append_number(body, actor->epoch);
    if (actor->task_id[0] != '\0') {
        buffer_append_string(body, ",\"complete\":[{\"id\":\"");
        buffer_append_string(body, actor->task_id);
        buffer_append_string(body, "\",\"epoch\":");
        buffer_append_number(body, actor->task_epoch);
        buffer_append_string(body, "}]");
    }
    buffer_append_byte(body, '}');
    ask(actor, &actor->go_on);
}

static void ask_as_producer(struct actor *actor, uint64_t since_ns)
{
    struct buffer *body = &actor->run->body;

    actor->since_ns = since_ns;
    actor->run->n_waiting++;
    buffer_append_string(body, "{\"tasks\":[{\"agent_id\":\"bench\",\"payload\":\"");
    buffer_append_number(body, since_ns);
    buffer_append_byte(body, ' ');
    buffer_append_slice(body, buffer_slice(&actor->run->padding));
    buffer_append_string(body, "\"}]}");
    ask(actor, &actor->go_on);
}

/* --- Scheduling the producers --- */

static uint64_t due_ns(const struct run *run)
{
    double after_s = (double)run->n_begun / (double)run->options->rate;

    return run->begin_ns + (uint64_t)(after_s * 1e9);
}

/* Decide whether a producer may create a task now. Returns 0 if it must wait. Otherwise returns the
 * time from which the task's latency counts: @now_ns or, with --rate, the task's due time. */
static uint64_t take_turn(struct run *run, uint64_t now_ns)
{
    uint64_t since_ns = now_ns;

    if (run->options->rate == 0) {
        return run->n_waiting < run->options->connections ? now_ns : 0;
    }
    since_ns = due_ns(run);
    if (since_ns > now_ns) {
        bench_ticker_arm(&run->ticker, now_ns, since_ns);
        return 0;
    }
    run->n_begun++;
    return since_ns;
}

static void dispatch(struct run *run)
{
    while (!queue_is_empty(&run->idle)) {
        struct actor *actor = CONTAINER_OF(queue_first(&run->idle), struct actor, idle);
        uint64_t since_ns = take_turn(run, uv_hrtime());

        if (since_ns == 0) {
            return;
        }
        actor->is_idle = false;
        queue_remove(&actor->idle);
        ask_as_producer(actor, since_ns);
    }
}

static void on_due(struct bench_ticker *ticker)
{
    dispatch(ticker->owner);
}

static void on_ready(struct bench_connection *wire)
{
    struct actor *actor = CONTAINER_OF(wire, struct actor, wire);

    if (actor->is_asked || !bench_connection_is_ready(wire)) {
        return;
    }
    if (actor->is_worker) {
        ask_as_worker(actor);
    } else if (!actor->is_idle) {
        actor->is_idle = true;
        queue_push(&actor->run->idle, &actor->idle);
        dispatch(actor->run);
    }
}

/* --- Responses --- */

/* Handle a poll response: count the previous task as completed, and store the new one, if any. */
static void take_task(struct actor *actor, struct slice answer)
{
    struct run *run = actor->run;
    uint64_t now_ns = uv_hrtime();
    uint64_t made_ns = bench_answer_number(answer, "\"payload\":\"");

    if (actor->task_id[0] != '\0') {
        run->result->completed += is_measured(run, now_ns) ? 1 : 0;
        actor->task_id[0] = '\0';
    }
    if (!bench_answer_id(answer, "{\"id\":\"", actor->task_id)) {
        return; /* The response has no valid task. */
    }
    actor->task_epoch = bench_answer_number(answer, "\"epoch\":");
    /* Avoid underflow: note_failure() may already have subtracted this task. */
    run->n_waiting -= run->n_waiting > 0 ? 1 : 0;
    if (is_measured(run, made_ns)) {
        histogram_record(&run->result->taken_ns, now_ns - made_ns);
    }
}

static void take_answer(struct actor *actor, struct slice body)
{
    struct run *run = actor->run;

    if (!actor->is_worker) {
        if (is_measured(run, actor->since_ns)) {
            histogram_record(&run->result->made_ns, uv_hrtime() - actor->since_ns);
        }
    } else if (actor->epoch == 0) {
        actor->epoch = bench_answer_number(body, "\"epoch\":");
        run->n_registered++;
    } else {
        take_task(actor, body);
        dispatch(run);
    }
}

static void note_failure(struct actor *actor)
{
    struct run *run = actor->run;

    actor->is_asked = false;
    run->result->errors += is_measured(run, uv_hrtime()) ? 1 : 0;
    if (!actor->is_worker) {
        /* Assume that the task was not created. If it was, n_waiting is now one too low. */
        run->n_waiting -= run->n_waiting > 0 ? 1 : 0;
    }
}

static bool on_answer(struct bench_connection *wire, unsigned status, struct slice body)
{
    struct actor *actor = CONTAINER_OF(wire, struct actor, wire);

    if (!actor->is_asked) {
        return false;
    }
    if (status < 200 || status > 299) {
        note_failure(actor);
        bench_connection_pause(wire);
        return true;
    }
    actor->is_asked = false;
    take_answer(actor, body);
    return true;
}

static void on_broken(struct bench_connection *wire, enum bench_breach breach)
{
    struct actor *actor = CONTAINER_OF(wire, struct actor, wire);

    (void)breach;
    if (actor->is_asked) {
        note_failure(actor);
    }
    if (actor->is_idle) {
        actor->is_idle = false;
        queue_remove(&actor->idle);
    }
}

/* --- Starting and stopping the run --- */

static void on_handle_closed(uv_handle_t *handle)
{
    (void)handle;
}

static void stop(struct run *run)
{
    uv_close((uv_handle_t *)&run->clock, on_handle_closed);
    bench_ticker_close(&run->ticker);
    for (uint64_t i = 0; i < 2 * run->options->connections; i++) {
        bench_connection_close(&run->actors[i].wire);
    }
}

static void on_clock(uv_timer_t *clock)
{
    struct run *run = clock->data;
    uint64_t now_ns = uv_hrtime();

    if (now_ns >= run->end_ns ||
        (run->n_registered == 0 && now_ns > run->begin_ns + REGISTER_MS * 1000000ull)) {
        stop(run);
    }
}

static void make_heads(struct actor *actor)
{
    char path[96];

    if (!actor->is_worker) {
        actor->go_on = make_head(actor->run, "POST", "tasks");
        return;
    }
    (void)snprintf(path, sizeof path, "agents/bench/instances/w%" PRIu64, actor->number);
    actor->begin = make_head(actor->run, "PUT", path);
    (void)snprintf(path, sizeof path, "agents/bench/instances/w%" PRIu64 "/poll", actor->number);
    actor->go_on = make_head(actor->run, "POST", path);
}

static void start(struct run *run)
{
    const struct bench_options *options = run->options;

    memset(buffer_extend(&run->padding, options->value_size), 'x', options->value_size);
    queue_init(&run->idle);
    CHECK(uv_loop_init(&run->loop) == 0);
    run->wires.loop = &run->loop;
    run->wires.with_bodies = true;
    run->wires.on_ready = on_ready;
    run->wires.on_answer = on_answer;
    run->wires.on_broken = on_broken;
    bench_connections_init(&run->wires);
    run->ticker.on_due = on_due;
    run->ticker.owner = run;
    bench_ticker_init(&run->ticker, &run->loop);
    CHECK(uv_timer_init(&run->loop, &run->clock) == 0);
    run->clock.data = run;
    CHECK(uv_timer_start(&run->clock, on_clock, 10, 10) == 0);
    run->begin_ns = uv_hrtime();
    run->measure_ns = run->begin_ns + options->warmup_ms * 1000000;
    run->end_ns = run->measure_ns + options->duration_ms * 1000000;
    run->actors = memory_new_zeroed(2 * options->connections, sizeof *run->actors);
    for (uint64_t i = 0; i < 2 * options->connections; i++) {
        struct actor *actor = &run->actors[i];

        actor->run = run;
        actor->is_worker = i < options->connections;
        actor->number = actor->is_worker ? i : i - options->connections;
        make_heads(actor);
        bench_connection_open(
            &actor->wire, &run->wires,
            (const struct sockaddr *)&run->addresses[actor->number % options->endpoints.count],
            &options->endpoints.list[actor->number % options->endpoints.count]);
    }
}

static void release(struct run *run)
{
    for (uint64_t i = 0; i < 2 * run->options->connections; i++) {
        bench_connection_free(&run->actors[i].wire);
        buffer_close(&run->actors[i].begin);
        buffer_close(&run->actors[i].go_on);
    }
    bench_ticker_free(&run->ticker);
    buffer_close(&run->padding);
    buffer_close(&run->body);
    free(run->actors);
}

enum status bench_tasks_run(const struct bench_options *options, struct bench_tasks_result *result,
                            struct error *error)
{
    struct run *run = memory_new_zeroed(1, sizeof *run);
    enum status status =
        bench_connections_prepare(&run->wires, &options->endpoints, run->addresses, error);

    *result = (struct bench_tasks_result){0};
    run->options = options;
    run->result = result;
    if (status == STATUS_OK) {
        start(run);
        (void)uv_run(&run->loop, UV_RUN_DEFAULT); /* Ends when all handles are closed. */
        CHECK(uv_loop_close(&run->loop) == 0);
        if (run->n_registered == 0) {
            status = error_set(error, STATUS_TIMEOUT,
                               "no worker could register: does the cluster have a leader?");
        }
        release(run);
    }
    bench_connections_free(&run->wires);
    free(run);
    return status;
}
