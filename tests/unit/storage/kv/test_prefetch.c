/* Prefetching, measured by major page faults and by the contents of the page cache. */
#include <endian.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>

#include <cmocka.h>

#include "base/os/usage.h"
#include "storage/kv/store_private.h"
#include "tests/lib/base/scratch.h"

#define MAP_BYTES   (128u << 20)
#define STATE_BYTES (3 * (size_t)PREFETCH_DROP_BYTES)
#define LARGE_BYTES (1u << 20)
#define FIRST_KEY   0x01000000u

struct fixture {
    char directory[SCRATCH_BYTES];
    struct store *store;
    struct txn *reader;
    uint32_t records;
    uint32_t key;
    uint64_t faults; /* When the reader began. */
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);
    struct store_options options = {.map_size_bytes = MAP_BYTES, .is_temporary = true};
    struct error error;

    assert_non_null(f);
    scratch_directory_on_disk(f->directory, "prefetch");
    options.directory = f->directory;
    assert_int_equal(store_open(&options, &f->store, &error), STATUS_OK);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    txn_end_read(f->reader);
    txn_reader_close(f->reader);
    store_close(f->store);
    scratch_remove(f->directory);
    free(f);
    return 0;
}

static struct slice key_of(struct fixture *f, uint32_t number)
{
    f->key = htobe32(FIRST_KEY + number);
    return slice_of(&f->key, sizeof f->key);
}

static void write_every(struct fixture *f, uint32_t stride, size_t value_bytes)
{
    static uint8_t value[LARGE_BYTES];
    struct error error;
    struct txn *txn;

    f->records = (uint32_t)(STATE_BYTES / value_bytes);
    assert_int_equal(txn_begin_write(f->store, &txn, &error), STATUS_OK);
    for (uint32_t i = 0; i < f->records; i += stride) {
        assert_int_equal(txn_put(txn, key_of(f, i), slice_of(value, value_bytes)), STATUS_OK);
    }
    txn_commit(txn);
    store_freeze(f->store);
    assert_int_equal(store_flush(f->store, &error), STATUS_OK);
}

static size_t cached_pages(const struct fixture *f)
{
    static unsigned char is_cached[MAP_BYTES / 4096];
    const struct read_ahead *file = &f->store->read_ahead;
    size_t n = 0;

    assert_int_equal(mincore(file->map, file->size, is_cached), 0);
    for (size_t i = 0; i < file->size / file->page_bytes; i++) {
        n += is_cached[i] & 1u;
    }
    return n;
}

static size_t pages_of(const struct fixture *f, size_t bytes)
{
    return bytes / f->store->read_ahead.page_bytes;
}

static void begin_cold_read(struct fixture *f)
{
    struct error error;

    store_drop_cache(f->store);
    assert_int_equal(cached_pages(f), 0);
    assert_int_equal(txn_begin_read(f->store, &f->reader, &error), STATUS_OK);
    f->faults = usage_thread_major_faults();
}

static uint64_t faults(const struct fixture *f)
{
    return usage_thread_major_faults() - f->faults;
}

static void walk(struct fixture *f, uint32_t first, uint32_t n)
{
    struct cursor *cursor;
    struct slice payload;
    struct slice key;

    assert_int_equal(cursor_open(f->reader, &cursor), STATUS_OK);
    assert_int_equal(cursor_seek(cursor, key_of(f, first), &key, &payload), STATUS_OK);
    for (uint32_t i = 1; i < n; i++) {
        assert_int_equal(cursor_next(cursor, &key, &payload), STATUS_OK);
        assert_true(slice_equals(key, key_of(f, first + i)));
    }
    cursor_close(cursor);
}

static void a_walk_is_prefetched_across_rewritten_pages(void **state)
{
    struct fixture *f = *state;

    write_every(f, 1, 900);
    write_every(f, 40, 900);
    begin_cold_read(f);

    walk(f, 0, f->records);

    assert_in_range(faults(f), 1, pages_of(f, STATE_BYTES) / 10);
}

static void overflow_pages_are_prefetched_and_dropped(void **state)
{
    struct fixture *f = *state;

    write_every(f, 1, 4000);
    begin_cold_read(f);

    walk(f, 0, f->records);

    assert_in_range(faults(f), 1, pages_of(f, STATE_BYTES) / 10);
    assert_in_range(cached_pages(f), 0, pages_of(f, STATE_BYTES) / 2);
}

static void alternating_short_cursors_are_prefetched(void **state)
{
    struct fixture *f = *state;

    write_every(f, 1, 900);
    begin_cold_read(f);

    for (uint32_t i = 0; i + 5 < f->records / 2; i += 5) {
        walk(f, i, 5);
        walk(f, f->records / 2 + i, 5);
    }

    assert_in_range(faults(f), 1, pages_of(f, STATE_BYTES) / 10);
}

static void scattered_short_reads_prefetch_nothing(void **state)
{
    struct fixture *f = *state;
    size_t before;

    write_every(f, 1, 900);
    begin_cold_read(f);
    before = cached_pages(f);

    for (uint32_t i = 0; i < 100; i++) {
        walk(f, i * 7919 % (f->records - 20), 20);
    }

    assert_in_range(cached_pages(f) - before, 1, faults(f));
}

static void a_large_value_is_not_read_page_by_page(void **state)
{
    struct fixture *f = *state;
    struct slice payload;

    write_every(f, 8, LARGE_BYTES);
    begin_cold_read(f);

    assert_int_equal(txn_get(f->reader, key_of(f, 8), &payload), STATUS_OK);

    assert_in_range(faults(f), 1, 32);
    assert_in_range(cached_pages(f), 1, pages_of(f, LARGE_BYTES) + 8);
}

int main(void)
{
#define TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_walk_is_prefetched_across_rewritten_pages),
        TEST(overflow_pages_are_prefetched_and_dropped),
        TEST(alternating_short_cursors_are_prefetched),
        TEST(scattered_short_reads_prefetch_nothing),
        TEST(a_large_value_is_not_read_page_by_page),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
