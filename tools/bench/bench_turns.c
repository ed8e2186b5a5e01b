/* The chat workload (bench_turns.h). A phase begins when all clients finish the previous one:
 *
 *   COUNTING  one client reads the statistics of the namespace
 *   FILLING   with --fill, all clients store sessions until there are enough
 *   TURNING   each client registers as a worker and repeats chat turns: ASK, POLL, READ, ANSWER.
 *             When time is up, it finishes its current turn, so every question gets an answer
 *   CHECKING  one client reads the statistics again, and checks the counts of events and tasks
 *
 * A request whose connection breaks, or that gets 429, 503 or 504, is retried unchanged. Any
 * other error response ends the run. */
#include "tools/bench/bench_turns.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/core/queue.h"
#include "base/os/clock.h"
#include "tools/bench/bench_answer.h"
#include "tools/bench/bench_chat.h"
#include "tools/bench/bench_connection.h"
#include "tools/bench/bench_ticker.h"

#define FILL_SESSIONS 50 /* Sessions per fill transaction. */
#define NS_PER_MS     UINT64_C(1000000)

enum phase { COUNTING, FILLING, TURNING, CHECKING, ENDED };
enum step { IDLE, STATS, FILL, REGISTER, ASK, POLL, READ, ANSWER };

struct client {
    struct run *run;
    struct bench_connection wire;
    uint64_t number;
    enum step step;
    struct buffer request; /* The current step's request, kept for retries. */
    bool was_connected;
    bool is_sent;
    uint64_t n_attempts; /* Times that the current request was sent. */
    uint64_t first_ns;   /* Time of the first attempt. */
    uint64_t last_ns;    /* Time of the latest attempt. */
    char setback[64];    /* Reason for the latest retry; "" if there was none. */
    bool is_early;       /* The client is in run->early. */
    struct link link;
    uint64_t epoch; /* Epoch of the client's worker instance. */
    uint64_t began_ns;
    struct bench_chat_task task;
};

struct counts {
    uint64_t events;
    uint64_t unfinished_tasks;
};

struct run {
    const struct bench_options *options;
    struct bench_turns_result *result;
    enum status status;
    struct error *error;
    uv_loop_t loop;
    uv_timer_t watchdog;
    struct bench_ticker ticker;
    /* With --rate, the clients whose next chat turn is not due yet, ordered by due time. */
    struct queue early;
    uint64_t n_scheduled; /* Turns scheduled so far; only with --rate. */
    struct sockaddr_storage addresses[ENDPOINTS_MAX];
    struct bench_connections wires;
    struct bench_chat chat;
    struct client *clients;
    enum phase phase;
    uint64_t n_busy; /* Clients that have not finished the phase. */
    uint64_t n_sessions;
    struct counts before;
    uint64_t phase_ns; /* When the phase began. */
    uint64_t measure_ns;
    uint64_t end_ns;
    uint64_t progress_ns;
    unsigned stall_s;
    uint64_t n_asked; /* Questions that were stored. */
    uint64_t n_taken; /* Tasks that polls returned. */
};

/* Stop the run. Unless @status is STATUS_OK, run->error must already hold the reason. */
static void end_run(struct run *run, enum status status)
{
    run->phase = ENDED;
    run->status = status;
    uv_close((uv_handle_t *)&run->watchdog, NULL);
    bench_ticker_close(&run->ticker);
    for (uint64_t i = 0; i < run->options->connections; i++) {
        bench_connection_close(&run->clients[i].wire);
    }
}

/* --- Requests --- */

static void on_ready(struct bench_connection *wire)
{
    struct client *client = CONTAINER_OF(wire, struct client, wire);

    if (!bench_connection_is_ready(wire)) {
        return;
    }
    if (!client->was_connected) {
        client->was_connected = true;
        /* Reset the stall timeout on each client's first connection, because hundreds of TLS
         * handshakes can take a long time. */
        client->run->progress_ns = uv_hrtime();
    }
    if (client->step == IDLE || client->is_sent || client->is_early) {
        return;
    }
    client->is_sent = true;
    client->last_ns = uv_hrtime();
    if (client->n_attempts++ == 0) {
        client->first_ns = client->last_ns;
    }
    buffer_append_slice(&wire->out, buffer_slice(&client->request));
    (void)bench_connection_send(wire); /* on_broken() reports a failure. */
}

/* Start @step. Returns the buffer in which to build its request; on_ready() sends it. */
static struct buffer *begin_step(struct client *client, enum step step)
{
    client->step = step;
    client->n_attempts = 0;
    client->setback[0] = '\0';
    buffer_clear(&client->request);
    return &client->request;
}

static void finish_phase(struct client *client)
{
    client->step = IDLE;
    client->run->n_busy--;
}

static void fill_next(struct client *client)
{
    struct run *run = client->run;
    uint64_t missing = run->options->sessions - run->n_sessions;
    uint64_t n = missing < FILL_SESSIONS ? missing : FILL_SESSIONS;

    if (n == 0) {
        finish_phase(client);
        return;
    }
    bench_chat_fill(&run->chat, run->n_sessions, n, begin_step(client, FILL));
    run->n_sessions += n;
    run->result->filled += n;
}

static void on_due(struct bench_ticker *ticker)
{
    struct run *run = ticker->owner;
    uint64_t now_ns = uv_hrtime();
    struct link *link;

    while ((link = queue_first(&run->early)) != NULL) {
        struct client *client = CONTAINER_OF(link, struct client, link);

        if (client->began_ns > now_ns) {
            bench_ticker_arm(ticker, now_ns, client->began_ns);
            return;
        }
        queue_remove(link);
        client->is_early = false;
        on_ready(&client->wire);
    }
}

/* Returns the time at which the next turn is due. */
static uint64_t schedule_turn(struct run *run, uint64_t now_ns)
{
    if (run->options->rate == 0) {
        return now_ns;
    }
    return run->phase_ns +
           (uint64_t)((double)run->n_scheduled++ * 1e9 / (double)run->options->rate);
}

static void ask_next(struct client *client, uint64_t now_ns)
{
    struct run *run = client->run;
    uint64_t due_ns = schedule_turn(run, now_ns);

    if (now_ns >= run->end_ns || due_ns >= run->end_ns) {
        finish_phase(client);
        return;
    }
    if (due_ns > now_ns) {
        client->is_early = true;
        queue_push(&run->early, &client->link);
        bench_ticker_arm(&run->ticker, now_ns, due_ns);
    }
    client->began_ns = due_ns;
    bench_chat_ask(&run->chat, bench_chat_choose_session(&run->chat, &run->n_sessions),
                   clock_wall_ms(), begin_step(client, ASK));
}

static enum phase next_phase(const struct run *run)
{
    if (run->phase == COUNTING && run->options->fill && run->n_sessions < run->options->sessions) {
        return FILLING;
    }
    return run->phase < TURNING && run->options->duration_ms > 0 ? TURNING : CHECKING;
}

static void begin_phase(struct run *run, enum phase phase, uint64_t now_ns)
{
    uint64_t n_clients = phase == FILLING || phase == TURNING ? run->options->connections : 1;

    run->phase = phase;
    run->phase_ns = now_ns;
    run->n_busy = n_clients;
    if (phase == TURNING) {
        run->measure_ns = now_ns + run->options->warmup_ms * NS_PER_MS;
        run->end_ns = run->measure_ns + run->options->duration_ms * NS_PER_MS;
    }
    for (uint64_t i = 0; i < n_clients; i++) {
        struct client *client = &run->clients[i];

        if (phase == FILLING) {
            fill_next(client);
        } else if (phase == TURNING) {
            bench_chat_register(&run->chat, i, begin_step(client, REGISTER));
        } else {
            bench_chat_stats(&run->chat, begin_step(client, STATS));
        }
    }
}

/* --- Responses --- */

/* Length of the "METHOD target" prefix of the client's request. */
static int request_name_length(const struct client *client)
{
    const uint8_t *end =
        memmem(client->request.data, client->request.size, " HTTP/", strlen(" HTTP/"));

    return (int)(end - client->request.data);
}

static void copy_printable(struct slice text, char *shown, size_t size)
{
    size_t n = text.size < size ? text.size : size - 1;

    for (size_t i = 0; i < n; i++) {
        shown[i] = (char)(text.data[i] >= ' ' && text.data[i] <= '~' ? text.data[i] : '?');
    }
    shown[n] = '\0';
}

static enum status refuse_answer(const struct client *client, const char *problem,
                                 struct slice answer)
{
    char shown[200];

    copy_printable(answer, shown, sizeof shown);
    return error_set(client->run->error, STATUS_INVALID, "%.*s %s: %s", request_name_length(client),
                     (const char *)client->request.data, problem, shown);
}

static void note_setback(struct client *client, const char *setback)
{
    copy_printable(slice_of_string(setback), client->setback, sizeof client->setback);
}

static void note_refusal(struct client *client, unsigned http_status, struct slice answer)
{
    char problem[LIMIT_ID_BYTES + 1];
    char text[sizeof problem + 32];
    bool has_problem = bench_answer_id(answer, "\"type\":\"/problems/", problem);

    (void)snprintf(text, sizeof text, "status %u%s%s", http_status, has_problem ? " " : "",
                   has_problem ? problem : "");
    note_setback(client, text);
}

static enum status check_counts(const struct run *run, struct counts after)
{
    uint64_t events =
        run->before.events + run->result->filled * BENCH_CHAT_FILL_EVENTS + 2 * run->result->turns;

    if (after.events != events || after.unfinished_tasks > run->before.unfinished_tasks) {
        return error_set(run->error, STATUS_INVALID,
                         "the namespace has %" PRIu64 " events and %" PRIu64
                         " unfinished tasks, but should have %" PRIu64 " and %" PRIu64
                         ": is another program writing to it?",
                         after.events, after.unfinished_tasks, events,
                         run->before.unfinished_tasks);
    }
    return STATUS_OK;
}

static enum status take_stats(struct client *client, struct slice answer)
{
    struct run *run = client->run;
    struct counts counts = {
        .events = bench_answer_number(answer, "\"events\":"),
        .unfinished_tasks = bench_answer_number(answer, "\"queued\":") +
                            bench_answer_number(answer, "\"running\":"),
    };

    finish_phase(client);
    if (run->phase == CHECKING) {
        return check_counts(run, counts);
    }
    run->before = counts;
    run->n_sessions = bench_answer_number(answer, "\"active\":") +
                      bench_answer_number(answer, "\"paused\":") +
                      bench_answer_number(answer, "\"closed\":");
    return STATUS_OK;
}

static enum status take_task(struct client *client, struct slice answer)
{
    struct bench_chat *chat = &client->run->chat;
    struct slice tasks = bench_answer_after(answer, "\"tasks\":[");

    if (slice_starts_with(tasks, slice_of_string("]"))) {
        note_setback(client, "no task");
        return STATUS_OK; /* The same poll is sent again. */
    }
    if (!bench_answer_id(tasks, "\"id\":\"", client->task.id) ||
        !bench_answer_id(tasks, "\"session_id\":\"", client->task.session_id)) {
        return refuse_answer(client, "returned no task with a session", answer);
    }
    client->run->n_taken++;
    client->task.epoch = bench_answer_number(tasks, "\"epoch\":");
    bench_chat_read(chat, &client->task, begin_step(client, READ));
    return STATUS_OK;
}

/* True if the page of session events contains a question, or is full of answers. The latter happens
 * when many questions were queued in one session. */
static bool is_valid_history(struct slice page)
{
    if (bench_answer_after(page, "\"type\":\"question\"").size > 0) {
        return true;
    }
    for (unsigned i = 0; i < BENCH_CHAT_READ_EVENTS && page.size > 0; i++) {
        page = bench_answer_after(page, "\"type\":\"answer\"");
    }
    return page.size > 0;
}

static void count_turn(const struct client *client, uint64_t now_ns)
{
    const struct run *run = client->run;

    run->result->turns++;
    run->result->completed += now_ns >= run->measure_ns && now_ns < run->end_ns ? 1 : 0;
    if (client->began_ns >= run->measure_ns) {
        histogram_record(&run->result->latency_ns, now_ns - client->began_ns);
    }
    if (run->options->prints_turns) {
        (void)printf("%" PRIu64 " %.3f\n", clock_wall_ms(),
                     (double)(now_ns - client->began_ns) / (double)NS_PER_MS);
        (void)fflush(stdout); /* A write error cannot be reported. */
    }
}

static enum status take_answer(struct client *client, struct slice answer, uint64_t now_ns)
{
    struct run *run = client->run;

    /* Reset the stall timeout, except for polls, which succeed even if no task arrives. */
    if (client->step != POLL) {
        run->progress_ns = now_ns;
    }
    switch (client->step) {
    case STATS:
        return take_stats(client, answer);
    case FILL:
        run->result->fill_ms = (now_ns - run->phase_ns) / NS_PER_MS;
        fill_next(client);
        break;
    case REGISTER:
        client->epoch = bench_answer_number(answer, "\"epoch\":");
        ask_next(client, now_ns);
        break;
    case ASK:
        run->n_asked++;
        bench_chat_poll(&run->chat, client->number, client->epoch, begin_step(client, POLL));
        break;
    case POLL:
        return take_task(client, answer);
    case READ:
        if (!is_valid_history(answer)) {
            return refuse_answer(client, "returned no question", answer);
        }
        bench_chat_answer(&run->chat, &client->task, clock_wall_ms(), begin_step(client, ANSWER));
        break;
    case ANSWER:
        count_turn(client, now_ns);
        ask_next(client, now_ns);
        break;
    case IDLE:
        break;
    }
    return STATUS_OK;
}

static bool on_answer(struct bench_connection *wire, unsigned http_status, struct slice body)
{
    struct client *client = CONTAINER_OF(wire, struct client, wire);
    struct run *run = client->run;
    uint64_t now_ns = uv_hrtime();
    enum status status;

    if (!client->is_sent) {
        return false;
    }
    client->is_sent = false;
    if (http_status == 429 || http_status == 503 || http_status == 504) {
        run->result->repeated++;
        note_refusal(client, http_status, body);
        bench_connection_pause(wire);
        return true;
    }
    status = http_status / 100 == 2 ? take_answer(client, body, now_ns)
                                    : refuse_answer(client, "was rejected", body);
    if (status != STATUS_OK || (run->n_busy == 0 && run->phase == CHECKING)) {
        end_run(run, status);
    } else if (run->n_busy == 0) {
        begin_phase(run, next_phase(run), now_ns);
        for (uint64_t i = 0; i < run->options->connections; i++) {
            /* Skip @client: its connection calls on_ready() once the HTTP parser has returned. */
            if (i != client->number) {
                on_ready(&run->clients[i].wire);
            }
        }
    }
    return true;
}

static void on_broken(struct bench_connection *wire, enum bench_breach breach)
{
    struct client *client = CONTAINER_OF(wire, struct client, wire);
    static const char *const setbacks[] = {[BENCH_NOT_CONNECTED] = "could not connect",
                                           [BENCH_LOST] = "connection lost",
                                           [BENCH_BAD_ANSWER] = "invalid response"};

    note_setback(client, setbacks[breach]);
    client->run->result->repeated += client->is_sent ? 1 : 0;
    client->is_sent = false;
}

/* --- Stall detection and reporting --- */

static const char *const step_names[] = {
    [STATS] = "statistics", [FILL] = "fill",    [REGISTER] = "registration", [ASK] = "question",
    [POLL] = "poll",        [READ] = "history", [ANSWER] = "answer"};

static void describe_client(const struct client *client, uint64_t now_ns, struct buffer *text)
{
    buffer_append_format(text, "    client %" PRIu64 ": %.*s: ", client->number,
                         request_name_length(client), (const char *)client->request.data);
    if (client->n_attempts == 0) {
        buffer_append_string(text, client->is_early ? "waits for its turn" : "not sent");
    } else {
        buffer_append_format(text, "first sent %.1f s ago, attempt %" PRIu64,
                             (double)(now_ns - client->first_ns) / 1e9, client->n_attempts);
        if (client->is_sent) {
            buffer_append_format(text, " has no response after %.1f s",
                                 (double)(now_ns - client->last_ns) / 1e9);
        } else {
            buffer_append_string(text, " failed");
        }
    }
    if (client->setback[0] != '\0') {
        buffer_append_format(text, "; last outcome: %s", client->setback);
    }
    buffer_append_string(text, "; ");
    bench_connection_describe(&client->wire, text);
    buffer_append_byte(text, '\n');
}

/* Insert @client into @oldest, which is sorted by the time of the latest attempt, oldest first.
 * The extra element receives the client that drops off the list. */
static void keep_oldest(const struct client *oldest[BENCH_TURNS_LISTED + 1], uint64_t n_before,
                        const struct client *client)
{
    uint64_t place = n_before < BENCH_TURNS_LISTED ? n_before : BENCH_TURNS_LISTED;

    for (; place > 0 && oldest[place - 1]->last_ns > client->last_ns; place--) {
        oldest[place] = oldest[place - 1];
    }
    oldest[place] = client;
}

/* Add the clients of @node that are at @step to the stall report, listing the longest waiting ones.
 * Each such group is listed separately, so that one stuck client is not hidden among hundreds of
 * others that wait for it. */
static void describe_group(const struct run *run, size_t node, enum step step, uint64_t now_ns)
{
    const struct endpoints *endpoints = &run->options->endpoints;
    const struct client *oldest[BENCH_TURNS_LISTED + 1];
    char url[ADDRESS_URL_BYTES];
    uint64_t n = 0;

    for (uint64_t i = node; i < run->options->connections; i += endpoints->count) {
        if (run->clients[i].step == step) {
            keep_oldest(oldest, n++, &run->clients[i]);
        }
    }
    if (n > 0) {
        buffer_append_format(&run->result->stall, "  %s, %s requests: %" PRIu64 "\n",
                             address_format_url(&endpoints->list[node], url), step_names[step], n);
    }
    for (uint64_t i = 0; i < n && i < BENCH_TURNS_LISTED; i++) {
        describe_client(oldest[i], now_ns, &run->result->stall);
    }
}

static void describe_stall(const struct run *run, uint64_t now_ns)
{
    buffer_append_format(
        &run->result->stall,
        "  questions stored: %" PRIu64 ", tasks received: %" PRIu64 ", answers stored: %" PRIu64
        ", requests repeated: %" PRIu64 ", clients waiting: %" PRIu64 "\n",
        run->n_asked, run->n_taken, run->result->turns, run->result->repeated, run->n_busy);
    for (size_t node = 0; node < run->options->endpoints.count; node++) {
        for (enum step step = STATS; step <= ANSWER; step++) {
            describe_group(run, node, step, now_ns);
        }
    }
}

static void on_watchdog(uv_timer_t *watchdog)
{
    struct run *run = watchdog->data;
    const char *why = run->wires.why;
    uint64_t now_ns = uv_hrtime();

    if (now_ns - run->progress_ns > NS_PER_MS * 1000 * run->stall_s) {
        describe_stall(run, now_ns);
        end_run(run,
                error_set(run->error, STATUS_TIMEOUT, "no progress for %u s: %s", run->stall_s,
                          why[0] != '\0' ? why
                                         : "are all endpoints reachable, and is there a leader?"));
    }
}

/* --- Starting and stopping the run --- */

static void start(struct run *run)
{
    const struct bench_options *options = run->options;

    bench_chat_init(&run->chat, options, clock_wall_ms() << 24 ^ uv_hrtime());
    CHECK(uv_loop_init(&run->loop) == 0);
    run->wires.loop = &run->loop;
    run->wires.with_bodies = true;
    run->wires.on_ready = on_ready;
    run->wires.on_answer = on_answer;
    run->wires.on_broken = on_broken;
    bench_connections_init(&run->wires);
    CHECK(uv_timer_init(&run->loop, &run->watchdog) == 0);
    run->watchdog.data = run;
    CHECK(uv_timer_start(&run->watchdog, on_watchdog, 1000, 1000) == 0);
    queue_init(&run->early);
    run->ticker.on_due = on_due;
    run->ticker.owner = run;
    bench_ticker_init(&run->ticker, &run->loop);
    run->clients = memory_new_zeroed(options->connections, sizeof *run->clients);
    /* Connect client 0 last. It sends the request that starts the run, which gives the other
     * clients time to connect. */
    for (uint64_t i = options->connections; i-- > 0;) {
        size_t node = i % options->endpoints.count;

        run->clients[i].run = run;
        run->clients[i].number = i;
        bench_connection_open(&run->clients[i].wire, &run->wires,
                              (const struct sockaddr *)&run->addresses[node],
                              &options->endpoints.list[node]);
    }
    run->progress_ns = uv_hrtime();
    begin_phase(run, COUNTING, run->progress_ns);
}

static void release(struct run *run)
{
    for (uint64_t i = 0; i < run->options->connections; i++) {
        bench_connection_free(&run->clients[i].wire);
        buffer_close(&run->clients[i].request);
    }
    free(run->clients);
    bench_ticker_free(&run->ticker);
    bench_chat_close(&run->chat);
}

enum status bench_turns_run(const struct bench_options *options, unsigned stall_s,
                            struct bench_turns_result *result, struct error *error)
{
    struct run *run = memory_new_zeroed(1, sizeof *run);
    enum status status =
        bench_connections_prepare(&run->wires, &options->endpoints, run->addresses, error);

    *result = (struct bench_turns_result){0};
    run->options = options;
    run->stall_s = stall_s;
    run->result = result;
    run->error = error;
    if (status == STATUS_OK) {
        start(run);
        (void)uv_run(&run->loop, UV_RUN_DEFAULT); /* Ends when all handles are closed. */
        CHECK(uv_loop_close(&run->loop) == 0);
        status = run->status;
        release(run);
    }
    bench_connections_free(&run->wires);
    free(run);
    return status;
}
