/* How far an archive is behind is shown while it is, and as long ago as it began: also when the
 * archiver's thread waits for a repository, or another node was the one to archive until now. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/os/clock.h"
#include "tests/lib/archive/archive_fixture.h"
#include "tests/lib/base/deadline.h"
#include "tests/lib/base/patience.h"

#define LONG_MS 60000u /* By the cluster's time. */

/* What the linker calls it: __real_ is the repository's, __wrap_ is ours. */
enum status __real_repository_create(struct repository *repository, const char *name,
                                     const struct repository_content *content, struct error *error);
enum status __wrap_repository_create(struct repository *repository, const char *name,
                                     const struct repository_content *content, struct error *error);

static atomic_bool is_slow;   /* The repository takes deltas, but not before this is false, ... */
static atomic_uint n_allowed; /* ... or for so many more. */
static atomic_uint n_slow;    /* That wait, or did. */

static bool is_let_through(void)
{
    unsigned n = atomic_load(&n_allowed);

    return !atomic_load(&is_slow) ||
           (n > 0 && atomic_compare_exchange_strong(&n_allowed, &n, n - 1));
}

enum status __wrap_repository_create(struct repository *repository, const char *name,
                                     const struct repository_content *content, struct error *error)
{
    if (atomic_load(&is_slow) && strstr(name, "/log/") != NULL) {
        (void)atomic_fetch_add(&n_slow, 1);
        while (!is_let_through()) {
            pause_ms(1);
        }
    }
    return __real_repository_create(repository, name, content, error);
}

static int setup(void **state)
{
    atomic_store(&is_slow, false);
    atomic_store(&n_slow, 0);
    atomic_store(&n_allowed, 0);
    return archive_fixture_setup(state);
}

/* The archiver ends even if the test did not get that far. */
static int teardown(void **state)
{
    atomic_store(&is_slow, false);
    return archive_fixture_teardown(state);
}

static bool so_many_waited(void *data)
{
    const unsigned *n = data;

    return atomic_load(&n_slow) >= *n;
}

/* The nth delta is under way. */
static void await_upload(unsigned nth)
{
    assert_true(await_condition(so_many_waited, &nth));
}

struct expected {
    struct archiver *archiver;
    uint64_t lag_ms;
};

static bool is_so_late(void *data)
{
    const struct expected *expected = data;
    struct archiver_status status;

    archiver_status(expected->archiver, &status);
    return status.lag_ms >= expected->lag_ms;
}

static void await_lag(struct archive_fixture *f, uint64_t lag_ms)
{
    struct expected expected = {.archiver = f->archiver, .lag_ms = lag_ms};

    assert_true(await_condition(is_so_late, &expected));
}

static void await_no_lag(struct archive_fixture *f)
{
    struct archiver_status status;

    atomic_store(&is_slow, false);
    archive_fixture_catch_up(f);
    archiver_status(f->archiver, &status);
    assert_int_equal(status.lag_ms, 0);
    assert_int_equal(status.lag_entries, 0);
}

static void write_two(struct archive_fixture *f, uint64_t apart_ms)
{
    archive_fixture_write(f, f->n_points);
    f->state->now_ms += apart_ms;
    archive_fixture_write(f, f->n_points);
}

static void it_grows_while_a_repository_takes_its_time(void **state)
{
    struct archive_fixture *f = *state;

    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    atomic_store(&is_slow, true);
    archive_fixture_write(f, 1);
    await_upload(1);

    await_lag(f, 50);
    await_lag(f, 300);
    await_no_lag(f);
}

/* What came meanwhile did not come when the repository was done. */
static void what_came_during_an_upload_is_as_old_as_it_is(void **state)
{
    struct archive_fixture *f = *state;

    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    atomic_store(&is_slow, true);
    archive_fixture_write(f, 1);
    await_upload(1);
    write_two(f, LONG_MS);
    atomic_store(&n_allowed, 1);
    await_upload(2);

    await_lag(f, LONG_MS);
    await_no_lag(f);
}

#define AGE_MS 300u

static bool is_last_step_old(void *data)
{
    struct archive_fixture *f = data;
    struct journal_statistics journal;

    journal_statistics(f->journal, &journal);
    return journal.last_index == f->state->index && now_ms() >= journal.appended_ms + AGE_MS;
}

/* Also if nothing came after it. */
static void the_last_step_is_as_old_as_it_is(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;

    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    atomic_store(&is_slow, true);
    archive_fixture_write(f, 1);
    await_upload(1);
    archive_fixture_write(f, f->n_points);
    assert_true(await_condition(is_last_step_old, f));
    atomic_store(&n_allowed, 1);
    await_upload(2);

    archiver_status(f->archiver, &status);
    assert_true(status.lag_ms >= AGE_MS);
    await_no_lag(f);
}

/* Whoever takes over has not been waiting himself. */
static void who_takes_over_tells_since_when_something_waits(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;

    archive_fixture_use_shared(f);
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    archive_fixture_go_on(f, 5);
    archive_fixture_catch_up(f);
    f->is_chosen = false;
    status = archive_fixture_ask(f);
    assert_int_equal(status.activity, ARCHIVER_STANDBY);
    write_two(f, LONG_MS);
    atomic_store(&is_slow, true);
    f->is_chosen = true;

    await_lag(f, LONG_MS);
    await_no_lag(f);
}

static void archive_and_stop(struct archive_fixture *f)
{
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    archive_fixture_go_on(f, 5);
    archive_fixture_catch_up(f);
    archive_fixture_close_archiver(f);
}

static void restart_with_unarchived_steps(struct archive_fixture *f)
{
    write_two(f, 0);
    f->began_ms -= LONG_MS;
    journal_close(f->journal);
    archive_fixture_open_journal(f);
    f->options.journal = f->journal;
    atomic_store(&is_slow, true);
    archive_fixture_open_archiver(f);
}

/* Nor has one that was off, with all others. */
static void who_was_off_does_not_take_that_for_no_time(void **state)
{
    struct archive_fixture *f = *state;

    archive_and_stop(f);
    restart_with_unarchived_steps(f);

    await_lag(f, LONG_MS);
    await_no_lag(f);
}

/* A journal that was just opened does not know the time of its last step. */
static void the_lag_after_a_restart_is_the_age_of_the_first_waiting_step(void **state)
{
    struct archive_fixture *f = *state;
    const uint64_t written_ms = f->state->now_ms;
    struct archiver_status status;

    archive_and_stop(f);
    restart_with_unarchived_steps(f);

    await_lag(f, LONG_MS);
    archiver_status(f->archiver, &status);
    assert_true(status.lag_ms <= archive_fixture_time_ms(f) - written_ms + LONG_MS);
    await_no_lag(f);
}

/* What comes after it was asked for is not waited for: something comes all the time. */
static void what_is_asked_for_ends_while_more_comes(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;
    unsigned n_uploads = 0;
    uint64_t number;

    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    atomic_store(&is_slow, true);
    f->is_chosen = false;
    (void)archive_fixture_ask(f);
    archive_fixture_write(f, f->n_points);
    f->is_chosen = true;
    number = archiver_ask(f->archiver);
    do { /* Each upload ends only after the next write. */
        await_upload(++n_uploads);
        archive_fixture_write(f, f->n_points);
        archiver_status(f->archiver, &status);
        atomic_store(&n_allowed, 1);
    } while (status.completed < number);

    assert_true(status.index < f->state->index);
    await_no_lag(f);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(it_grows_while_a_repository_takes_its_time),
        TEST(what_came_during_an_upload_is_as_old_as_it_is),
        TEST(the_last_step_is_as_old_as_it_is),
        TEST(who_takes_over_tells_since_when_something_waits),
        TEST(what_is_asked_for_ends_while_more_comes),
        TEST(who_was_off_does_not_take_that_for_no_time),
        TEST(the_lag_after_a_restart_is_the_age_of_the_first_waiting_step),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
