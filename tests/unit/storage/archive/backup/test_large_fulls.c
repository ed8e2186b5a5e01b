/* Full backups of many segments: their limits, and reading only parts of them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include <stdatomic.h>

#include "base/core/wire.h"
#include "base/os/files.h"
#include "storage/archive/backup/full.h"
#include "storage/schema/feature.h"
#include "storage/schema/keys.h"
#include "tests/lib/archive/archive_fixture.h"
#include "tests/lib/base/deadline.h"
#include "tests/lib/base/scratch.h"
#include "tests/lib/storage/export_text.h"
#include "tests/lib/storage/state_work.h"

#define MIB  (1u << 20)
#define BASE ARCHIVE_FIXTURE_CLUSTER "/cluster/"

/* --- Counting reads, and discarding objects: linked with --wrap --- */

__typeof__(repository_create) __real_repository_create, __wrap_repository_create;
__typeof__(repository_read) __real_repository_read, __wrap_repository_read;

static _Atomic uint64_t read_bytes;
static bool discards_segments;
static unsigned n_created;

enum status __wrap_repository_create(struct repository *repository, const char *name,
                                     const struct repository_content *content, struct error *error)
{
    n_created++;
    return discards_segments && strstr(name, "/seg-") != NULL
               ? STATUS_OK
               : __real_repository_create(repository, name, content, error);
}

enum status __wrap_repository_read(struct repository *repository, const char *name, uint64_t offset,
                                   size_t size, struct buffer *bytes, struct error *error)
{
    const size_t before = bytes->size;
    enum status status = __real_repository_read(repository, name, offset, size, bytes, error);

    read_bytes += bytes->size - before;
    return status;
}

/* --- The fixture --- */

static uint64_t seed;
static char directory[NAMES_BYTES]; /* Of the last full backup, ... */
static struct manifest manifest;    /* ... without its segments. */

static int setup(void **state)
{
    int rv = archive_fixture_setup(state);
    struct archive_fixture *f = *state;
    const struct operation raise = {.kind = OPERATION_FEATURE_RAISE,
                                    .feature_level = FEATURE_LEVEL};

    (void)state_operate(f->state, &raise);
    seed = 1;
    discards_segments = false;
    archive_fixture_use_shared(f);
    return rv;
}

static enum status on_progress(void *data, uint64_t bytes, struct error *error)
{
    (void)data;
    (void)bytes;
    (void)error;
    return STATUS_OK;
}

static enum status try_full(struct archive_fixture *f, struct full_making making)
{
    enum status status;

    making.repository = f->repository;
    making.base = BASE;
    making.keys = f->options.keys;
    making.store = f->state->store;
    making.cluster_id = f->cluster_id;
    making.node = making.program = "test";
    making.work_directory = f->work_path;
    making.now_ms = 1;
    making.on_progress = on_progress;
    state_commit(f->state);
    n_created = 0;
    status = full_create(&making, &manifest, directory, &f->error);
    manifest_close(&manifest);
    return status;
}

static void make_full(struct archive_fixture *f, uint64_t segment_bytes)
{
    assert_int_equal(
        try_full(f, (struct full_making){.is_direct = true, .segment_bytes = segment_bytes}),
        STATUS_OK);
}

/* Random bytes, with the head of a piece of @false_bytes in every 50 000 unless that is 0. */
static void put_items(struct archive_fixture *f, unsigned n, size_t size, uint32_t false_bytes)
{
    for (unsigned i = 0; i < n; i++) {
        struct buffer value = BUFFER_EMPTY;
        struct operation put;
        char key[32];

        while (value.size < size) {
            if (false_bytes > 0 && value.size % 50000 == 0) {
                buffer_append_string(&value, IMAGE_MAGIC);
                wire_put_u32(&value, IMAGE_BLOCK);
                wire_put_u32(&value, false_bytes);
                wire_put_u32(&value, false_bytes);
            }
            wire_put_u16(&value, (uint16_t)(random_next(&seed) >> 8));
        }
        (void)snprintf(key, sizeof key, "bulk/%04u", i);
        put = item_put(key, "");
        put.item.content_type = slice_of_string("application/octet-stream");
        put.item.content = CONTENT_BYTES;
        put.item.value = buffer_slice(&value);
        assert_int_equal(state_operate(f->state, &put).first.outcome, OUTCOME_CREATED);
        buffer_close(&value);
    }
}

static struct restore *open_restore(struct archive_fixture *f, struct restore_options options)
{
    struct restore *restore;

    options.url = f->url;
    options.keys = f->options.keys;
    options.to_revision = options.to_time_ms = UINT64_MAX;
    assert_int_equal(restore_open(&options, &restore, &f->error), STATUS_OK);
    return restore;
}

/* If it succeeds, the export of the restored part equals that of the whole state. */
static enum status compare_part(struct archive_fixture *f, const char *session, const char *prefix)
{
    const struct slice sessions[] = {slice_of_string(session), slice_of_string("own"),
                                     slice_of_string("not an id")};
    const struct slice prefixes[] = {slice_of_string(prefix), slice_of_string("k1")};
    const struct export_options wanted = {.name = slice_of_string("default"),
                                          .is_filtered = true,
                                          .sessions = sessions,
                                          .n_sessions = 3,
                                          .prefixes = prefixes,
                                          .n_prefixes = 2};
    struct restore *restore = open_restore(f, (struct restore_options){0});
    struct state_fixture *part = state_new();
    struct buffer expected = BUFFER_EMPTY;
    struct buffer found = BUFFER_EMPTY;
    enum status status;

    assert_true(restore_is_at_full(restore));
    state_close(part);
    scratch_remove(part->directory);
    read_bytes = 0;
    status = restore_run_part(restore, &wanted, part->directory, &f->error);
    restore_close(restore);
    if (status != STATUS_OK) {
        assert_int_equal(files_empty_directory(part->directory, NULL), STATUS_OK);
    }
    state_open(part);
    if (status == STATUS_OK) {
        export_text_make(f->state, wanted, &expected);
        export_text_make(part, wanted, &found);
        assert_string_equal((char *)found.data, (char *)expected.data);
    }
    buffer_close(&expected);
    buffer_close(&found);
    state_free(part);
    return status;
}

/* --- Limits --- */

static void a_backup_of_more_than_4096_segments_is_restored(void **state)
{
    struct archive_fixture *f = *state;

    put_items(f, 1, 41000, 0);
    archive_fixture_go_on(f, 1);
    assert_int_equal(try_full(f, (struct full_making){.segment_bytes = 10}), STATUS_OK);

    assert_true(manifest.n_segments > 4096);
    archive_fixture_check_latest(f);
}

static void the_largest_manifest_is_readable(void **state)
{
    struct archive_fixture *f = *state;
    struct manifest large = {.segments = calloc(MANIFEST_SEGMENTS + 1, sizeof *large.segments)};
    struct manifest decoded;

    assert_non_null(large.segments);
    for (unsigned extra = 0; extra < 2; extra++) {
        struct buffer json = BUFFER_EMPTY;

        while (large.n_segments < MANIFEST_SEGMENTS + extra) {
            large.segments[large.n_segments++] = (struct manifest_segment){
                .size_bytes = REPOSITORY_OBJECT_BYTES, .content_bytes = OBJECT_CONTENT_BYTES};
            large.image_bytes += OBJECT_CONTENT_BYTES;
        }
        manifest_encode(&large, &json);
        assert_true(json.size <= MANIFEST_BYTES);
        assert_int_equal(manifest_decode(buffer_slice(&json), &decoded, &f->error),
                         extra == 0 ? STATUS_OK : STATUS_CORRUPT);
        manifest_close(&decoded);
        buffer_close(&json);
    }
    manifest_close(&large);
}

static void a_state_beyond_the_limit_is_refused_before_or_at_the_limit(void **state)
{
    struct archive_fixture *f = *state;
    struct full_making making = {
        .is_direct = true, .segment_bytes = 1, .expected_bytes = MANIFEST_SEGMENTS + 1};

    put_items(f, 1, MANIFEST_SEGMENTS, 0);
    discards_segments = true;
    assert_int_equal(try_full(f, making), STATUS_TOO_LARGE);
    assert_int_equal(n_created, 0);

    making.expected_bytes--;
    assert_int_equal(try_full(f, making), STATUS_TOO_LARGE);
    assert_int_equal(n_created, MANIFEST_SEGMENTS);
}

static void records_that_do_not_match_the_state_hash_are_not_published(void **state)
{
    struct archive_fixture *f = *state;
    struct archive_fixture_objects objects;
    struct txn *txn;

    put_items(f, 3, MIB, 0);
    state_commit(f->state);
    assert_int_equal(txn_begin_write(f->state->store, &txn, &f->error), STATUS_OK);
    txn_state(txn)->hash[0]++;
    txn_commit(txn);

    assert_int_equal(try_full(f, (struct full_making){.is_direct = true, .segment_bytes = MIB}),
                     STATUS_CORRUPT);
    assert_true(n_created > 0);
    archive_fixture_list(f, &objects);
    assert_int_equal(objects.n, 0);
}

static void a_reload_skips_the_older_large_backups(void **state)
{
    struct archive_fixture *f = *state;
    struct catalog known;
    struct catalog again;
    uint64_t first_read_bytes;

    put_items(f, 1, 10 * CATALOG_LARGE_SEGMENTS, 0);
    for (unsigned i = 0; i < 3; i++) {
        archive_fixture_go_on(f, 1);
        make_full(f, 10);
    }
    read_bytes = 0;
    archive_fixture_load(f, &known);
    first_read_bytes = atomic_exchange(&read_bytes, 0);
    assert_int_equal(catalog_reload(f->repository, BASE, NULL, &known, &again, &f->error),
                     STATUS_OK);

    assert_true(read_bytes < first_read_bytes / 2);
    assert_int_equal(again.bytes, known.bytes);
    assert_int_equal(again.n_fulls, 3);
    assert_int_equal(again.n_orphans, 0);
    assert_true(again.fulls[0].is_whole && again.fulls[1].is_whole && again.fulls[2].is_whole);
    catalog_close(&known);
    catalog_close(&again);
}

static enum status stop_late(void *data, uint64_t bytes, struct error *error)
{
    uint64_t *sum = data;

    *sum += bytes;
    return *sum > 5 * MIB ? error_set(error, STATUS_CANCELED, "stopped") : STATUS_OK;
}

static void an_interrupted_restore_does_not_need_the_segments_that_it_has(void **state)
{
    struct archive_fixture *f = *state;
    uint64_t sum = 0;
    struct restore *restore;
    char name[NAMES_BYTES];
    char path[128];

    put_items(f, 80, 100000, 0);
    make_full(f, 3 * MIB);
    (void)snprintf(path, sizeof path, "%s/restored", f->directory);
    restore = open_restore(f, (struct restore_options){.on_work = stop_late, .data = &sum});
    assert_int_equal(restore_run(restore, path, &f->error), STATUS_CANCELED);
    restore_close(restore);
    names_segment(directory, 0, name);
    archive_fixture_flip(f, name, 1000);

    restore = open_restore(f, (struct restore_options){0});
    assert_int_equal(restore_run(restore, path, &f->error), STATUS_OK);
    assert_memory_equal(restore_facts(restore)->hash, manifest.state_hash,
                        sizeof manifest.state_hash);
    restore_close(restore);
}

/* --- Parts --- */

static void append_with_ids(struct archive_fixture *f, unsigned n)
{
    char ids[2][40];
    struct new_event events[2];
    const struct operation append = {.kind = OPERATION_EVENTS_APPEND,
                                     .append = {.session_id = slice_of_string("own"),
                                                .n_events = 2,
                                                .events = events,
                                                .state_patch = slice_of_string("{\"x\":1}")}};

    (void)snprintf(ids[0], sizeof ids[0], "0190%04x-0000-7000-8000-000000000000", n);
    (void)snprintf(ids[1], sizeof ids[1], "plain-%u", n);
    for (unsigned i = 0; i < 2; i++) {
        events[i] = (struct new_event){.id = slice_of_string(ids[i]),
                                       .type = slice_of_string("t"),
                                       .data = slice_of_string("1")};
    }
    state_work_append(f->state, "own", 1);
    assert_int_equal(state_operate(f->state, &append).first.outcome, OUTCOME_CREATED);
}

static void a_part_exports_the_same_as_the_whole_state(void **state)
{
    struct archive_fixture *f = *state;
    uint64_t ordered_ids = 0;

    for (unsigned i = 0; i < 40; i++) {
        append_with_ids(f, i);
        state_work(f->state, &seed, 20);
        state_work_cut(f->state, "own", false, 1 + i);
        state_work_put_item(f->state, "k1", "1");
        ordered_ids += state_count(f->state, KEY_ORDERED_EVENT_ID);
        make_full(f, 1000);
        assert_int_equal(compare_part(f, "s1", "k"), STATUS_OK);
    }
    assert_true(ordered_ids > 0);
}

static void a_part_takes_a_few_blocks_of_an_encrypted_backup(void **state)
{
    struct archive_fixture *f = *state;
    struct master_keys *keys = archive_fixture_use_key(f);
    char prefix[32];

    state_work_append(f->state, "own", 5);
    append_with_ids(f, 0);
    put_items(f, 1000, 64000, 1000);
    make_full(f, 7 * MIB);

    for (unsigned i = 0; i < 100; i += 9) {
        (void)snprintf(prefix, sizeof prefix, "bulk/%03u", i);
        assert_int_equal(compare_part(f, "missing", prefix), STATUS_OK);
        assert_in_range(read_bytes, MIB, manifest.image_bytes / 2);
    }
    master_keys_close(keys);
}

static void records_larger_than_a_block_are_found(void **state)
{
    struct archive_fixture *f = *state;
    char name[NAMES_BYTES];

    put_items(f, 3, 3 * MIB, 0);
    make_full(f, 0);
    assert_int_equal(compare_part(f, "s1", "bulk/0001"), STATUS_OK);
    assert_int_equal(compare_part(f, "s1", ""), STATUS_OK);

    names_segment(directory, 0, name);
    archive_fixture_flip(f, name, 4 * MIB);
    assert_int_equal(compare_part(f, "s1", "bulk/0001"), STATUS_CORRUPT);
    assert_non_null(strstr(f->error.text, name));
}

static void the_search_gives_up_among_too_many_false_pieces(void **state)
{
    struct archive_fixture *f = *state;

    put_items(f, 5, 3 * MIB, 7 * MIB);
    make_full(f, 0);

    assert_int_equal(compare_part(f, "s1", "bulk/0001"), STATUS_UNSUPPORTED);
}

static void a_point_between_full_backups_needs_a_whole_restore(void **state)
{
    struct archive_fixture *f = *state;
    uint64_t revision;

    archive_fixture_go_on(f, 3);
    revision = f->points[f->n_points - 1].revision;
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    archive_fixture_go_on(f, 3);
    archive_fixture_catch_up(f);

    for (unsigned i = 0; i < 3; i++) {
        struct restore *restore =
            archive_fixture_begin_restore(f, i < 2 ? revision + i : UINT64_MAX);

        assert_int_equal(restore_is_at_full(restore), i == 0);
        restore_close(restore);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, archive_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_backup_of_more_than_4096_segments_is_restored),
        TEST(the_largest_manifest_is_readable),
        TEST(a_state_beyond_the_limit_is_refused_before_or_at_the_limit),
        TEST(records_that_do_not_match_the_state_hash_are_not_published),
        TEST(a_reload_skips_the_older_large_backups),
        TEST(an_interrupted_restore_does_not_need_the_segments_that_it_has),
        TEST(a_part_exports_the_same_as_the_whole_state),
        TEST(a_part_takes_a_few_blocks_of_an_encrypted_backup),
        TEST(records_larger_than_a_block_are_found),
        TEST(the_search_gives_up_among_too_many_false_pieces),
        TEST(a_point_between_full_backups_needs_a_whole_restore),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
