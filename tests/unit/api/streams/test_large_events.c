/* Events that are as large as a request: in appends, transactions, pages and streams. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/kv/record.h"
#include "tests/lib/api/api_fixture.h"
#include "tests/lib/api/plain_events.h"

#define SESSION NS "/sessions/s"
#define EVENTS  SESSION "/events"
#define PIECE   16000u
#define START   "{\"create\":{},\"events\":[{\"type\":\"t\",\"data\":\""
#define END     "\"}]}"
/* Letters that fill a request. */
#define MOST  (LIMIT_BODY_BYTES - (sizeof START - 1) - (sizeof END - 1))
#define LARGE (3u << 20)

static size_t checked_bytes; /* Of all records whose checksum was compared. */
static bool is_large_damaged;

enum status __real_record_open(struct slice key, struct slice bytes, struct slice *payload);
enum status __wrap_record_open(struct slice key, struct slice bytes, struct slice *payload);

enum status __wrap_record_open(struct slice key, struct slice bytes, struct slice *payload)
{
    checked_bytes += bytes.size;
    return is_large_damaged && bytes.size > LARGE ? STATUS_UNSUPPORTED
                                                  : __real_record_open(key, bytes, payload);
}

/* @start, @n times @unit, @end, and a NUL that is not counted. */
static struct buffer repeat(const char *start, size_t n, const char *unit, const char *end)
{
    struct slice bytes = slice_of_string(unit);
    struct buffer text = BUFFER_EMPTY;

    buffer_append_string(&text, start);
    for (size_t i = 0; i < n; i++) {
        buffer_append_slice(&text, bytes);
    }
    buffer_append_string(&text, end);
    *buffer_reserve(&text, 1) = 0;
    return text;
}

/* Takes @body. */
static void post(struct api_fixture *f, const char *target, struct buffer body, unsigned status,
                 const char *shown)
{
    (void)api_expect(f, "POST", target, "", (const char *)body.data, status, shown);
    buffer_close(&body);
}

static void append(struct api_fixture *f, size_t n_letters, unsigned status, const char *shown)
{
    post(f, EVENTS, repeat(START, n_letters, "a", END), status, shown);
}

/* Does @text have an event whose data is @n times @unit? */
static bool has_data(const struct buffer *text, size_t n, const char *unit)
{
    struct buffer data = repeat("\"data\":\"", n, unit, "\",\"created_at\":\"");
    bool has = memmem(text->data, text->size, data.data, data.size) != NULL;

    buffer_close(&data);
    return has;
}

/* --- Writing and reading --- */

static void an_event_can_fill_a_request_and_a_page(void **state)
{
    struct api_fixture *f = *state;

    append(f, 1, 201, NULL);
    append(f, MOST, 201, NULL);
    append(f, 1, 201, NULL);

    (void)api_expect(f, "GET", EVENTS, "", NULL, 200, "\"next_cursor\":\"");
    assert_null(strstr(reply_body(f->last), "\"seq\":2"));
    (void)api_expect(f, "GET", EVENTS "?after_seq=1", "", NULL, 200, "\"next_cursor\":\"");
    assert_true(has_data(&f->last->body, MOST, "a"));
}

static void a_large_event_is_recognized_by_its_id(void **state)
{
    static const char start[] =
        "{\"create\":{},\"events\":[{\"id\":\"e\",\"type\":\"t\",\"data\":\"";
    struct api_fixture *f = *state;

    post(f, EVENTS, repeat(start, LARGE, "a", END), 201, NULL);
    post(f, EVENTS, repeat(start, LARGE, "a", END), 200, "\"duplicate\":true");
    post(f, EVENTS, repeat(start, LARGE, "a", "b" END), 409, "event-id-reused");
}

static void a_transaction_appends_and_reads_large_events(void **state)
{
    static const char get[] = "{\"method\":\"GET\",\"path\":\"sessions/s/events\"}";
    static const char another[] = ",{\"method\":\"GET\",\"path\":\"sessions/s/events\"}";
    struct api_fixture *f = *state;
    struct buffer start = repeat("{\"ops\":[", 1, get, "");

    post(f, NS "/transactions",
         repeat("{\"ops\":[{\"method\":\"POST\",\"path\":\"sessions/s/events\",\"body\":" START,
                LARGE, "a", END "}]}"),
         200, "\"first_seq\":1,");

    post(f, NS "/transactions",
         repeat((const char *)start.data, LIMIT_READ_BYTES / LARGE - 1, another, "]}"), 200, NULL);
    assert_true(has_data(&f->last->body, LARGE, "a"));
    post(f, NS "/transactions",
         repeat((const char *)start.data, LIMIT_READ_BYTES / LARGE, another, "]}"), 413, NULL);
    buffer_close(&start);
}

static void a_large_event_counts_for_the_quota(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PATCH", NS, "", "{\"quotas\":{\"max_bytes\":4000000}}", 200, NULL);
    append(f, LARGE, 201, NULL);
    append(f, LARGE, 507, "quota-exceeded");
}

/* --- Streams --- */

static struct reply *follow(struct api_fixture *f)
{
    struct reply *reply =
        api_start(f, "GET", EVENTS, "Accept: text/event-stream\r\n", slice_of(NULL, 0));

    api_finish(f, reply);
    assert_non_null(reply->source);
    return reply;
}

/* Read all that there is. False: the body has ended. */
static bool read_all(struct reply *reply, size_t piece, struct buffer *frames)
{
    bool is_open;

    do {
        size_t before = frames->size;

        is_open = api_read(reply, piece, frames);
        assert_true(frames->size - before <= piece);
    } while (is_open && reply->is_resumed);
    return is_open;
}

static void a_stream_checks_a_large_event_twice_and_not_for_each_piece(void **state)
{
    struct api_fixture *f = *state;
    struct buffer frames = BUFFER_EMPTY;
    struct reply *reply;

    append(f, MOST, 201, NULL);
    append(f, 1, 201, NULL);
    reply = follow(f);
    checked_bytes = 0;

    assert_true(read_all(reply, PIECE, &frames));

    assert_in_range(checked_bytes, 2 * MOST, 3 * MOST);
    assert_true(has_data(&frames, MOST, "a"));
    assert_true(has_data(&frames, 1, "a"));
    buffer_close(&frames);
    api_free(reply);
}

static void line_ends_are_escaped_wherever_a_piece_ends(void **state)
{
    struct api_fixture *f = *state;

    post(f, EVENTS, repeat(START, 50, "\xe2\x80\xa8\xf0\x9f\x98\x80\xc2\x85z", END), 201, NULL);
    for (size_t piece = 1; piece < 200; piece++) {
        struct buffer frames = BUFFER_EMPTY;
        struct reply *reply = follow(f);

        assert_true(read_all(reply, piece, &frames));
        assert_true(has_data(&frames, 50, "\\u2028\xf0\x9f\x98\x80\\u0085z"));
        assert_memory_equal(frames.data + frames.size - 4, "\"}\n\n", 4);
        buffer_close(&frames);
        api_free(reply);
    }
}

/* After the first piece of a large event, @interrupt must end the body within the frame. */
static void expect_cut(struct api_fixture *f, void (*interrupt)(struct api_fixture *f))
{
    struct buffer frames = BUFFER_EMPTY;
    struct reply *reply;

    append(f, LARGE, 201, NULL);
    reply = follow(f);
    assert_true(api_read(reply, PIECE, &frames));
    interrupt(f);

    assert_false(read_all(reply, PIECE, &frames));
    assert_null(memmem(frames.data, frames.size, "\n\n", 2));
    buffer_close(&frames);
    api_free(reply);
}

static void rewind_log(struct api_fixture *f)
{
    (void)api_expect(f, "DELETE", EVENTS "?after_seq=0", "", NULL, 200, NULL);
    append(f, LARGE, 201, NULL);
}

static void delete_session(struct api_fixture *f)
{
    (void)api_expect(f, "DELETE", SESSION, "", NULL, 204, NULL);
}

static void replace_session(struct api_fixture *f)
{
    (void)api_expect(f, "PATCH", SESSION, "", "{\"ttl_ms\":500}", 200, NULL);
    fake_node_pass(f->node, 1000);
    append(f, LARGE, 201, "\"first_seq\":1,");
}

static void damage_record(struct api_fixture *f)
{
    (void)f;
    is_large_damaged = true;
}

static void a_frame_does_not_end_if_its_event_is_rewound(void **state)
{
    expect_cut(*state, rewind_log);
}

static void a_frame_does_not_end_if_its_session_is_deleted(void **state)
{
    expect_cut(*state, delete_session);
}

static void a_frame_does_not_end_if_another_session_gets_the_id(void **state)
{
    expect_cut(*state, replace_session);
}

static void a_frame_does_not_end_if_its_record_fails_the_second_check(void **state)
{
    expect_cut(*state, damage_record);
    is_large_damaged = false;
}

static int setup(void **state)
{
    plain_events_set(false);
    return api_setup(state);
}

static int setup_without_compression(void **state)
{
    plain_events_set(true);
    return api_setup(state);
}

int main(void)
{
#define TEST(name)  cmocka_unit_test_setup_teardown(name, setup, api_teardown)
#define PLAIN(name) cmocka_unit_test_setup_teardown(name, setup_without_compression, api_teardown)
#define BOTH(name)  TEST(name), PLAIN(name)
    const struct CMUnitTest tests[] = {
        BOTH(an_event_can_fill_a_request_and_a_page),
        BOTH(a_large_event_is_recognized_by_its_id),
        BOTH(a_transaction_appends_and_reads_large_events),
        BOTH(a_large_event_counts_for_the_quota),
        PLAIN(a_stream_checks_a_large_event_twice_and_not_for_each_piece),
        BOTH(line_ends_are_escaped_wherever_a_piece_ends),
        BOTH(a_frame_does_not_end_if_its_event_is_rewound),
        BOTH(a_frame_does_not_end_if_its_session_is_deleted),
        BOTH(a_frame_does_not_end_if_another_session_gets_the_id),
        PLAIN(a_frame_does_not_end_if_its_record_fails_the_second_check),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
