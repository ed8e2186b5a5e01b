/* New records in order fill the pages of the file, whatever comes behind them; and what is taken
 * away for it meanwhile is there again. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "storage/kv/scrub/scrub.h"
#include "storage/kv/store_private.h"
#include "tests/lib/storage/state.h"

#define VALUE_BYTES 300u
#define FLUSHES     10u
#define RUN         3000u

static struct txn *begin(struct state_fixture *f)
{
    struct txn *txn;

    assert_int_equal(txn_begin_write(f->store, &txn, &f->error), STATUS_OK);
    return txn;
}

static void flush(struct state_fixture *f, struct txn *txn)
{
    txn_commit(txn);
    store_freeze(f->store);
    assert_int_equal(store_flush(f->store, &f->error), STATUS_OK);
}

static void put(struct txn *txn, char kind, unsigned number, size_t size)
{
    char key[16];
    char *value = malloc(size);

    assert_non_null(value);
    memset(value, (int)('a' + number % 26), size);
    (void)snprintf(key, sizeof key, "%c%08u", kind, number);
    assert_int_equal(txn_put(txn, slice_of_string(key), slice_of(value, size)), STATUS_OK);
    free(value);
}

static void erase(struct txn *txn, char kind, unsigned number)
{
    char key[16];
    enum status status;

    (void)snprintf(key, sizeof key, "%c%08u", kind, number);
    status = txn_delete(txn, slice_of_string(key));
    assert_true(status == STATUS_OK || status == STATUS_NOT_FOUND);
}

static MDB_stat tree(struct state_fixture *f)
{
    MDB_txn *mdb;
    MDB_stat stat;

    assert_int_equal(mdb_txn_begin(f->store->env, NULL, MDB_RDONLY, &mdb), 0);
    assert_int_equal(mdb_stat(mdb, f->store->records, &stat), 0);
    mdb_txn_abort(mdb);
    return stat;
}

/* Each record is read, and their sum is that of all that was committed. */
static void assert_well(struct state_fixture *f)
{
    struct scrub_progress progress = {.records = 0};

    while (!progress.is_complete) {
        assert_int_equal(scrub_step(f->store, &progress, &f->error), STATUS_OK);
    }
}

/* @behind is the size of what comes behind the new records, on the same page at first. */
static void assert_packed(struct state_fixture *f, size_t behind)
{
    size_t n_before;
    struct txn *txn;
    MDB_stat stat;

    state_flush(f);
    n_before = tree(f).ms_entries;
    txn = begin(f);
    for (unsigned i = 0; i < 40; i++) {
        put(txn, 'z', i, behind);
    }
    flush(f, txn);
    for (unsigned i = 0; i < FLUSHES; i++) {
        txn = begin(f);
        for (unsigned j = 0; j < RUN; j++) {
            put(txn, 'k', i * RUN + j, VALUE_BYTES);
        }
        put(txn, 'z', i, behind); /* One changes meanwhile. */
        flush(f, txn);
    }

    stat = tree(f);
    assert_int_equal(stat.ms_entries, n_before + FLUSHES * RUN + 40);
    assert_true(stat.ms_leaf_pages * stat.ms_psize < (size_t)FLUSHES * RUN * VALUE_BYTES * 13 / 10);
    assert_well(f);
}

static void new_records_in_order_fill_pages(void **state)
{
    assert_packed(*state, 20);
}

static void so_they_do_before_records_of_their_own_size(void **state)
{
    assert_packed(*state, VALUE_BYTES);
}

/* Runs of all lengths come, change and go between others, while a scrub is under way. */
static void nothing_is_lost_in_a_gap(void **state)
{
    struct state_fixture *f = *state;
    struct scrub_progress progress = {.records = 0};
    unsigned random = 11;

    for (unsigned i = 0; i < 300; i++) {
        struct txn *txn = begin(f);

        for (unsigned runs = (unsigned)rand_r(&random) % 6 + 1; runs > 0; runs--) {
            unsigned first = (unsigned)rand_r(&random) % 20000;
            unsigned n = (unsigned)rand_r(&random) % 200;
            size_t size = (unsigned)rand_r(&random) % 10 == 0 ? 5000 : 1 + first % 400;

            for (unsigned j = 0; j < n; j++) {
                if (first % 3 == 0) {
                    erase(txn, 'k', first + j);
                } else {
                    put(txn, 'k', first + j, size);
                }
            }
        }
        flush(f, txn);
        assert_int_equal(scrub_step(f->store, &progress, &f->error), STATUS_OK);
    }

    assert_true(tree(f).ms_entries > 5000);
    assert_well(f);
    assert_well(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(new_records_in_order_fill_pages, state_setup,
                                        state_teardown),
        cmocka_unit_test_setup_teardown(so_they_do_before_records_of_their_own_size, state_setup,
                                        state_teardown),
        cmocka_unit_test_setup_teardown(nothing_is_lost_in_a_gap, state_setup, state_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
