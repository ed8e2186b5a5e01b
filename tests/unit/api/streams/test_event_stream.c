/* Event streams, read as slowly and broken off as often as clients do. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "api/metrics/metrics.h"
#include "tests/lib/api/api_fixture.h"
#include "tests/lib/cluster/event_log_client.h"

#define EVENTS NS "/sessions/s/events"
#define PIECE  16000u
#define SEEDS  60u
#define STEPS  60u
#define NEW    (1ull << 50) /* Where the numbers of a restored cluster begin. */

/* A session, and one client that follows it. */
struct follower {
    struct api_fixture *f;
    struct event_log_client client;
    struct reply *reply; /* NULL: it is away. */
    unsigned random;
};

static unsigned draw(struct follower *follower, unsigned below)
{
    return (unsigned)rand_r(&follower->random) % below;
}

/* Gives its number. */
static uint64_t append(struct api_fixture *f, const char *data)
{
    struct reply *reply;
    char body[256];

    (void)snprintf(body, sizeof body, "{\"create\":{},\"events\":[{\"type\":\"t\",\"data\":%s}]}",
                   data);
    reply = api_expect(f, "POST", EVENTS, "", body, 201, "\"last_seq\":");
    return strtoull(strstr(reply_body(reply), "\"last_seq\":") + 11, NULL, 10);
}

static void come(struct follower *follower)
{
    char headers[96];

    (void)snprintf(headers, sizeof headers, "Accept: text/event-stream\r\nLast-Event-ID: %llu\r\n",
                   (unsigned long long)follower->client.last_id);
    follower->reply = api_start(follower->f, "GET", EVENTS, headers, slice_of(NULL, 0));
    api_finish(follower->f, follower->reply);
    assert_int_equal(follower->reply->status, 200);
    assert_non_null(follower->reply->source);
}

static void leave(struct follower *follower)
{
    api_free(follower->reply);
    follower->reply = NULL;
    event_log_client_return(&follower->client);
}

/* One piece, if there is any. */
static void take(struct follower *follower, size_t size)
{
    struct buffer bytes = BUFFER_EMPTY;
    bool goes_on = api_read(follower->reply, size, &bytes);

    assert_true(bytes.size <= size);
    event_log_client_take(&follower->client, buffer_slice(&bytes));
    buffer_close(&bytes);
    if (!goes_on) {
        leave(follower);
    }
}

/* Until there is no more at the moment. */
static void take_all(struct follower *follower)
{
    do {
        if (follower->reply == NULL) {
            come(follower);
        }
        take(follower, PIECE);
    } while (follower->reply == NULL || follower->reply->is_resumed);
}

static void turn(struct follower *follower)
{
    for (unsigned i = 0; i < 20; i++) {
        api_turn(follower->f);
    }
}

static struct follower follow(void **state)
{
    struct follower follower = {.f = *state};

    (void)append(follower.f, "1");
    come(&follower);
    take_all(&follower);
    return follower;
}

static void end(struct follower *follower)
{
    if (follower->reply != NULL) {
        leave(follower);
    }
    event_log_client_close(&follower->client);
}

/* --- Tests --- */

static void an_event_comes_when_it_is_appended(void **state)
{
    struct follower follower = follow(state);

    assert_int_equal(follower.client.n, 1);
    assert_false(follower.reply->is_resumed);
    (void)append(follower.f, "2");
    turn(&follower);
    assert_true(follower.reply->is_resumed);
    take(&follower, PIECE);
    assert_int_equal(follower.client.n, 2);
    (void)api_expect(follower.f, "PUT", NS "/sessions/other", "", "{}", 201, NULL);
    turn(&follower);
    assert_false(follower.reply->is_resumed); /* That is not its business. */
    end(&follower);
}

static bool shows(struct api_fixture *f, const char *line)
{
    const struct metrics_sources sources = {
        .threads = &f->thread.metrics, .n_threads = 1, .version = "1"};
    struct buffer text = BUFFER_EMPTY;
    bool has_line;

    metrics_write(&sources, &text);
    has_line = memmem(text.data, text.size, line, strlen(line)) != NULL;
    buffer_close(&text);
    return has_line;
}

static void streams_are_counted_until_their_clients_leave(void **state)
{
    struct follower follower = follow(state);

    assert_true(shows(follower.f, "\nholdfast_streams 1\n"));
    end(&follower);
    assert_true(shows(follower.f, "\nholdfast_streams 0\n"));
}

static void an_event_larger_than_a_piece_comes_whole(void **state)
{
    struct follower follower = follow(state);
    struct buffer body = BUFFER_EMPTY;

    buffer_append_string(&body, "{\"events\":[{\"type\":\"t\",\"data\":\"");
    memset(buffer_extend(&body, 100000), 'x', 100000);
    buffer_append_string(&body, "\"}]}");
    buffer_append_byte(&body, 0);
    (void)api_expect(follower.f, "POST", EVENTS, "", (const char *)body.data, 201, NULL);
    buffer_close(&body);
    turn(&follower);
    take(&follower, PIECE);
    assert_int_equal(follower.client.n, 1);
    assert_true(follower.reply->is_resumed);
    take_all(&follower);
    assert_int_equal(follower.client.n, 2);
    end(&follower);
}

static void tasks_of_the_session_are_told(void **state)
{
    struct follower follower = follow(state);

    (void)api_expect(follower.f, "POST", NS "/tasks", "",
                     "{\"tasks\":[{\"id\":\"t1\",\"agent_id\":\"a\",\"session_id\":\"s\"}]}", 201,
                     NULL);
    turn(&follower);
    take_all(&follower);
    assert_string_equal((const char *)follower.client.task.data,
                        "{\"id\":\"t1\",\"status\":\"queued\",\"error\":null,\"type\":null,"
                        "\"agent_id\":\"a\",\"attempt\":0,\"cancelling\":false,"
                        "\"suspended\":false}");
    (void)api_expect(follower.f, "POST", NS "/tasks/t1/cancel", "", "{}", 200, NULL);
    turn(&follower);
    take_all(&follower);
    assert_string_equal((const char *)follower.client.task.data,
                        "{\"id\":\"t1\",\"status\":\"cancelled\",\"error\":null,\"type\":null,"
                        "\"agent_id\":\"a\",\"attempt\":0,\"cancelling\":false,"
                        "\"suspended\":false}");
    leave(&follower);
    buffer_clear(&follower.client.task);
    take_all(&follower); /* Who returns hears of the newest one. */
    assert_non_null(strstr((const char *)follower.client.task.data, "\"cancelled\""));
    end(&follower);
}

static void only_the_message_of_a_fail_is_sent(void **state)
{
    static const struct {
        const char *error;
        const char *sent;
    } cases[] = {
        {"{\"type\":\"Error\",\"message\":\"hunter2\"}", "{\"type\":\"Error\",\"message\":null}"},
        {"{\"message\":\"hunter2\"}", "{\"type\":null,\"message\":null}"},
        {"{\"type\":\"Fail\",\"message\":\"sorry\"}", "{\"type\":\"Fail\",\"message\":\"sorry\"}"},
    };
    struct follower follower = follow(state);

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char body[128];
        char path[64];

        (void)snprintf(body, sizeof body,
                       "{\"tasks\":[{\"id\":\"t%zu\",\"agent_id\":\"a\",\"session_id\":\"s\"}]}",
                       i);
        (void)api_expect(follower.f, "POST", NS "/tasks", "", body, 201, NULL);
        (void)snprintf(body, sizeof body, "{\"epoch\":0,\"retry\":false,\"error\":%s}",
                       cases[i].error);
        (void)snprintf(path, sizeof path, NS "/tasks/t%zu/fail", i);
        (void)api_expect(follower.f, "POST", path, "", body, 200, cases[i].error + 1);
        turn(&follower);
        take_all(&follower);
        assert_non_null(strstr((const char *)follower.client.task.data, cases[i].sent));
    }
    end(&follower);
}

/* A browser gives up on any other status. */
static void without_a_leader_the_client_is_asked_to_return(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply;

    (void)append(f, "1");
    f->node->ticket_status = STATUS_NO_LEADER;
    reply = api_call(f, "GET", EVENTS, "Accept: text/event-stream\r\n", NULL);
    assert_int_equal(reply->status, 200);
    assert_string_equal(reply->content_type, "text/event-stream");
    assert_int_equal(strncmp(reply_body(reply), "retry: ", 7), 0);
    assert_null(reply->source);
    f->node->ticket_status = STATUS_OK;
}

static void what_can_never_be_streamed_is_refused(void **state)
{
    struct api_fixture *f = *state;

    api_refuses(f, "GET", EVENTS, "Accept: text/event-stream\r\n", NULL, "not-found", NULL);
    (void)append(f, "1");
    api_refuses(f, "GET", EVENTS "?consistency=stale", "Accept: text/event-stream\r\n", NULL,
                "invalid-field", "consistency");
    api_refuses(f, "GET", EVENTS "?after_seq=x", "Accept: text/event-stream\r\n", NULL,
                "invalid-field", "after_seq");
    api_refuses(f, "GET", EVENTS "?tasks=all", "Accept: text/event-stream\r\n", NULL,
                "invalid-field", "tasks");
}

static void a_stream_ends_when_the_server_stops_or_the_session_is_deleted(void **state)
{
    struct follower follower = follow(state);
    struct buffer bytes = BUFFER_EMPTY;

    follower.f->thread.is_draining = true;
    assert_false(api_read(follower.reply, PIECE, &bytes));
    follower.f->thread.is_draining = false;
    leave(&follower);
    come(&follower);
    take_all(&follower);
    (void)api_expect(follower.f, "DELETE", NS "/sessions/s", "", NULL, 204, NULL);
    turn(&follower);
    assert_true(follower.reply->is_resumed);
    assert_false(api_read(follower.reply, PIECE, &bytes));
    event_log_client_take(&follower.client, buffer_slice(&bytes));
    assert_int_equal(follower.client.n, 0);
    buffer_close(&bytes);
    end(&follower);
}

/* Append, rewind or trim near the end of the log, whose newest event was *@newest. */
static void change_log(struct follower *follower, uint64_t *newest)
{
    unsigned back = draw(follower, 6);
    char target[96];

    if (draw(follower, 3) != 0) {
        *newest = append(follower->f, "\"some text\"");
        return;
    }
    (void)snprintf(target, sizeof target, EVENTS "?%s=%llu",
                   draw(follower, 2) == 0 ? "after_seq" : "before_seq",
                   (unsigned long long)(*newest > back ? *newest - back : 0));
    (void)api_expect(follower->f, "DELETE", target, "", NULL, 200, NULL);
}

/* The client has the events of the log, and perhaps some before them that were trimmed since. */
static void compare_with_log(struct follower *follower)
{
    struct reply *reply = api_expect(follower->f, "GET", EVENTS "?limit=500", "", NULL, 200, NULL);
    const struct event_log_client *client = &follower->client;
    const char *at = strstr(reply_body(reply), "{\"seq\":");
    size_t i = 0;

    while (at != NULL && i < client->n && client->seqs[i] < strtoull(at + 7, NULL, 10)) {
        i++;
    }
    for (; at != NULL; at = strstr(at + 1, "{\"seq\":")) {
        assert_true(i < client->n);
        assert_int_equal(client->seqs[i++], strtoull(at + 7, NULL, 10));
    }
    assert_true(i == 0 || i == client->n);
}

/* It reads slowly, and goes and comes again, while the log changes. */
static void a_client_ends_with_the_log_as_it_is(void **state)
{
    unsigned n_rewinds = 0;

    for (unsigned seed = 1; seed <= SEEDS; seed++) {
        struct follower follower = {.f = *state, .random = seed};
        uint64_t newest = append(follower.f, "0");

        for (unsigned i = 0; i < STEPS; i++) {
            change_log(&follower, &newest);
            if (draw(&follower, 3) == 0) {
                turn(&follower);
            }
            if (follower.reply == NULL) {
                come(&follower);
            } else if (draw(&follower, 6) == 0) {
                leave(&follower);
            } else {
                take(&follower, 1 + draw(&follower, 300));
            }
        }
        turn(&follower);
        take_all(&follower);
        compare_with_log(&follower);
        n_rewinds += follower.client.n_rewinds;
        end(&follower);
    }
    assert_true(n_rewinds > SEEDS);
}

/* Append, and perhaps rewind: by a few events, or to one of the first. */
static void write_or_rewind(struct follower *follower)
{
    uint64_t after = draw(follower, 8);
    uint64_t newest = append(follower->f, "1");
    char target[96];

    if (draw(follower, 2) == 0 && newest > after) {
        after = newest - after;
    }
    if (draw(follower, 3) == 0) {
        (void)snprintf(target, sizeof target, EVENTS "?after_seq=%llu", (unsigned long long)after);
        (void)api_expect(follower->f, "DELETE", target, "", NULL, 200, NULL);
    }
}

/* The old cluster went on after the backup, and the client followed it. */
static void a_client_that_returns_after_a_restore_ends_with_the_log_as_it_is(void **state)
{
    (void)state;
    for (unsigned seed = 1; seed <= SEEDS; seed++) {
        struct follower follower = {.random = seed};
        struct api_fixture *old;
        struct api_fixture *restored;

        assert_int_equal(api_setup((void **)&old), 0);
        assert_int_equal(api_setup((void **)&restored), 0);
        for (unsigned i = draw(&follower, 8); i < 8; i++) {
            assert_int_equal(append(old, "0"), append(restored, "0"));
        }
        follower.f = old;
        take_all(&follower);
        for (unsigned i = draw(&follower, 8); i < 8; i++) {
            write_or_rewind(&follower);
            turn(&follower);
            take_all(&follower);
        }
        leave(&follower);
        state_rebase(restored->node->state, NEW);
        follower.f = restored;
        for (unsigned i = draw(&follower, 4); i < 4; i++) {
            write_or_rewind(&follower);
        }
        take_all(&follower);
        compare_with_log(&follower);
        end(&follower);
        (void)api_teardown((void **)&old);
        (void)api_teardown((void **)&restored);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)
    const struct CMUnitTest tests[] = {
        TEST(an_event_comes_when_it_is_appended),
        TEST(streams_are_counted_until_their_clients_leave),
        TEST(an_event_larger_than_a_piece_comes_whole),
        TEST(tasks_of_the_session_are_told),
        TEST(only_the_message_of_a_fail_is_sent),
        TEST(without_a_leader_the_client_is_asked_to_return),
        TEST(what_can_never_be_streamed_is_refused),
        TEST(a_stream_ends_when_the_server_stops_or_the_session_is_deleted),
        TEST(a_client_ends_with_the_log_as_it_is),
        cmocka_unit_test(a_client_that_returns_after_a_restore_ends_with_the_log_as_it_is),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
