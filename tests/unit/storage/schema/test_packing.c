/* The packed form of stored answers. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/core/wire.h"
#include "storage/nouns/idempotency.h"
#include "storage/schema/old_levels.h"
#include "storage/schema/packing.h"
#include "tests/lib/base/golden.h"
#include "tests/lib/storage/state.h"

#define UUID "018bcfe5-6800-7abc-8def-0123456789ab"

/* Checks that @bytes come back. */
static size_t packed_size(struct slice bytes)
{
    struct buffer packed = BUFFER_EMPTY;
    struct buffer again = BUFFER_EMPTY;
    size_t size;

    packing_pack(bytes, &packed);
    assert_int_equal(packing_unpack(buffer_slice(&packed), &again), STATUS_OK);
    assert_true(slice_equals(buffer_slice(&again), bytes));
    size = packed.size;
    buffer_close(&packed);
    buffer_close(&again);
    return size;
}

static void runs_of_every_length_come_back(void **state)
{
    uint8_t bytes[400];

    (void)state;
    for (size_t literals = 0; literals < 200; literals++) {
        for (size_t zeros = 0; zeros < 40; zeros++) {
            memset(bytes, 'x', literals);
            memset(bytes + literals, 0, zeros);
            assert_true(packed_size(slice_of(bytes, literals + zeros)) <= literals + 5);
        }
    }
}

static void only_a_uuid_in_lower_case_is_shortened(void **state)
{
    (void)state;
    assert_int_equal(packed_size(slice_of_string(UUID)), 18);
    assert_int_equal(packed_size(slice_of_string(UUID "/a")), 21);
    assert_int_equal(packed_size(slice_of(UUID, 35)), 37);
    assert_int_equal(packed_size(slice_of_string("018bcfe5-6800-7abc-8def-0123456789aB")), 38);
    assert_int_equal(packed_size(slice_of_string("018bcfe5-6800-7abc-8def00123456789ab")), 38);
}

static void the_first_uuids_are_written_only_once(void **state)
{
    const size_t n = PACKING_KNOWN_UUIDS + 1;
    struct buffer bytes = BUFFER_EMPTY;

    (void)state;
    for (size_t i = 0; i < 2 * n; i++) {
        buffer_append_format(&bytes, "%08zx%s", i % n, &UUID[8]);
    }
    assert_int_equal(packed_size(buffer_slice(&bytes)), (n + 1) * 18 + (n - 1) * 2);
    buffer_close(&bytes);
}

static void damaged_bytes_are_refused(void **state)
{
    const struct slice damaged[] = {
        slice_of("\x20x", 2),                                         /* A literal is missing. */
        slice_of("\xf0", 1),                                          /* Their number is. */
        slice_of("\xf0\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01", 11), /* It is 2^64 - 1. */
        slice_of("\0", 1),
        slice_of("\0\0xxxxxxxxxxxxxxx", 17),
        slice_of("\0\1", 2),
        slice_of("\0\0xxxxxxxxxxxxxxxx\0\2", 20),
    };
    struct buffer bytes = BUFFER_EMPTY;

    (void)state;
    for (size_t i = 0; i < sizeof damaged / sizeof *damaged; i++) {
        assert_int_equal(packing_unpack(damaged[i], &bytes), STATUS_CORRUPT);
    }
    buffer_close(&bytes);
}

static void the_packed_form_does_not_change(void **state)
{
    struct buffer bytes = BUFFER_EMPTY;
    struct buffer packed = BUFFER_EMPTY;

    (void)state;
    wire_put_u64(&bytes, 300);
    wire_put_bytes(&bytes, slice_of_string(UUID));
    wire_put_bytes(&bytes, slice_of_string("a text of more than 15 bytes"));
    wire_put_u64(&bytes, 0);
    wire_put_u64(&bytes, 0);
    wire_put_bytes(&bytes, slice_of_string(UUID));
    packing_pack(buffer_slice(&bytes), &packed);
    golden_check("numbers-and-ids", buffer_slice(&packed));
    buffer_close(&bytes);
    buffer_close(&packed);
}

static void check_repetition(struct state_fixture *f, uint8_t level, const char *key)
{
    struct operation put = item_put(UUID, "1");
    struct command command = {.ns = slice_of_string("default"),
                              .idempotency_key = slice_of_string(key),
                              .n_operations = 1,
                              .operations = &put};
    struct buffer first = BUFFER_EMPTY;
    struct idempotency_record record;
    uint64_t id;

    (void)state_operate(
        f, &(struct operation){.kind = OPERATION_FEATURE_RAISE, .feature_level = level});
    (void)state_execute(f, &command);
    buffer_append_slice(&first, buffer_slice(&f->results[0]));
    result_set_replayed(&first);
    (void)state_execute(f, &command);
    assert_true(slice_equals(buffer_slice(&first), buffer_slice(&f->results[0])));

    id = state_default_id(f);
    assert_int_equal(idempotency_find(state_view(f)->txn, id, command.idempotency_key, 0, &record),
                     STATUS_OK);
    assert_int_equal(record.result.size < first.size, level >= FEATURE_LEVEL_PACKED_ANSWERS);
    state_view_end(f);
    buffer_close(&first);
}

static void answers_are_packed_from_their_feature_level_on(void **state)
{
    check_repetition(*state, FEATURE_LEVEL_PACKED_ANSWERS - 1, "plain");
    check_repetition(*state, FEATURE_LEVEL_PACKED_ANSWERS, "packed");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(runs_of_every_length_come_back),
        cmocka_unit_test(only_a_uuid_in_lower_case_is_shortened),
        cmocka_unit_test(the_first_uuids_are_written_only_once),
        cmocka_unit_test(damaged_bytes_are_refused),
        cmocka_unit_test(the_packed_form_does_not_change),
        cmocka_unit_test_setup_teardown(answers_are_packed_from_their_feature_level_on, state_setup,
                                        state_teardown),
    };

    golden_open("packing.txt");
    return cmocka_run_group_tests(tests, NULL, NULL) + golden_close();
}
