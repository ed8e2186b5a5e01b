/* The archive of a state that goes on: whatever is archived can be restored, at any step of it, and
 * is then what it was; whoever archives, restarts or finds a gap leaves no hole. What went wrong
 * elsewhere is in test_archive_lessons.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "storage/archive/backup/copy.h"
#include "storage/archive/backup/repository_open.h"
#include "tests/lib/archive/archive_fixture.h"
#include "tests/lib/base/deadline.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/base/ports.h"
#include "tests/lib/base/scratch.h"

/* What the linker calls it: __real_ is the repository's, __wrap_ is ours. */
enum status __real_repository_remove(struct repository *repository, const char *name,
                                     struct error *error);
enum status __wrap_repository_remove(struct repository *repository, const char *name,
                                     struct error *error);

static atomic_bool is_held; /* By a lock of objects, say. */

enum status __wrap_repository_remove(struct repository *repository, const char *name,
                                     struct error *error)
{
    return is_held ? error_set(error, STATUS_PERMISSION, "\"%s\" is held", name)
                   : __real_repository_remove(repository, name, error);
}

static void every_step_can_be_restored(void **state)
{
    struct archive_fixture *f = *state;
    uint64_t random = 5;

    archive_fixture_go_on(f, 20);
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    for (unsigned i = 0; i < 8; i++) {
        archive_fixture_go_on(f, ARCHIVE_FIXTURE_ENTRIES / 8);
        if (i == 4) {
            (void)archive_fixture_ask(f);
        }
        archive_fixture_catch_up(f);
    }
    archive_fixture_close_archiver(f);

    archive_fixture_check_chain(f, 0);
    archive_fixture_check_latest(f);
    for (unsigned i = 0; i < 20; i++) {
        const struct archive_fixture_point *point =
            &f->points[20 + random_next(&random) % (f->n_points - 20)];

        archive_fixture_check_restore(f, point->revision, UINT64_MAX, point);
        archive_fixture_check_restore(f, UINT64_MAX, point->time_ms, point);
    }
}

static void a_time_between_two_steps_gives_the_earlier_one(void **state)
{
    struct archive_fixture *f = *state;
    const struct archive_fixture_point *point;

    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    archive_fixture_go_on(f, 10);
    archive_fixture_catch_up(f);
    archive_fixture_close_archiver(f);

    point = &f->points[3];
    archive_fixture_check_restore(f, UINT64_MAX, point->time_ms + 12, point);
}

/* What was archived later, if anything, is missing: only who asks for it gets an older state. */
static void a_point_behind_the_end_is_refused_unless_the_end_will_do(void **state)
{
    struct archive_fixture *f = *state;
    const struct archive_fixture_point *point;
    struct restore_facts facts;

    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    archive_fixture_go_on(f, 10);
    archive_fixture_catch_up(f);
    archive_fixture_close_archiver(f);

    point = &f->points[f->n_points - 1];
    archive_fixture_check_restore(f, UINT64_MAX, point->time_ms, point);
    assert_int_equal(archive_fixture_restore(f, UINT64_MAX, point->time_ms + 1, &facts),
                     STATUS_NOT_FOUND);
    assert_non_null(strstr(f->error.text, "the archive does not reach 20"));
    assert_non_null(strstr(f->error.text, "add --latest"));
    f->or_latest = true;
    archive_fixture_check_restore(f, UINT64_MAX, point->time_ms + 1000000, point);
    archive_fixture_check_restore(f, point->revision + 1, UINT64_MAX, point);
}

static void points_that_are_not_there_are_told(void **state)
{
    struct archive_fixture *f = *state;
    struct restore_facts facts;

    assert_int_equal(archive_fixture_restore(f, UINT64_MAX, UINT64_MAX, &facts), STATUS_NOT_FOUND);
    assert_non_null(strstr(f->error.text, "there is no archive in file://"));
    archive_fixture_go_on(f, 10);
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    archive_fixture_close_archiver(f);

    assert_int_equal(archive_fixture_restore(f, 3, UINT64_MAX, &facts), STATUS_NOT_FOUND);
    assert_non_null(strstr(f->error.text, "no complete full backup at or before"));
    assert_int_equal(archive_fixture_restore(f, 1000000, UINT64_MAX, &facts), STATUS_NOT_FOUND);
    assert_non_null(strstr(f->error.text, "the archive does not contain revision 1000000"));
}

static void an_archive_goes_on_after_a_restart(void **state)
{
    struct archive_fixture *f = *state;

    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    for (unsigned i = 0; i < 5; i++) {
        archive_fixture_go_on(f, 10);
        if (i % 2 == 0) {
            archive_fixture_catch_up(f); /* Else it is ended with something not archived. */
        }
        archive_fixture_close_archiver(f);
        journal_close(f->journal);
        archive_fixture_open_journal(f);
        f->options.journal = f->journal;
        archive_fixture_go_on(f, 3);
        archive_fixture_open_archiver(f);
    }
    archive_fixture_catch_up(f);

    archive_fixture_close_archiver(f);
    archive_fixture_check_chain(f, 0);
    archive_fixture_check_latest(f);
}

static bool has_caught_up(void *data)
{
    struct archive_fixture *f = data;
    struct archiver_status status;

    archiver_status(f->archiver, &status);
    return status.index == f->state->index;
}

/* The one that should archive cannot, say. */
static void a_node_that_is_not_chosen_stands_in(void **state)
{
    struct archive_fixture *f = *state;

    archive_fixture_use_shared(f);
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    archive_fixture_close_archiver(f);

    f->is_chosen = false;
    f->options.schedule.stand_in_ms = 20;
    archive_fixture_open_archiver(f);
    archive_fixture_go_on(f, 10);
    assert_true(await_condition(has_caught_up, f));
    archive_fixture_close_archiver(f);
    archive_fixture_check_chain(f, 0);
    archive_fixture_check_latest(f);
}

static bool is_failing(void *data)
{
    struct archive_fixture *f = data;
    struct archiver_status status;

    archiver_status(f->archiver, &status);
    return status.activity == ARCHIVER_FAILING && strstr(status.error, "connect") != NULL;
}

/* It is tried again for two minutes. */
static void a_server_that_is_away_is_told_while_it_is_tried(void **state)
{
    static const char *const urls[] = {"postgres://keeper@127.0.0.1:",
                                       "s3://bucket?endpoint=http://127.0.0.1:"};
    struct archive_fixture *f = *state;
    char url[96];

    assert_int_equal(setenv("AWS_ACCESS_KEY_ID", "key", 1), 0);
    assert_int_equal(setenv("AWS_SECRET_ACCESS_KEY", "secret", 1), 0);
    for (size_t i = 0; i < sizeof urls / sizeof urls[0]; i++) {
        (void)snprintf(url, sizeof url, "%s%u", urls[i], port_take());
        f->options.url = url;
        archive_fixture_open_archiver(f);
        assert_true(await_condition(is_failing, f));
        archive_fixture_close_archiver(f);
    }
}

static bool stands_by(void *data)
{
    struct archive_fixture *f = data;
    struct archiver_status status;

    archiver_status(f->archiver, &status);
    return status.activity == ARCHIVER_STANDBY;
}

static void who_is_asked_archives_though_another_one_should(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;

    archive_fixture_use_shared(f);
    f->is_chosen = false;
    archive_fixture_open_archiver(f);
    for (unsigned i = 0; i < 2; i++) {
        archive_fixture_go_on(f, 10);
        status = archive_fixture_ask(f);
        assert_int_equal(status.index, f->state->index);
        assert_int_equal(status.fulls, i + 1);
        archive_fixture_check_latest(f);
    }
    assert_true(await_condition(stands_by, f));
    archive_fixture_close_archiver(f);
    archive_fixture_check_chain(f, 0);
}

static void a_node_that_is_not_chosen_watches_and_takes_over(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;

    archive_fixture_use_shared(f);
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    archive_fixture_go_on(f, 5);
    archive_fixture_catch_up(f);
    f->is_chosen = false;
    assert_true(await_condition(stands_by, f));
    archive_fixture_go_on(f, 5);
    archiver_status(f->archiver, &status);
    assert_int_equal(status.activity, ARCHIVER_STANDBY);
    assert_true(status.index < f->state->index);
    f->is_chosen = true;
    status = archive_fixture_ask(f);

    assert_int_equal(status.index, f->state->index);
    archive_fixture_close_archiver(f);
    archive_fixture_check_chain(f, 0);
    archive_fixture_check_latest(f);
}

static void a_gap_in_the_journal_begins_a_new_full(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;
    struct restore_facts facts;
    const struct archive_fixture_point *before;

    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    archive_fixture_go_on(f, 30);
    archive_fixture_catch_up(f);
    before = &f->points[f->n_points - 1];
    archive_fixture_close_archiver(f);
    journal_close(f->journal); /* What is executed now is kept nowhere. */
    scratch_remove(f->journal_path);
    archive_fixture_open_journal(f);
    archive_fixture_go_on(f, 10);
    journal_close(f->journal);
    scratch_remove(f->journal_path);
    archive_fixture_open_journal(f);
    f->options.journal = f->journal;
    archive_fixture_go_on(f, 10);
    archive_fixture_open_archiver(f);
    status = archive_fixture_ask(f);
    archive_fixture_go_on(f, 10);
    archive_fixture_catch_up(f);
    archive_fixture_close_archiver(f);

    assert_int_equal(status.gaps, 1);
    archive_fixture_check_latest(f);
    archive_fixture_check_restore(f, before->revision, UINT64_MAX, before);
    /* A revision in the gap is not given for another. */
    assert_int_equal(archive_fixture_restore(f, before->revision + 2, UINT64_MAX, &facts),
                     STATUS_CORRUPT);
    assert_non_null(strstr(f->error.text, "is missing"));
}

static void copy_twice(struct archive_fixture *f, bool ahead)
{
    struct copy_options options = {
        .from = f->repository, .prefix = "", .work_directory = f->work_path};
    struct copy_totals totals;
    struct copy_totals second;
    char from_url[sizeof f->url];

    memcpy(from_url, f->url, sizeof from_url);
    options.from_url = ahead ? from_url : NULL;
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    archive_fixture_go_on(f, 20);
    (void)archive_fixture_ask(f);
    strcat(f->url, "-copied");
    assert_int_equal(
        repository_open(&(struct repository_options){.url = f->url}, &options.to, &f->error),
        STATUS_OK);
    assert_int_equal(copy_archive(&options, &totals, &f->error), STATUS_OK);
    assert_int_equal(totals.copied_objects, totals.objects);
    assert_true(totals.objects >= 5);
    archive_fixture_go_on(f, 10);
    archive_fixture_catch_up(f);
    archive_fixture_close_archiver(f);
    assert_int_equal(copy_archive(&options, &second, &f->error), STATUS_OK);
    assert_true(second.copied_objects >= 1);
    assert_int_equal(second.objects, totals.objects + second.copied_objects);
    archive_fixture_check_latest(f);

    assert_int_equal(copy_archive(&options, &second, &f->error), STATUS_OK);
    assert_int_equal(second.copied_objects, 0);
    repository_close(options.to);
}

static void a_copy_is_as_good_as_the_archive(void **state)
{
    copy_twice(*state, false);
}

static void a_copy_that_reads_ahead_is_the_same(void **state)
{
    copy_twice(*state, true);
}

struct taking_away {
    struct archive_fixture *f;
    char name[NAMES_BYTES]; /* Of a delta; "": it is gone. */
};

static void take_away(void *data, const struct copy_totals *totals)
{
    struct taking_away *taking = data;

    (void)totals;
    if (taking->name[0] != '\0') {
        assert_int_equal(repository_remove(taking->f->repository, taking->name, &taking->f->error),
                         STATUS_OK);
        taking->name[0] = '\0';
    }
}

/* An archiver that goes on merges and prunes. */
static void a_copy_leaves_out_what_is_removed_meanwhile(void **state)
{
    struct archive_fixture *f = *state;
    struct taking_away taking = {.f = f};
    struct copy_options options = {.from = f->repository,
                                   .prefix = "",
                                   .work_directory = f->work_path,
                                   .data = &taking,
                                   .on_progress = take_away};
    struct archive_fixture_objects objects = {.n = 0};
    struct copy_totals totals;

    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    archive_fixture_go_on(f, 20);
    archive_fixture_catch_up(f);
    archive_fixture_close_archiver(f);
    archive_fixture_list(f, &objects);
    memcpy(taking.name, objects.names[objects.n - 1], sizeof taking.name);
    strcat(f->url, "-copied");
    assert_int_equal(
        repository_open(&(struct repository_options){.url = f->url}, &options.to, &f->error),
        STATUS_OK);
    assert_int_equal(copy_archive(&options, &totals, &f->error), STATUS_OK);
    repository_close(options.to);

    assert_int_equal(totals.objects, objects.n - 1);
    assert_int_equal(totals.copied_objects, objects.n - 1);
}

static void what_is_held_is_removed_later(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;

    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    archive_fixture_go_on(f, 10);
    (void)archive_fixture_ask(f);
    archive_fixture_go_on(f, 10);
    status = archive_fixture_ask(f);
    assert_int_equal(status.fulls, 3);
    archive_fixture_close_archiver(f);
    f->options.retention = (struct retention_policy){.deltas_ms = 1, .fulls_ms = 1};
    is_held = true;
    archive_fixture_open_archiver(f);
    status = archive_fixture_ask(f);
    assert_int_equal(status.activity, ARCHIVER_IDLE); /* It is no failure. */
    assert_int_equal(status.held, 3);                 /* Two fulls, and the first delta. */
    assert_int_equal(status.fulls, 4);
    archive_fixture_close_archiver(f);
    is_held = false;
    archive_fixture_open_archiver(f);
    status = archive_fixture_ask(f);

    assert_int_equal(status.held, 0);
    assert_true(status.fulls <= 3);
    assert_true(status.pruned_bytes > 0);
    archive_fixture_close_archiver(f);
    archive_fixture_check_latest(f);
}

/* An archive on the node's own disk never takes what others need. */
static void a_short_disk_cuts_the_archive_down_and_then_stops_it(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;

    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    archive_fixture_go_on(f, 10);
    status = archive_fixture_ask(f);
    archive_fixture_go_on(f, 10);
    status = archive_fixture_ask(f);
    assert_int_equal(status.fulls, 3);
    archive_fixture_close_archiver(f);
    f->options.reserve_bytes = UINT64_MAX;
    archive_fixture_open_archiver(f);
    archive_fixture_go_on(f, 10);
    assert_true(await_condition(archive_fixture_has_failed, f->archiver));
    archiver_status(f->archiver, &status);

    assert_int_equal(status.fulls, 1);
    assert_true(status.pruned_bytes > 0);
    assert_non_null(strstr(status.error, "not enough free disk space"));
    assert_true(status.index < f->state->index);
    archive_fixture_close_archiver(f);
    f->options.reserve_bytes = 0;
    archive_fixture_open_archiver(f);
    archive_fixture_catch_up(f);
    archive_fixture_close_archiver(f);
    archive_fixture_check_latest(f);
}

static void an_encrypted_archive_needs_its_key(void **state)
{
    struct archive_fixture *f = *state;
    struct master_keys *keys = archive_fixture_use_key(f);
    struct restore_facts facts;

    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    archive_fixture_go_on(f, 20);
    archive_fixture_catch_up(f);
    archive_fixture_close_archiver(f);

    archive_fixture_check_latest(f);
    f->options.keys = NULL;
    assert_int_equal(archive_fixture_restore(f, UINT64_MAX, UINT64_MAX, &facts), STATUS_NOT_FOUND);
    assert_non_null(strstr(f->error.text, "\"k1\""));
    master_keys_close(keys);
}

/* Puts a file in the place of the directory, and stores its name in @path. */
static void block_repository(const struct archive_fixture *f, char *path, size_t size)
{
    FILE *file;

    (void)snprintf(path, size, "%s/archive", f->directory);
    file = fopen(path, "w");
    assert_non_null(file);
    assert_int_equal(fclose(file), 0);
}

static void a_repository_that_fails_is_told_and_tried_again(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;
    char path[128];

    block_repository(f, path, sizeof path);
    archive_fixture_open_archiver(f);
    archive_fixture_go_on(f, 10);
    assert_true(await_condition(archive_fixture_has_failed, f->archiver));
    archiver_status(f->archiver, &status);
    assert_int_equal(status.activity, ARCHIVER_FAILING);
    assert_non_null(strstr(status.error, "archive"));
    assert_int_equal(unlink(path), 0);
    status = archive_fixture_ask(f);

    assert_int_equal(status.activity, ARCHIVER_IDLE);
    assert_string_equal(status.error, "");
    archive_fixture_close_archiver(f);
    archive_fixture_check_latest(f);
}

static bool has_retried_or_stands_by(void *data)
{
    struct archive_fixture *f = data;
    struct archiver_status status;

    archiver_status(f->archiver, &status);
    return status.failures > 1 || status.activity == ARCHIVER_STANDBY;
}

static void a_node_that_is_not_chosen_reports_a_failure_until_it_ends(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;
    char path[128];

    block_repository(f, path, sizeof path);
    archive_fixture_use_shared(f);
    f->is_chosen = false;
    archive_fixture_open_archiver(f);
    assert_true(await_condition(has_retried_or_stands_by, f));
    archiver_status(f->archiver, &status);
    assert_int_equal(status.activity, ARCHIVER_FAILING);
    assert_non_null(strstr(status.error, path));

    assert_int_equal(unlink(path), 0);
    assert_true(await_condition(stands_by, f));
    archiver_status(f->archiver, &status);
    assert_string_equal(status.error, "");
    archive_fixture_close_archiver(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(every_step_can_be_restored, archive_fixture_setup,
                                        archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_time_between_two_steps_gives_the_earlier_one,
                                        archive_fixture_setup, archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_point_behind_the_end_is_refused_unless_the_end_will_do,
                                        archive_fixture_setup, archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(points_that_are_not_there_are_told, archive_fixture_setup,
                                        archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(an_archive_goes_on_after_a_restart, archive_fixture_setup,
                                        archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_node_that_is_not_chosen_stands_in, archive_fixture_setup,
                                        archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_server_that_is_away_is_told_while_it_is_tried,
                                        archive_fixture_setup, archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(who_is_asked_archives_though_another_one_should,
                                        archive_fixture_setup, archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_node_that_is_not_chosen_watches_and_takes_over,
                                        archive_fixture_setup, archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_gap_in_the_journal_begins_a_new_full,
                                        archive_fixture_setup, archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(what_is_held_is_removed_later, archive_fixture_setup,
                                        archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_copy_is_as_good_as_the_archive, archive_fixture_setup,
                                        archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_copy_that_reads_ahead_is_the_same, archive_fixture_setup,
                                        archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_copy_leaves_out_what_is_removed_meanwhile,
                                        archive_fixture_setup, archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_short_disk_cuts_the_archive_down_and_then_stops_it,
                                        archive_fixture_setup, archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(an_encrypted_archive_needs_its_key, archive_fixture_setup,
                                        archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_repository_that_fails_is_told_and_tried_again,
                                        archive_fixture_setup, archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_node_that_is_not_chosen_reports_a_failure_until_it_ends,
                                        archive_fixture_setup, archive_fixture_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
