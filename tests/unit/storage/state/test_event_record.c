/* Records of events and of their ids at each feature level, and the frames of compressed data. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <zstd.h>

#include "storage/schema/old_levels.h"
#include "storage/state/event_frames.h"
#include "storage/state/event_record.h"
#include "tests/lib/base/golden.h"
#include "tests/lib/storage/event_fixture.h"

#define TEXT(literal) slice_of(literal, sizeof(literal) - 1)
#define LEVEL         FEATURE_LEVEL_COMPRESSED_EVENTS
#define FRAME         ((size_t)EVENT_FRAME_BYTES)

/* --- Records --- */

static struct event_record make_record(uint32_t plain_bytes)
{
    return (struct event_record){.row = {.seq = 300,
                                         .id = TEXT("id"),
                                         .type = TEXT("type"),
                                         .data = TEXT("\"data\""),
                                         .created_at_ms = 1750000000000,
                                         .prev_seq = 297,
                                         .log_count = 200,
                                         .log_bytes = 70000},
                                 .plain_bytes = plain_bytes};
}

static void check_record(const char *name, struct event_record record, unsigned level)
{
    struct buffer payload = BUFFER_EMPTY;
    struct event_record read;

    event_record_encode(&record, level, &payload);
    golden_check(name, buffer_slice(&payload));
    assert_int_equal(event_record_decode(record.row.seq, buffer_slice(&payload), &read), STATUS_OK);
    assert_int_equal(read.row.seq, record.row.seq);
    assert_true(slice_equals(read.row.id, record.row.id));
    assert_true(slice_equals(read.row.type, record.row.type));
    assert_true(slice_equals(read.row.data, record.row.data));
    assert_int_equal(read.row.created_at_ms, record.row.created_at_ms);
    assert_int_equal(read.row.prev_seq, record.row.prev_seq);
    assert_int_equal(read.row.log_count, record.row.log_count);
    assert_int_equal(read.row.log_bytes, record.row.log_bytes);
    assert_int_equal(read.plain_bytes, record.plain_bytes);
    buffer_close(&payload);
}

static void records_are_as_they_were(void **state)
{
    (void)state;
    check_record("event-level-2", make_record(0), LEVEL - 1);
    check_record("event", make_record(0), LEVEL);
    check_record("event-compressed", make_record(LIMIT_EVENT_DATA_BYTES), LEVEL);
}

static void invalid_records_are_refused(void **state)
{
    struct event_record record = make_record(0);
    struct buffer payload = BUFFER_EMPTY;
    struct event_record read;

    (void)state;
    event_record_encode(&record, LEVEL, &payload);
    for (size_t size = 0; size < payload.size - record.row.data.size; size++) {
        assert_int_equal(event_record_decode(300, slice_of(payload.data, size), &read),
                         STATUS_CORRUPT);
    }
    assert_int_equal(event_record_decode(3, buffer_slice(&payload), &read), STATUS_OK);
    assert_int_equal(event_record_decode(2, buffer_slice(&payload), &read), STATUS_CORRUPT);
    payload.data[0]++;
    assert_int_equal(event_record_decode(300, buffer_slice(&payload), &read), STATUS_UNSUPPORTED);

    buffer_clear(&payload);
    record.plain_bytes = LIMIT_EVENT_DATA_BYTES + 1;
    event_record_encode(&record, LEVEL, &payload);
    assert_int_equal(event_record_decode(300, buffer_slice(&payload), &read), STATUS_CORRUPT);
    buffer_close(&payload);
}

/* Append four events at @level, and repeat that at the highest one. */
static void check_id(struct execution_fixture *f, const char *name, const char *ids, unsigned level)
{
    struct key key;
    struct slice payload;
    struct append_row first;

    f->execution.feature_level = level;
    (void)events_prepare(4, ids);
    assert_int_equal(events_run(f), OUTCOME_CREATED);
    first = events_appended(f);
    key = key_event_id(events_session(f).object_id, events_making.events[1].id);
    assert_int_equal(txn_get(f->execution.txn, key_slice(&key), &payload), STATUS_OK);
    golden_check(name, payload);

    f->execution.feature_level = LEVEL;
    assert_int_equal(events_run(f), OUTCOME_OK);
    assert_int_equal(events_appended(f).first_seq, first.first_seq);
    assert_int_equal(events_appended(f).last_seq, first.last_seq);
    assert_int_equal(events_appended(f).session_created, first.session_created);
}

static void ids_are_as_they_were(void **state)
{
    check_id(*state, "event_id-first", "a", LEVEL);
    check_id(*state, "event_id-level-2", "b", LEVEL - 1);
    check_id(*state, "event_id", "c", LEVEL);
    events_assert_listed(*state, "1 2 3 4 5 6 7 8 9 10 11 12");
}

/* --- Frames --- */

static uint8_t data[3 * FRAME];

/* One frame for each of @sizes, which ends with 0. */
static struct buffer frames_of(const size_t *sizes)
{
    struct buffer frames = BUFFER_EMPTY;

    for (size_t i = 0; i < sizeof data; i++) {
        data[i] = (uint8_t)(i / 1000);
    }
    for (size_t at = 0; *sizes > 0; at += *sizes++) {
        size_t room = ZSTD_compressBound(*sizes);

        frames.size += ZSTD_compress(buffer_reserve(&frames, room), room, data + at, *sizes, 1);
    }
    return frames;
}

/* What is returned must be a part of the data that is long enough. */
static enum status decompress(struct slice bytes, size_t plain_bytes, size_t offset, size_t size)
{
    struct event_decompressor decompressor = {.zstd = NULL};
    struct slice plain;
    enum status status = event_decompress(&decompressor, (struct event_frames){bytes, plain_bytes},
                                          offset, size, &plain);

    if (status == STATUS_OK) {
        assert_true(plain.size >= size || plain.size == plain_bytes - offset);
        assert_true(slice_equals(plain, slice_of(data + offset, plain.size)));
    }
    event_decompressor_close(&decompressor);
    return status;
}

static void any_part_of_stored_frames_can_be_read(void **state)
{
    static const size_t places[] = {0, 1, FRAME - 1, FRAME, FRAME + 1, 2 * FRAME, 2 * FRAME + 5};
    const size_t n_places = sizeof places / sizeof *places;
    struct buffer frames = frames_of((const size_t[]){FRAME, FRAME, 5, 0});
    struct slice stored;

    (void)state;
    golden_keep("frames", buffer_slice(&frames));
    stored = golden_sample("frames");
    for (size_t i = 0; i < n_places * n_places; i++) {
        assert_int_equal(
            decompress(stored, 2 * 32768 + 5, places[i / n_places], places[i % n_places]),
            STATUS_OK);
    }
    assert_int_equal(decompress(stored, 2 * FRAME + 5, 2 * FRAME + 6, 1), STATUS_CORRUPT);
    buffer_close(&frames);
}

static void frames_of_other_sizes_are_damage(void **state)
{
    static const size_t sizes[][4] = {{FRAME, 4},     {FRAME, 6},     {FRAME},    {FRAME, 5, 1},
                                      {FRAME - 1, 6}, {FRAME + 1, 4}, {FRAME + 5}};

    (void)state;
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        struct buffer frames = frames_of(sizes[i]);

        assert_int_equal(decompress(buffer_slice(&frames), FRAME + 5, 0, SIZE_MAX), STATUS_CORRUPT);
        buffer_close(&frames);
    }
}

static void frames_that_are_cut_or_followed_by_a_byte_are_damage(void **state)
{
    struct buffer frames = frames_of((const size_t[]){FRAME, 5, 0});
    size_t whole = frames.size;

    (void)state;
    buffer_append_byte(&frames, 0);
    for (size_t size = 0; size <= frames.size; size++) {
        assert_int_equal(decompress(slice_of(frames.data, size), FRAME + 5, 0, SIZE_MAX),
                         size == whole ? STATUS_OK : STATUS_CORRUPT);
    }
    buffer_close(&frames);
}

/* Repeat the event "a-0" with frames that cannot be read. Gives the work that this counts. */
static uint64_t repeat_with_invalid_frames(struct execution_fixture *f, uint32_t plain_bytes)
{
    events_prepare(1, "a")->events[0].plain_bytes = plain_bytes;
    f->execution.work_bytes = 0;
    assert_int_equal(events_run(f), OUTCOME_EVENT_ID_REUSED);
    return f->execution.work_bytes;
}

static void execution_counts_what_it_decompresses_and_survives_invalid_frames(void **state)
{
    struct execution_fixture *f = *state;

    f->execution.feature_level = LEVEL;
    (void)events_prepare(1, "a");
    assert_int_equal(events_run(f), OUTCOME_CREATED);

    assert_int_equal(repeat_with_invalid_frames(f, FEATURE_SMALL_EVENT_BYTES),
                     8 * FEATURE_SMALL_EVENT_BYTES);
    assert_int_equal(repeat_with_invalid_frames(f, FEATURE_SMALL_EVENT_BYTES + 1), 0);
}

int main(void)
{
#define EXECUTING(name)                                                                            \
    cmocka_unit_test_setup_teardown(name, execution_fixture_setup, execution_fixture_teardown)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(records_are_as_they_were),
        cmocka_unit_test(invalid_records_are_refused),
        EXECUTING(ids_are_as_they_were),
        cmocka_unit_test(any_part_of_stored_frames_can_be_read),
        cmocka_unit_test(frames_of_other_sizes_are_damage),
        cmocka_unit_test(frames_that_are_cut_or_followed_by_a_byte_are_damage),
        EXECUTING(execution_counts_what_it_decompresses_and_survives_invalid_frames),
    };
    int failed;

    golden_open("events.txt");
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    return failed + golden_close();
}
