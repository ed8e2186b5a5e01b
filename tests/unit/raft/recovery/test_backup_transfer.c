/* A member gets a full backup and the steps after it from its donor's archive, or a snapshot if the
 * archive is unusable. */
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/os/files.h"
#include "raft/recovery/image_choice.h"
#include "storage/archive/backup/delta.h"
#include "storage/archive/backup/full.h"
#include "storage/archive/backup/repository_open.h"
#include "storage/schema/feature.h"
#include "tests/lib/base/scratch.h"
#include "tests/lib/raft/transfer_fixture.h"

#define PATH_BYTES 320
#define MIB        (UINT64_C(1) << 20)

/* The donor's. */
static struct {
    char directory[SCRATCH_BYTES];
    char url[PATH_BYTES];
    char base[NAMES_BASE_BYTES];
    struct repository *repository;
    char full[NAMES_BYTES]; /* The newest full backup. */
    uint64_t full_index;
    uint64_t full_bytes;
    char delta[NAMES_BYTES]; /* The newest incremental backup. */
} archive;

static const char *find_url(void *data, size_t number)
{
    (void)data;
    return number == 0 ? archive.url : NULL;
}

static void open_feeds(struct transfer_fixture *f)
{
    f->feeds = feeds_open(&(struct feeds_options){
        .store = f->state->store, .journal = f->journal, .find_url = find_url});
}

static enum status on_progress(void *data, uint64_t bytes, struct error *error)
{
    (void)data;
    (void)bytes;
    (void)error;
    return STATUS_OK;
}

static void make_full(struct transfer_fixture *f)
{
    const struct full_making making = {.repository = archive.repository,
                                       .base = archive.base,
                                       .store = f->state->store,
                                       .cluster_id = PEER_UUID,
                                       .node = "n1",
                                       .program = "test",
                                       .work_directory = archive.directory,
                                       .now_ms = 1,
                                       .on_progress = on_progress};
    struct manifest manifest;

    state_flush(f->state);
    assert_int_equal(full_create(&making, &manifest, archive.full, &f->state->error), STATUS_OK);
    archive.full_index = f->state->index;
    archive.full_bytes = manifest.image_bytes;
    manifest_close(&manifest);
}

static void write_items(struct transfer_fixture *f, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        transfer_put_item(f, i);
    }
    state_flush(f->state);
}

static void archive_steps(struct transfer_fixture *f, uint64_t after, const char *name)
{
    struct error *error = &f->state->error;
    struct buffer steps = BUFFER_EMPTY;
    struct delta_facts facts;
    int fd = scratch_file();
    uint64_t bytes;

    assert_int_equal(journal_read(f->journal, after, DELTA_BYTES, &steps, error), STATUS_OK);
    delta_describe(buffer_slice(&steps), &facts);
    assert_int_equal(delta_create(archive.repository, name, NULL, &facts, buffer_slice(&steps), fd,
                                  &bytes, error),
                     STATUS_OK);
    assert_int_equal(close(fd), 0);
    buffer_close(&steps);
}

static void make_delta(struct transfer_fixture *f, unsigned n_items)
{
    uint64_t after = f->state->index;

    write_items(f, n_items);
    names_delta(archive.base, after + 1, archive.delta);
    archive_steps(f, after, archive.delta);
}

static void empty_journal(struct transfer_fixture *f)
{
    transfer_close_sender(f);
    feeds_close(f->feeds);
    journal_close(f->journal);
    assert_int_equal(files_remove_directory(f->steps, NULL), STATUS_OK);
    assert_int_equal(
        journal_open(&(struct journal_options){.directory = f->steps}, &f->journal, NULL),
        STATUS_OK);
    open_feeds(f);
    transfer_open_sender(f);
}

/* Overwrite some bytes in the middle of an object. */
static void damage(const char *name)
{
    char path[PATH_BYTES];
    int fd;

    (void)snprintf(path, sizeof path, "%s/%s", archive.directory, name); /* Fits. */
    fd = open(path, O_WRONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    assert_int_equal(pwrite(fd, "damaged", 7, lseek(fd, 0, SEEK_END) / 2), 7);
    assert_int_equal(close(fd), 0);
}

static int setup_at_first_level(void **state)
{
    struct transfer_fixture *f;

    assert_int_equal(transfer_setup(state), 0);
    f = *state;
    f->is_large = true;
    scratch_directory(archive.directory, "backups");
    (void)snprintf(archive.url, sizeof archive.url, "file://%s", archive.directory); /* Fits. */
    names_base(PEER_UUID, 1, archive.base);
    assert_int_equal(repository_open(&(struct repository_options){.url = archive.url},
                                     &archive.repository, NULL),
                     STATUS_OK);
    journal_hold(f->journal, true);
    open_feeds(f);
    return 0;
}

static int setup(void **state)
{
    struct operation raise = {.kind = OPERATION_FEATURE_RAISE, .feature_level = FEATURE_LEVEL};
    struct transfer_fixture *f;

    assert_int_equal(setup_at_first_level(state), 0);
    f = *state;
    assert_int_equal(state_operate(f->state, &raise).first.outcome, OUTCOME_OK);
    transfer_note_step(f);
    make_full(f);
    return 0;
}

static int teardown(void **state)
{
    assert_int_equal(transfer_teardown(state), 0);
    repository_close(archive.repository);
    scratch_remove(archive.directory);
    return 0;
}

static uint64_t count_snapshots(const struct transfer_fixture *f)
{
    struct image_spools_statistics spools;

    image_spools_statistics(f->spools, &spools);
    return spools.exports - spools.failures;
}

static void expect_snapshot(struct transfer_fixture *f)
{
    transfer_want(f, f->state->index);
    peer_run_until(f->peer, transfer_is_done);
    transfer_assert_received(f);
    assert_int_equal(count_snapshots(f), 1);
}

/* The receiver compares the state hash after each step. */
static void expect_caught_up(struct transfer_fixture *f)
{
    transfer_want(f, f->state->index);
    peer_run_until(f->peer, transfer_has_caught_up);
    assert_int_equal(f->facts.state.applied_index, archive.full_index);
    assert_int_equal(f->caught_up_index, f->state->index);
    assert_int_equal(count_snapshots(f), 0);
}

static void reopen_receiver(struct transfer_fixture *f)
{
    transfer_close_receiver(f);
    transfer_open_receiver(f);
}

static void reopen_spools(struct transfer_fixture *f, struct image_spools_options options)
{
    options.store = f->state->store;
    options.directory = f->images;
    transfer_close_sender(f);
    image_spools_close(f->spools);
    assert_int_equal(image_spools_open(&options, &f->spools, NULL), STATUS_OK);
    transfer_open_sender(f);
}

/* --- A usable archive --- */

static void steps_come_from_the_archive_and_then_from_the_journal(void **state)
{
    struct transfer_fixture *f = *state;

    make_delta(f, 2);
    make_delta(f, 50); /* Two frames. */
    empty_journal(f);
    write_items(f, 3);

    transfer_install(f);
    expect_caught_up(f);
}

static void a_backup_of_the_first_level_is_continued_across_the_rise(void **state)
{
    struct operation raise = {.kind = OPERATION_FEATURE_RAISE, .feature_level = FEATURE_LEVEL};
    struct transfer_fixture *f = *state;

    make_full(f);
    assert_int_equal(state_operate(f->state, &raise).first.outcome, OUTCOME_OK);
    transfer_note_step(f);
    write_items(f, 3);

    transfer_install(f);
    expect_caught_up(f);
}

static void a_merged_backup_may_begin_before_the_full_backup(void **state)
{
    struct transfer_fixture *f = *state;
    char name[NAMES_BYTES];

    write_items(f, 3);
    names_merged(archive.base, archive.full_index, f->state->index, 1, name);
    archive_steps(f, archive.full_index - 1, name);
    empty_journal(f);

    transfer_install(f);
    expect_caught_up(f);
}

static void incremental_backups_replace_a_damaged_merged_backup(void **state)
{
    struct transfer_fixture *f = *state;
    char name[NAMES_BYTES];

    make_delta(f, 25);
    make_delta(f, 25);
    names_merged(archive.base, archive.full_index + 1, f->state->index, 1, name);
    archive_steps(f, archive.full_index, name);
    damage(name);
    empty_journal(f);

    transfer_install(f);
    expect_caught_up(f);
}

static void a_backup_resumes_after_both_sides_restart(void **state)
{
    struct transfer_fixture *f = *state;
    uint64_t index = archive.full_index;
    uint64_t sent;

    transfer_want(f, index);
    transfer_run_until_sent(f, archive.full_bytes * 2 / 3);
    reopen_receiver(f);
    make_delta(f, 1);
    make_full(f); /* The one that was begun is preferred. */
    empty_journal(f);
    sent = transfer_sent(f);
    transfer_install(f);

    assert_int_equal(f->facts.state.applied_index, index);
    assert_in_range(transfer_sent(f) - sent, 1, archive.full_bytes - MIB / 2);
}

static void a_backup_resumes_in_its_second_segment(void **state)
{
    struct transfer_fixture *f = *state;
    uint64_t sent;

    f->is_urgent = true;
    journal_hold(f->journal, false);
    write_items(f, 2500);
    make_full(f);
    assert_true(archive.full_bytes > OBJECT_CONTENT_BYTES + 8 * MIB);
    transfer_want(f, f->state->index);
    transfer_run_until_sent(f, OBJECT_CONTENT_BYTES + 4 * MIB);
    reopen_receiver(f);
    sent = transfer_sent(f);
    transfer_want(f, f->state->index);
    peer_run_until(f->peer, transfer_is_done);

    transfer_assert_received(f);
    assert_in_range(transfer_sent(f) - sent, 1, archive.full_bytes - OBJECT_CONTENT_BYTES);
}

static void a_pruned_backup_is_replaced_by_the_next(void **state)
{
    struct transfer_fixture *f = *state;
    char name[NAMES_BYTES];

    transfer_want(f, f->state->index);
    transfer_run_until_sent(f, archive.full_bytes * 2 / 3);
    reopen_receiver(f);
    names_segment(archive.full, 0, name);
    assert_int_equal(repository_remove(archive.repository, name, NULL), STATUS_OK);
    write_items(f, 1);
    make_full(f);

    transfer_install(f);
    expect_caught_up(f);
}

static void any_backup_is_sent_if_no_snapshot_fits(void **state)
{
    struct transfer_fixture *f = *state;

    make_delta(f, TRANSFER_ITEMS / 2);
    reopen_spools(f, (struct image_spools_options){.reserve_bytes = UINT64_MAX});

    transfer_install(f);
    expect_caught_up(f);
}

/* --- Snapshots instead --- */

static void a_small_state_is_sent_as_a_snapshot(void **state)
{
    struct transfer_fixture *f = *state;

    f->is_large = false;
    expect_snapshot(f);
}

static void a_backup_with_many_later_writes_is_not_sent(void **state)
{
    make_delta(*state, TRANSFER_ITEMS / 2);
    expect_snapshot(*state);
}

static void a_backup_must_be_newer_than_the_receiver(void **state)
{
    struct transfer_fixture *f = *state;

    f->own_state.index = archive.full_index;
    reopen_receiver(f);
    write_items(f, 1);
    expect_snapshot(f);
}

static void a_backup_must_be_newer_than_what_was_executed_since_the_start(void **state)
{
    struct transfer_fixture *f = *state;

    f->executed_index = archive.full_index;
    write_items(f, 1);
    expect_snapshot(f);
}

static void a_backup_before_a_gap_is_not_sent(void **state)
{
    make_delta(*state, 1);
    write_items(*state, 1);
    make_delta(*state, 1);
    empty_journal(*state);
    expect_snapshot(*state);
}

static void a_backup_of_another_history_is_not_sent(void **state)
{
    struct transfer_fixture *f = *state;

    f->has_wrong_hashes = true;
    make_delta(f, 1);
    expect_snapshot(f);
}

static void a_damaged_backup_is_tried_once(void **state)
{
    char name[NAMES_BYTES];

    names_segment(archive.full, 0, name);
    damage(name);
    write_items(*state, 1);

    expect_snapshot(*state);
    assert_in_range(transfer_sent(*state), 1, archive.full_bytes * 3 / 2);
}

static void damaged_steps_lead_to_a_snapshot_and_not_to_another_backup(void **state)
{
    make_delta(*state, 3);
    damage(archive.delta);
    empty_journal(*state);
    transfer_install(*state);
    make_full(*state);

    expect_snapshot(*state);
}

/* --- Limits --- */

static bool is_connected(struct peer_fixture *peer)
{
    (void)peer;
    return state_sender_receivers(transfer_current->sender) > 0;
}

static bool is_disconnected(struct peer_fixture *peer)
{
    return !is_connected(peer);
}

/* Until the first connection ends. */
static void wait_for_slow_snapshot(struct transfer_fixture *f, uint64_t bytes_per_second)
{
    f->is_large = false;
    f->silence_ms = 1900;
    reopen_receiver(f);
    reopen_spools(f, (struct image_spools_options){.bytes_per_second = bytes_per_second});
    transfer_want(f, f->state->index);
    peer_run_until(f->peer, is_connected);
    peer_run_until(f->peer, is_disconnected);
}

static void a_snapshot_may_take_longer_than_the_timeout(void **state)
{
    wait_for_slow_snapshot(*state, 3 * MIB);
    transfer_assert_received(*state);
}

static void a_donor_without_progress_times_out(void **state)
{
    wait_for_slow_snapshot(*state, 1);
    assert_int_equal(transfer_sent(*state), 0);
}

static void the_number_of_feeds_is_limited(void **state)
{
    const struct feed_request request = {
        .kind = FEED_ANY_BACKUP, .cluster_id = PEER_UUID, .node_id = 1};
    struct transfer_fixture *f = *state;
    struct feed *feeds[FEEDS_MAX + 1] = {NULL};

    for (unsigned i = 0; i <= FEEDS_MAX; i++) {
        assert_int_equal(feed_start(f->feeds, &request, &feeds[i], NULL),
                         i < FEEDS_MAX ? STATUS_OK : STATUS_BUSY);
    }
    for (unsigned i = 0; i < FEEDS_MAX; i++) {
        feed_stop(feeds[i]);
    }
}

static void only_a_few_backups_are_tried(void **state)
{
    struct image_choice choice = {.source = IMAGE_RECENT_BACKUP};

    (void)state;
    for (unsigned i = 0; i < IMAGE_CHOICE_BACKUPS; i++) {
        image_choice_refused(&choice, 2); /* The other donor has one. */
        assert_int_equal(choice.source, IMAGE_RECENT_BACKUP);
        image_choice_began_backup(&choice);
    }
    assert_int_equal(choice.source, IMAGE_SNAPSHOT);
    image_choice_refused(&choice, 1);
    assert_int_equal(choice.source, IMAGE_SNAPSHOT);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(steps_come_from_the_archive_and_then_from_the_journal),
        TEST(a_merged_backup_may_begin_before_the_full_backup),
        TEST(incremental_backups_replace_a_damaged_merged_backup),
        TEST(a_backup_resumes_after_both_sides_restart),
        TEST(a_backup_resumes_in_its_second_segment),
        TEST(a_pruned_backup_is_replaced_by_the_next),
        TEST(any_backup_is_sent_if_no_snapshot_fits),
        TEST(a_small_state_is_sent_as_a_snapshot),
        TEST(a_backup_with_many_later_writes_is_not_sent),
        cmocka_unit_test_setup_teardown(a_backup_of_the_first_level_is_continued_across_the_rise,
                                        setup_at_first_level, teardown),
        TEST(a_backup_must_be_newer_than_the_receiver),
        TEST(a_backup_must_be_newer_than_what_was_executed_since_the_start),
        TEST(a_backup_before_a_gap_is_not_sent),
        TEST(a_backup_of_another_history_is_not_sent),
        TEST(a_damaged_backup_is_tried_once),
        TEST(damaged_steps_lead_to_a_snapshot_and_not_to_another_backup),
        TEST(a_snapshot_may_take_longer_than_the_timeout),
        TEST(a_donor_without_progress_times_out),
        TEST(the_number_of_feeds_is_limited),
        cmocka_unit_test(only_a_few_backups_are_tried),
    };

    assert_true(signal(SIGPIPE, SIG_IGN) != SIG_ERR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
