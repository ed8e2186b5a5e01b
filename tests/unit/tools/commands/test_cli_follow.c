/* holdfast session events --follow, against nodes that stop and refuse. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/core/limits.h"
#include "tests/lib/api/cli_fixture.h"
#include "tests/lib/base/scratch.h"
#include "tests/lib/tools/stopped_clock.h"

#define STREAM "Content-Type: text/event-stream\r\n"
#define EVENT(seq, data)                                                                           \
    "id: " seq "\ndata: {\"seq\":" seq ",\"id\":null,\"type\":\"t\",\"data\":" data                \
    ",\"created_at\":\"now\"}\n\n"
#define GONE                                                                                       \
    {                                                                                              \
        STUB_ANSWER, 404, JSON, "{\"type\":\"/problems/not-found\"}"                               \
    }

/* Standard output or error, while a command writes to it itself. */
struct capture {
    FILE *stream;
    int file;
    int before;
    char text[1024];
};

static void begin_capture(struct capture *capture, FILE *stream)
{
    capture->stream = stream;
    (void)fflush(stream);
    capture->file = scratch_file();
    capture->before = dup(fileno(stream));
    assert_true(capture->before >= 0);
    assert_int_equal(dup2(capture->file, fileno(stream)), fileno(stream));
}

static void end_capture(struct capture *capture)
{
    ssize_t size;

    (void)fflush(capture->stream);
    assert_true(dup2(capture->before, fileno(capture->stream)) >= 0);
    size = pread(capture->file, capture->text, sizeof capture->text - 1, 0);
    assert_true(size >= 0);
    capture->text[size] = '\0';
    assert_int_equal(close(capture->before), 0);
    assert_int_equal(close(capture->file), 0);
}

static void another_node_goes_on_behind_the_last_event(void **state)
{
    static const struct stub_step first[] = {
        {STUB_ANSWER, 200, STREAM,
         "retry: 1000\n\n" EVENT("1", "{\"n\":1.0}") ":\n\n" EVENT(
             "2", "\"\\u001b[31m\"") "id: 3\ndata: {\"se"},
        GONE,
        STUB_LAST};
    static const struct stub_step second[] = {
        {STUB_ANSWER, 200, STREAM,
         "id: 1\nevent: rewind\ndata: {\"after_seq\":1}\n\nevent: task\ndata: {}\n\n" EVENT("4",
                                                                                            "4")},

        STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *servers[] = {cli_serve(f, first), cli_serve(f, second)};
    struct capture capture;
    enum cli_exit code;
    char value[64];

    begin_capture(&capture, stdout);
    code = cli_call(f, "session", "events", "s1", "--follow", "--after", "0", "-t", CLI_PATIENCE,
                    NULL);
    end_capture(&capture);
    assert_int_equal(code, CLI_NOT_FOUND);
    assert_string_equal(capture.text,
                        "1  t  now  {\"n\":1.0}\n2  t  now  \"\\u001b[31m\"\n4  t  now  4\n");
    cli_header_of(stub_server_request(servers[0], 0), "Accept", value);
    assert_string_equal(value, "text/event-stream");
    assert_null(strstr(stub_server_request(servers[0], 0), "Last-Event-ID"));
    cli_header_of(stub_server_request(servers[1], 0), "Last-Event-ID", value);
    assert_string_equal(value, "2");
}

static void a_frame_may_come_in_many_pieces(void **state)
{
    struct cli_fixture *f = *state;
    struct buffer frames = BUFFER_EMPTY;
    struct stub_step steps[] = {{STUB_ANSWER, 200, STREAM, NULL}, GONE, STUB_LAST};
    struct capture capture;
    enum cli_exit code;

    memset(buffer_extend(&frames, LIMIT_EVENT_DATA_BYTES), ':', LIMIT_EVENT_DATA_BYTES);
    buffer_append_string(&frames, "\n" EVENT("1", "1") EVENT("2", "2"));
    buffer_append_byte(&frames, 0);
    steps[0].body = (const char *)frames.data;
    (void)cli_serve(f, steps);

    begin_capture(&capture, stdout);
    code = cli_call(f, "session", "events", "s1", "--follow", "--after", "0", "-t", CLI_PATIENCE,
                    NULL);
    end_capture(&capture);
    assert_int_equal(code, CLI_NOT_FOUND);
    assert_string_equal(capture.text, "1  t  now  1\n2  t  now  2\n");
    buffer_close(&frames);
}

static void json_comes_a_line_for_each_event(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, STREAM, EVENT("1", "1.50")}, GONE, STUB_LAST};
    struct cli_fixture *f = *state;
    struct capture capture;

    (void)cli_serve(f, script);
    begin_capture(&capture, stdout);
    (void)cli_call(f, "session", "events", "s1", "--follow", "-o", "json", "-t", CLI_PATIENCE,
                   NULL);
    end_capture(&capture);
    assert_string_equal(
        capture.text,
        "{\"seq\":1,\"id\":null,\"type\":\"t\",\"data\":1.50,\"created_at\":\"now\"}\n");
}

static void watch_prints_a_line_for_each_change(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, STREAM,
         "id: 41\nevent: mark\ndata: {\"revision\":41}\n\n"
         "id: 42\ndata: {\"revision\":42,\"time\":\"now\",\"changes\":["
         "{\"resource\":\"items/a\",\"action\":\"put\"},{\"resource\":\"tasks/t\",\"action\":"
         "\"delete\"}]}\n\n"},
        GONE,
        STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);
    struct capture capture;

    begin_capture(&capture, stdout);
    (void)cli_call(f, "watch", "items/&", "--user", "u1", "--after", "40", "-n", "blue", "-t",
                   CLI_PATIENCE, NULL);
    end_capture(&capture);
    assert_string_equal(capture.text, "42  now  put  items/a\n42  now  delete  tasks/t\n");
    cli_assert_request(
        server, 0, "GET /v1/namespaces/blue/changes?prefix=items%2F%26&after=40&user_id=u1", "");
}

static void it_ends_when_the_time_is_over(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 200, STREAM, ":\n\n"}, STUB_LAST};
    struct cli_fixture *f = *state;

    (void)cli_serve(f, script);
    assert_int_equal(cli_call(f, "session", "events", "s1", "--follow", "-t", "500ms", NULL),
                     CLI_OK);
}

/* Once, however long that lasts. */
static void it_says_why_no_node_answers(void **state)
{
    static const struct stub_step busy[] = {{STUB_ANSWER, 503, NULL, "{}"}, STUB_LAST};
    static const struct stub_step broken[] = {{STUB_CLOSE, 0, NULL, NULL}, STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *servers[] = {cli_serve(f, busy), cli_serve(f, broken)};
    struct capture capture;
    const char *found;

    begin_capture(&capture, stderr);
    stopped_clock_begin(0);
    (void)cli_call(f, "session", "events", "s1", "--follow", "-t", "1500ms", NULL);
    stopped_clock_end();
    end_capture(&capture);
    found = strstr(capture.text, "holdfast: no node has responded yet; last tried http://");
    assert_non_null(found);
    assert_null(strstr(found + 1, "holdfast: "));
    /* One attempt every 200 ms, to the end. */
    assert_int_equal(stub_server_count(servers[0]) + stub_server_count(servers[1]), 8);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, cli_setup, cli_teardown)
    const struct CMUnitTest tests[] = {
        TEST(another_node_goes_on_behind_the_last_event),
        TEST(a_frame_may_come_in_many_pieces),
        TEST(json_comes_a_line_for_each_event),
        TEST(watch_prints_a_line_for_each_change),
        TEST(it_says_why_no_node_answers),
        TEST(it_ends_when_the_time_is_over),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
