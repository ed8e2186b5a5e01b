/* Records of items: each field comes back, and what was stored once is read. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/schema/feature.h"
#include "storage/schema/keys.h"
#include "storage/state/item_record.h"
#include "tests/lib/base/golden.h"

#define TEXT(literal) slice_of(literal, sizeof(literal) - 1)

static const struct item_row usual = {
    .key = {(const uint8_t *)"key", 3},
    .revision = 300,
    .content = CONTENT_JSON,
    .content_type = {(const uint8_t *)"application/json", 16},
    .size_bytes = 5,
    .created_at_ms = 1750000000000,
    .updated_at_ms = 1750000000200,
    .value = {(const uint8_t *)"\"val\"", 5},
};

static struct item_row make_full(void)
{
    struct item_row row = usual;

    row.content = CONTENT_BYTES;
    row.content_type = TEXT("image/png");
    row.user_id = TEXT("user");
    row.ttl_ms = 60000;
    row.expires_at_ms = 1750000060200;
    return row;
}

static void assert_same_text(struct slice a, struct slice b)
{
    assert_true(slice_equals(a, b));
}

static void assert_same(const struct item_row *a, const struct item_row *b)
{
    assert_same_text(a->key, b->key);
    assert_int_equal(a->revision, b->revision);
    assert_int_equal(a->content, b->content);
    assert_same_text(a->content_type, b->content_type);
    assert_int_equal(a->size_bytes, b->size_bytes);
    assert_same_text(a->user_id, b->user_id);
    assert_int_equal(a->ttl_ms, b->ttl_ms);
    assert_int_equal(a->created_at_ms, b->created_at_ms);
    assert_int_equal(a->updated_at_ms, b->updated_at_ms);
    assert_int_equal(a->expires_at_ms, b->expires_at_ms);
    assert_same_text(a->value, b->value);
}

static void check_comes_back(const struct item_row *row)
{
    struct key key = key_item(1, row->key);
    struct item_row read;

    for (unsigned level = FEATURE_LEVEL_FIRST; level <= FEATURE_LEVEL; level++) {
        struct buffer payload = BUFFER_EMPTY;

        item_record_encode(row, level, &payload);
        assert_int_equal(item_record_decode(key_slice(&key), buffer_slice(&payload), &read),
                         STATUS_OK);
        assert_same(&read, row);
        buffer_close(&payload);
    }
}

static void each_field_comes_back(void **state)
{
    static const uint64_t numbers[] = {0, 1, 127, 128, 16383, 16384, UINT32_MAX, UINT64_MAX};
    struct item_row row = make_full();

    (void)state;
    check_comes_back(&usual);
    check_comes_back(&row);
    row.content_type = TEXT("application/octet-stream");
    check_comes_back(&row);
    row.user_id = slice_of(NULL, 0);
    check_comes_back(&row);
    row.ttl_ms = 0; /* A touch has given it more, and then it was taken away. */
    check_comes_back(&row);
    row.value = slice_of(NULL, 0);
    row.size_bytes = 0;
    check_comes_back(&row);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        row.revision = numbers[i];
        row.created_at_ms = numbers[i];
        row.updated_at_ms = numbers[i] / 2; /* Clocks of a restored state may go back. */
        row.ttl_ms = numbers[i];
        row.expires_at_ms = numbers[i];
        check_comes_back(&row);
    }
}

static void records_are_as_they_were(void **state)
{
    const struct item_row full = make_full();
    struct item_row bytes = usual;
    const struct {
        const char *name;
        unsigned level;
        const struct item_row *row;
    } samples[] = {
        {"row", 1, &full}, {"usual", 2, &usual}, {"full", 2, &full}, {"bytes", 2, &bytes}};
    struct key key = key_item(1, usual.key);
    struct item_row read;

    (void)state;
    bytes.content = CONTENT_BYTES;
    bytes.content_type = TEXT("application/octet-stream");
    for (size_t i = 0; i < sizeof samples / sizeof *samples; i++) {
        struct buffer payload = BUFFER_EMPTY;

        item_record_encode(samples[i].row, samples[i].level, &payload);
        golden_check(samples[i].name, buffer_slice(&payload));
        assert_int_equal(item_record_decode(key_slice(&key), golden_sample(samples[i].name), &read),
                         STATUS_OK);
        assert_same(&read, samples[i].row);
        buffer_close(&payload);
    }
}

static enum status decode(const struct buffer *payload, size_t size)
{
    struct key key = key_item(1, usual.key);
    struct item_row row;

    return item_record_decode(key_slice(&key), slice_of(payload->data, size), &row);
}

static void what_is_none_is_refused(void **state)
{
    struct item_row row = make_full();
    struct buffer payload = BUFFER_EMPTY;
    struct key other = key_counters(1);
    uint8_t kept;

    (void)state;
    item_record_encode(&row, FEATURE_LEVEL, &payload);
    for (size_t size = 0; size < payload.size - row.value.size; size++) {
        assert_int_equal(decode(&payload, size), STATUS_CORRUPT);
    }
    assert_int_equal(item_record_decode(key_slice(&other), buffer_slice(&payload), &row),
                     STATUS_CORRUPT);
    kept = payload.data[1];
    payload.data[1] = UINT8_MAX; /* Flags that there are not. */
    assert_int_equal(decode(&payload, payload.size), STATUS_CORRUPT);
    payload.data[1] = kept;
    payload.data[3] = 0; /* The revision, with a byte that it does not need. */
    assert_int_equal(decode(&payload, payload.size), STATUS_CORRUPT);
    memset(payload.data + 2, UINT8_MAX, 11); /* More than a number has. */
    assert_int_equal(decode(&payload, payload.size), STATUS_CORRUPT);
    payload.data[0] = 3;
    assert_int_equal(decode(&payload, payload.size), STATUS_UNSUPPORTED);
    buffer_close(&payload);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_field_comes_back),
        cmocka_unit_test(records_are_as_they_were),
        cmocka_unit_test(what_is_none_is_refused),
    };

    golden_open("items.txt");
    return cmocka_run_group_tests(tests, NULL, NULL) + golden_close();
}
