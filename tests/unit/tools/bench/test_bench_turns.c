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
    return bench_turns_run(&f->options, &f->result, &f->error);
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
        TEST(flags_that_do_not_fit_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
