/* 1. A write is prepared: a new idempotency key, the same for all its attempts.
 * 2. attempt() sends it to the current endpoint and waits for the answer.
 * 3. 2xx: acknowledged; the time since the last acknowledgement is the gap.
 *
 * What can go wrong: the connection breaks, no answer comes within options->attempt_ms, or the
 * answer is 429, 503 or 504: the next endpoint is tried with the same key. Any other status is a
 * refusal that no retry cures, and ends the run. */
#include "tools/bench/bench_failover.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/os/clock.h"
#include "base/text/timestamp.h"
#include "tools/bench/bench_connection.h"
#include "tools/bench/bench_request.h"

#define RETRY_WAIT_MS 2 /* Between attempts: a node that refuses at once is not hammered. */

/* No status of HTTP. */
#define NO_ANSWER 0u

struct writer {
    const struct bench_options *options;
    struct sockaddr_storage addresses[ENDPOINTS_MAX];
    size_t endpoint; /* The current one. */
    uv_loop_t loop;
    uv_timer_t timer; /* Of the attempt. */
    struct bench_connections connections;
    struct bench_connection connection; /* To the current endpoint; zeroed if there is none. */
    enum { UNSENT, SENT, OVER } state;  /* Of the attempt. */
    unsigned status;                    /* With which it is over. */
    struct bench_request request;
    uint8_t *bytes;
    uint64_t acknowledged, attempts, longest_ns;
};

/* --- One attempt --- */

static struct writer *writer_of(const struct bench_connection *connection)
{
    return connection->all->loop->data;
}

static void end_attempt(struct writer *writer, unsigned status)
{
    if (writer->state != OVER) {
        writer->state = OVER;
        writer->status = status;
        (void)uv_timer_stop(&writer->timer); /* Cannot fail. */
        uv_stop(&writer->loop);
    }
}

static void on_ready(struct bench_connection *connection)
{
    struct writer *writer = writer_of(connection);

    if (writer->state == UNSENT) {
        writer->state = SENT;
        buffer_append(&connection->out, writer->bytes, writer->request.bytes.size);
        (void)bench_connection_send(connection); /* on_broken() has heard of a failure. */
    }
}

static bool on_answer(struct bench_connection *connection, unsigned status, struct slice body)
{
    struct writer *writer = writer_of(connection);
    bool was_asked = writer->state == SENT;

    (void)body;
    end_attempt(writer, was_asked ? status : NO_ANSWER);
    return was_asked;
}

static void on_broken(struct bench_connection *connection, enum bench_breach breach)
{
    (void)breach;
    end_attempt(writer_of(connection), NO_ANSWER);
}

static void on_late(uv_timer_t *timer)
{
    end_attempt(timer->loop->data, NO_ANSWER);
}

static void disconnect(struct writer *writer)
{
    if (writer->connection.all != NULL) {
        bench_connection_close(&writer->connection);
        (void)uv_run(&writer->loop, UV_RUN_DEFAULT); /* Until it is closed. */
        bench_connection_free(&writer->connection);
        writer->connection = (struct bench_connection){0};
    }
}

/* Send the write once. Gives the status, or NO_ANSWER. */
static unsigned attempt(struct writer *writer)
{
    writer->attempts++;
    writer->state = UNSENT;
    uv_update_time(&writer->loop);
    CHECK(uv_timer_start(&writer->timer, on_late, writer->options->attempt_ms, 0) == 0);
    if (writer->connection.all == NULL) {
        bench_connection_open(&writer->connection, &writer->connections,
                              (const struct sockaddr *)&writer->addresses[writer->endpoint],
                              &writer->options->endpoints.list[writer->endpoint]);
    } else if (bench_connection_is_ready(&writer->connection)) {
        on_ready(&writer->connection);
    }
    (void)uv_run(&writer->loop, UV_RUN_DEFAULT); /* Until end_attempt(). */
    return writer->status;
}

/* --- Writing --- */

static bool is_worth_a_retry(unsigned status)
{
    return status == NO_ANSWER || status == 429 || status == 503 || status == 504;
}

static void move_on(struct writer *writer)
{
    disconnect(writer);
    writer->endpoint = (writer->endpoint + 1) % writer->options->endpoints.count;
    clock_sleep_ms(RETRY_WAIT_MS);
}

static void note_gap(struct writer *writer, uint64_t last_ns, unsigned attempts)
{
    uint64_t now = clock_ns();
    uint64_t gap_ns = now - last_ns;
    char url[ADDRESS_URL_BYTES];
    char from[TIMESTAMP_BYTES];
    char to[TIMESTAMP_BYTES];

    if (gap_ns > writer->longest_ns) {
        writer->longest_ns = gap_ns;
    }
    if (gap_ns < writer->options->gap_ms * 1000000) {
        return;
    }
    timestamp_format(clock_wall_ms() - gap_ns / 1000000, from);
    timestamp_format(clock_wall_ms(), to);
    (void)printf("{\"event\":\"gap\",\"gap_ms\":%.1f,\"from\":\"%s\",\"to\":\"%s\","
                 "\"attempts\":%u,\"endpoint\":\"%s\"}\n",
                 (double)gap_ns / 1e6, from, to, attempts,
                 address_format_url(&writer->options->endpoints.list[writer->endpoint], url));
    (void)fflush(stdout); /* Who measures waits for this line. */
}

static enum status write_once(struct writer *writer, uint64_t number, uint64_t stamp,
                              uint64_t end_ns, unsigned *attempts, struct error *error)
{
    char url[ADDRESS_URL_BYTES];
    unsigned status;

    bench_request_write(&writer->request, number, stamp, writer->bytes);
    for (*attempts = 1;; (*attempts)++) {
        status = attempt(writer);
        if (status >= 200 && status <= 299) {
            return STATUS_OK;
        }
        if (!is_worth_a_retry(status)) {
            return error_set(
                error, STATUS_INVALID, "a write was rejected with HTTP status %u by %s", status,
                address_format_url(&writer->options->endpoints.list[writer->endpoint], url));
        }
        if (clock_ns() >= end_ns) {
            return STATUS_TIMEOUT;
        }
        move_on(writer);
    }
}

static enum status write_on(struct writer *writer, struct error *error)
{
    uint64_t begin_ns = clock_ns();
    uint64_t end_ns = begin_ns + writer->options->duration_ms * 1000000;
    uint64_t last_ns = begin_ns;
    enum status status = STATUS_OK;
    uint64_t stamp;
    unsigned attempts;

    CHECK(getrandom(&stamp, sizeof stamp, 0) == (ssize_t)sizeof stamp);
    while (clock_ns() < end_ns) {
        status = write_once(writer, writer->acknowledged, stamp + writer->acknowledged, end_ns,
                            &attempts, error);
        if (status == STATUS_INVALID) {
            return status;
        }
        if (status == STATUS_OK) {
            writer->acknowledged++;
            note_gap(writer, last_ns, attempts);
            last_ns = clock_ns();
        }
    }
    if (status == STATUS_TIMEOUT && clock_ns() - last_ns > writer->longest_ns) {
        writer->longest_ns = clock_ns() - last_ns; /* It ended in the middle of a gap. */
    }
    (void)printf("{\"event\":\"summary\",\"acknowledged\":%" PRIu64 ",\"attempts\":%" PRIu64
                 ",\"longest_gap_ms\":%.1f,\"ended_waiting\":%s}\n",
                 writer->acknowledged, writer->attempts, (double)writer->longest_ns / 1e6,
                 status == STATUS_TIMEOUT ? "true" : "false");
    if (writer->acknowledged == 0) {
        return error_set(error, STATUS_TIMEOUT,
                         "no write was acknowledged: does the cluster have a leader?");
    }
    return status == STATUS_TIMEOUT
               ? error_set(error, STATUS_TIMEOUT,
                           "the last write was still unacknowledged when the run ended")
               : STATUS_OK;
}

enum status bench_failover_run(const struct bench_options *options, struct error *error)
{
    struct writer writer = {
        .options = options,
        .connections = {.on_ready = on_ready, .on_answer = on_answer, .on_broken = on_broken},
    };
    enum status status;

    for (size_t i = 0; i < options->endpoints.count; i++) {
        status = address_resolve_blocking(&options->endpoints.list[i], &writer.addresses[i], error);
        if (status != STATUS_OK) {
            return status;
        }
    }
    CHECK(uv_loop_init(&writer.loop) == 0);
    CHECK(uv_timer_init(&writer.loop, &writer.timer) == 0);
    writer.loop.data = &writer;
    writer.connections.loop = &writer.loop;
    bench_connections_init(&writer.connections);
    writer.request = bench_request_keyed_put(options);
    writer.bytes = memory_new(writer.request.bytes.size);
    status = write_on(&writer, error);
    disconnect(&writer);
    uv_close((uv_handle_t *)&writer.timer, NULL);
    (void)uv_run(&writer.loop, UV_RUN_DEFAULT); /* Until it is closed. */
    CHECK(uv_loop_close(&writer.loop) == 0);
    bench_connections_free(&writer.connections);
    free(writer.bytes);
    bench_request_close(&writer.request);
    return status;
}
