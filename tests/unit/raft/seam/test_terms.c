/* The table of committed terms, and its file. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/core/wire.h"
#include "raft/node/terms_file.h"
#include "tests/lib/base/process.h"
#include "tests/lib/base/scratch.h"

#define CLUSTER "00000000-0000-4000-8000-000000000001"

/* Term t has the indexes from 10t to 10t + 5. */
static struct terms table_of(unsigned n_terms)
{
    struct terms terms = {.n = 0};

    for (uint64_t term = 1; term <= n_terms; term++) {
        terms_note(&terms, 10 * term, term);
        terms_note(&terms, 10 * term + 5, term);
    }
    return terms;
}

static void only_the_ranges_of_the_newest_terms_are_known(void **state)
{
    (void)state;
    for (unsigned n = TERMS_KEPT; n <= TERMS_KEPT + 1; n++) {
        const struct terms terms = table_of(n);

        for (uint64_t index = 0; index < 10 * n + 20; index++) {
            const uint64_t term = index / 10;
            const bool is_known = index % 10 <= 5 && term <= n && term + TERMS_KEPT > n;

            assert_int_equal(terms_find(&terms, index), is_known ? term : 0);
        }
    }
}

static void an_earlier_entry_ends_the_table(void **state)
{
    struct terms terms = table_of(4);

    (void)state;
    terms_note(&terms, 22, 2);
    assert_int_equal(terms_newest(&terms), 2);
    assert_int_equal(terms_find(&terms, 10), 1);
    assert_int_equal(terms_find(&terms, 22), 2);
    assert_int_equal(terms_find(&terms, 23), 0);
}

static void a_contradiction_empties_the_table(void **state)
{
    static const uint64_t entries[][2] = {{25, 3}, {22, 1}, {99, 3}};

    (void)state;
    for (size_t i = 0; i < sizeof entries / sizeof *entries; i++) {
        struct terms terms = table_of(4);

        terms_note(&terms, entries[i][0], entries[i][1]);
        assert_int_equal(terms.n, 1);
        assert_int_equal(terms_find(&terms, entries[i][0]), entries[i][1]);
    }
}

static void expect_refusal(unsigned n_terms, struct term_range next, size_t n_missing)
{
    struct terms terms = table_of(n_terms);
    struct buffer record = BUFFER_EMPTY;

    terms_encode(&terms, CLUSTER, &record);
    wire_put_u64(&record, next.term);
    wire_put_u64(&record, next.first);
    wire_put_u64(&record, next.last);
    assert_false(terms_decode(slice_of(record.data, record.size - n_missing), CLUSTER, &terms));
    assert_int_equal(terms.n, 0);
    buffer_close(&record);
}

static void a_malformed_record_counts_as_empty(void **state)
{
    (void)state;
    expect_refusal(2, (struct term_range){3, 30, 35}, 1);
    expect_refusal(2, (struct term_range){2, 30, 35}, 0);
    expect_refusal(2, (struct term_range){3, 25, 35}, 0);
    expect_refusal(2, (struct term_range){3, 30, 29}, 0);
    expect_refusal(TERMS_KEPT, (struct term_range){1000, 10000, 10005}, 0);
}

static void the_file_counts_only_if_it_is_intact_and_of_this_cluster(void **state)
{
    const struct terms full = table_of(TERMS_KEPT);
    struct terms_file *file;
    struct terms loaded;
    char directory[64];

    (void)state;
    scratch_directory(directory, "terms");
    file = terms_file_open(directory, CLUSTER, &loaded);
    assert_int_equal(loaded.n, 0);
    terms_file_update(file, &full);
    assert_true(process_run("/dev/null", "mkdir %s/terms", directory));
    assert_int_not_equal(terms_file_save(file, NULL), STATUS_OK);
    assert_true(process_run("/dev/null", "rmdir %s/terms", directory));
    assert_int_equal(terms_file_save(file, NULL), STATUS_OK);
    terms_file_close(file);

    terms_file_close(terms_file_open(directory, "another", &loaded));
    assert_int_equal(loaded.n, 0);
    terms_file_close(terms_file_open(directory, CLUSTER, &loaded));
    assert_int_equal(loaded.n, TERMS_KEPT);
    assert_memory_equal(loaded.ranges, full.ranges, sizeof full.ranges);
    assert_true(process_run("/dev/null", "truncate -s -1 %s/terms", directory));
    terms_file_close(terms_file_open(directory, CLUSTER, &loaded));
    assert_int_equal(loaded.n, 0);
    scratch_remove(directory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_ranges_of_the_newest_terms_are_known),
        cmocka_unit_test(an_earlier_entry_ends_the_table),
        cmocka_unit_test(a_contradiction_empties_the_table),
        cmocka_unit_test(a_malformed_record_counts_as_empty),
        cmocka_unit_test(the_file_counts_only_if_it_is_intact_and_of_this_cluster),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
