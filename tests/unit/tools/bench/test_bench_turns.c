/* The workload turns against a server that follows a script. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/text/uuid.h"
#include "tests/lib/api/stub_server.h"
#include "tests/lib/base/deadline.h"
#include "tools/bench/bench_chat.h"
#include "tools/bench/bench_turns.h"

#define STATS(sessions, events, queued)                                                            \
    "{\"sessions\":{\"active\":" #sessions "},\"events\":" #events                                 \
    ",\"tasks\":{\"queued\":" #queued ",\"running\":0}}"
#define TASK      "{\"tasks\":[{\"id\":\"t1\",\"session_id\":\"s1\",\"epoch\":9}]}"
#define WALL_MS   0x0123456789abU
#define WALL_UUID "01234567-89ab-7"

struct fixture {
    struct stub_server *server;
    struct bench_options options;
    struct bench_turns_result result;
    struct error error;
    struct buffer request;
};

static int setup(void **state)
{
    *state = calloc(1, sizeof(struct fixture));
    return *state == NULL ? -1 : 0;
}

static void close_server(const struct fixture *f)
{
    if (f->server != NULL) {
        stub_server_close(f->server);
    }
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    close_server(f);
    bench_options_close(&f->options);
    buffer_close(&f->request);
    buffer_close(&f->result.stall);
    free(f);
    return 0;
}

/* @flags are separated by spaces. */
static enum status parse(struct fixture *f, const char *flags)
{
    char line[256];
    char *argv[32];
    char *rest = line;
    int argc = 0;
    enum bench_action action;

    (void)snprintf(line, sizeof line, "bench --workload turns --connections 1 --endpoint %s %s",
                   f->server != NULL ? stub_server_url(f->server) : "127.0.0.1:1", flags);
    while (rest != NULL) {
        argv[argc++] = strsep(&rest, " ");
    }
    argv[argc] = NULL;
    bench_options_close(&f->options);
    return bench_options_parse(argc, argv, &f->options, &action, &f->error);
}

static enum status run(struct fixture *f, const struct stub_step *script, const char *flags)
{
    close_server(f);
    f->server = stub_server_open(script);
    assert_int_equal(parse(f, flags), STATUS_OK);
    return bench_turns_run(&f->options, BENCH_TURNS_STALL_S, &f->result, &f->error);
}

static void assert_contains(const char *text, const char *part)
{
    if (strstr(text, part) == NULL) {
        fail_msg("\"%s\" is not in: %s", part, text);
    }
}

static const char *after(const char *text, const char *part)
{
    assert_contains(text, part);
    return strstr(text, part) + strlen(part);
}

/* The two transactions of a turn, as text. */
static const char *transactions(struct fixture *f, const char *flags, uint64_t seed)
{
    const struct bench_chat_task task = {"t1", "s1", 9};
    struct bench_chat chat;

    assert_int_equal(parse(f, flags), STATUS_OK);
    buffer_clear(&f->request);
    bench_chat_init(&chat, &f->options, seed);
    bench_chat_ask(&chat, 7, WALL_MS, &f->request);
    bench_chat_answer(&chat, &task, WALL_MS, &f->request);
    bench_chat_close(&chat);
    buffer_append_byte(&f->request, 0);
    return (const char *)f->request.data;
}

static char version_after(const char *text, const char *part)
{
    return after(text, part)[strlen("01234567-89ab-")];
}

static void keys_and_ids_are_in_the_order_of_time(void **state)
{
    const char *text = transactions(*state, "--warmup 0", 1);

    assert_contains(after(text, "Idempotency-Key: " WALL_UUID), "Idempotency-Key: " WALL_UUID);
    assert_int_equal(version_after(text, "\"session_id\":\""), '7');
    assert_contains(text, "{\"id\":\"" WALL_UUID);
    assert_contains(text, "\"retention_ms\":60000}");
}

static void flags_choose_random_keys_and_ids_and_another_retention(void **state)
{
    const char *text =
        transactions(*state, "--random-keys --random-ids --no-event-ids --task-retention 1d", 1);

    assert_int_equal(version_after(text, "Idempotency-Key: "), '4');
    assert_int_equal(version_after(text, "\"session_id\":\""), '4');
    assert_null(strstr(text, "{\"id\":"));
    assert_contains(text, "\"retention_ms\":86400000}");
}

static void another_run_has_the_same_sessions_and_other_keys(void **state)
{
    char *first = strdup(transactions(*state, "--warmup 0", 1));
    const char *second = transactions(*state, "--warmup 0", 1000);

    assert_memory_equal(after(first, "sessions/"), after(second, "sessions/"), UUID_TEXT_BYTES);
    assert_memory_not_equal(after(first, "Key: "), after(second, "Key: "), UUID_TEXT_BYTES);
    free(first);
}

static void filling_adds_the_missing_sessions_and_checks_their_events(void **state)
{
    static const struct stub_step stored[] = {{STUB_ANSWER, 200, NULL, STATS(9, 5, 0)},
                                              {STUB_ANSWER, 200, NULL, "{}"},
                                              {STUB_ANSWER, 200, NULL, STATS(60, 413, 0)},
                                              STUB_LAST};
    static const struct stub_step lost[] = {{STUB_ANSWER, 200, NULL, STATS(9, 5, 0)},
                                            {STUB_ANSWER, 200, NULL, STATS(60, 412, 0)},
                                            STUB_LAST};
    static const struct stub_step unfinished[] = {{STUB_ANSWER, 200, NULL, STATS(9, 5, 0)},
                                                  {STUB_ANSWER, 200, NULL, STATS(60, 413, 1)},
                                                  STUB_LAST};
    static const char flags[] = "--fill --sessions 60 --duration 0";
    struct fixture *f = *state;

    assert_int_equal(run(f, stored, flags), STATUS_OK);
    assert_int_equal(f->result.filled, 51);
    assert_int_equal(stub_server_count(f->server), 4);
    assert_int_equal(run(f, lost, flags), STATUS_INVALID);
    assert_contains(f->error.text, "412 events and 0 unfinished tasks, but should have 413 and 0");
    assert_int_equal(run(f, unfinished, flags), STATUS_INVALID);
    assert_contains(f->error.text, "1 unfinished");
}

static void a_request_is_repeated_unchanged_until_it_is_answered_or_refused(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, NULL, STATS(0, 0, 0)},
        {STUB_ANSWER, 201, NULL, "{\"epoch\":4}"},
        {STUB_ANSWER, 504, NULL, "{}"},
        {STUB_CLOSE, 0, NULL, NULL},
        {STUB_ANSWER, 200, NULL, "{}"},
        {STUB_ANSWER, 200, NULL, "{\"tasks\":[]}"},
        {STUB_ANSWER, 200, NULL, TASK},
        {STUB_ANSWER, 200, NULL, "{\"events\":[{\"type\":\"question\"}]}"},
        {STUB_ANSWER, 409, NULL, "fenced\033"},
        STUB_LAST};
    struct fixture *f = *state;

    assert_int_equal(run(f, script, "--duration 1h"), STATUS_INVALID);

    assert_string_equal(f->error.text,
                        "POST /v1/namespaces/default/transactions was rejected: fenced?");
    assert_int_equal(f->result.repeated, 2);
    assert_int_equal(f->result.turns, 0);
    assert_string_equal(stub_server_request(f->server, 2), stub_server_request(f->server, 4));
    assert_contains(stub_server_request(f->server, 6), "{\"epoch\":4,\"holding\":{}");
    assert_contains(stub_server_request(f->server, 7), "sessions/s1/events?order=desc&limit=20");
    assert_contains(stub_server_request(f->server, 8), "t1/complete\",\"body\":{\"epoch\":9}");
}

static const char *error_after_answers(struct fixture *f, unsigned n_answers)
{
    static char page[1024];
    static const struct stub_step script[] = {{STUB_ANSWER, 200, NULL, STATS(0, 0, 0)},
                                              {STUB_ANSWER, 201, NULL, "{\"epoch\":4}"},
                                              {STUB_ANSWER, 200, NULL, "{}"},
                                              {STUB_ANSWER, 200, NULL, TASK},
                                              {STUB_ANSWER, 200, NULL, page},
                                              {STUB_ANSWER, 409, NULL, "fenced"},
                                              STUB_LAST};
    char *end = stpcpy(page, "{\"items\":[");

    for (unsigned i = 1; i <= n_answers; i++) {
        end = stpcpy(stpcpy(end, "{\"type\":\"answer\"}"), i < n_answers ? "," : "]}");
    }
    assert_int_equal(run(f, script, "--duration 1h"), STATUS_INVALID);
    return f->error.text;
}

static void only_a_full_page_of_answers_may_lack_the_question(void **state)
{
    assert_contains(error_after_answers(*state, BENCH_CHAT_READ_EVENTS - 1), "no question");
    assert_contains(error_after_answers(*state, BENCH_CHAT_READ_EVENTS), "rejected: fenced");
}

static void a_turn_waits_until_it_is_due(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, NULL, STATS(0, 0, 0)},
        {STUB_ANSWER, 201, NULL, "{\"epoch\":4}"},
        {STUB_ANSWER, 200, NULL, "{}"},
        {STUB_ANSWER, 200, NULL, TASK},
        {STUB_ANSWER, 200, NULL, "{\"events\":[{\"type\":\"question\"}]}"},
        {STUB_ANSWER, 200, NULL, "{}"},
        {STUB_ANSWER, 409, NULL, "the second turn"},
        STUB_LAST};
    struct fixture *f = *state;
    uint64_t began_ms = now_ms();

    assert_int_equal(run(f, script, "--rate 5 --duration 1h"), STATUS_INVALID);

    assert_int_equal(f->result.turns, 1);
    assert_true(now_ms() - began_ms >= 200);
}

/* Returns the report. */
static const char *stall(struct fixture *f)
{
    assert_int_equal(bench_turns_run(&f->options, 3, &f->result, &f->error), STATUS_TIMEOUT);
    assert_contains(f->error.text, "no progress for 3 s: ");
    buffer_append_byte(&f->result.stall, 0);
    return (const char *)f->result.stall.data;
}

static void a_stall_names_the_request_without_a_response(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, NULL, STATS(0, 0, 0)},
        {STUB_ANSWER, 201, NULL, "{\"epoch\":4}"},
        {STUB_ANSWER, 200, NULL, "{}"},
        {STUB_ANSWER, 200, NULL, TASK},
        {STUB_ANSWER, 200, NULL, "{\"events\":[{\"type\":\"question\"}]}"},
        {STUB_ANSWER, 504, NULL, "{\"type\":\"/problems/outcome-unknown\033\"}"},
        {STUB_SILENT, 0, NULL, NULL},
        STUB_LAST};
    struct fixture *f = *state;
    const char *report;

    f->server = stub_server_open(script);
    assert_int_equal(parse(f, "--duration 1h"), STATUS_OK);
    report = stall(f);

    assert_contains(report, "questions stored: 1, tasks received: 1, answers stored: 0, "
                            "requests repeated: 1, clients waiting: 1\n");
    assert_contains(after(report, stub_server_url(f->server)), ", answer requests: 1\n");
    assert_contains(report, "client 0: POST /v1/namespaces/default/transactions: first sent ");
    assert_contains(report, "attempt 2 has no response after ");
    assert_contains(report,
                    "last outcome: status 504 outcome-unknown?; connection open from port ");
    assert_contains(report, "(bytes: 0 unsent, 0 unacknowledged, 0 received, 0 unread)\n");
}

#define PART_OF_RESPONSE "HTTP/1.1 200 OK\r\n"

/* No poll gets a task, and that of the last client gets only a part of its response. */
static bool answer_without_tasks(void *data, const char *request, size_t size,
                                 struct buffer *answer)
{
    static const char stuck[] = "POST /v1/namespaces/default/agents/bench-chat/instances/w3/poll ";
    static const char body[] = "{\"epoch\":4,\"tasks\":[]}";

    (void)data;
    buffer_append_string(answer, PART_OF_RESPONSE);
    if (!slice_starts_with(slice_of(request, size), slice_of_string(stuck))) {
        pause_ms(5); /* Like a poll that waits, so that the test does not spin. */
        buffer_append_format(answer, "Content-Length: %zu\r\n\r\n%s", strlen(body), body);
    }
    return true;
}

static void a_stall_lists_a_few_clients_and_the_stuck_one_first(void **state)
{
    struct fixture *f = *state;
    const char *report;

    _Static_assert(BENCH_TURNS_LISTED + 1 == 4, "one client more than are listed");
    f->server = stub_server_open_with(answer_without_tasks, NULL);
    assert_int_equal(parse(f, "--duration 1h --connections 4"), STATUS_OK);
    report = stall(f);

    assert_contains(report, "questions stored: 4, tasks received: 0");
    assert_contains(report, ", poll requests: 4\n    client 3: ");
    report = after(report, "0 unacknowledged, 17 received, 0 unread)\n");
    for (unsigned i = 1; i < BENCH_TURNS_LISTED; i++) {
        report = after(after(report, "last outcome: no task"), "\n");
    }
    assert_string_equal(report, "");
}

static void a_stall_names_a_handshake_without_a_response(void **state)
{
    static const struct stub_step script[] = {{STUB_SILENT, 0, NULL, NULL}, STUB_LAST};
    struct fixture *f = *state;
    const char *report;

    f->server = stub_server_open(script);
    assert_int_equal(parse(f, "--duration 1h"), STATUS_OK);
    f->options.endpoints.list[0].scheme = ADDRESS_HTTPS;
    report = stall(f);

    assert_contains(report, ", statistics requests: 1\n");
    assert_contains(report, "stats: not sent; connection in the TLS handshake from port ");
}

static void flags_that_do_not_fit_are_refused(void **state)
{
    assert_int_equal(parse(*state, "--pipeline 2"), STATUS_INVALID);
    assert_int_equal(parse(*state, "--duration 0"), STATUS_INVALID);
    assert_int_equal(parse(*state, "--task-retention 86401"), STATUS_INVALID);
    assert_int_equal(parse(*state, "--token-file /dev/null"), STATUS_INVALID);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(keys_and_ids_are_in_the_order_of_time),
        TEST(flags_choose_random_keys_and_ids_and_another_retention),
        TEST(another_run_has_the_same_sessions_and_other_keys),
        TEST(filling_adds_the_missing_sessions_and_checks_their_events),
        TEST(a_request_is_repeated_unchanged_until_it_is_answered_or_refused),
        TEST(only_a_full_page_of_answers_may_lack_the_question),
        TEST(a_turn_waits_until_it_is_due),
        TEST(a_stall_names_the_request_without_a_response),
        TEST(a_stall_lists_a_few_clients_and_the_stuck_one_first),
        TEST(a_stall_names_a_handshake_without_a_response),
        TEST(flags_that_do_not_fit_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
