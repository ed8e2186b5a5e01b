/* The phases, each entered once and in this order:
 *
 * 1. CONNECT: all connections are made. The clock has not started.
 * 2. FILL (if asked for): numbered transactions go out until each was answered with 2xx.
 * 3. RUN: the clock starts; the measured time begins after the warm-up.
 * 4. DRAIN: the measured time is over; what is in flight or was due is still answered.
 * 5. STOP: all handles close, and the loop ends by itself.
 *
 * What can go wrong: a connection breaks (bench_connection.h): what was in flight on it counts as
 * lost. An error status: counted, and the connection pauses, so that a cluster
 * without a leader is not hammered. CONNECT or FILL that does not get on: the run fails. */
#include "tools/bench/bench_load.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/core/queue.h"
#include "tools/bench/bench_connection.h"
#include "tools/bench/bench_ticker.h"
#include "tools/bench/bench_work.h"

#define CONNECT_WAIT_MS 10000
#define FILL_STALL_MS   30000
#define DRAIN_MS        10000

enum phase { CONNECT, FILL, RUN, DRAIN, STOP };

struct load;

struct connection {
    struct load *load;
    struct bench_connection wire;
    struct link idle; /* In load->idle if is_idle. */
    bool is_idle;
    bool was_open;
    struct bench_slot *slots; /* A ring: answers come in order. */
    size_t first;
    size_t in_flight;
};

struct load {
    const struct bench_options *options;
    struct bench_result *result;
    uv_loop_t loop;
    enum phase phase;
    enum status status; /* What the run gives back. */
    struct error *error;
    struct sockaddr_storage addresses[ENDPOINTS_MAX];
    struct connection *connections;
    size_t n_connected; /* While connecting: that were open once. */
    size_t in_flight;
    struct queue idle; /* Open loop: connections that can take a request. */
    struct bench_work work;
    uv_timer_t clock; /* Ends a phase. */
    struct bench_ticker ticker; /* Open loop. */
    uint64_t fill_seen; /* Transactions that were done when it was looked at last. */
    struct bench_connections wires;
};

static void start_run(struct load *load);
static void start_stop(struct load *load);

/* --- Sending
 * -------------------------------------------------------------------------------------- */

static void append_request(struct connection *connection, const struct bench_slot *slot)
{
    struct load *load = connection->load;
    size_t last = (connection->first + connection->in_flight) % load->options->pipeline;

    struct buffer *out = &connection->wire.out;

    out->size += bench_work_write(&load->work, slot, buffer_reserve(out, load->work.largest));
    connection->slots[last] = *slot;
    connection->in_flight++;
    load->in_flight++;
}

static bool is_open_loop(const struct load *load)
{
    return load->options->rate > 0 && load->work.mode == BENCH_TIMED;
}

/* True while requests of the open loop wait for a free connection, or for their time. */
static bool has_backlog(const struct load *load)
{
    return is_open_loop(load) && bench_work_due_ns(&load->work) != UINT64_MAX;
}

static bool connection_has_room(const struct connection *connection)
{
    /* A server may answer before it read all of a request, so slots alone do not bound out. */
    return bench_connection_is_ready(&connection->wire) &&
           connection->in_flight < connection->load->options->pipeline;
}

/* Let the ticker run when the next request of the open loop is due. */
static void arm_ticker(struct load *load, uint64_t now_ns)
{
    uint64_t due_ns = bench_work_due_ns(&load->work);

    if (due_ns != UINT64_MAX) {
        bench_ticker_arm(&load->ticker, now_ns, due_ns);
    }
}

/* Send @most requests if there is work, and note whether it could take more. */
static void connection_send(struct connection *connection, size_t most)
{
    struct load *load = connection->load;
    uint64_t now_ns = uv_hrtime();
    struct bench_slot slot;

    for (;
         most > 0 && connection_has_room(connection) && bench_work_take(&load->work, now_ns, &slot);
         most--) {
        append_request(connection, &slot);
    }
    if (bench_connection_send(&connection->wire) && connection_has_room(connection) &&
        !connection->is_idle) {
        connection->is_idle = true;
        queue_push(&load->idle, &connection->idle);
        if (is_open_loop(load)) {
            arm_ticker(load, now_ns);
        }
    }
}

static void connection_forget_idle(struct connection *connection)
{
    if (connection->is_idle) {
        connection->is_idle = false;
        queue_remove(&connection->idle);
    }
}

/* Spread what is to be done over the connections that are free. */
static void dispatch(struct load *load)
{
    uint64_t now_ns = uv_hrtime();
    struct queue free_now;
    struct link *link;

    if (!is_open_loop(load)) {
        queue_init(&free_now);
        queue_append(&free_now, &load->idle);
        while ((link = queue_pop(&free_now)) != NULL) {
            struct connection *connection = CONTAINER_OF(link, struct connection, idle);

            connection->is_idle = false;
            connection_send(connection, load->options->pipeline);
        }
        return;
    }
    while (bench_work_due_ns(&load->work) <= now_ns && (link = queue_pop(&load->idle)) != NULL) {
        struct connection *connection = CONTAINER_OF(link, struct connection, idle);

        connection->is_idle = false;
        connection_send(connection, 1);
    }
    if (!queue_is_empty(&load->idle)) {
        arm_ticker(load, now_ns);
    }
}

static void on_due(struct bench_ticker *ticker)
{
    dispatch(ticker->owner);
}

/* --- Phases
 * --------------------------------------------------------------------------------------- */

static void fail(struct load *load, enum status status, const char *text)
{
    if (load->status == STATUS_OK) {
        load->status = error_set(load->error, status, "%s", text);
    }
    start_stop(load);
}

static void maybe_drained(struct load *load)
{
    if (load->phase == DRAIN && load->in_flight == 0 && !has_backlog(load)) {
        start_stop(load);
    }
}

static void on_drain_over(uv_timer_t *timer)
{
    struct load *load = timer->data;
    struct bench_slot unsent;

    while (has_backlog(load)) {
        (void)bench_work_take(&load->work, UINT64_MAX, &unsent); /* It is due: has_backlog(). */
        load->result->unanswered++;
    }
    load->result->unanswered += load->in_flight;
    start_stop(load);
}

static void on_run_over(uv_timer_t *timer)
{
    struct load *load = timer->data;

    load->phase = DRAIN;
    CHECK(uv_timer_start(timer, on_drain_over, DRAIN_MS, 0) == 0);
    maybe_drained(load);
}

static void start_run(struct load *load)
{
    const struct bench_options *options = load->options;

    if (options->duration_ms == 0) {
        start_stop(load);
        return;
    }
    load->phase = RUN;
    bench_work_start_timed(&load->work, uv_hrtime());
    uv_update_time(&load->loop);
    CHECK(uv_timer_start(&load->clock, on_run_over, options->warmup_ms + options->duration_ms, 0) ==
          0);
    dispatch(load);
}

static void on_fill_checked(uv_timer_t *timer)
{
    struct load *load = timer->data;

    if (load->work.fill_done == load->fill_seen) {
        fail(load, STATUS_TIMEOUT, "--fill is making no progress: does the cluster have a leader?");
        return;
    }
    load->fill_seen = load->work.fill_done;
}

static void fill_one_done(struct load *load)
{
    if (!bench_work_done(&load->work)) {
        return;
    }
    load->result->fill_ms = (uv_hrtime() - load->work.begin_ns) / 1000000;
    load->result->filled = bench_work_fill_records(&load->work);
    start_run(load);
}

static void start_fill(struct load *load)
{
    load->phase = FILL;
    bench_work_start_fill(&load->work, uv_hrtime());
    CHECK(uv_timer_start(&load->clock, on_fill_checked, FILL_STALL_MS, FILL_STALL_MS) == 0);
    dispatch(load);
}

static void on_connect_over(uv_timer_t *timer)
{
    struct load *load = timer->data;
    size_t i = 0;
    char url[ADDRESS_URL_BYTES];
    char text[ADDRESS_URL_BYTES + 64 + ERROR_MAX_TEXT];

    while (load->connections[i].was_open) {
        i++;
    }
    (void)snprintf(
        text, sizeof text, "could not connect to %s within %d s%s%s",
        address_format_url(&load->options->endpoints.list[i % load->options->endpoints.count], url),
        CONNECT_WAIT_MS / 1000, load->wires.why[0] == '\0' ? "" : ": ", load->wires.why);
    fail(load, STATUS_TIMEOUT, text);
}

static void on_handle_closed(uv_handle_t *handle)
{
    (void)handle; /* All memory is released after the loop. */
}

static void start_stop(struct load *load)
{
    if (load->phase == STOP) {
        return;
    }
    load->phase = STOP;
    uv_close((uv_handle_t *)&load->clock, on_handle_closed);
    bench_ticker_close(&load->ticker);
    for (size_t i = 0; i < load->options->connections; i++) {
        bench_connection_close(&load->connections[i].wire);
    }
}

/* --- A connection
 * --------------------------------------------------------------------------------- */

static struct connection *connection_of(struct bench_connection *wire)
{
    return CONTAINER_OF(wire, struct connection, wire);
}

/* Give up on what is in flight. */
static void on_broken(struct bench_connection *wire, enum bench_breach breach)
{
    struct connection *connection = connection_of(wire);
    struct load *load = connection->load;

    for (; connection->in_flight > 0; connection->in_flight--) {
        if (load->phase == FILL) {
            bench_work_again(&load->work, &connection->slots[connection->first]);
        } else {
            load->result->lost++;
        }
        connection->first = (connection->first + 1) % load->options->pipeline;
        load->in_flight--;
    }
    load->result->reconnects += breach == BENCH_NOT_CONNECTED ? 0 : 1;
    load->result->bad_responses += breach == BENCH_BAD_ANSWER ? 1 : 0;
    connection_forget_idle(connection);
    maybe_drained(load);
}

/* Count the answer to @slot. False if the connection should pause. */
static bool count_answer(struct load *load, const struct bench_slot *slot, unsigned status)
{
    struct bench_result *result = load->result;
    uint64_t now_ns = uv_hrtime();
    bool is_read = slot->op == BENCH_GET || slot->op == BENCH_STALE_GET;
    bool is_miss = status == 404 && is_read;

    if ((status < 200 || status > 299) && !is_miss) {
        result->errors[status < BENCH_MAX_STATUS ? status : 0]++;
        return false;
    }
    if (slot->since_ns >= load->work.measure_ns && slot->since_ns < load->work.end_ns) {
        histogram_record(&result->latency_ns[slot->op], now_ns - slot->since_ns);
        result->misses += is_miss ? 1 : 0;
    }
    if (now_ns >= load->work.measure_ns && now_ns < load->work.end_ns) {
        result->completed++;
    }
    return true;
}

static bool on_answer(struct bench_connection *wire, unsigned status, struct slice body)
{
    struct connection *connection = connection_of(wire);
    struct load *load = connection->load;
    struct bench_slot slot;
    bool is_good;

    (void)body;
    if (connection->in_flight == 0) {
        return false;
    }
    slot = connection->slots[connection->first];
    connection->first = (connection->first + 1) % load->options->pipeline;
    connection->in_flight--;
    load->in_flight--;
    if (load->phase == FILL) {
        is_good = status >= 200 && status <= 299;
        if (is_good) {
            fill_one_done(load);
        } else {
            load->result->errors[status < BENCH_MAX_STATUS ? status : 0]++;
            bench_work_again(&load->work, &slot);
        }
    } else {
        is_good = count_answer(load, &slot, status);
    }
    if (!is_good) {
        connection_forget_idle(connection);
        bench_connection_pause(wire);
    }
    return true;
}

static void note_connected(struct connection *connection)
{
    struct load *load = connection->load;

    load->n_connected += connection->was_open ? 0 : 1;
    connection->was_open = true;
    if (load->n_connected < load->options->connections) {
        return;
    }
    if (load->options->fill) {
        start_fill(load);
    } else {
        start_run(load);
    }
}

static void on_ready(struct bench_connection *wire)
{
    struct connection *connection = connection_of(wire);
    struct load *load = connection->load;

    if (is_open_loop(load)) {
        connection_send(connection, has_backlog(load) ? load->options->pipeline : 0);
        dispatch(load);
    } else {
        connection_send(connection, load->options->pipeline);
    }
    if (load->phase == CONNECT) {
        note_connected(connection);
    }
    maybe_drained(load);
}

/* --- The run
 * -------------------------------------------------------------------------------------- */

static void open_connections(struct load *load)
{
    const struct bench_options *options = load->options;

    load->connections = memory_new_zeroed(options->connections, sizeof *load->connections);
    for (size_t i = 0; i < options->connections; i++) {
        struct connection *connection = &load->connections[i];

        connection->load = load;
        connection->slots = memory_new_zeroed(options->pipeline, sizeof *connection->slots);
        bench_connection_open(
            &connection->wire, &load->wires,
            (const struct sockaddr *)&load->addresses[i % options->endpoints.count],
            &options->endpoints.list[i % options->endpoints.count]);
    }
}

static void start_clocks(struct load *load)
{
    load->ticker.on_due = on_due;
    load->ticker.owner = load;
    bench_ticker_init(&load->ticker, &load->loop);
    CHECK(uv_timer_init(&load->loop, &load->clock) == 0);
    load->clock.data = load;
    CHECK(uv_timer_start(&load->clock, on_connect_over, CONNECT_WAIT_MS, 0) == 0);
}

static void release(struct load *load)
{
    for (size_t i = 0; i < load->options->connections; i++) {
        bench_connection_free(&load->connections[i].wire);
        free(load->connections[i].slots);
    }
    bench_work_close(&load->work);
    free(load->connections);
    bench_ticker_free(&load->ticker);
}

enum status bench_load_run(const struct bench_options *options, struct bench_result *result,
                           struct error *error)
{
    struct load *load = memory_new_zeroed(1, sizeof *load);
    enum status status;

    memset(result, 0, sizeof *result);
    load->options = options;
    load->result = result;
    load->error = error;
    load->wires.loop = &load->loop;
    load->wires.on_ready = on_ready;
    load->wires.on_answer = on_answer;
    load->wires.on_broken = on_broken;
    bench_connections_init(&load->wires);
    queue_init(&load->idle);
    status = bench_connections_trust(&load->wires, &options->endpoints, error);
    if (status != STATUS_OK) {
        goto out;
    }
    for (size_t i = 0; i < options->endpoints.count; i++) {
        status = address_resolve_blocking(&options->endpoints.list[i], &load->addresses[i], error);
        if (status != STATUS_OK) {
            goto out;
        }
    }
    CHECK(uv_loop_init(&load->loop) == 0);
    bench_work_init(&load->work, options, uv_hrtime() | 1);
    start_clocks(load);
    open_connections(load);
    (void)uv_run(&load->loop, UV_RUN_DEFAULT); /* Ends when all handles are closed. */
    CHECK(uv_loop_close(&load->loop) == 0);
    status = load->status;
    release(load);
out:
    bench_connections_free(&load->wires);
    free(load);
    return status;
}

uint64_t bench_result_errors(const struct bench_result *result)
{
    uint64_t sum = result->lost + result->unanswered + result->bad_responses;

    for (unsigned status = 0; status < BENCH_MAX_STATUS; status++) {
        sum += result->errors[status];
    }
    return sum;
}
