/* Merging by two nodes, and by one that dies at any step: every step of the chain can still be
 * restored. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/lib/archive/merge_fixture.h"
#include "tests/lib/base/deadline.h"
#include "tests/lib/base/patience.h"

static void open_other(struct archive_fixture *f)
{
    assert_int_equal(archiver_open(&f->options, &f->other, &f->error), STATUS_OK);
}

static void close_other(struct archive_fixture *f)
{
    archiver_close(f->other);
    f->other = NULL;
}

static bool has_some_merged(void *data)
{
    struct archive_fixture *f = data;
    struct archiver_status status;
    struct archiver_status other;

    archiver_status(f->archiver, &status);
    archiver_status(f->other, &other);
    return status.merged >= 3 && other.merged >= 3;
}

static void two_that_merge_and_prune_leave_no_hole(void **state)
{
    struct archive_fixture *f = *state;
    uint64_t random = 17;

    archive_fixture_use_shared(f);
    merge_fixture_keep_nothing_twice(f);
    f->options.schedule.merge_ms = 2 * MERGE_FIXTURE_RANGE_MS;
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    open_other(f);
    for (unsigned i = 0; i < 80; i++) {
        archive_fixture_go_on(f, MERGE_FIXTURE_PER_DELTA);
        switch (random_next(&random) % 6) {
        case 0: /* In the middle of whatever it does. */
            archive_fixture_close_archiver(f);
            archive_fixture_open_archiver(f);
            break;
        case 1:
            close_other(f);
            open_other(f);
            break;
        default:
            pause_ms((unsigned)(random_next(&random) % 9));
        }
        if (i % 4 == 3) {
            archive_fixture_catch_up(f); /* So that deltas are short, and can be merged. */
        }
    }
    assert_true(await_condition(has_some_merged, f));
    (void)archive_fixture_ask_archiver(f->other);
    (void)archive_fixture_ask(f);
    close_other(f);
    archive_fixture_close_archiver(f);

    archive_fixture_check_chain(f, 0);
    merge_fixture_check_points(f, 30, 19);
}

/* It has died, or merged and pruned what there was. */
static bool is_at_rest(void *data)
{
    struct archive_fixture *f = data;
    struct archiver_status status;

    archiver_status(f->archiver, &status);
    return merge_fixture_has_struck() || (status.made_merged > 0 && merge_fixture_is_pruned(f));
}

/* Enough for another merged one to be due. */
static void make_more(struct archive_fixture *f)
{
    f->options.schedule.merge_ms = UINT64_MAX;
    f->options.schedule.prune_ms = UINT64_MAX;
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    merge_fixture_make_deltas(f, 2 * MERGE_FIXTURE_PER_MERGED + 1);
    archive_fixture_close_archiver(f);
}

/* The node dies at the first read, creation or removal, then at the second, until it has merged and
 * pruned all that there is without. */
static void sweep(struct archive_fixture *f, bool loses_answers)
{
    unsigned nth = 0;
    bool has_died;

    archive_fixture_use_shared(f);
    do {
        make_more(f);
        f->options.schedule.merge_ms = MERGE_FIXTURE_RANGE_MS;
        merge_fixture_keep_nothing_twice(f);
        merge_fixture_arm(nth += 1 + nth / 8, loses_answers);
        archive_fixture_open_archiver(f);
        assert_true(await_condition(is_at_rest, f));
        has_died = merge_fixture_has_struck();
        archive_fixture_close_archiver(f);
        merge_fixture_arm(0, false);
        archive_fixture_check_chain(f, 0);
        archive_fixture_check_latest(f);
    } while (has_died);
    assert_true(nth > 20);
    merge_fixture_check_points(f, 20, 23);
}

static void a_crash_at_any_step_leaves_no_hole(void **state)
{
    sweep(*state, false);
}

static void a_lost_answer_at_any_step_leaves_no_hole(void **state)
{
    sweep(*state, true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(two_that_merge_and_prune_leave_no_hole, merge_fixture_setup,
                                        merge_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_crash_at_any_step_leaves_no_hole, merge_fixture_setup,
                                        merge_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_lost_answer_at_any_step_leaves_no_hole,
                                        merge_fixture_setup, merge_fixture_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
