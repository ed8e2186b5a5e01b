/* Full backups and test restores beside incremental backups, for a state that counts as large. */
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
#include <sys/stat.h>

#include "base/os/clock.h"
#include "base/os/files.h"
#include "tests/lib/archive/archive_fixture.h"
#include "tests/lib/base/deadline.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/base/scratch.h"

/* --- A repository and a disk under the test's control: linked with --wrap --- */

__typeof__(repository_create) __real_repository_create, __wrap_repository_create;
__typeof__(repository_read) __real_repository_read, __wrap_repository_read;
__typeof__(files_space) __real_files_space, __wrap_files_space;

static const char *_Atomic paused_create; /* A part of the objects' names, or NULL. */
static const char *_Atomic paused_read;
static const char *_Atomic failing_create;
static const char *_Atomic failing_after_create;
static atomic_uint n_paused;
static _Atomic uint64_t free_bytes;        /* 0: what the disk has. */
static const char *_Atomic occupying_file; /* free_bytes applies only while it exists. */

static bool matches(const char *name, const char *part)
{
    return part != NULL && strstr(name, part) != NULL;
}

static void pause_at(const char *name, const char *_Atomic *part)
{
    if (matches(name, *part)) {
        n_paused++;
        while (matches(name, *part)) {
            pause_ms(1);
        }
        n_paused--;
    }
}

enum status __wrap_repository_create(struct repository *repository, const char *name,
                                     const struct repository_content *content, struct error *error)
{
    pause_at(name, &paused_create);
    if (matches(name, failing_after_create) &&
        __real_repository_create(repository, name, content, error) == STATUS_OK) {
        return error_set(error, STATUS_IO, "the response was lost");
    }
    return matches(name, failing_create)
               ? error_set(error, STATUS_IO, "the upload broke off")
               : __real_repository_create(repository, name, content, error);
}

enum status __wrap_repository_read(struct repository *repository, const char *name, uint64_t offset,
                                   size_t size, struct buffer *bytes, struct error *error)
{
    if (size > 1) { /* The archiver itself checks with one byte that an object is there. */
        pause_at(name, &paused_read);
    }
    return __real_repository_read(repository, name, offset, size, bytes, error);
}

enum status __wrap_files_space(const char *path, struct files_space *space, struct error *error)
{
    const char *file = occupying_file;
    const uint64_t bytes = free_bytes;
    enum status status = __real_files_space(path, space, error);

    if (bytes != 0 && (file == NULL || access(file, F_OK) == 0)) {
        space->free_bytes = bytes;
    }
    return status;
}

/* --- The fixture --- */

static int setup(void **state)
{
    int rv = archive_fixture_setup(state);
    struct archive_fixture *f = *state;

    f->options.large_bytes = 1;
    archive_fixture_go_on(f, 100);
    state_flush(f->state);
    return rv;
}

static int teardown(void **state)
{
    paused_create = paused_read = failing_create = failing_after_create = occupying_file = NULL;
    free_bytes = 0;
    return archive_fixture_teardown(state);
}

static struct archiver_status status_of(struct archiver *archiver)
{
    struct archiver_status status;

    archiver_status(archiver, &status);
    return status;
}

static bool is_paused(void *data)
{
    (void)data;
    return n_paused > 0;
}

static bool is_archived(void *data)
{
    const struct archive_fixture *f = data;

    return status_of(f->archiver).index == f->state->index;
}

/* Each round takes at least one turn of the archiver. */
static void write_and_await(struct archive_fixture *f)
{
    for (unsigned i = 0; i < 3; i++) {
        archive_fixture_go_on(f, 5);
        assert_true(await_condition(is_archived, f));
    }
}

static void begin_chain(struct archive_fixture *f)
{
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    write_and_await(f);
}

static uint64_t ask_until_paused(struct archive_fixture *f, const char *_Atomic *part,
                                 const char *name)
{
    uint64_t number;

    *part = name;
    number = archiver_ask(f->archiver);
    assert_true(await_condition(is_paused, NULL));
    return number;
}

static struct archiver_status complete(struct archive_fixture *f, uint64_t number)
{
    paused_create = paused_read = NULL;
    archive_fixture_await_asked(f->archiver, number);
    archive_fixture_check_latest(f);
    return status_of(f->archiver);
}

static const char *copy_path(const struct archive_fixture *f)
{
    static char path[128];

    (void)snprintf(path, sizeof path, "%s/verified-0", f->work_path);
    return path;
}

/* --- Tests --- */

static void every_stage_of_a_full_backup_leaves_new_writes_restorable(void **state)
{
    static const char *const stages[] = {"/verified/", "/seg-", "/MANIFEST"};
    struct archive_fixture *f = *state;

    begin_chain(f);
    for (unsigned i = 0; i < 3; i++) {
        const uint64_t number = ask_until_paused(f, &paused_create, stages[i]);

        write_and_await(f);
        assert_int_equal(status_of(f->archiver).activity,
                         i == 0 ? ARCHIVER_VERIFYING : ARCHIVER_FULL);
        archive_fixture_check_latest(f);
        assert_int_equal(complete(f, number).fulls, i + 2);
    }
    archive_fixture_check_chain(f, 0);
}

static void the_backup_has_the_contents_and_the_age_of_the_test_restore(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;
    uint64_t paused_ms;
    uint64_t number;
    uint64_t index;

    begin_chain(f);
    index = f->state->index;
    number = ask_until_paused(f, &paused_read, "/seg-");
    paused_ms = archive_fixture_time_ms(f);
    write_and_await(f);
    status = complete(f, number);

    assert_int_equal(status.last_full.index, index);
    assert_true(status.last_full.created_ms <= paused_ms);
    assert_int_equal(status.verified_revision, status.last_full.revision);
    assert_int_equal(status.failures, 0);
    assert_int_not_equal(access(copy_path(f), F_OK), 0);
}

static void a_state_up_to_the_threshold_is_exported_directly(void **state)
{
    struct archive_fixture *f = *state;
    struct store_statistics store;

    assert_int_equal(store_statistics(f->state->store, &store, &f->error), STATUS_OK);
    f->options.large_bytes = store.used_bytes;
    begin_chain(f);
    assert_int_equal(archive_fixture_ask(f).verified_ms, 0);
    archive_fixture_close_archiver(f);

    f->options.large_bytes--;
    archive_fixture_open_archiver(f);
    assert_int_not_equal(archive_fixture_ask(f).verified_ms, 0);
}

static void a_damaged_backup_is_replaced_from_the_live_state(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;
    char name[NAMES_BYTES];

    begin_chain(f);
    status = status_of(f->archiver);
    names_segment(status.last_full.directory, 0, name);
    archive_fixture_flip(f, name, 500);
    status = archive_fixture_ask(f);

    assert_non_null(strstr(status.error, "test restore failed"));
    archive_fixture_check_latest(f);
    status = archive_fixture_ask(f);
    assert_string_equal(status.error, "");
}

static void a_copy_that_differs_from_the_live_state_is_not_published(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;
    struct state_fixture *other = state_new();
    const struct operation put = item_put("other", "history");

    /* Only the content differs. Another revision or time would be reported as a rollback. */
    while (machine_revision(other->machine) + 1 < machine_revision(f->state->machine)) {
        (void)state_operate(other, &put);
    }
    other->now_ms = f->state->now_ms;
    other->index = f->state->index - 1;
    assert_int_equal(machine_skip_to(other->machine, other->index, 3, &f->error), STATUS_OK);
    (void)state_operate(other, &put);
    state_commit(other);
    f->options.store = other->store;
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    archive_fixture_close_archiver(f);
    state_free(other);

    f->options.store = f->state->store;
    archive_fixture_open_archiver(f);
    status = archive_fixture_ask(f);

    assert_non_null(strstr(status.error, "differs from this node's state"));
    assert_int_equal(status.verified_ms, 0);
    assert_int_equal(status.fulls, 2);
}

static void a_copy_that_disappears_is_not_published(void **state)
{
    struct archive_fixture *f = *state;
    uint64_t number;

    begin_chain(f);
    number = ask_until_paused(f, &paused_create, "/verified/");
    assert_int_equal(files_empty_directory(copy_path(f), &f->error), STATUS_OK);

    assert_int_equal(complete(f, number).failures, 1);
    assert_int_equal(status_of(f->archiver).last_full.index, f->state->index);
}

static bool has_merged(void *data)
{
    write_and_await(data);
    return status_of(((struct archive_fixture *)data)->archiver).made_merged > 2;
}

static void retention_keeps_what_a_job_reads_or_has_written(void **state)
{
    struct archive_fixture *f = *state;
    uint64_t number;

    f->options.schedule.prune_ms = 1;
    f->options.schedule.merge_ms = 20 * ARCHIVE_FIXTURE_ENTRY_MS;
    f->options.retention.max_bytes = 1;
    begin_chain(f);
    number = ask_until_paused(f, &paused_read, "/seg-");
    assert_true(await_condition(has_merged, f));
    assert_int_equal(status_of(f->archiver).pruned_bytes, 0);
    paused_read = NULL;
    archive_fixture_await_asked(f->archiver, number);

    number = ask_until_paused(f, &paused_create, "/MANIFEST");
    write_and_await(f);
    paused_create = NULL;
    archive_fixture_await_asked(f->archiver, number);

    assert_int_equal(status_of(f->archiver).failures, 0);
    assert_true(status_of(f->archiver).pruned_bytes > 0);
    archive_fixture_close_archiver(f);
    archive_fixture_check_latest(f);
}

static void a_failed_backup_stops_no_incremental_backup_and_leaves_nothing(void **state)
{
    struct archive_fixture *f = *state;

    begin_chain(f);
    failing_create = "/MANIFEST";
    (void)archiver_ask(f->archiver);
    assert_true(await_condition(archive_fixture_has_failed, f->archiver));
    write_and_await(f);
    assert_int_equal(status_of(f->archiver).completed, 0);
    archive_fixture_close_archiver(f);

    failing_create = NULL;
    assert_int_equal(mkdir(copy_path(f), 0700), 0); /* As after a kill. */
    begin_chain(f);

    archive_fixture_check_chain(f, 0);
    assert_int_not_equal(access(copy_path(f), F_OK), 0);
}

static atomic_bool chosen_node_fails;

static bool is_substitute(void *data, const char *url)
{
    (void)data;
    (void)url;
    return chosen_node_fails;
}

static bool has_made_full(void *archiver)
{
    return status_of(archiver).made_fulls > 0;
}

static void a_stand_in_makes_full_backups_only_for_a_node_that_fails(void **state)
{
    struct archive_fixture *f = *state;

    archive_fixture_use_shared(f);
    begin_chain(f);
    archive_fixture_close_archiver(f);
    f->is_chosen = false;
    f->options.is_substitute = is_substitute;
    f->options.schedule =
        (struct archiver_schedule){.delta_ms = 1, .full_ms = 1, .verify_ms = 1, .stand_in_ms = 20};
    archive_fixture_open_archiver(f);
    write_and_await(f);
    archive_fixture_catch_up(f);

    assert_int_equal(status_of(f->archiver).made_fulls, 0);
    assert_int_equal(status_of(f->archiver).verified_ms, 0);
    chosen_node_fails = true;
    assert_true(await_condition(has_made_full, f->archiver));
}

static atomic_uint n_turns;

static void count_turn(void *data)
{
    (void)data;
    n_turns++;
}

static bool has_taken_turns(void *data)
{
    (void)data;
    return n_turns > 3;
}

static void await_turns(void)
{
    n_turns = 0;
    assert_true(await_condition(has_taken_turns, NULL));
}

static void the_journal_does_not_overflow_during_the_first_backup(void **state)
{
    struct archive_fixture *f = *state;
    const struct journal_options small = {
        .directory = f->journal_path, .file_bytes = 4096, .max_bytes = 4 * 4096};
    struct journal_statistics journal;

    journal_close(f->journal);
    assert_int_equal(journal_open(&small, &f->journal, &f->error), STATUS_OK);
    f->options.journal = f->journal;
    f->options.on_turn = count_turn;
    paused_create = "/seg-";
    archive_fixture_open_archiver(f);
    assert_true(await_condition(is_paused, NULL));
    await_turns();
    archive_fixture_go_on(f, 400);
    journal_sync(f->journal);
    paused_create = NULL;
    archive_fixture_catch_up(f);

    assert_int_equal(status_of(f->archiver).gaps, 0);
    for (unsigned i = 0; i < 20; i++) {
        write_and_await(f);
    }
    journal_statistics(f->journal, &journal);
    assert_true(journal.bytes <= 2 * small.max_bytes);
}

static void two_repositories_do_not_restore_copies_at_the_same_time(void **state)
{
    struct archive_fixture *f = *state;
    uint64_t numbers[2];
    char url[128];

    begin_chain(f);
    (void)snprintf(url, sizeof url, "%s-2", f->url);
    f->options.url = url;
    f->options.number = 1;
    f->options.on_turn = count_turn;
    assert_int_equal(archiver_open(&f->options, &f->other, &f->error), STATUS_OK);
    assert_true(await_condition(has_made_full, f->other));
    numbers[0] = ask_until_paused(f, &paused_create, "/verified/");
    numbers[1] = archiver_ask(f->other);
    await_turns();

    assert_int_equal(status_of(f->other).activity, ARCHIVER_IDLE);
    (void)complete(f, numbers[0]);
    archive_fixture_await_asked(f->other, numbers[1]);
    assert_int_not_equal(status_of(f->other).verified_ms, 0);
}

static void a_repository_whose_backup_is_always_due_lets_another_have_its_turn(void **state)
{
    struct archive_fixture *f = *state;
    char url[128];

    begin_chain(f);
    (void)snprintf(url, sizeof url, "%s-2", f->url);
    f->options.url = url;
    f->options.number = 1;
    f->options.schedule.full_ms = 1;
    assert_int_equal(archiver_open(&f->options, &f->other, &f->error), STATUS_OK);
    assert_true(await_condition(has_made_full, f->other));

    assert_int_not_equal(archive_fixture_ask(f).verified_ms, 0);
}

static void a_failed_upload_leaves_no_segments_in_a_shared_directory(void **state)
{
    struct archive_fixture *f = *state;

    archive_fixture_use_shared(f);
    begin_chain(f);
    failing_after_create = "/seg-";
    (void)archiver_ask(f->archiver);
    assert_true(await_condition(archive_fixture_has_failed, f->archiver));
    archive_fixture_close_archiver(f);

    archive_fixture_check_chain(f, 0);
}

static void missing_space_is_forecast_and_stops_only_the_full_backup(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;

    begin_chain(f);
    assert_int_equal(status_of(f->archiver).forecast.node_missing_bytes, 0);
    free_bytes = 1u << 20;
    write_and_await(f);
    (void)archiver_ask(f->archiver);
    assert_true(await_condition(archive_fixture_has_failed, f->archiver));
    write_and_await(f);
    status = status_of(f->archiver);
    assert_non_null(strstr(status.error, "not enough free disk space"));

    free_bytes += status.forecast.node_missing_bytes;
    status = archive_fixture_ask(f);
    assert_string_equal(status.error, "");
    assert_int_not_equal(status.verified_ms, 0);
}

static void old_backups_make_room_for_the_next(void **state)
{
    static char oldest[400];
    struct archive_fixture *f = *state;
    struct archiver_status status;

    f->options.large_bytes = UINT64_MAX;
    begin_chain(f);
    status = status_of(f->archiver);
    (void)snprintf(oldest, sizeof oldest, "%s/archive/%s", f->directory,
                   status.last_full.directory);
    (void)archive_fixture_ask(f);
    write_and_await(f);
    status = archive_fixture_ask(f);
    occupying_file = oldest;
    free_bytes = 2 * REPOSITORY_OBJECT_BYTES + status.last_full.bytes - 1;
    status = archive_fixture_ask(f);

    assert_int_equal(status.failures, 0);
    assert_int_equal(status.fulls, 3);
    assert_int_not_equal(access(oldest, F_OK), 0);
}

static uint64_t count_much(void *data, uint64_t bytes)
{
    (void)data;
    (void)bytes;
    return 1ull << 40;
}

static void a_job_waits_for_the_space_of_temporary_files(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;
    uint64_t number;

    f->options.reserve_bytes = 8u << 20;
    f->options.temporary.count = count_much;
    begin_chain(f);
    (void)archive_fixture_ask(f);
    free_bytes = f->options.reserve_bytes / 2;
    write_and_await(f);
    number = archiver_ask(f->archiver);
    write_and_await(f);
    status = status_of(f->archiver);
    assert_int_equal(status.fulls, 2);
    assert_int_equal(status.failures, 0);
    assert_int_equal(status.forecast.node_missing_bytes, 0);

    free_bytes = 0;
    archive_fixture_await_asked(f->archiver, number);
    status = status_of(f->archiver);
    assert_int_equal(status.made_fulls, 3);
    assert_int_equal(status.failures, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(every_stage_of_a_full_backup_leaves_new_writes_restorable),
        TEST(the_backup_has_the_contents_and_the_age_of_the_test_restore),
        TEST(a_state_up_to_the_threshold_is_exported_directly),
        TEST(a_damaged_backup_is_replaced_from_the_live_state),
        TEST(a_copy_that_differs_from_the_live_state_is_not_published),
        TEST(a_copy_that_disappears_is_not_published),
        TEST(retention_keeps_what_a_job_reads_or_has_written),
        TEST(a_failed_backup_stops_no_incremental_backup_and_leaves_nothing),
        TEST(a_stand_in_makes_full_backups_only_for_a_node_that_fails),
        TEST(the_journal_does_not_overflow_during_the_first_backup),
        TEST(two_repositories_do_not_restore_copies_at_the_same_time),
        TEST(a_repository_whose_backup_is_always_due_lets_another_have_its_turn),
        TEST(a_failed_upload_leaves_no_segments_in_a_shared_directory),
        TEST(missing_space_is_forecast_and_stops_only_the_full_backup),
        TEST(old_backups_make_room_for_the_next),
        TEST(a_job_waits_for_the_space_of_temporary_files),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
