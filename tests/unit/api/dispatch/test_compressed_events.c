/* Which events are compressed, and that clients cannot tell. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <zstd.h>

#include "api/dispatch/event_compressor.h"
#include "tests/lib/api/api_fixture.h"
#include "tests/lib/api/plain_events.h"

#define SESSION NS "/sessions/s"
#define EVENTS  SESSION "/events"
#define PIECE   16000u

static unsigned n_compressed;     /* Events of all commands that the node was given. */
static size_t last_command_bytes; /* Encoded. */
static size_t decompressed_bytes;

size_t __real_ZSTD_decompressDCtx(ZSTD_DCtx *zstd, void *to, size_t room, const void *from,
                                  size_t size);
size_t __wrap_ZSTD_decompressDCtx(ZSTD_DCtx *zstd, void *to, size_t room, const void *from,
                                  size_t size);

size_t __wrap_ZSTD_decompressDCtx(ZSTD_DCtx *zstd, void *to, size_t room, const void *from,
                                  size_t size)
{
    decompressed_bytes += room;
    return __real_ZSTD_decompressDCtx(zstd, to, room, from, size);
}

static void on_command(struct slice bytes)
{
    struct command command;

    assert_int_equal(command_decode(bytes, &command, NULL), STATUS_OK);
    for (uint32_t i = 0; i < command.n_operations; i++) {
        const struct operation *operation = &command.operations[i];
        uint32_t n = operation->kind == OPERATION_EVENTS_APPEND ? operation->append.n_events : 0;

        for (uint32_t k = 0; k < n; k++) {
            n_compressed += operation->append.events[k].plain_bytes > 0 ? 1 : 0;
        }
    }
    last_command_bytes = bytes.size;
    command_close(&command);
}

static int setup(void **state)
{
    int result = api_setup(state);
    struct api_fixture *f = *state;

    f->node->look = on_command;
    n_compressed = 0;
    plain_events_set(false);
    return result;
}

/* A JSON string of @size bytes in which no two places look the same, with a NUL after it. */
static struct buffer text_of(size_t size)
{
    struct buffer text = BUFFER_EMPTY;

    buffer_append_byte(&text, '"');
    for (unsigned i = 0; text.size < size; i++) {
        buffer_append_format(&text, "word %u, ", i);
    }
    text.size = size - 1;
    buffer_append(&text, "\"", sizeof "\"");
    text.size--;
    return text;
}

/* POST @before, an append of an event with @id and @data, and @after. */
static void post_within(struct api_fixture *f, const char *target, const char *before,
                        const char *id, const struct buffer *data, const char *after,
                        unsigned status, const char *shown)
{
    struct buffer body = BUFFER_EMPTY;

    buffer_append_format(
        &body, "%s{\"create\":{},\"events\":[{\"id\":\"%s\",\"type\":\"t\",\"data\":", before, id);
    buffer_append_slice(&body, buffer_slice(data));
    buffer_append_format(&body, "}]}%s", after);
    buffer_append_byte(&body, 0);
    (void)api_expect(f, "POST", target, "", (const char *)body.data, status, shown);
    buffer_close(&body);
}

static void append(struct api_fixture *f, const char *id, const struct buffer *data,
                   unsigned status, const char *shown)
{
    post_within(f, EVENTS, "", id, data, "", status, shown);
}

static void append_text(struct api_fixture *f, const char *id, size_t size, unsigned status,
                        const char *shown)
{
    struct buffer data = text_of(size);

    append(f, id, &data, status, shown);
    buffer_close(&data);
}

static void assert_has_data(const struct buffer *text, const struct buffer *data)
{
    struct buffer member = BUFFER_EMPTY;

    buffer_append_string(&member, "\"data\":");
    buffer_append_slice(&member, buffer_slice(data));
    buffer_append_string(&member, ",\"created_at\":");
    assert_non_null(memmem(text->data, text->size, member.data, member.size));
    buffer_close(&member);
}

/* All that a stream of the session sends, in pieces of @piece bytes. False: it has ended. */
static bool stream(struct api_fixture *f, size_t piece, struct buffer *frames)
{
    struct reply *reply =
        api_start(f, "GET", EVENTS, "Accept: text/event-stream\r\n", slice_of(NULL, 0));
    bool is_open;

    api_finish(f, reply);
    assert_non_null(reply->source);
    do {
        is_open = api_read(reply, piece, frames);
    } while (is_open && reply->is_resumed);
    api_free(reply);
    return is_open;
}

/* --- What is compressed --- */

static void data_is_compressed_from_513_bytes_on(void **state)
{
    struct api_fixture *f = *state;

    append_text(f, "a", 512, 201, NULL);
    assert_int_equal(n_compressed, 0);
    append_text(f, "b", 513, 201, NULL);
    assert_int_equal(n_compressed, 1);
    assert_in_range(last_command_bytes, 1, 400);
}

/* Each further zero among random bytes makes the frame shorter by about one byte. */
static void data_that_shrinks_by_less_than_an_eighth_stays_plain(void **state)
{
    enum { SIZE = 1024, LIMIT = SIZE - SIZE / 8 };
    struct event_compressor compressor = {.zstd = NULL};
    struct arena arena = {.chunks = NULL};
    bool has_met[2] = {false, false};
    uint8_t data[SIZE];
    uint8_t frame[2 * SIZE];
    uint64_t random = 1;

    (void)state;
    for (size_t i = 0; i < SIZE; i++) {
        random = random * 6364136223846793005u + 1442695040888963407u;
        data[i] = (uint8_t)(random >> 56);
    }
    for (size_t n_zeros = 0; n_zeros < SIZE / 4; n_zeros++) {
        struct new_event event = {.data = slice_of(data, SIZE)};
        struct operation operation = {.kind = OPERATION_EVENTS_APPEND,
                                      .append = {.n_events = 1, .events = &event}};
        struct command command = {.n_operations = 1, .operations = &operation};
        size_t size;

        data[n_zeros] = 0;
        size = ZSTD_compress(frame, sizeof frame, data, SIZE, 1);
        assert_int_equal(event_compressor_run(&compressor, &command, &arena), size <= LIMIT);
        assert_int_equal(event.data.size, size <= LIMIT ? size : SIZE);
        has_met[0] = has_met[0] || size == LIMIT;
        has_met[1] = has_met[1] || size == LIMIT + 1;
    }
    assert_true(has_met[0] && has_met[1]);
    arena_close(&arena);
    event_compressor_close(&compressor);
}

static void events_of_a_transaction_are_compressed(void **state)
{
    struct api_fixture *f = *state;
    struct buffer data = text_of(2000);

    post_within(f, NS "/transactions",
                "{\"ops\":[{\"method\":\"PUT\",\"path\":\"items/k\",\"body\":1},"
                "{\"method\":\"POST\",\"path\":\"sessions/s/events\",\"body\":",
                "a", &data, "}]}", 200, NULL);

    assert_int_equal(n_compressed, 1);
    (void)api_expect(f, "POST", NS "/transactions", "",
                     "{\"ops\":[{\"method\":\"GET\",\"path\":\"sessions/s/events\"}]}", 200, NULL);
    assert_has_data(&f->last->body, &data);
    buffer_close(&data);
}

/* The tasks take more room in a command than in the request. */
static void a_command_that_is_too_large_with_plain_data_is_refused(void **state)
{
    struct api_fixture *f = *state;
    struct buffer data = text_of(3u << 20);
    struct buffer tasks = BUFFER_EMPTY;

    for (unsigned i = 0; i < 100; i++) {
        buffer_append_string(&tasks,
                             "},{\"method\":\"POST\",\"path\":\"tasks\",\"body\":{\"tasks\":");
        for (unsigned k = 0; k < LIMIT_CREATED_TASKS; k++) {
            buffer_append_format(&tasks, "%c{\"agent_id\":\"a\"}", k == 0 ? '[' : ',');
        }
        buffer_append_string(&tasks, "]}");
    }
    buffer_append(&tasks, "}]}", sizeof "}]}");

    post_within(f, NS "/transactions",
                "{\"ops\":[{\"method\":\"POST\",\"path\":\"sessions/s/events\",\"body\":", "a",
                &data, (const char *)tasks.data, 413, "bytes in the log");

    assert_int_equal(f->node->n_submissions, 0);
    buffer_close(&tasks);
    buffer_close(&data);
}

/* --- What clients see --- */

static void lists_and_streams_return_the_same_bytes(void **state)
{
    static const size_t sizes[] = {513,
                                   EVENT_FRAME_BYTES - 1,
                                   EVENT_FRAME_BYTES,
                                   EVENT_FRAME_BYTES + 1,
                                   (size_t)3 * EVENT_FRAME_BYTES,
                                   1000000};
    struct api_fixture *f = *state;

    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        struct buffer data = text_of(sizes[i]);
        struct buffer frames = BUFFER_EMPTY;
        const char id[] = {(char)('a' + i), 0};

        append(f, id, &data, 201, NULL);

        assert_int_equal(n_compressed, i + 1);
        (void)api_expect(f, "GET", EVENTS "?order=desc&limit=2", "", NULL, 200, NULL);
        assert_has_data(&f->last->body, &data);
        assert_true(stream(f, PIECE, &frames));
        assert_has_data(&frames, &data);
        buffer_close(&frames);
        buffer_close(&data);
    }
}

static void a_line_end_that_two_frames_share_is_escaped(void **state)
{
    struct api_fixture *f = *state;
    struct buffer data = text_of(EVENT_FRAME_BYTES + 500);

    memcpy(data.data + EVENT_FRAME_BYTES - 1, "\xe2\x80\xa8", 3);
    append(f, "a", &data, 201, NULL);
    /* The second piece ends at each place around the character. */
    for (size_t piece = EVENT_FRAME_BYTES / 2; piece < EVENT_FRAME_BYTES / 2 + 100; piece++) {
        struct buffer frames = BUFFER_EMPTY;

        assert_true(stream(f, piece, &frames));
        assert_non_null(memmem(frames.data, frames.size, "\\u2028", 6));
        buffer_close(&frames);
    }
    buffer_close(&data);
}

static void a_stream_does_not_decompress_a_large_event_for_each_piece(void **state)
{
    const size_t size = 4000000;
    struct api_fixture *f = *state;
    struct buffer frames = BUFFER_EMPTY;

    append_text(f, "a", size, 201, NULL);
    decompressed_bytes = 0;

    assert_true(stream(f, PIECE, &frames));

    assert_in_range(decompressed_bytes, size, 6 * size);
    buffer_close(&frames);
}

static void sizes_are_those_of_the_plain_data(void **state)
{
    struct api_fixture *f = *state;

    append_text(f, "a", 998, 201, NULL);
    append_text(f, "b", 1998, 201, NULL);
    append_text(f, "c", 3998, 201, NULL);
    assert_int_equal(n_compressed, 3);

    (void)api_expect(f, "GET", SESSION, "", NULL, 200, "\"event_bytes\":7000,");
    (void)api_expect(f, "DELETE", EVENTS "?before_seq=2", "", NULL, 200, NULL);
    (void)api_expect(f, "GET", SESSION, "", NULL, 200, "\"event_bytes\":6000,");
    (void)api_expect(f, "DELETE", EVENTS "?after_seq=2", "", NULL, 200, NULL);
    (void)api_expect(f, "GET", SESSION, "", NULL, 200, "\"event_bytes\":2000,");
}

static void a_repeated_append_is_a_duplicate_in_either_form(void **state)
{
    struct api_fixture *f = *state;

    for (unsigned first = 0; first < 2; first++) {
        const char id[] = {(char)('a' + first), 0};

        plain_events_set(first == 1);
        append_text(f, id, 2000, 201, NULL);
        for (unsigned second = 0; second < 2; second++) {
            plain_events_set(second == 1);
            append_text(f, id, 2000, 200, "\"duplicate\":true");
            append_text(f, id, 2001, 409, "event-id-reused");
        }
    }
    assert_int_equal(n_compressed, 5);
}

static void an_append_whose_numbers_were_rewritten_is_a_duplicate(void **state)
{
    struct api_fixture *f = *state;
    struct buffer data = BUFFER_EMPTY;

    buffer_append_format(&data, "[1.5,\"%2000s\"]", ""); /* As level 1 stored 1.50. */
    plain_events_set(true);
    append(f, "a", &data, 201, NULL);

    buffer_clear(&data);
    buffer_append_format(&data, "[1.50,\"%2000s\"]", "");
    plain_events_set(false);
    append(f, "a", &data, 200, "\"duplicate\":true");

    assert_int_equal(n_compressed, 1);
    buffer_close(&data);
}

/* --- Damage --- */

/* Store an event whose record claims @difference more bytes than its frame has. */
static void assert_is_damage(struct api_fixture *f, int difference)
{
    struct buffer data = text_of(2000);
    struct buffer frames = BUFFER_EMPTY;
    uint8_t frame[2000];
    struct new_event event = {
        .type = slice_of_string("t"),
        .data = slice_of(frame, ZSTD_compress(frame, sizeof frame, data.data, data.size, 1)),
        .plain_bytes = (uint32_t)(2000 + difference)};
    struct operation operation = {.kind = OPERATION_EVENTS_APPEND,
                                  .append = {.session_id = slice_of_string("s"),
                                             .n_events = 1,
                                             .events = &event,
                                             .has_create = true}};

    fake_node_operate(f->node, &operation);

    (void)api_expect(f, "GET", EVENTS, "", NULL, 500, "could not read a record");
    assert_false(stream(f, PIECE, &frames));
    assert_true(frames.size == 0 || memmem(frames.data, frames.size, "word", 4) == NULL);
    buffer_close(&frames);
    buffer_close(&data);
}

static void a_frame_that_is_shorter_than_its_record_says_is_damage(void **state)
{
    assert_is_damage(*state, 1);
}

static void a_frame_that_is_longer_than_its_record_says_is_damage(void **state)
{
    assert_is_damage(*state, -1);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, api_teardown)
    const struct CMUnitTest tests[] = {
        TEST(data_is_compressed_from_513_bytes_on),
        cmocka_unit_test(data_that_shrinks_by_less_than_an_eighth_stays_plain),
        TEST(events_of_a_transaction_are_compressed),
        TEST(a_command_that_is_too_large_with_plain_data_is_refused),
        TEST(lists_and_streams_return_the_same_bytes),
        TEST(a_line_end_that_two_frames_share_is_escaped),
        TEST(a_stream_does_not_decompress_a_large_event_for_each_piece),
        TEST(sizes_are_those_of_the_plain_data),
        TEST(a_repeated_append_is_a_duplicate_in_either_form),
        TEST(an_append_whose_numbers_were_rewritten_is_a_duplicate),
        TEST(a_frame_that_is_shorter_than_its_record_says_is_damage),
        TEST(a_frame_that_is_longer_than_its_record_says_is_damage),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
