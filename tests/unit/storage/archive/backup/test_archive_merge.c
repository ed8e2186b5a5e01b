/* Merging: whatever is merged, every step of the chain can be restored, and what is there twice
 * goes only if what stays is sound. What crashes do to it is in test_archive_merge_faults.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "storage/archive/backup/merge.h"
#include "tests/lib/archive/merge_fixture.h"
#include "tests/lib/base/patience.h"

static bool is_all_merged(void *data)
{
    unsigned n_unmerged;
    unsigned n_merged;

    return merge_fixture_count_deltas(data, &n_unmerged, &n_merged) && n_unmerged == 0;
}

static void await_merged(struct archive_fixture *f)
{
    assert_true(await_condition(is_all_merged, f));
}

/* The name of the nth merged one. */
static void name_of_merged(struct archive_fixture *f, size_t nth, char name[NAMES_BYTES],
                           uint64_t *size_bytes)
{
    struct catalog catalog;
    char base[NAMES_BASE_BYTES];

    archive_fixture_load(f, &catalog);
    assert_true(nth < catalog.n_merged);
    names_base(ARCHIVE_FIXTURE_CLUSTER, repository_is_local(f->repository) ? 7 : 0, base);
    catalog_merged_name(base, &catalog.merged[nth], name);
    *size_bytes = catalog.merged[nth].bytes;
    catalog_close(&catalog);
}

/* --- Merging --- */

static void old_deltas_are_merged_and_stay_for_a_while(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;
    struct catalog catalog;

    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    merge_fixture_make_deltas(f, 40);
    await_merged(f);
    archiver_status(f->archiver, &status);
    archive_fixture_close_archiver(f);

    archive_fixture_load(f, &catalog);
    assert_int_equal(catalog.n_deltas, status.made_deltas);
    assert_true(catalog.n_merged >= 40 / MERGE_FIXTURE_PER_MERGED / 2);
    for (size_t i = 0; i < catalog.n_merged; i++) {
        assert_int_equal(catalog.merged[i].merged_ms, 0); /* None is in another one. */
        assert_true(i == 0 || catalog.merged[i].first_index > catalog.merged[i - 1].last_index);
    }
    catalog_close(&catalog);
    archive_fixture_check_chain(f, 0);
    merge_fixture_check_points(f, 20, 3);
}

static void what_is_merged_goes_and_all_can_be_restored(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;

    merge_fixture_keep_nothing_twice(f);
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    merge_fixture_make_deltas(f, 40);
    assert_true(await_condition(merge_fixture_is_pruned, f));
    archiver_status(f->archiver, &status);
    archive_fixture_close_archiver(f);

    assert_true(status.pruned_bytes > 0);
    assert_int_equal(status.damaged, 0);
    archive_fixture_check_chain(f, 0);
    merge_fixture_check_points(f, 30, 5);
}

static bool has_removed_some(void *data)
{
    return merge_fixture_n_removed >= *(unsigned *)data;
}

/* Whatever it does now. */
static bool has_archived_all(void *data)
{
    struct archive_fixture *f = data;
    struct archiver_status status;

    archiver_status(f->archiver, &status);
    return status.index >= f->state->index;
}

/* What takes long is done in parts, and deltas go on in between. */
static void pruning_does_not_hold_up_the_next_delta(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;
    unsigned some = 10;

    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    merge_fixture_make_deltas(f, 80);
    await_merged(f);
    archive_fixture_close_archiver(f);
    merge_fixture_keep_nothing_twice(f);
    merge_fixture_n_removed = 0;
    merge_fixture_removal_ms = 110; /* A turn's share is a few of them. */
    merge_fixture_removal_gate = some;
    archive_fixture_open_archiver(f);
    assert_true(await_condition(has_removed_some, &some));
    archive_fixture_go_on(f, 1);
    merge_fixture_removal_gate = 40;
    assert_true(await_condition(has_archived_all, f));
    archiver_status(f->archiver, &status);
    merge_fixture_removal_ms = 0;
    merge_fixture_removal_gate = 0;
    assert_true(status.deltas > 40); /* There is more to remove. */
    assert_true(await_condition(merge_fixture_is_pruned, f));
    archive_fixture_close_archiver(f);

    archive_fixture_check_chain(f, 0);
    merge_fixture_check_points(f, 5, 37);
}

static void an_encrypted_chain_is_merged_with_its_key(void **state)
{
    struct archive_fixture *f = *state;
    struct master_keys *keys = archive_fixture_use_key(f);

    merge_fixture_keep_nothing_twice(f);
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    merge_fixture_make_deltas(f, 20);
    assert_true(await_condition(merge_fixture_is_pruned, f));
    archive_fixture_close_archiver(f);

    archive_fixture_check_chain(f, 0);
    merge_fixture_check_points(f, 5, 7);
    master_keys_close(keys);
}

/* --- Damage --- */

static void a_damaged_merged_one_is_told_and_the_deltas_in_it_are_used(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;
    struct restore_facts facts;
    struct catalog catalog;
    char name[NAMES_BYTES];
    uint64_t size;

    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    merge_fixture_make_deltas(f, 30);
    await_merged(f);
    archive_fixture_close_archiver(f);
    name_of_merged(f, 1, name, &size);
    for (unsigned part = 0; part < 5; part++) {
        archive_fixture_flip(f, name, (size - 1) * part / 4);
        assert_int_equal(archive_fixture_restore(f, UINT64_MAX, UINT64_MAX, &facts), STATUS_OK);
        assert_int_equal(facts.damaged, 1);
        assert_non_null(strstr(f->damage, name));
        assert_int_equal(facts.revision, f->points[f->n_points - 1].revision);
        archive_fixture_flip(f, name, (size - 1) * part / 4);
    }

    archive_fixture_flip(f, name, size / 2);
    merge_fixture_keep_nothing_twice(f);
    archive_fixture_open_archiver(f);
    archive_fixture_go_on(f, 1);
    status = archive_fixture_ask(f);
    archive_fixture_close_archiver(f);
    assert_int_equal(status.damaged, 1);
    archive_fixture_load(f, &catalog);
    assert_true(catalog.merged[1].merged_ms == 0);
    for (size_t i = 0, n = 0; i <= catalog.n_deltas; i++) {
        bool is_in = i < catalog.n_deltas &&
                     catalog.deltas[i].first_index >= catalog.merged[1].first_index &&
                     catalog.deltas[i].last_index <= catalog.merged[1].last_index;

        n += is_in ? 1 : 0;
        assert_true(i < catalog.n_deltas || n > 1); /* They are all there. */
        /* Those of the other merged ones are not. */
        assert_true(i == catalog.n_deltas || is_in || catalog.deltas[i].merged_ms == 0);
    }
    catalog_close(&catalog);
    merge_fixture_check_points(f, 10, 11);
}

/* Without the deltas, the damage is told, by name, but for points before it. */
static void a_damaged_merged_one_alone_is_an_error(void **state)
{
    struct archive_fixture *f = *state;
    struct restore_facts facts;
    char name[NAMES_BYTES];
    uint64_t size;

    merge_fixture_keep_nothing_twice(f);
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    merge_fixture_make_deltas(f, 30);
    assert_true(await_condition(merge_fixture_is_pruned, f));
    archive_fixture_close_archiver(f);
    name_of_merged(f, 1, name, &size);
    archive_fixture_flip(f, name, size - 9);

    assert_int_equal(archive_fixture_restore(f, UINT64_MAX, UINT64_MAX, &facts), STATUS_CORRUPT);
    assert_non_null(strstr(f->error.text, name));
    archive_fixture_check_restore(f, f->points[1].revision, UINT64_MAX, &f->points[1]);
}

/* --- Merged ones that overlap --- */

struct firsts {
    uint64_t first[64];
    size_t n;
};

static void merge_some(struct archive_fixture *f, const struct firsts *firsts, size_t first,
                       size_t end, uint64_t now_ms)
{
    char base[NAMES_BASE_BYTES];
    const struct merge_options options = {.repository = f->repository,
                                          .base = base,
                                          .work_directory = f->work_path,
                                          .range_ms = UINT64_MAX / 2};
    struct merge *merge;
    uint64_t bytes = 0;

    names_base(ARCHIVE_FIXTURE_CLUSTER, 7, base);
    assert_int_equal(merge_open(&options, &merge, &f->error), STATUS_OK);
    for (size_t i = first; i < end; i++) {
        assert_int_equal(merge_add(merge, firsts->first[i], &f->error), STATUS_OK);
    }
    assert_int_equal(merge_count(merge), end - first);
    assert_int_equal(merge_create(merge, now_ms, &bytes, &f->error), STATUS_OK);
    assert_true(bytes > 0);
    merge_close(merge);
}

static void make_firsts(struct archive_fixture *f, struct firsts *firsts)
{
    struct catalog catalog;

    archive_fixture_load(f, &catalog);
    assert_true(catalog.n_deltas >= 20);
    for (firsts->n = 0; firsts->n < catalog.n_deltas && firsts->n < 64; firsts->n++) {
        firsts->first[firsts->n] = catalog.deltas[firsts->n].first_index;
    }
    catalog_close(&catalog);
}

static void merged_ones_may_overlap_and_be_in_others(void **state)
{
    struct archive_fixture *f = *state;
    struct firsts firsts;
    struct catalog catalog;

    f->options.schedule.merge_ms = UINT64_MAX;
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    merge_fixture_make_deltas(f, 30);
    archive_fixture_close_archiver(f);
    make_firsts(f, &firsts);
    merge_some(f, &firsts, 0, 6, 1000);
    merge_some(f, &firsts, 0, 6, 2000);  /* The same again. */
    merge_some(f, &firsts, 0, 3, 1000);  /* In it. */
    merge_some(f, &firsts, 4, 9, 1000);  /* Overlaps it. */
    merge_some(f, &firsts, 8, 14, 1000); /* And that one. */
    merge_some(f, &firsts, 16, 18, 1000);
    merge_fixture_check_points(f, 10, 29);

    merge_fixture_keep_nothing_twice(f);
    archive_fixture_open_archiver(f);
    (void)archive_fixture_ask(f);
    archive_fixture_close_archiver(f);

    archive_fixture_load(f, &catalog);
    assert_int_equal(catalog.n_merged, 4);
    assert_int_equal(catalog.merged[0].created_ms, 1000);
    /* 16 are in merged ones; those may not be there twice. */
    assert_true(catalog.n_deltas >= firsts.n - 16);
    for (size_t i = 0; i < catalog.n_deltas; i++) {
        assert_int_equal(catalog.deltas[i].merged_ms, 0);
    }
    assert_int_equal(catalog.deltas[0].first_index, firsts.first[14]);
    catalog_close(&catalog);
    archive_fixture_check_chain(f, 0);
    merge_fixture_check_points(f, 20, 31);
}

static void a_merge_takes_only_what_follows_and_has_room(void **state)
{
    struct archive_fixture *f = *state;
    char base[NAMES_BASE_BYTES];
    struct merge_options options = {
        .repository = f->repository, .base = base, .work_directory = f->work_path};
    struct merge *merge;
    struct firsts firsts;

    f->options.schedule.merge_ms = UINT64_MAX;
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    merge_fixture_make_deltas(f, 30);
    archive_fixture_close_archiver(f);
    make_firsts(f, &firsts);
    names_base(ARCHIVE_FIXTURE_CLUSTER, 7, base);

    options.range_ms = UINT64_MAX / 2;
    assert_int_equal(merge_open(&options, &merge, &f->error), STATUS_OK);
    assert_int_equal(merge_add(merge, firsts.first[2], &f->error), STATUS_OK);
    assert_int_equal(merge_add(merge, firsts.first[4], &f->error), STATUS_END);
    assert_int_equal(merge_add(merge, firsts.first[2], &f->error), STATUS_END);
    assert_int_equal(merge_add(merge, firsts.first[3], &f->error), STATUS_OK);
    assert_int_equal(merge_facts(merge)->first_index, firsts.first[2]);
    assert_int_equal(merge_facts(merge)->last_index, firsts.first[4] - 1);
    assert_int_equal(merge_add(merge, firsts.first[4] + 1, &f->error), STATUS_NOT_FOUND);
    merge_close(merge);

    options.range_ms = 1;
    assert_int_equal(merge_open(&options, &merge, &f->error), STATUS_OK);
    assert_int_equal(merge_add(merge, firsts.first[2], &f->error), STATUS_OK);
    assert_int_equal(merge_add(merge, firsts.first[3], &f->error), STATUS_END);
    merge_close(merge);

    options.range_ms = UINT64_MAX / 2;
    options.max_bytes = 1;
    assert_int_equal(merge_open(&options, &merge, &f->error), STATUS_OK);
    assert_int_equal(merge_add(merge, firsts.first[2], &f->error), STATUS_OK);
    assert_int_equal(merge_add(merge, firsts.first[3], &f->error), STATUS_END);
    assert_int_equal(merge_count(merge), 1);
    merge_close(merge);
}

/* The damaged one, and what was alone before it. */
static bool is_all_merged_but_one_or_two(void *data)
{
    unsigned n_unmerged;
    unsigned n_merged;

    return merge_fixture_count_deltas(data, &n_unmerged, &n_merged) && n_unmerged > 0 &&
           n_unmerged <= 2;
}

static void a_delta_that_is_damaged_is_told_and_left_as_it_is(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;
    struct firsts firsts;
    struct catalog catalog;
    char base[NAMES_BASE_BYTES];
    char name[NAMES_BYTES];

    f->options.schedule.merge_ms = UINT64_MAX;
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    merge_fixture_make_deltas(f, 30);
    archive_fixture_close_archiver(f);
    make_firsts(f, &firsts);
    names_base(ARCHIVE_FIXTURE_CLUSTER, 7, base);
    names_delta(base, firsts.first[6], name);
    archive_fixture_flip(f, name, 300);
    f->options.schedule.merge_ms = MERGE_FIXTURE_RANGE_MS;
    archive_fixture_open_archiver(f);
    assert_true(await_condition(is_all_merged_but_one_or_two, f));
    archive_fixture_await_new_full(f);
    archive_fixture_go_on(f, 1);
    archive_fixture_catch_up(f);
    archiver_status(f->archiver, &status);
    archive_fixture_close_archiver(f);

    assert_string_equal(status.error, "");
    archive_fixture_load(f, &catalog);
    assert_int_equal(catalog.deltas[6].first_index, firsts.first[6]);
    assert_int_equal(catalog.deltas[6].merged_ms, 0);
    assert_int_not_equal(catalog.deltas[2].merged_ms, 0);
    assert_int_not_equal(catalog.deltas[10].merged_ms, 0);
    catalog_close(&catalog);
    archive_fixture_flip(f, name, 300);
    archive_fixture_check_chain(f, 0);
    archive_fixture_check_latest(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(old_deltas_are_merged_and_stay_for_a_while,
                                        merge_fixture_setup, merge_fixture_teardown),
        cmocka_unit_test_setup_teardown(what_is_merged_goes_and_all_can_be_restored,
                                        merge_fixture_setup, merge_fixture_teardown),
        cmocka_unit_test_setup_teardown(pruning_does_not_hold_up_the_next_delta,
                                        merge_fixture_setup, merge_fixture_teardown),
        cmocka_unit_test_setup_teardown(an_encrypted_chain_is_merged_with_its_key,
                                        merge_fixture_setup, merge_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_damaged_merged_one_is_told_and_the_deltas_in_it_are_used,
                                        merge_fixture_setup, merge_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_damaged_merged_one_alone_is_an_error, merge_fixture_setup,
                                        merge_fixture_teardown),
        cmocka_unit_test_setup_teardown(merged_ones_may_overlap_and_be_in_others,
                                        merge_fixture_setup, merge_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_merge_takes_only_what_follows_and_has_room,
                                        merge_fixture_setup, merge_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_delta_that_is_damaged_is_told_and_left_as_it_is,
                                        merge_fixture_setup, merge_fixture_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
