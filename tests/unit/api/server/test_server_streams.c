/* Answers of the server whose body comes from a source, a piece at a time. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "api/server/connection.h"
#include "api/server/handlers.h"
#include "api/server/routes.h"
#include "base/core/memory.h"
#include "tests/lib/api/client.h"
#include "tests/lib/api/server_fixture.h"
#include "tests/lib/base/patience.h"

/* A body from a source, of which each byte says where it is. Reading it can be made to fail. */
#define STREAM_BYTES (32u << 20)

static atomic_uint n_sources; /* Open ones. */
static atomic_uint_fast64_t stream_read_bytes;
static atomic_uint_fast64_t stream_fails_at; /* 0: never. */
static atomic_bool stream_is_short;          /* It ends there as if that were all. */

static uint8_t stream_byte(uint64_t offset)
{
    return (uint8_t)(offset * 2654435761u >> 13);
}

struct stream {
    struct body_source source;
    uint64_t next;
};

static enum body_progress read_stream(struct body_source *source, size_t size, struct buffer *bytes)
{
    struct stream *stream = CONTAINER_OF(source, struct stream, source);
    uint64_t fails_at = atomic_load(&stream_fails_at);

    if (fails_at != 0 && stream->next + size > fails_at) {
        return atomic_load(&stream_is_short) ? BODY_END : BODY_FAILED;
    }
    assert_true(stream->next + size <= source->size);
    for (size_t i = 0; i < size; i++) {
        buffer_append_byte(bytes, stream_byte(stream->next++));
    }
    (void)atomic_fetch_add(&stream_read_bytes, size);
    return stream->next < source->size ? BODY_MORE : BODY_END;
}

static void close_stream(struct body_source *source)
{
    (void)atomic_fetch_sub(&n_sources, 1);
    free(CONTAINER_OF(source, struct stream, source));
}

static void get_stream(struct request *request)
{
    struct response response = {.status = 200, .is_cacheable = true};
    struct stream *stream = memory_new_zeroed(1, sizeof(*stream));

    stream->source =
        (struct body_source){.size = STREAM_BYTES, .read = read_stream, .close = close_stream};
    response.source = &stream->source;
    (void)atomic_fetch_add(&n_sources, 1);
    request_respond(request, &response);
}

const struct route routes[] = {
    {.pattern = "/stream", .get = {get_stream, RIGHT_FREE}},
    {.pattern = "/livez", .get = {livez_get, RIGHT_FREE}, .local = true},
    {.pattern = "/metrics", .get = {metrics_get, RIGHT_FREE}, .local = true},
    {.pattern = NULL},
};

static int reset(void **state)
{
    atomic_store(&stream_read_bytes, 0);
    atomic_store(&stream_fails_at, 0);
    atomic_store(&stream_is_short, false);
    assert_int_equal(atomic_load(&n_sources), 0);
    return server_reset(state);
}

#define STREAM "GET /stream HTTP/1.1\r\n" HOST "\r\n"

static void assert_stream(struct slice body)
{
    assert_int_equal(body.size, STREAM_BYTES);
    for (size_t i = 0; i < body.size; i++) {
        if (body.data[i] != stream_byte(i)) {
            fail_msg("byte %zu is wrong", i);
        }
    }
}

static void a_streamed_body_arrives_whole(void **state)
{
    struct server *server = server_start_plain();
    struct answers answers = {0};
    int fd = client_connect(server_port(server));

    (void)state;
    client_send(fd, STREAM);
    assert_int_equal(client_answer(fd, &answers), 200);
    assert_true(answers_head_has(&answers, "Content-Length: 33554432"));
    assert_false(answers_head_has(&answers, "Cache-Control: no-store"));
    assert_stream(answers.body);
    client_send(fd, LIVEZ); /* The connection goes on. */
    assert_int_equal(client_answer(fd, &answers), 200);
    client_close(fd, &answers);
    server_stop(server);
    assert_int_equal(atomic_load(&n_sources), 0);
}

/* Its client decides how long it takes, so it would say nothing of how quick the node is. */
static void a_streamed_body_is_counted_and_not_timed(void **state)
{
    struct server *server = server_start_plain();
    struct answers answers = {0};
    int fd = client_connect(server_port(server));

    (void)state;
    client_send(fd, STREAM LIVEZ);
    assert_int_equal(client_answer(fd, &answers), 200);
    assert_int_equal(client_answer(fd, &answers), 200);
    client_send(fd, "GET /metrics HTTP/1.1\r\n" HOST "\r\n");
    assert_int_equal(client_answer(fd, &answers), 200);
    assert_true(answers_body_has(&answers, "_requests_total{route=\"/stream\",method=\"GET\""));
    assert_true(answers_body_has(&answers, "_duration_seconds_count{route=\"/livez\""));
    assert_false(answers_body_has(&answers, "_duration_seconds_count{route=\"/stream\""));
    client_close(fd, &answers);
    server_stop(server);
}

static void a_streamed_body_is_left_out_for_head(void **state)
{
    struct server *server = server_start_plain();
    struct answers answers = {0};
    int fd = client_connect(server_port(server));

    (void)state;
    client_send(fd, "HEAD /stream HTTP/1.1\r\n" HOST "\r\n" LIVEZ);
    assert_int_equal(client_answer_to(fd, &answers, true), 200);
    assert_true(answers_head_has(&answers, "Content-Length: 33554432"));
    assert_int_equal(client_answer(fd, &answers), 200);
    client_close(fd, &answers);
    server_stop(server);
    assert_int_equal(atomic_load(&stream_read_bytes), 0);
    assert_int_equal(atomic_load(&n_sources), 0);
}

static void requests_behind_a_stream_wait_their_turn(void **state)
{
    struct server *server = server_start_plain();
    struct answers answers = {0};
    int fd = client_connect(server_port(server));

    (void)state;
    client_send(fd, LIVEZ STREAM STREAM "GET /livez HTTP/1.1\r\n" HOST "Connection: close\r\n\r\n");
    assert_int_equal(client_answer(fd, &answers), 200);
    assert_int_equal(client_answer(fd, &answers), 200);
    assert_stream(answers.body);
    assert_int_equal(client_answer(fd, &answers), 200);
    assert_stream(answers.body);
    assert_int_equal(client_answer(fd, &answers), 200);
    client_assert_end(fd, &answers);
    client_close(fd, &answers);
    server_stop(server);
    assert_int_equal(atomic_load(&n_sources), 0);
}

/* It neither keeps the others of its thread waiting, nor is more read for it than the sockets and
 * one piece hold; and it is cut off in the end. */
static void a_client_that_does_not_take_its_stream_costs_little(void **state)
{
    struct connection_times times = server_patient_times();
    struct server *server;
    struct answers answers = {0};
    struct patience patience = patience_start();
    int fd;

    (void)state;
    times.write_ms = 300;
    server = server_start(&(struct server_options){.times = &times});
    fd = client_connect(server_port(server));
    client_send(fd, STREAM);
    for (unsigned i = 0; i < 50 || atomic_load(&stream_read_bytes) == 0; i++) {
        server_turn(server_port(server), &patience);
    }
    while (atomic_load(&n_sources) > 0) {
        server_turn(server_port(server), &patience);
    }
    assert_true(atomic_load(&stream_read_bytes) < STREAM_BYTES / 2);
    client_close(fd, &answers);
    server_stop(server);
}

static void a_client_that_leaves_its_stream_releases_it(void **state)
{
    struct server *server = server_start_plain();
    struct answers answers = {0};
    int fd = client_connect(server_port(server));
    struct patience patience = patience_start();

    (void)state;
    client_send(fd, STREAM);
    while (atomic_load(&stream_read_bytes) == 0) {
        server_turn(server_port(server), &patience);
    }
    client_close(fd, &answers);
    while (atomic_load(&n_sources) > 0) {
        server_turn(server_port(server), &patience);
    }
    server_stop(server);
}

static void a_stream_that_is_not_whole_ends_the_connection(void **state)
{
    struct server *server = server_start_plain();

    (void)state;
    atomic_store(&stream_fails_at, 1000000);
    for (unsigned is_short = 0; is_short < 2; is_short++) {
        struct answers answers = {0};
        int fd = client_connect(server_port(server));

        atomic_store(&stream_is_short, is_short);
        client_send(fd, STREAM LIVEZ);
        assert_int_equal(client_answer(fd, &answers), 0);
        assert_true(answers.bytes.size < 1000000 + 1000);
        assert_int_equal(atomic_load(&n_sources), 0);
        client_close(fd, &answers);
    }
    server_stop(server);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_streamed_body_arrives_whole, reset),
        cmocka_unit_test_setup(a_streamed_body_is_counted_and_not_timed, reset),
        cmocka_unit_test_setup(a_streamed_body_is_left_out_for_head, reset),
        cmocka_unit_test_setup(requests_behind_a_stream_wait_their_turn, reset),
        cmocka_unit_test_setup(a_client_that_does_not_take_its_stream_costs_little, reset),
        cmocka_unit_test_setup(a_client_that_leaves_its_stream_releases_it, reset),
        cmocka_unit_test_setup(a_stream_that_is_not_whole_ends_the_connection, reset),
    };

    /* The daemon ignores it too: a broken connection is a status. */
    (void)signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
