/* The pages of a flush: how many it will change, and what becomes of those that it frees. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

#include <cmocka.h>

#include "storage/kv/store_private.h"
#include "tests/lib/storage/state.h"

#define N_RECORDS   120000U
#define VALUE_BYTES 200U
#define MOST_PAGES  (1U << 16)
#define LEAF_APART  40U /* Records that are this far apart never share a leaf of 4 KiB. */

/* --- Linked with --wrap --- */

static uint64_t memory_bytes;
static size_t page_bytes;
static bool is_dropped[MOST_PAGES];

uint64_t __wrap_usage_memory_limit_bytes(const char *root);
int __wrap_madvise(void *place, size_t size, int advice);
int __real_madvise(void *place, size_t size, int advice);

uint64_t __wrap_usage_memory_limit_bytes(const char *root)
{
    (void)root;
    return memory_bytes;
}

static struct store *watched;

static size_t page_of(const void *place)
{
    return ((uintptr_t)place - (uintptr_t)watched->read_ahead.map) / page_bytes;
}

int __wrap_madvise(void *place, size_t size, int advice)
{
    for (size_t i = 0; watched != NULL && advice == MADV_DONTNEED && i < size / page_bytes; i++) {
        assert_true(page_of(place) + i < MOST_PAGES);
        is_dropped[page_of(place) + i] = true;
    }
    return __real_madvise(place, size, advice);
}

/* --- Helpers --- */

static struct slice key_of(unsigned number, char key[16])
{
    (void)snprintf(key, 16, "k%08u.", number); /* With the dot, no key is a successor. */
    return slice_of_string(key);
}

/* Commit @n records, from number @first on and @step apart. */
static void put(struct state_fixture *f, unsigned first, unsigned n, unsigned step)
{
    static const char value[VALUE_BYTES];
    struct txn *txn;
    char key[16];

    assert_int_equal(txn_begin_write(f->store, &txn, &f->error), STATUS_OK);
    for (unsigned i = 0; i < n; i++) {
        assert_int_equal(txn_put(txn, key_of((first + i * step) % N_RECORDS, key),
                                 slice_of(value, sizeof value)),
                         STATUS_OK);
    }
    txn_commit(txn);
}

static void flush(struct state_fixture *f)
{
    store_freeze(f->store);
    assert_int_equal(store_flush(f->store, &f->error), STATUS_OK);
}

static size_t estimate(struct state_fixture *f, size_t least_pages)
{
    struct store_unflushed unflushed;

    assert_int_equal(store_sample_pages(f->store, least_pages, &f->error), STATUS_OK);
    store_unflushed(f->store, &unflushed);
    return unflushed.pages;
}

/* The page of the file that holds a record. */
static size_t leaf_of(unsigned number)
{
    char text[16];
    MDB_val key = val_of(key_of(number, text));
    MDB_val value;
    MDB_txn *mdb;

    assert_int_equal(mdb_txn_begin(watched->env, NULL, MDB_RDONLY, &mdb), 0);
    assert_int_equal(mdb_get(mdb, watched->records, &key, &value), 0);
    mdb_txn_abort(mdb);
    return page_of(value.mv_data);
}

static int setup(void **state)
{
    struct state_fixture *f;

    memory_bytes = 0;
    f = state_new();
    put(f, 0, N_RECORDS, 1);
    flush(f);
    watched = f->store;
    page_bytes = watched->read_ahead.page_bytes;
    memset(is_dropped, 0, sizeof is_dropped);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    watched = NULL;
    state_free(*state);
    return 0;
}

/* --- The estimate --- */

static void a_sample_finds_that_keys_share_leaves(void **state)
{
    struct state_fixture *f = *state;
    const unsigned n_keys = 20000;
    size_t n_leaves;

    put(f, 0, n_keys, 3);
    n_leaves = 1;
    for (unsigned i = 1; i < n_keys; i++) {
        n_leaves += leaf_of(3 * i) != leaf_of(3 * (i - 1));
    }

    assert_int_equal(estimate(f, n_keys), n_keys);
    assert_in_range(estimate(f, n_keys - 1), n_leaves / 2, n_leaves * 3 / 2);
}

static void scattered_keys_have_a_leaf_each(void **state)
{
    struct state_fixture *f = *state;
    const unsigned n_keys = N_RECORDS / LEAF_APART;

    if (page_bytes > 4096) {
        skip();
    }
    put(f, 0, n_keys, LEAF_APART);
    assert_int_equal(estimate(f, 0), n_keys);
}

static void a_sample_needs_enough_new_keys_and_ends_with_its_memtable(void **state)
{
    struct state_fixture *f = *state;

    put(f, 0, STORE_SAMPLE_KEYS - 1, 1);
    assert_int_equal(estimate(f, 0), STORE_SAMPLE_KEYS - 1);
    put(f, STORE_SAMPLE_KEYS, 1, 1);
    assert_in_range(estimate(f, 0), 1, STORE_SAMPLE_KEYS / 5);
    flush(f);
    put(f, 0, 100, 1);
    assert_int_equal(estimate(f, 0), 100);
}

static void a_change_to_scattered_keys_is_noticed(void **state)
{
    struct state_fixture *f = *state;
    const unsigned n_dense = 10000;

    if (page_bytes > 4096) {
        skip();
    }
    put(f, 0, n_dense, 1);
    assert_true(estimate(f, STORE_SAMPLE_KEYS) < STORE_SAMPLE_KEYS / 2);
    put(f, n_dense, (N_RECORDS - n_dense) / LEAF_APART, LEAF_APART);
    assert_true(estimate(f, STORE_SAMPLE_KEYS) > STORE_SAMPLE_KEYS);
}

/* --- Freed pages --- */

static void with_little_memory_freed_pages_and_no_others_leave_the_cache(void **state)
{
    struct state_fixture *f = *state;
    size_t old_leaves[100];

    for (unsigned i = 0; i < 100; i++) {
        old_leaves[i] = leaf_of(i * i * 7);
        put(f, i * i * 7, 1, 1);
    }
    memory_bytes = 1 << 20;
    flush(f);

    for (unsigned i = 0; i < 100; i++) {
        assert_true(is_dropped[old_leaves[i]]);
    }
    for (unsigned number = 0; number < N_RECORDS; number++) {
        assert_false(is_dropped[leaf_of(number)]);
    }
}

static void a_state_that_fits_in_memory_stays_cached(void **state)
{
    struct state_fixture *f = *state;

    memory_bytes = 1 << 30;
    put(f, 0, 100, LEAF_APART);
    flush(f);
    assert_null(memchr(is_dropped, true, sizeof is_dropped));
}

static void a_state_of_constant_size_stops_growing_its_file(void **state)
{
    struct state_fixture *f = *state;
    struct store_statistics statistics[2];

    memory_bytes = 1 << 20;
    for (unsigned round = 0; round < 20; round++) {
        put(f, round * 7919, 1000, 113);
        flush(f);
        assert_int_equal(store_statistics(f->store, &statistics[round > 5], &f->error), STATUS_OK);
    }
    assert_in_range(statistics[1].file_bytes, 0, statistics[0].file_bytes + 16 * page_bytes);
}

int main(void)
{
#define TEST(function) cmocka_unit_test_setup_teardown(function, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_sample_finds_that_keys_share_leaves),
        TEST(scattered_keys_have_a_leaf_each),
        TEST(a_sample_needs_enough_new_keys_and_ends_with_its_memtable),
        TEST(a_change_to_scattered_keys_is_noticed),
        TEST(with_little_memory_freed_pages_and_no_others_leave_the_cache),
        TEST(a_state_that_fits_in_memory_stays_cached),
        TEST(a_state_of_constant_size_stops_growing_its_file),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
