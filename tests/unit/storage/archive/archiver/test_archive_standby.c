/* A node that does not write the chain, and the changes between writers and full backups. The test
 * takes that node's turns one at a time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/archive/archiver/archive_warnings.h"
#include "storage/archive/archiver/archiver_private.h"
#include "storage/archive/backup/full.h"
#include "storage/archive/backup/marks.h"
#include "tests/lib/archive/archive_fixture.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/base/scratch.h"

#define HOUR_MS UINT64_C(3600000)

/* --- A directory that counts as a server: linked with --wrap --- */

__typeof__(repository_path) __wrap_repository_path;
__typeof__(repository_list) __real_repository_list, __wrap_repository_list;
__typeof__(repository_read) __real_repository_read, __wrap_repository_read;

static struct repository *_Atomic watched;
static atomic_uint n_whole_listings;
static atomic_uint n_reads; /* Of the start of an object. */
static atomic_bool denies_reads;

const char *__wrap_repository_path(const struct repository *repository)
{
    (void)repository;
    return NULL;
}

enum status __wrap_repository_list(struct repository *repository, const char *prefix,
                                   const char *after, repository_list_cb cb, void *data,
                                   struct error *error)
{
    n_whole_listings += repository == watched && after == NULL;
    return __real_repository_list(repository, prefix, after, cb, data, error);
}

enum status __wrap_repository_read(struct repository *repository, const char *name, uint64_t offset,
                                   size_t size, struct buffer *bytes, struct error *error)
{
    n_reads += repository == watched && offset == 0;
    return repository == watched && denies_reads
               ? error_set(error, STATUS_PERMISSION, "denied")
               : __real_repository_read(repository, name, offset, size, bytes, error);
}

/* --- The other node --- */

static atomic_bool is_other_chosen;
static atomic_bool is_paused;
static atomic_bool is_ending;

static bool chooses_other(void *data, const char *url)
{
    (void)data;
    (void)url;
    return is_other_chosen;
}

static void pause_after_turn(void *data)
{
    (void)data;
    for (is_paused = true; is_paused && !is_ending;) {
        pause_ms(1);
    }
}

static bool has_paused(void *data)
{
    (void)data;
    return is_paused;
}

static struct archiver_status take_turn(struct archive_fixture *f)
{
    struct archiver_status status;

    n_whole_listings = n_reads = 0;
    f->other->watch_due_ms = 0;
    archiver_wake(f->other);
    is_paused = false;
    assert_true(await_condition(has_paused, NULL));
    archiver_status(f->other, &status);
    return status;
}

static struct archiver_status finish_job(struct archive_fixture *f)
{
    struct patience patience = patience_start();
    struct archiver_status status;

    do {
        assert_true(patience_pause(&patience, 0));
        status = take_turn(f);
    } while (f->other->jobs.kind != JOB_NONE);
    return status;
}

/* None of its work becomes due by itself. */
static void open_other(struct archive_fixture *f, bool is_chosen)
{
    struct archiver_options options = f->options;

    is_other_chosen = is_chosen;
    options.number = 1;
    options.schedule = (struct archiver_schedule){.delta_ms = HOUR_MS, .stand_in_ms = HOUR_MS};
    options.is_chosen = chooses_other;
    options.on_turn = pause_after_turn;
    assert_int_equal(archiver_open(&options, &f->other, &f->error), STATUS_OK);
    assert_true(await_condition(has_paused, NULL));
    watched = f->other->repository;
    (void)finish_job(f);
}

static int setup(void **state)
{
    is_paused = is_ending = denies_reads = false;
    watched = NULL;
    assert_int_equal(archive_fixture_setup(state), 0);
    archive_fixture_use_shared(*state);
    archive_fixture_go_on(*state, 5);
    return 0;
}

static int teardown(void **state)
{
    is_ending = true;
    return archive_fixture_teardown(state);
}

static void write_deltas(struct archive_fixture *f, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        archive_fixture_go_on(f, 2);
        archive_fixture_catch_up(f);
    }
}

static void begin_with_both(struct archive_fixture *f)
{
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    write_deltas(f, 2);
    open_other(f, false);
}

/* --- Following the writer --- */

static void a_check_reads_only_the_last_delta(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status followed;
    struct archiver_status loaded;

    begin_with_both(f);
    for (unsigned n_new = 0; n_new < 4; n_new++) {
        write_deltas(f, n_new);
        followed = take_turn(f);
        assert_int_equal(followed.index, f->state->index);
        assert_int_equal(n_whole_listings, 0);
        assert_int_equal(n_reads, 1);
    }
    f->other->reload_due_ms -= 4 * HOUR_MS;
    (void)take_turn(f);
    assert_int_equal(n_whole_listings, 0);
    f->other->reload_due_ms -= HOUR_MS;
    loaded = take_turn(f);
    assert_int_equal(n_whole_listings, 1);
    assert_int_equal(followed.deltas, loaded.deltas);
    assert_int_equal(followed.bytes, loaded.bytes);
    assert_int_equal(followed.revision, loaded.revision);
}

static void an_idle_node_notices_that_it_cannot_read(void **state)
{
    struct archive_fixture *f = *state;

    begin_with_both(f);
    denies_reads = true;
    assert_int_equal(take_turn(f).activity, ARCHIVER_FAILING);
    denies_reads = false;
    assert_int_equal(take_turn(f).activity, ARCHIVER_STANDBY);
    assert_int_equal(n_whole_listings, 1);
}

static void a_rollback_and_a_takeover_load_the_whole_catalog(void **state)
{
    struct archive_fixture *f = *state;
    char name[NAMES_BYTES];
    uint64_t first_index;

    begin_with_both(f);
    archive_fixture_close_archiver(f);
    first_index = f->other->catalog.deltas[f->other->catalog.n_deltas - 1].first_index;
    names_delta(f->other->base, first_index, name);
    assert_int_equal(repository_remove(f->repository, name, &f->error), STATUS_OK);
    assert_int_equal(take_turn(f).index, first_index - 1);
    assert_int_equal(n_whole_listings, 1);

    f->other->options.schedule.stand_in_ms = 1;
    pause_ms(2);
    (void)take_turn(f);
    assert_int_equal(n_whole_listings, 1);
    assert_int_not_equal(f->other->stand_in_until_ms, 0);
}

/* --- Changes of the writer --- */

static void a_writer_archives_what_waits_before_it_hands_over(void **state)
{
    struct archive_fixture *f = *state;

    open_other(f, true);
    archive_fixture_go_on(f, 5);
    assert_int_equal(take_turn(f).made_deltas, 0);
    is_other_chosen = false;
    assert_int_equal(take_turn(f).made_deltas, 1);
    archive_fixture_check_latest(f);
    archive_fixture_go_on(f, 5);
    assert_int_equal(take_turn(f).made_deltas, 1);
}

static void a_new_member_continues_after_the_last_turn_of_the_writer(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;

    begin_with_both(f);
    is_other_chosen = true;
    (void)take_turn(f);
    write_deltas(f, 1);
    archive_fixture_close_archiver(f);
    /* As after a state transfer, the journal begins here. */
    journal_close(f->journal);
    scratch_remove(f->journal_path);
    archive_fixture_open_journal(f);
    f->other->options.journal = f->journal;
    archive_fixture_go_on(f, 2);
    f->other->options.schedule.delta_ms = 0;
    status = finish_job(f);
    assert_int_equal(status.index, f->state->index);
    assert_int_equal(status.made_fulls, 0);
    archive_fixture_check_chain(f, 0);
}

/* --- Full backups --- */

static enum status ignore_progress(void *data, uint64_t bytes, struct error *error)
{
    (void)data;
    (void)bytes;
    (void)error;
    return STATUS_OK;
}

/* As if writes arrive between the start of a full backup and its view of the state. */
static void make_later_full(struct archive_fixture *f)
{
    const struct full_making making = {.repository = f->repository,
                                       .base = f->other->base,
                                       .store = f->state->store,
                                       .cluster_id = f->cluster_id,
                                       .node = "n1",
                                       .program = "test",
                                       .work_directory = f->work_path,
                                       .now_ms = archive_fixture_time_ms(f),
                                       .on_progress = ignore_progress};
    struct manifest manifest;
    char directory[NAMES_BYTES];

    archive_fixture_go_on(f, 100);
    assert_int_equal(full_create(&making, &manifest, directory, &f->error), STATUS_OK);
    manifest_close(&manifest);
    f->other->prune_due_ms = 0; /* Which loads the catalog. */
}

static void a_second_full_before_the_first_delta_leaves_no_gap(void **state)
{
    struct archive_fixture *f = *state;
    const struct archive_fixture_point *between = &f->points[f->n_points + 50];
    struct archiver_status status;

    open_other(f, true);
    make_later_full(f);
    f->other->verify_due_ms = 0;
    status = finish_job(f);
    assert_string_equal(status.error, "");
    assert_int_not_equal(status.verified_ms, 0);
    archive_fixture_check_restore(f, UINT64_MAX, between->time_ms, between);
}

/* The writer leaves two fulls and no delta, and takes no last turn. */
static void crash_after_second_full(struct archive_fixture *f)
{
    open_other(f, true);
    make_later_full(f);
    is_ending = true;
    archiver_close(f->other);
    f->other = NULL;
    is_paused = is_ending = false;
}

static void a_restarted_writer_archives_the_steps_between_two_fulls(void **state)
{
    struct archive_fixture *f = *state;
    const struct archive_fixture_point *between = &f->points[f->n_points + 50];

    crash_after_second_full(f);
    open_other(f, true);
    f->other->options.schedule.delta_ms = 0;
    assert_int_equal(take_turn(f).made_deltas, 1);
    archive_fixture_check_restore(f, UINT64_MAX, between->time_ms, between);
}

static void the_next_writer_keeps_and_archives_the_steps_between_two_fulls(void **state)
{
    struct archive_fixture *f = *state;
    const struct archive_fixture_point *between = &f->points[f->n_points + 50];
    const uint64_t first_index = f->state->index;

    crash_after_second_full(f);
    open_other(f, false);
    assert_in_range(archiver_needs_after(f->other), 0, first_index);
    is_other_chosen = true;
    f->other->options.schedule.delta_ms = 0;
    assert_int_equal(take_turn(f).losses, 0);
    archive_fixture_check_restore(f, UINT64_MAX, between->time_ms, between);
}

static void a_writer_without_those_steps_continues_after_the_second_full(void **state)
{
    struct archive_fixture *f = *state;

    crash_after_second_full(f);
    journal_close(f->journal);
    scratch_remove(f->journal_path);
    archive_fixture_open_journal(f);
    f->options.journal = f->journal;
    open_other(f, true);
    assert_int_equal(take_turn(f).index, f->state->index);
    archive_fixture_go_on(f, 2);
    f->other->options.schedule.delta_ms = 0;
    assert_int_equal(finish_job(f).made_fulls, 0);
    archive_fixture_check_latest(f);
}

static void backups_that_only_wait_for_a_test_restore_are_reported(void **state)
{
    const struct names_verification verification = {.when_ms = 1};
    struct archive_fixture *f = *state;
    char text[ARCHIVE_WARNING_BYTES];
    struct archiver_status status;

    open_other(f, true);
    make_later_full(f);
    is_other_chosen = false;
    (void)take_turn(f);
    f->other->options.retention = (struct retention_policy){.deltas_ms = 1};
    f->other->options.schedule.full_ms = f->other->options.schedule.prune_ms = 1;
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(marks_verified(f->repository, f->other->catalog.fulls[i].directory,
                                        &verification, f->work_path, &f->error),
                         STATUS_OK);
        f->other->reload_due_ms = 0;
        status = take_turn(f);
        assert_int_equal(archive_warning_find(ARCHIVE_WARNING_OVERDUE, &status, 1, text), i == 0);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_check_reads_only_the_last_delta),
        TEST(an_idle_node_notices_that_it_cannot_read),
        TEST(a_rollback_and_a_takeover_load_the_whole_catalog),
        TEST(a_writer_archives_what_waits_before_it_hands_over),
        TEST(a_new_member_continues_after_the_last_turn_of_the_writer),
        TEST(a_second_full_before_the_first_delta_leaves_no_gap),
        TEST(a_restarted_writer_archives_the_steps_between_two_fulls),
        TEST(the_next_writer_keeps_and_archives_the_steps_between_two_fulls),
        TEST(a_writer_without_those_steps_continues_after_the_second_full),
        TEST(backups_that_only_wait_for_a_test_restore_are_reported),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
