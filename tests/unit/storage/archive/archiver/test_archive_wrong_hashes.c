/* A damaged node archives the right entries with wrong hashes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/archive/archive_fixture.h"
#include "tests/lib/base/patience.h"

/* Gives the last point with a right hash. */
static const struct archive_fixture_point *archive_wrong_hashes(struct archive_fixture *f)
{
    unsigned n_right;

    archive_fixture_use_shared(f);
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    archive_fixture_go_on(f, 10);
    n_right = f->n_points;
    f->wrong_bits = 1;
    archive_fixture_go_on(f, 10);
    archive_fixture_catch_up(f);
    return &f->points[n_right - 1];
}

static void a_restore_succeeds_if_its_last_step_matches(void **state)
{
    struct archive_fixture *f = *state;

    (void)archive_wrong_hashes(f);
    f->wrong_bits = 0;
    archive_fixture_go_on(f, 1);
    archive_fixture_catch_up(f);

    archive_fixture_check_latest(f);
    assert_non_null(strstr(f->mismatch, "the restored state is right"));
}

static void otherwise_it_names_the_last_point_that_matched(void **state)
{
    struct archive_fixture *f = *state;
    const struct archive_fixture_point *right = archive_wrong_hashes(f);
    struct restore_facts facts;
    char text[80];

    assert_int_equal(archive_fixture_restore(f, UINT64_MAX, UINT64_MAX, &facts), STATUS_CORRUPT);
    (void)snprintf(text, sizeof text, "The last point that matched is revision %u,",
                   (unsigned)right->revision);
    assert_non_null(strstr(f->error.text, text));

    archive_fixture_check_restore(f, right->revision, UINT64_MAX, right);
    assert_string_equal(f->mismatch, "");
}

static void the_flag_keeps_the_replayed_state(void **state)
{
    struct archive_fixture *f = *state;

    (void)archive_wrong_hashes(f);
    f->accepts_mismatch = true;

    archive_fixture_check_latest(f);
    assert_non_null(strstr(f->mismatch, "no hash confirms it"));
}

static bool has_made_full(void *archiver)
{
    struct archiver_status status;

    archiver_status(archiver, &status);
    return status.made_fulls > 0;
}

static void a_healthy_node_continues_with_a_full_backup(void **state)
{
    struct archive_fixture *f = *state;
    struct archive_fixture *healthy;
    void *other;

    (void)archive_wrong_hashes(f);
    archive_fixture_close_archiver(f);
    assert_int_equal(archive_fixture_setup(&other), 0);
    healthy = other;
    archive_fixture_use_url(healthy, f->url);
    for (unsigned i = 0; i < 3; i++) { /* The same entries, and more. */
        archive_fixture_go_on(healthy, 10);
    }

    archive_fixture_open_archiver(healthy);
    assert_true(await_condition(has_made_full, healthy->archiver));
    archive_fixture_go_on(healthy, 10);
    archive_fixture_catch_up(healthy);

    archive_fixture_check_latest(healthy);
    archive_fixture_check_chain(healthy, 0);
    assert_int_equal(archive_fixture_teardown(&other), 0);
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, archive_fixture_setup, archive_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_restore_succeeds_if_its_last_step_matches),
        TEST(otherwise_it_names_the_last_point_that_matched),
        TEST(the_flag_keeps_the_replayed_state),
        TEST(a_healthy_node_continues_with_a_full_backup),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
