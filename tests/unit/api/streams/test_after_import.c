/* What clients notice of an import: nothing that they hold from before fits the new contents, and
 * clients of other namespaces continue across the jump of the revision. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/lib/api/import_requests.h"

#define SHOP      "/v1/namespaces/shop"
#define STREAM    "Accept: text/event-stream\r\n"
#define APPEND    "{\"create\":{},\"events\":[{\"type\":\"t\",\"data\":1}]}"
#define REWIND    "event: rewind\ndata: {\"after_seq\":0}"
#define JUMPED    1000000000000ull
#define ITEM(key) "{\"kind\":\"item\",\"key\":\"" key "\",\"value_text\":\"1\"}\n"
#define EVENT     "{\"kind\":\"event\",\"session_id\":\"s\",\"seq\":1,\"type\":\"t\",\"data\":1}\n"
#define CONTENTS  EVENT "{\"kind\":\"session\",\"id\":\"s\"}\n" ITEM("a") ITEM("b")

static struct buffer text; /* What take() has read. */

static int teardown(void **state)
{
    buffer_close(&text);
    return api_teardown(state);
}

static void turn(struct api_fixture *f)
{
    for (unsigned i = 0; i < 20; i++) {
        api_turn(f);
    }
}

/* Read all that there is. False: the body has ended. */
static bool take(struct api_fixture *f, struct reply *reply)
{
    bool is_open;

    buffer_clear(&text);
    turn(f);
    do {
        is_open = api_read(reply, 16000, &text);
    } while (is_open && reply->is_resumed);
    buffer_append_byte(&text, '\0');
    return is_open;
}

static bool has(const char *part)
{
    return strstr((const char *)text.data, part) != NULL;
}

static struct reply *follow(struct api_fixture *f, const char *target)
{
    struct reply *reply = api_start(f, "GET", target, STREAM, slice_of(NULL, 0));

    api_finish(f, reply);
    assert_int_equal(reply->status, 200);
    assert_true(take(f, reply));
    return reply;
}

static void peek_from(struct api_fixture *f, const char *target, unsigned long long position)
{
    char whole[160];

    (void)snprintf(whole, sizeof whole, "%s=%llu", target, position);
    api_free(follow(f, whole));
}

/* Register an instance, and let its poll wait. */
static struct reply *start_poll(struct api_fixture *f, const char *instance)
{
    struct reply *reply;
    char target[160];
    char body[80];

    (void)api_expect(f, "PUT", instance, "", "{\"ttl_ms\":300000}", 201, NULL);
    (void)snprintf(target, sizeof target, "%s/poll", instance);
    (void)snprintf(body, sizeof body, "{\"epoch\":%llu,\"take\":1,\"wait_ms\":30000}",
                   last_revision(f));
    reply =
        api_start(f, "POST", target, "Content-Type: application/json\r\n", slice_of_string(body));
    turn(f);
    assert_false(reply->is_done);
    return reply;
}

static void append(struct api_fixture *f, const char *target)
{
    (void)api_expect(f, "POST", target, "", APPEND, 201, NULL);
}

static unsigned long long last_seq(const struct api_fixture *f)
{
    return strtoull(strstr(reply_body(f->last), "\"last_seq\":") + strlen("\"last_seq\":"), NULL,
                    10);
}

static void other_namespaces_continue_across_jumps(void **state)
{
    struct api_fixture *f = *state;
    struct reply *poll = start_poll(f, NS "/agents/a/instances/i");
    struct reply *stream;
    struct reply *feed;
    unsigned long long before;

    append(f, NS "/sessions/s/events");
    before = last_revision(f);
    stream = follow(f, NS "/sessions/s/events");
    feed = follow(f, NS "/changes");
    for (unsigned i = 0; i < 3; i++) {
        fake_node_pass(f->node, 1000);
        import_all(f, SHOP, IMPORT_BODY("replace"), CONTENTS);
        assert_true(last_revision(f) > JUMPED);
        append(f, NS "/sessions/s/events");
        assert_int_equal(last_seq(f), i + 2);
        turn(f);
        assert_true(feed->is_resumed && stream->is_resumed);
        assert_true(take(f, feed) && has("sessions/s/events") && !has("reset") && !has("items"));
        assert_true(take(f, stream) && has("\"seq\":") && !has("rewind"));
    }
    assert_false(poll->is_done);
    (void)api_expect(f, "POST", NS "/tasks", "", "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\"}]}",
                     201, NULL);
    api_finish(f, poll);
    assert_non_null(strstr(reply_body(poll), "\"id\":\"t\""));
    peek_from(f, NS "/changes?after", before);
    assert_true(has("sessions/s/events") && has("tasks/t") && !has("reset"));
    api_free(poll);
    api_free(stream);
    api_free(feed);
}

static void expect_ends(struct api_fixture *f, const char *method, const char *target,
                        const char *body, unsigned status)
{
    struct reply *stream;
    struct reply *feeds[2];
    struct reply *poll;

    (void)api_expect(f, "PUT", SHOP, "", "{}", 201, NULL);
    append(f, SHOP "/sessions/s/events");
    poll = start_poll(f, SHOP "/agents/a/instances/i");
    stream = follow(f, SHOP "/sessions/s/events");
    feeds[0] = follow(f, SHOP "/changes");
    feeds[1] = follow(f, SHOP "/changes?user_id=u");

    (void)api_expect(f, method, target, "", body, status, NULL);
    turn(f);
    assert_true(poll->is_done);
    assert_string_equal(reply_body(poll), "{\"tasks\":[],\"stop\":{}}");
    assert_true(stream->is_resumed && feeds[0]->is_resumed && feeds[1]->is_resumed);
    assert_false(take(f, stream));
    assert_false(has("rewind"));
    for (unsigned i = 0; i < 2; i++) {
        assert_false(take(f, feeds[i]));
        api_free(feeds[i]);
    }
    api_free(stream);
    api_free(poll);
}

static void deleting_a_namespace_ends_its_streams_feeds_and_polls(void **state)
{
    expect_ends(*state, "DELETE", SHOP, NULL, 204);
}

static void replacing_a_namespace_ends_its_streams_feeds_and_polls(void **state)
{
    expect_ends(*state, "POST", SHOP "/import", IMPORT_BODY("replace"), 201);
}

static void no_etag_epoch_cursor_or_position_from_before_is_accepted(void **state)
{
    struct api_fixture *f = *state;
    unsigned long long before;
    char target[200];
    char *cursor;

    (void)api_expect(f, "PUT", NS "/items/a", "", "1", 201, "\"revision\":2,");
    (void)api_expect(f, "PUT", NS "/items/b", "", "1", 201, NULL);
    (void)api_expect(f, "PUT", NS "/agents/a/instances/i", "", "{}", 201, "\"epoch\":4,");
    append(f, NS "/sessions/s/events");
    (void)api_expect(f, "POST", NS "/sessions/s/claim", "",
                     "{\"holder\":\"a/i\",\"holder_epoch\":4}", 200, "\"epoch\":6");
    for (unsigned i = 0; i < 2; i++) {
        (void)api_expect(f, "GET", NS "/items?limit=1", "", NULL, 200, NULL);
        before = last_revision(f);
        cursor = api_next_cursor(f);
        (void)snprintf(target, sizeof target, NS "/items?cursor=%s", cursor);
        free(cursor);
        (void)api_expect(f, "GET", target, "", NULL, 200, "\"key\":\"b\"");

        import_all(f, NS, IMPORT_BODY("replace"), CONTENTS);
        peek_from(f, NS "/changes?after", last_revision(f));
        assert_false(has("reset"));
        peek_from(f, NS "/changes?after", before);
        assert_true(has("event: reset") && !has("items/a"));
        api_refuses(f, "GET", target, "", NULL, "invalid-field", "cursor");
    }
    api_refuses(f, "PUT", NS "/items/a", "If-Match: \"2\"\r\n", "2", "precondition-failed", NULL);
    api_refuses(f, "POST", NS "/sessions/s/events", "Session-Epoch: 6\r\n", APPEND, "fenced", NULL);
    api_refuses(f, "POST", NS "/agents/a/instances/i/poll", "", "{\"epoch\":4}", "not-found", NULL);
}

#define CANCEL NS "/agents/a/cancel"

/* Cancel a part of many tasks, and write the body that continues to @body. */
static void begin_to_cancel(struct api_fixture *f, char body[200])
{
    char *cursor;

    for (unsigned i = 0; i <= LIMIT_BULK_CHANGED_TASKS; i++) {
        (void)api_expect(f, "POST", NS "/tasks", "", "{\"tasks\":[{\"agent_id\":\"a\"}]}", 201,
                         NULL);
    }
    (void)api_expect(f, "POST", CANCEL, "", "{\"max_revision\":9000000000000000}", 200, NULL);
    cursor = api_next_cursor(f);
    assert_non_null(cursor);
    (void)snprintf(body, 200, "{\"max_revision\":9000000000000000,\"cursor\":\"%s\"}", cursor);
    free(cursor);
}

static void an_action_on_many_tasks_does_not_continue_across_an_import(void **state)
{
    struct api_fixture *f = *state;
    char body[200];

    begin_to_cancel(f, body);
    import_all(f, NS, IMPORT_BODY("replace"), CONTENTS);
    api_refuses(f, "POST", CANCEL, "", body, "invalid-field", "/cursor");
    begin_to_cancel(f, body);
    (void)api_expect(f, "POST", CANCEL, "", body, 200, "\"cancelled\":1,");
}

static void no_seq_comes_twice_after_a_replace(void **state)
{
    struct api_fixture *f = *state;

    append(f, NS "/sessions/s/events");
    append(f, NS "/sessions/s/events"); /* The file lacks this event, ... */
    append(f, NS "/sessions/t/events"); /* ... and this session. */
    import_all(f, NS, IMPORT_BODY("replace"), CONTENTS);

    peek_from(f, NS "/sessions/s/events?after_seq", 1);
    assert_false(has("rewind"));
    append(f, NS "/sessions/s/events");
    assert_true(last_seq(f) > JUMPED);
    peek_from(f, NS "/sessions/s/events?after_seq", 2);
    assert_true(has(REWIND) && has("\"seq\":1,"));
    append(f, NS "/sessions/t/events");
    assert_true(last_seq(f) > JUMPED);
    peek_from(f, NS "/sessions/t/events?after_seq", 1);
    assert_true(has(REWIND));
}

static void a_merge_shows_in_feeds_and_rewinds_streams(void **state)
{
    struct api_fixture *f = *state;
    struct reply *stream;
    struct reply *feed;
    char lines[200];

    append(f, NS "/sessions/s/events");
    append(f, NS "/sessions/s/events");
    (void)snprintf(lines, sizeof lines,
                   EVENT "{\"kind\":\"session\",\"id\":\"s\",\"replaces\":%llu}", last_revision(f));
    stream = follow(f, NS "/sessions/s/events");
    feed = follow(f, NS "/changes");

    import_all(f, NS, IMPORT_BODY("merge"), lines);
    assert_true(take(f, stream) && has(REWIND) && has("\"seq\":1,"));
    assert_true(take(f, feed) && !has("reset"));
    assert_true(has("{\"resource\":\"sessions/s\",\"action\":\"put\"}"));
    assert_true(has("{\"resource\":\"sessions/s/events\",\"action\":\"append\"}"));
    peek_from(f, NS "/sessions/s/events?after_seq", 2);
    assert_true(has(REWIND));
    api_free(stream);
    api_free(feed);
}

/* A session that is created again starts at 1, so the restored one has the number of the event that
 * the client received last. */
static void a_stream_of_a_recreated_session_is_rewound_by_a_merge(void **state)
{
    struct api_fixture *f = *state;
    struct reply *stream;
    char lines[200];

    (void)api_expect(f, "POST", NS "/sessions/s/events", "",
                     "{\"create\":{},\"events\":[{\"type\":\"t\",\"data\":\"other\"}]}", 201, NULL);
    (void)snprintf(lines, sizeof lines,
                   EVENT "{\"kind\":\"session\",\"id\":\"s\",\"replaces\":%llu}", last_revision(f));
    stream = follow(f, NS "/sessions/s/events");
    assert_true(has("\"seq\":1,") && has("other"));

    import_all(f, NS, IMPORT_BODY("merge"), lines);
    assert_true(take(f, stream) && has(REWIND) && has("\"seq\":1,") && !has("other"));
    append(f, NS "/sessions/s/events");
    assert_true(take(f, stream) && has("\"seq\":") && !has("rewind"));
    api_free(stream);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(other_namespaces_continue_across_jumps),
        TEST(deleting_a_namespace_ends_its_streams_feeds_and_polls),
        TEST(replacing_a_namespace_ends_its_streams_feeds_and_polls),
        TEST(no_etag_epoch_cursor_or_position_from_before_is_accepted),
        TEST(an_action_on_many_tasks_does_not_continue_across_an_import),
        TEST(no_seq_comes_twice_after_a_replace),
        TEST(a_merge_shows_in_feeds_and_rewinds_streams),
        TEST(a_stream_of_a_recreated_session_is_rewound_by_a_merge),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
