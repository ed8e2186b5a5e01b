/* Rows: what they refuse, and how one gets a new version. test_golden_rows.c has each of them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/kv/row_format.h"
#include "storage/schema/rows.h"

#define TEXT(literal) slice_of(literal, sizeof(literal) - 1)

static void row_refuses_enums_and_booleans_it_does_not_know(void **state)
{
    struct append_row append = {1, 2, false, false};
    struct buffer bytes = BUFFER_EMPTY;
    struct item_row decoded_item;
    struct item_row item = {.key = TEXT("k")};

    (void)state;
    append_row_encode(&append, &bytes);
    bytes.data[bytes.size - 1] = 2;
    assert_int_equal(append_row_decode(buffer_slice(&bytes), &append), STATUS_CORRUPT);

    buffer_clear(&bytes);
    item_row_encode(&item, &bytes);
    bytes.data[1 + 4 + 1 + 8] = CONTENT_BYTES + 1; /* Behind version, key and revision. */
    assert_int_equal(item_row_decode(buffer_slice(&bytes), &decoded_item), STATUS_CORRUPT);
    buffer_close(&bytes);
}

/* A row as it was first, and with what a second and a third version added. */
struct thing {
    struct slice name;
    uint64_t size;
    struct slice owner;
    bool is_old;
    uint64_t age;
    enum session_status status;
};

#define THING_FIELDS ROW_FIELD(thing, name), ROW_FIELD(thing, size)
#define THING_FIELDS_2                                                                             \
    THING_FIELDS, ROW_FIELD_SINCE(2, thing, owner), ROW_FIELD_SINCE(2, thing, is_old)

static const struct row_field fields_1[] = {THING_FIELDS};
static const struct row_field fields_2[] = {THING_FIELDS_2};
static const struct row_field fields_3[] = {THING_FIELDS_2, ROW_FIELD_SINCE(3, thing, age),
                                            ROW_ENUM_SINCE(3, thing, status, SESSION_STATUSES)};
static const struct row_format thing_1 = ROW_FORMAT(fields_1);
static const struct row_format thing_2 = ROW_FORMAT(fields_2);
static const struct row_format thing_3 = ROW_FORMAT(fields_3);

static struct thing make_thing(void)
{
    return (struct thing){TEXT("a"), 1, TEXT("b"), true, 2, SESSION_CLOSED};
}

static void row_of_an_earlier_version_is_read_without_later_fields(void **state)
{
    struct thing thing = make_thing();
    struct thing read = {TEXT("x"), 9, TEXT("x"), true, 9, SESSION_CLOSED};
    struct buffer bytes = BUFFER_EMPTY;

    (void)state;
    row_encode(&thing_1, &thing, &bytes);
    assert_int_equal(row_decode(&thing_3, buffer_slice(&bytes), &read), STATUS_OK);
    assert_true(slice_equals(read.name, thing.name));
    assert_int_equal(read.size, 1);
    assert_int_equal(read.owner.size, 0);
    assert_false(read.is_old);
    assert_int_equal(read.age, 0);
    assert_int_equal(read.status, SESSION_ACTIVE);

    buffer_clear(&bytes);
    row_encode(&thing_2, &thing, &bytes);
    assert_int_equal(row_decode(&thing_3, buffer_slice(&bytes), &read), STATUS_OK);
    assert_true(slice_equals(read.owner, thing.owner));
    assert_true(read.is_old);
    assert_int_equal(read.age, 0);
    buffer_close(&bytes);
}

/* So that programs of both versions have the same state while a cluster is upgraded. */
static void row_is_written_in_the_version_of_its_last_field_that_is_used(void **state)
{
    struct thing row = {.name = TEXT("a"), .size = 1};
    struct buffer earlier = BUFFER_EMPTY;
    struct buffer later = BUFFER_EMPTY;

    (void)state;
    row_encode(&thing_1, &row, &earlier);
    row_encode(&thing_3, &row, &later);
    assert_true(slice_equals(buffer_slice(&earlier), buffer_slice(&later)));

    row.owner = TEXT("b"); /* The first field of the second version; its other one is false. */
    buffer_clear(&earlier);
    buffer_clear(&later);
    row_encode(&thing_2, &row, &earlier);
    row_encode(&thing_3, &row, &later);
    assert_int_equal(later.data[0], 2);
    assert_true(slice_equals(buffer_slice(&earlier), buffer_slice(&later)));
    buffer_close(&earlier);
    buffer_close(&later);
}

static void row_of_a_later_version_is_not_supported(void **state)
{
    struct thing thing = make_thing();
    struct thing read;
    struct buffer bytes = BUFFER_EMPTY;

    (void)state;
    row_encode(&thing_2, &thing, &bytes);
    assert_int_equal(row_decode(&thing_2, buffer_slice(&bytes), &read), STATUS_OK);
    assert_int_equal(row_decode(&thing_1, buffer_slice(&bytes), &read), STATUS_UNSUPPORTED);

    bytes.data[0] = 1; /* Then what is behind the fields of that version is damage. */
    assert_int_equal(row_decode(&thing_2, buffer_slice(&bytes), &read), STATUS_CORRUPT);
    bytes.data[0] = 0;
    assert_int_equal(row_decode(&thing_2, buffer_slice(&bytes), &read), STATUS_CORRUPT);
    buffer_close(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(row_refuses_enums_and_booleans_it_does_not_know),
        cmocka_unit_test(row_of_an_earlier_version_is_read_without_later_fields),
        cmocka_unit_test(row_is_written_in_the_version_of_its_last_field_that_is_used),
        cmocka_unit_test(row_of_a_later_version_is_not_supported),
    };

    return cmocka_run_group_tests_name("rows", tests, NULL, NULL);
}
