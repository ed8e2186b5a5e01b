/* A repository that loses what was archived last: a database server that took over lacks the last
 * transactions, or a directory or bucket was put back to an earlier copy. Here its files go. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/lib/archive/archive_fixture.h"
#include "tests/lib/base/patience.h"

/* What the linker calls it: __real_ is the repository's, __wrap_ is ours. */
enum status __real_repository_create(struct repository *repository, const char *name,
                                     const struct repository_content *content, struct error *error);
enum status __wrap_repository_create(struct repository *repository, const char *name,
                                     const struct repository_content *content, struct error *error);

enum status __real_repository_remove(struct repository *repository, const char *name,
                                     struct error *error);
enum status __wrap_repository_remove(struct repository *repository, const char *name,
                                     struct error *error);

static const char *lost_at_next_creation; /* A file. NULL: none. */
static bool is_held;                      /* Nothing may be removed. */

enum status __wrap_repository_remove(struct repository *repository, const char *name,
                                     struct error *error)
{
    return is_held ? error_set(error, STATUS_PERMISSION, "\"%s\" is locked", name)
                   : __real_repository_remove(repository, name, error);
}

/* The server changes while the archiver creates something. */
enum status __wrap_repository_create(struct repository *repository, const char *name,
                                     const struct repository_content *content, struct error *error)
{
    if (lost_at_next_creation != NULL && strstr(name, "/log/") != NULL) {
        assert_int_equal(unlink(lost_at_next_creation), 0);
        lost_at_next_creation = NULL;
    }
    return __real_repository_create(repository, name, content, error);
}

/* Four deltas, each of ten entries, behind a full. The archiver rests until it is asked. */
static void archive_some(struct archive_fixture *f)
{
    archive_fixture_go_on(f, 3);
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    for (unsigned i = 0; i < 4; i++) {
        archive_fixture_go_on(f, 10);
        archive_fixture_catch_up(f);
    }
}

/* The path of the nth of the last deltas; 0 is the last one. */
static void find_delta(struct archive_fixture *f, size_t nth, char *path, size_t size)
{
    struct archive_fixture_objects objects;
    size_t i;

    archive_fixture_list(f, &objects);
    for (i = objects.n; i > 0 && (strstr(objects.names[i - 1], "/log/") == NULL || nth-- > 0);
         i--) {
    }
    assert_true(i > 0);
    (void)snprintf(path, size, "%s/archive/%s", f->directory, objects.names[i - 1]);
}

/* The newest one last: the archiver looks whether that is there, perhaps in between. */
static void lose_deltas(struct archive_fixture *f, unsigned n)
{
    char path[400];

    for (unsigned i = n; i > 0; i--) {
        find_delta(f, i - 1, path, sizeof path);
        assert_int_equal(unlink(path), 0);
    }
}

static bool has_noticed(void *data)
{
    struct archive_fixture *f = data;
    struct archiver_status status;

    archiver_status(f->archiver, &status);
    return status.losses > 0 && status.activity == ARCHIVER_IDLE && status.lag_entries == 0;
}

static void check_all(struct archive_fixture *f, unsigned n_gaps)
{
    struct archiver_status status;

    assert_true(await_condition(has_noticed, f));
    archiver_status(f->archiver, &status);
    assert_int_equal(status.index, f->state->index);
    assert_int_equal(status.gaps, n_gaps);
    archive_fixture_go_on(f, 5);
    archive_fixture_catch_up(f);
    archive_fixture_close_archiver(f);
    archive_fixture_check_chain(f, n_gaps);
    archive_fixture_check_latest(f);
}

static void what_is_lost_is_archived_again_though_nothing_new_is_written(void **state)
{
    struct archive_fixture *f = *state;

    archive_some(f);
    lose_deltas(f, 2);

    check_all(f, 0);
    archive_fixture_check_restore(f, f->points[25].revision, UINT64_MAX, &f->points[25]);
}

static void what_is_lost_while_the_next_is_created_is_archived_again(void **state)
{
    struct archive_fixture *f = *state;
    char path[400];

    archive_some(f);
    archive_fixture_close_archiver(f);
    find_delta(f, 0, path, sizeof path);
    archive_fixture_go_on(f, 10);
    lost_at_next_creation = path;
    archive_fixture_open_archiver(f);

    check_all(f, 0);
}

/* As with a server that is away for a while, and comes back as another one. */
static void what_was_lost_while_the_repository_was_away_is_told(void **state)
{
    struct archive_fixture *f = *state;
    char place[96];
    char other[96];
    char path[400];
    char moved[600];

    archive_some(f);
    (void)snprintf(place, sizeof place, "%s/archive", f->directory);
    (void)snprintf(other, sizeof other, "%s/other", f->directory);
    find_delta(f, 0, path, sizeof path);
    assert_int_equal(rename(place, other), 0);
    assert_int_equal(close(open(place, O_CREAT | O_WRONLY | O_CLOEXEC, 0600)), 0);
    assert_true(await_condition(archive_fixture_has_failed, f->archiver));
    assert_int_equal(unlink(place), 0);
    (void)snprintf(moved, sizeof moved, "%s%s", other, path + strlen(place));
    assert_int_equal(unlink(moved), 0);
    assert_int_equal(rename(other, place), 0);

    check_all(f, 0);
}

static void a_full_closes_a_hole_before_what_is_held(void **state)
{
    struct archive_fixture *f = *state;
    char path[400];

    archive_some(f);
    archive_fixture_close_archiver(f);
    find_delta(f, 0, path, sizeof path);
    archive_fixture_go_on(f, 10);
    lost_at_next_creation = path;
    is_held = true;
    archive_fixture_open_archiver(f);

    check_all(f, 1);
    is_held = false;
}

static void a_full_takes_the_place_of_what_no_journal_has(void **state)
{
    struct archive_fixture *f = *state;

    archive_some(f);
    archive_fixture_go_on(f, 100);
    archive_fixture_catch_up(f);
    journal_release(f->journal, f->state->index);
    lose_deltas(f, 2);

    check_all(f, 1);
    archive_fixture_check_restore(f, f->points[10].revision, UINT64_MAX, &f->points[10]);
}

static void a_repository_that_lost_everything_begins_with_a_full(void **state)
{
    struct archive_fixture *f = *state;
    char path[400];
    char away[400];

    archive_some(f);
    (void)snprintf(path, sizeof path, "%s/archive/%s", f->directory, f->cluster_id);
    (void)snprintf(away, sizeof away, "%s/away", f->directory);
    assert_int_equal(rename(path, away), 0);

    check_all(f, 0);
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, archive_fixture_setup, archive_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(what_is_lost_is_archived_again_though_nothing_new_is_written),
        TEST(what_is_lost_while_the_next_is_created_is_archived_again),
        TEST(what_was_lost_while_the_repository_was_away_is_told),
        TEST(a_full_closes_a_hole_before_what_is_held),
        TEST(a_full_takes_the_place_of_what_no_journal_has),
        TEST(a_repository_that_lost_everything_begins_with_a_full),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
