/* What common stream libraries send, and what they need in a stream. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "api/streams/live_body.h"
#include "api/thread/node_status.h"
#include "tests/lib/api/api_fixture.h"

#define EVENTS NS "/sessions/s/events"
#define STREAM "Accept: text/event-stream\r\n"
#define PIECE  16000u
/* U+0085, U+2028 and U+2029, and two characters that begin with the same bytes. */
#define LINE_ENDS "\xc2\x85\xe2\x80\xa8\xe2\x80\xa9\xc2\xa0\xe2\x80\xa6"
#define ESCAPED   "\\u0085\\u2028\\u2029\xc2\xa0\xe2\x80\xa6"

static void append_two(struct api_fixture *f)
{
    (void)api_expect(f, "POST", EVENTS, "",
                     "{\"create\":{},\"events\":[{\"type\":\"t\",\"data\":1},"
                     "{\"type\":\"t\",\"data\":\"" LINE_ENDS "\"}]}",
                     201, NULL);
}

static struct reply *get(struct api_fixture *f, const char *target, const char *headers)
{
    struct reply *reply = api_start(f, "GET", target, headers, slice_of(NULL, 0));

    api_finish(f, reply);
    assert_int_equal(reply->status, 200);
    return reply;
}

/* All that the stream has now, read in pieces of @size. Valid until the next call. */
static const char *take(struct reply *reply, size_t size)
{
    static struct buffer text;

    buffer_clear(&text);
    do {
        assert_true(api_read(reply, size, &text));
    } while (reply->is_resumed);
    buffer_append_byte(&text, 0);
    return (const char *)text.data;
}

static void expect_first_id(struct api_fixture *f, const char *target, const char *headers,
                            const char *line)
{
    struct reply *reply = get(f, target, headers);
    const char *first = strstr(take(reply, PIECE), "\nid: ");

    assert_non_null(first);
    assert_memory_equal(first + 1, line, strlen(line));
    api_free(reply);
}

static void the_last_id_may_be_in_the_query(void **state)
{
    struct api_fixture *f = *state;

    append_two(f);
    expect_first_id(f, EVENTS "?lastEventId=1", STREAM, "id: 2\n");
    expect_first_id(f, EVENTS "?after_seq=0&lastEventId=1", STREAM, "id: 2\n");
    expect_first_id(f, EVENTS "?&lastEventId=1", STREAM, "id: 2\n");
    expect_first_id(f, EVENTS "?after_seq=1&lastEventId=", STREAM, "id: 2\n");
    expect_first_id(f, EVENTS "?lastEventId=0", STREAM "Last-Event-ID: 1\r\n", "id: 2\n");
    expect_first_id(f, EVENTS "?lastEventId=x", STREAM, "id: 0\nevent: rewind\n");
    expect_first_id(f, NS "/changes?lastEventId=1", "", "id: 2\ndata: ");
}

static void an_empty_line_comes_only_after_data(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply;
    const char *text;

    append_two(f);
    reply = get(f, EVENTS "?after_seq=2", STREAM);
    text = take(reply, PIECE);
    assert_memory_equal(text, "retry: ", 7);
    assert_string_equal(strchr(text, '\n'), "\n");
    CONTAINER_OF(reply->source, struct live_body, source)->is_quiet = true;
    assert_string_equal(take(reply, PIECE), ":\n");
    api_free(reply);

    f->node->ticket_status = STATUS_NO_LEADER;
    assert_string_equal(strchr(reply_body(api_call(f, "GET", EVENTS, STREAM, NULL)), '\n'), "\n");
    f->node->ticket_status = STATUS_OK;
}

static void expect_heartbeat(struct api_fixture *f, const char *target, const char *start,
                             uint64_t most_ms)
{
    struct reply *reply = get(f, target, STREAM);
    struct live_body *body = CONTAINER_OF(reply->source, struct live_body, source);
    const uv_loop_t *loop = body->thread->deadlines.timer.loop;
    const char *text = take(reply, PIECE);

    assert_memory_equal(text, start, strlen(start));
    assert_null(strstr(text, "\n\n"));
    for (unsigned i = 0; i < 3; i++) {
        assert_in_range(body->alive.node.key - uv_now(loop), most_ms * 2 / 3, most_ms);
        deadline_disarm(&body->alive);
        body->alive.on_due(&body->alive);
        assert_string_equal(take(reply, PIECE), ":\n");
    }
    api_free(reply);
}

static void the_client_chooses_the_heartbeat(void **state)
{
    struct api_fixture *f = *state;

    append_two(f);
    expect_heartbeat(f, EVENTS "?after_seq=2", "retry: ", 15000);
    expect_heartbeat(f, EVENTS "?after_seq=2&heartbeat_ms=1000", ":heartbeat 1000\nretry: ", 1000);
    expect_heartbeat(f, EVENTS "?after_seq=2&heartbeat_ms=15000", ":heartbeat 15000\n", 15000);
    (void)api_expect(f, "GET", EVENTS "?heartbeat_ms=999", STREAM, NULL, 400, NULL);
    (void)api_expect(f, "GET", EVENTS "?heartbeat_ms=15001", STREAM, NULL, 400, NULL);
    (void)api_expect(f, "GET", EVENTS "?heartbeat_ms=1s", STREAM, NULL, 400, NULL);
}

/* Posts @body to @target, and checks the stream's end and its next heartbeat. */
static void expect_after(struct api_fixture *f, struct reply *reply, const char *target,
                         const char *body, const char *end, uint64_t most_ms)
{
    const struct live_body *live = CONTAINER_OF(reply->source, struct live_body, source);
    const char *text;

    assert_in_range(api_call(f, "POST", target, "", body)->status, 200, 201);
    for (unsigned i = 0; i < 20; i++) {
        api_turn(f);
    }
    text = take(reply, 7); /* No piece ends where a frame does. */
    assert_true(strlen(text) > strlen(end));
    assert_string_equal(text + strlen(text) - strlen(end), end);
    assert_in_range(live->alive.node.key - api_now_ms(&f->thread), most_ms * 2 / 3, most_ms);
}

#define DRAFTS NS "/sessions/s/drafts/"
#define PART   "{\"from\":0,\"parts\":[1]}"

static void heartbeats_are_frequent_while_a_draft_is_shown(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply;

    append_two(f);
    reply = get(f, EVENTS, STREAM);
    assert_null(strstr(take(reply, PIECE), "heartbeat"));
    expect_after(f, reply, DRAFTS "a", PART, "}\n\n:heartbeat 1000\n", 1000);
    expect_after(f, reply, DRAFTS "b", PART, "}\n\n", 1000);
    expect_after(f, reply, EVENTS, "{\"events\":[{\"id\":\"a\",\"type\":\"t\",\"data\":1}]}",
                 "}\n\n", 1000);
    expect_after(f, reply, EVENTS, "{\"events\":[{\"id\":\"b\",\"type\":\"t\",\"data\":1}]}",
                 "}\n\n:heartbeat 15000\n", 15000);
    api_free(reply);

    reply = get(f, EVENTS "?heartbeat_ms=9000", STREAM);
    (void)take(reply, PIECE);
    expect_after(f, reply, DRAFTS "c", PART, "}\n\n", 9000);
    api_free(reply);
}

static bool outlasts(struct api_fixture *f, struct reply *reply, uint64_t leaderless_ms)
{
    struct buffer bytes = BUFFER_EMPTY;
    bool goes_on;

    f->node->status.leaderless_ms = leaderless_ms;
    (void)api_fresh_node_status(&f->thread);
    CONTAINER_OF(reply->source, struct live_body, source)->is_quiet = true;
    goes_on = api_read(reply, PIECE, &bytes);
    buffer_close(&bytes);
    f->node->status.leaderless_ms = 0;
    return goes_on;
}

static void a_draft_is_not_shown_for_long_without_a_leader(void **state)
{
    static const unsigned cases[][2] = {{150, 1500}, {800, 4000}};
    struct api_fixture *f = *state;
    struct reply *reply;

    append_two(f);
    reply = get(f, EVENTS, STREAM);
    assert_true(outlasts(f, reply, 4999));
    api_free(reply);
    (void)api_expect(f, "POST", DRAFTS "a", "", PART, 200, NULL);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        f->node->status.election_timeout_ms = cases[i][0];
        reply = get(f, EVENTS, STREAM);
        assert_true(outlasts(f, reply, cases[i][1] - 1));
        assert_false(outlasts(f, reply, cases[i][1]));
        api_free(reply);
    }
}

static void the_preferred_type_is_sent(void **state)
{
    static const struct {
        const char *accept;
        bool is_stream;
    } cases[] = {
        {"text/event-stream, */*;q=0.1", true},
        {"text/event-stream,*/*", true},
        {"Text/Event-Stream; charset=utf-8", true},
        {"application/json;q=0.9, text/event-stream", true},
        {"application/* ; Q=.2 , text/event-stream;q=0.201", true},
        {"text/event-stream, application/problem+json", true},
        {"text/event-stream;q=0.001", true},
        {"text/event-stream;q=high", true},
        {"application/json;q=0, */*, text/event-stream;q=0.5", true},
        {"application/json;q=0.5\r\nAccept: text/event-stream", true},
        {"application/json, text/event-stream", false},
        {"text/event-stream, application/json", false},
        {"text/event-stream;q=0.5, */*", false},
        {"text/event-stream;q=0", false},
        {"text/event-stream;q=0.0001", false},
        {"text/event-streams", false},
        {"text/*", false},
        {"*/*", false},
        {",;=,", false},
        {"", false},
    };
    struct api_fixture *f = *state;

    append_two(f);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct reply *reply;
        char header[128];

        (void)snprintf(header, sizeof header, "Accept: %s\r\n", cases[i].accept);
        reply = get(f, EVENTS, header);
        if ((reply->source != NULL) != cases[i].is_stream) {
            fail_msg("the wrong type is sent for %s", header);
        }
        api_free(reply);
    }
}

/* Wherever a piece ends. */
static void no_frame_has_a_unicode_line_end(void **state)
{
    struct api_fixture *f = *state;

    append_two(f);
    (void)api_expect(f, "POST", NS "/sessions/s/drafts/d", "",
                     "{\"from\":0,\"parts\":[\"" LINE_ENDS "\"]}", 200, NULL);
    (void)api_expect(f, "PUT", NS "/items/%E2%80%A8", "", "1", 201, NULL);
    for (size_t size = 1; size < 40; size++) {
        struct reply *reply = get(f, EVENTS, STREAM);
        const char *text = take(reply, size);

        assert_non_null(strstr(text, "\"data\":\"" ESCAPED "\","));
        assert_non_null(strstr(text, "\"parts\":[\"" ESCAPED "\"]}\n\n"));
        api_free(reply);
        reply = get(f, NS "/changes?after=1", "");
        assert_non_null(strstr(take(reply, size), "\"items/\\u2028\""));
        api_free(reply);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_last_id_may_be_in_the_query, api_setup, api_teardown),
        cmocka_unit_test_setup_teardown(an_empty_line_comes_only_after_data, api_setup,
                                        api_teardown),
        cmocka_unit_test_setup_teardown(the_client_chooses_the_heartbeat, api_setup, api_teardown),
        cmocka_unit_test_setup_teardown(heartbeats_are_frequent_while_a_draft_is_shown, api_setup,
                                        api_teardown),
        cmocka_unit_test_setup_teardown(a_draft_is_not_shown_for_long_without_a_leader, api_setup,
                                        api_teardown),
        cmocka_unit_test_setup_teardown(the_preferred_type_is_sent, api_setup, api_teardown),
        cmocka_unit_test_setup_teardown(no_frame_has_a_unicode_line_end, api_setup, api_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
