/* A hold of the journal: steps stay while a member needs them for a state transfer, and no longer
 * than their age and the disk allow. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/core/limits.h"
#include "base/os/clock.h"
#include "base/os/files.h"
#include "storage/machine/journal.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/base/scratch.h"

struct fixture {
    char directory[64];
    struct journal_options options;
    struct journal *journal;
    uint64_t index;   /* Of the last step, ... */
    uint64_t time_ms; /* ... and the time of the next one. */
};

static atomic_bool is_disk_low;

enum status __real_files_space(const char *path, struct files_space *space, struct error *error);
enum status __wrap_files_space(const char *path, struct files_space *space, struct error *error);

enum status __wrap_files_space(const char *path, struct files_space *space, struct error *error)
{
    enum status status = __real_files_space(path, space, error);

    /* Removing one file is enough. */
    space->free_bytes = atomic_exchange(&is_disk_low, false) ? 0 : space->free_bytes;
    return status;
}

static void start(struct fixture *f)
{
    journal_close(f->journal);
    assert_int_equal(journal_open(&f->options, &f->journal, NULL), STATUS_OK);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    scratch_directory(f->directory, "hold");
    f->options = (struct journal_options){
        .directory = f->directory, .file_bytes = 1, .reserve_bytes = 1}; /* One step per file. */
    f->time_ms = clock_wall_ms();
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    journal_close(f->journal);
    scratch_remove(f->directory);
    free(f);
    return 0;
}

static void execute(struct fixture *f, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        f->index++;
        journal_append(f->journal, &(struct step){.first_index = f->index,
                                                  .index = f->index,
                                                  .time_ms = f->time_ms,
                                                  .entry = slice_of_string("entry")});
    }
    journal_sync(f->journal);
}

static bool has_step(struct fixture *f, uint64_t index)
{
    struct buffer steps = BUFFER_EMPTY;
    enum status status = journal_read(f->journal, index - 1, 1, &steps, NULL);

    buffer_close(&steps);
    return status == STATUS_OK;
}

static uint64_t count_files(struct fixture *f)
{
    struct journal_statistics statistics;

    journal_statistics(f->journal, &statistics);
    return statistics.files;
}

static bool is_empty(void *data)
{
    return count_files(data) == 0;
}

static bool lacks_first_step(void *data)
{
    return !has_step(data, 1);
}

static void released_steps_stay_until_the_hold_ends(void **state)
{
    struct fixture *f = *state;

    start(f);
    journal_hold(f->journal, true);
    execute(f, 30);
    journal_release(f->journal, 25);
    assert_int_equal(count_files(f), 30);

    journal_hold(f->journal, false);
    journal_release(f->journal, 25);
    assert_false(has_step(f, 25));
    assert_true(has_step(f, 26));
}

static void a_hold_lifts_the_size_limit(void **state)
{
    struct fixture *f = *state;

    f->options.max_bytes = 500;
    start(f);
    journal_hold(f->journal, true);
    execute(f, 30);
    assert_int_equal(count_files(f), 30);

    journal_hold(f->journal, false);
    execute(f, 10);
    assert_in_range(count_files(f), 1, 500 / STEP_OVERHEAD_BYTES + 1);
}

static void a_step_is_held_for_14_hours(void **state)
{
    struct fixture *f = *state;

    start(f);
    journal_hold(f->journal, true);
    execute(f, 1);
    f->time_ms += LIMIT_LOG_AGE_MS - 1;
    execute(f, 1);
    journal_release(f->journal, f->index);
    assert_true(has_step(f, 1));

    f->time_ms += 1;
    execute(f, 1);
    journal_release(f->journal, f->index);
    assert_false(has_step(f, 1));
    assert_true(has_step(f, 2));
}

static void a_step_is_held_for_14_hours_without_an_archive(void **state)
{
    struct fixture *f = *state;

    f->options.is_on_demand = true;
    start(f);
    journal_hold(f->journal, true);
    execute(f, 1);
    f->time_ms += LIMIT_LOG_AGE_MS;
    execute(f, 1);

    assert_true(await_condition(lacks_first_step, f));
    assert_true(has_step(f, 2));
}

static void a_low_disk_ends_the_hold_of_what_is_there(void **state)
{
    struct fixture *f = *state;

    start(f);
    journal_hold(f->journal, true);
    execute(f, 20);
    atomic_store(&is_disk_low, true);
    execute(f, 5);
    journal_release(f->journal, f->index);

    assert_false(has_step(f, 20));
    assert_true(has_step(f, 21));
}

static void a_low_disk_ends_the_hold_while_nothing_is_written(void **state)
{
    struct fixture *f = *state;

    start(f);
    journal_hold(f->journal, true);
    execute(f, 20);
    atomic_store(&is_disk_low, true);
    journal_release(f->journal, f->index);

    assert_false(has_step(f, 19));
}

static void a_journal_that_starts_releases_nothing_at_first(void **state)
{
    struct fixture *f = *state;

    start(f);
    execute(f, 5);
    f->options.first_hold_ms = 10 * PATIENCE_MS;
    start(f);
    journal_hold(f->journal, false);
    journal_release(f->journal, f->index);

    assert_true(has_step(f, 1));
}

static void without_an_archive_steps_are_written_only_during_a_hold(void **state)
{
    struct fixture *f = *state;

    f->options.is_on_demand = true;
    f->options.first_hold_ms = 10 * PATIENCE_MS; /* There is nothing that it could hold. */
    start(f);
    execute(f, 5);
    assert_int_equal(count_files(f), 0);

    journal_hold(f->journal, true);
    execute(f, 30);
    assert_false(has_step(f, 5));
    assert_true(has_step(f, 6) && has_step(f, 35));

    journal_hold(f->journal, false);
    assert_true(await_condition(is_empty, f));
}

static void without_an_archive_a_hold_continues_after_a_restart(void **state)
{
    struct fixture *f = *state;

    f->options.is_on_demand = true;
    f->options.first_hold_ms = 10 * PATIENCE_MS;
    start(f);
    journal_hold(f->journal, true);
    execute(f, 5);
    start(f);
    execute(f, 5);
    assert_int_equal(count_files(f), 10);

    f->options.first_hold_ms = 1; /* Nobody needs the steps. */
    start(f);
    assert_true(await_condition(is_empty, f));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(released_steps_stay_until_the_hold_ends),
        TEST(a_hold_lifts_the_size_limit),
        TEST(a_step_is_held_for_14_hours),
        TEST(a_step_is_held_for_14_hours_without_an_archive),
        TEST(a_low_disk_ends_the_hold_of_what_is_there),
        TEST(a_low_disk_ends_the_hold_while_nothing_is_written),
        TEST(a_journal_that_starts_releases_nothing_at_first),
        TEST(without_an_archive_steps_are_written_only_during_a_hold),
        TEST(without_an_archive_a_hold_continues_after_a_restart),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
