/* A namespace moves from one cluster to another while clients write, as docs/export.md describes.
 * A variable takes the place of the balancer's map. */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/base/command_line.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/served_cluster.h"
#include "tests/lib/cluster/stream_client.h"

#define SHOP   "/v1/namespaces/shop"
#define ROUNDS 20u /* Of each client, before the move and after it. */

enum side { SOURCE, TARGET, SIDES };

/* What a client does in each round. */
enum work {
    APPEND_WITH_ID, /* The data of the event is the number of the round. */
    APPEND_WITH_KEY,
    COUNT,
    LOCK, /* Takes the lock and releases it. Its ETag is the fencing token. */
    WORKS
};

struct client {
    struct fixture *f;
    enum work work;
    pthread_t thread;
    struct http_client connections[SIDES];
    struct http_response response;
    atomic_uint n_rounds;  /* That were acknowledged. */
    atomic_uint n_refused; /* With read-only. */
    atomic_bool has_failed;
    unsigned long long token;
};

struct fixture {
    struct cluster clusters[SIDES];
    struct http_client nodes[SIDES][CLUSTER_NODES];
    struct answer answer;
    struct command_line cli;
    struct client clients[WORKS];
    unsigned n_running;
    atomic_uint side; /* Where the namespace is. */
    atomic_bool is_stopping;
    bool has_passed;
};

/* --- Clients --- */

/* Repeat the request until it is executed. False if it is refused for good. */
static bool call(struct client *client, const char *method, const char *target, const char *headers,
                 const char *body)
{
    struct patience patience = patience_start();
    struct http_response *response = &client->response;

    do {
        struct http_client *connection = &client->connections[atomic_load(&client->f->side)];

        if (http_call(connection, response, method, target, headers, body) != HTTP_ANSWERED) {
            continue;
        }
        if (response->status < 300) {
            return true;
        }
        if (http_header_is(response, "Holdfast-Problem", "read-only")) {
            atomic_fetch_add(&client->n_refused, 1);
        } else if (response->status < 500) {
            (void)fprintf(stderr, "%s %s: %s\n", method, target, (const char *)response->body.data);
            return false;
        }
    } while (patience_pause(&patience, 0));
    return false;
}

static bool take_and_release(struct client *client, unsigned round)
{
    unsigned long long token;
    char headers[96];
    char etag[32];

    (void)snprintf(headers, sizeof headers, "Idempotency-Key: take-%u\r\nIf-None-Match: *\r\n",
                   round);
    if (!call(client, "PUT", SHOP "/items/lock", headers, "1") ||
        !http_find_header(&client->response, "ETag", etag, sizeof etag)) {
        return false;
    }
    token = strtoull(etag + 1, NULL, 10);
    if (token <= client->token) {
        (void)fprintf(stderr, "the fencing token %llu came after %llu\n", token, client->token);
        return false;
    }
    client->token = token;
    (void)snprintf(headers, sizeof headers, "Idempotency-Key: release-%u\r\n", round);
    return call(client, "DELETE", SHOP "/items/lock", headers, NULL);
}

static bool write_round(struct client *client, unsigned round)
{
    char headers[64];
    char body[96];

    (void)snprintf(headers, sizeof headers, "Idempotency-Key: %u-%u\r\n", client->work, round);
    if (client->work == COUNT) {
        return call(client, "POST", SHOP "/items/counter?add=1", headers, NULL);
    }
    if (client->work == APPEND_WITH_KEY) {
        (void)snprintf(body, sizeof body, "{\"events\":[{\"type\":\"t\",\"data\":%u}]}", round);
        return call(client, "POST", SHOP "/sessions/keys/events", headers, body);
    }
    (void)snprintf(body, sizeof body, "{\"events\":[{\"id\":\"e%u\",\"type\":\"t\",\"data\":%u}]}",
                   round, round);
    return call(client, "POST", SHOP "/sessions/ids/events", NULL, body);
}

/* Each write is followed by an earlier one, as if its answer had been lost. So the target gets
 * requests that the source has executed. */
static void *run_client(void *data)
{
    struct client *client = data;

    for (unsigned round = 1; !atomic_load(&client->f->is_stopping); round++) {
        if (client->work == LOCK
                ? !take_and_release(client, round)
                : !write_round(client, round) || !write_round(client, round > 5 ? round - 5 : 1)) {
            atomic_store(&client->has_failed, true);
            break;
        }
        atomic_store(&client->n_rounds, round);
    }
    return NULL;
}

static void start_clients(struct fixture *f)
{
    for (enum work work = 0; work < WORKS; work++) {
        struct client *client = &f->clients[work];

        client->f = f;
        client->work = work;
        for (enum side side = 0; side < SIDES; side++) {
            client->connections[side] =
                cluster_client(&f->clusters[side].nodes[work % CLUSTER_NODES]);
        }
        assert_int_equal(pthread_create(&client->thread, NULL, run_client, client), 0);
        f->n_running++;
    }
}

static void stop_clients(struct fixture *f)
{
    atomic_store(&f->is_stopping, true);
    while (f->n_running > 0) {
        struct client *client = &f->clients[--f->n_running];

        assert_int_equal(pthread_join(client->thread, NULL), 0);
        http_client_close(&client->connections[SOURCE]);
        http_client_close(&client->connections[TARGET]);
        http_response_close(&client->response);
    }
}

static void await_count(struct client *client, atomic_uint *count, unsigned more)
{
    unsigned wanted = atomic_load(count) + more;
    struct patience patience = patience_start();

    while (atomic_load(count) < wanted) {
        assert_false(atomic_load(&client->has_failed));
        assert_true(patience_pause(&patience, atomic_load(count)));
    }
}

static void await_rounds(struct fixture *f)
{
    for (enum work work = 0; work < WORKS; work++) {
        await_count(&f->clients[work], &f->clients[work].n_rounds, ROUNDS);
    }
}

/* --- Checks --- */

static void open_stream(struct fixture *f, enum side side, unsigned long long last,
                        struct stream_client *stream)
{
    char request[256];

    (void)snprintf(request, sizeof request,
                   "GET " SHOP "/sessions/ids/events?after_seq=%llu HTTP/1.1\r\n"
                   "Host: 127.0.0.1\r\nAccept: text/event-stream\r\n\r\n",
                   last);
    stream_open(stream, f->clusters[side].nodes[0].api_port, request);
}

/* The stream continues after the event @last without a gap or a rewind. Returns its last event. */
static unsigned long long check_stream(struct stream_client *stream, unsigned long long last)
{
    const char *frame;
    const char *end;

    buffer_append_byte(&stream->body, '\0');
    assert_null(strstr((const char *)stream->body.data, "rewind"));
    for (frame = (const char *)stream->body.data; (end = strstr(frame, "\n\n")) != NULL;
         frame = end + 2) {
        const char *data = strstr(frame, "\"data\":");

        if (data != NULL && data < end) {
            assert_int_equal(strtoull(data + strlen("\"data\":"), NULL, 10), ++last);
            assert_int_equal(strtoull(strstr(frame, "id: ") + strlen("id: "), NULL, 10), last);
        }
    }
    stream_close(stream);
    return last;
}

static void await_last_event(struct fixture *f, struct stream_client *stream)
{
    char ending[128];

    expect(&f->answer, &f->nodes[TARGET][0], 200, "GET",
           SHOP "/sessions/ids/events?order=desc&limit=1", NULL, NULL);
    (void)snprintf(ending, sizeof ending, "\"data\":%lld,\"created_at\":\"%s\"}\n\n",
                   answer_integer(&f->answer, "items[0].data"),
                   answer_string(&f->answer, "items[0].created_at"));
    stream_expect(stream, ending);
}

static void check_writes(struct fixture *f)
{
    struct http_client *node = &f->nodes[TARGET][0];

    expect(&f->answer, node, 200, "GET", SHOP "/sessions/ids", NULL, NULL);
    assert_int_equal(answer_integer(&f->answer, "event_count"),
                     atomic_load(&f->clients[APPEND_WITH_ID].n_rounds));
    expect(&f->answer, node, 200, "GET", SHOP "/sessions/keys", NULL, NULL);
    assert_int_equal(answer_integer(&f->answer, "event_count"),
                     atomic_load(&f->clients[APPEND_WITH_KEY].n_rounds));
    expect(&f->answer, node, 200, "GET", SHOP "/items/counter", NULL, NULL);
    assert_int_equal(strtoull((const char *)f->answer.response.body.data, NULL, 10),
                     atomic_load(&f->clients[COUNT].n_rounds));
    for (enum work work = 0; work < WORKS; work++) {
        assert_false(atomic_load(&f->clients[work].has_failed));
    }
}

/* --- The move --- */

static void run_namespace(struct fixture *f, enum side side, const char *command, const char *file)
{
    assert_true(command_line_run(&f->cli, "-e http://127.0.0.1:%u -t %ums namespace %s %s%s",
                                 f->clusters[side].nodes[0].api_port, PATIENCE_MS, command,
                                 file[0] == '\0' ? "" : f->cli.directory, file));
}

static void a_namespace_moves_under_load(void **state)
{
    struct fixture *f = *state;
    struct stream_client stream;
    unsigned long long last;

    run_namespace(f, SOURCE, "create shop", "");
    expect(&f->answer, &f->nodes[SOURCE][0], 201, "PUT", SHOP "/sessions/ids", NULL, "{}");
    expect(&f->answer, &f->nodes[SOURCE][0], 201, "PUT", SHOP "/sessions/keys", NULL, "{}");
    open_stream(f, SOURCE, 0, &stream);
    start_clients(f);
    await_rounds(f);

    run_namespace(f, SOURCE, "patch shop --mode read-only", "");
    run_namespace(f, SOURCE, "list", "");
    assert_true(command_line_has(&f->cli, "read-only"));
    run_namespace(f, SOURCE, "export shop", "/shop.jsonl.zst");
    run_namespace(f, TARGET, "import shop", "/shop.jsonl.zst");
    for (enum work work = 0; work < WORKS; work++) {
        await_count(&f->clients[work], &f->clients[work].n_refused, 1);
    }
    atomic_store(&f->side, TARGET);
    await_rounds(f);
    run_namespace(f, SOURCE, "delete shop", "");

    assert_true(stream_finish(&stream));
    last = check_stream(&stream, 0);
    assert_true(last >= ROUNDS);
    open_stream(f, TARGET, last, &stream);
    await_rounds(f);
    stop_clients(f);
    check_writes(f);
    await_last_event(f, &stream);
    assert_int_equal(check_stream(&stream, last),
                     atomic_load(&f->clients[APPEND_WITH_ID].n_rounds));
    f->has_passed = true;
}

static int start_all(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    *state = f;
    for (enum side side = 0; side < SIDES; side++) {
        served_cluster_start(&f->clusters[side], f->nodes[side]);
    }
    f->cli.directory = f->clusters[SOURCE].directory;
    return 0;
}

static int end_all(void **state)
{
    struct fixture *f = *state;

    stop_clients(f);
    command_line_close(&f->cli);
    for (enum side side = 0; side < SIDES; side++) {
        served_cluster_end(&f->clusters[side], f->nodes[side], &f->answer, f->has_passed);
    }
    free(f);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_namespace_moves_under_load, start_all, end_all),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
