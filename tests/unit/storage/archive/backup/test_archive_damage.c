/* Damage in an archive: a restore goes around it if it can, and otherwise says where it is. */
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

/* Any damage to what a restore needs ends it, and says where. */
static void damage_anywhere_is_told(void **state)
{
    struct archive_fixture *f = *state;
    struct archive_fixture_objects objects = {.n = 0};
    struct restore_facts facts;

    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    archive_fixture_go_on(f, 10);
    archive_fixture_catch_up(f);
    archive_fixture_go_on(f, 10);
    archive_fixture_catch_up(f);
    archive_fixture_close_archiver(f);
    archive_fixture_list(f, &objects);
    assert_true(objects.n >= 4);

    for (size_t i = 0; i < objects.n; i++) {
        for (unsigned part = 0; part < 5; part++) {
            uint64_t offset = (objects.sizes[i] - 1) * part / 4;

            archive_fixture_flip(f, objects.names[i], offset);
            assert_int_not_equal(archive_fixture_restore(f, UINT64_MAX, UINT64_MAX, &facts),
                                 STATUS_OK);
            assert_non_null(strstr(f->error.text, ARCHIVE_FIXTURE_CLUSTER));
            archive_fixture_flip(f, objects.names[i], offset);
        }
    }
    archive_fixture_check_latest(f);
}

/* An earlier point needs nothing of it. */
static void a_damaged_end_is_told_and_what_is_before_it_restored(void **state)
{
    struct archive_fixture *f = *state;
    struct archive_fixture_objects objects = {.n = 0};
    struct archive_fixture_point before;
    struct archiver_status status;
    struct restore_facts facts;

    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    archive_fixture_go_on(f, 10);
    archive_fixture_catch_up(f);
    before = f->points[f->n_points - 1];
    archive_fixture_go_on(f, 10);
    archive_fixture_catch_up(f);
    archive_fixture_close_archiver(f);
    archive_fixture_list(f, &objects);
    assert_non_null(strstr(objects.names[objects.n - 1], "/log/"));
    archive_fixture_flip(f, objects.names[objects.n - 1], 20); /* Its head. */

    assert_int_equal(archive_fixture_restore(f, UINT64_MAX, UINT64_MAX, &facts), STATUS_CORRUPT);
    assert_non_null(strstr(f->error.text, objects.names[objects.n - 1]));
    assert_non_null(strstr(f->error.text, "with --to-revision"));
    archive_fixture_check_restore(f, before.revision, UINT64_MAX, &before);
    archive_fixture_open_archiver(f);
    status = archive_fixture_ask(f);
    assert_non_null(strstr(status.damage, objects.names[objects.n - 1]));
    assert_string_equal(status.error, "");
}

/* What is older is as good as it was, and the archiver makes another one. */
static void a_damaged_manifest_is_gone_around(void **state)
{
    struct archive_fixture *f = *state;
    struct archive_fixture_objects objects;
    struct archiver_status status;
    struct names_parsed parsed;
    struct catalog catalog;
    unsigned n_manifests = 0;

    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    archive_fixture_go_on(f, 10);
    (void)archive_fixture_ask(f);
    archive_fixture_close_archiver(f);
    archive_fixture_list(f, &objects);
    for (size_t i = 0; i < objects.n; i++) {
        if (names_parse(objects.names[i], &parsed) && parsed.kind == NAMES_MANIFEST &&
            n_manifests++ == 1) {
            archive_fixture_flip(f, objects.names[i], objects.sizes[i] / 2);
            break;
        }
    }
    archive_fixture_load(f, &catalog);
    assert_int_equal(catalog.n_fulls, 2);
    assert_int_equal(catalog.n_damaged, 1);
    assert_non_null(strstr(catalog.damage, parsed.full_directory));
    assert_true(catalog.fulls[0].is_whole);
    assert_false(catalog.fulls[1].is_whole);
    catalog_close(&catalog);
    archive_fixture_check_latest(f);
    assert_non_null(strstr(f->damage, parsed.full_directory));

    archive_fixture_open_archiver(f);
    archive_fixture_await_new_full(f);
    archive_fixture_go_on(f, 10);
    archive_fixture_catch_up(f);
    archiver_status(f->archiver, &status);
    assert_string_equal(status.error, "");
    assert_int_equal(status.fulls, 3);
    archive_fixture_close_archiver(f);
    archive_fixture_check_latest(f);
}

static void a_missing_object_is_told(void **state)
{
    struct archive_fixture *f = *state;
    struct archive_fixture_objects objects = {.n = 0};
    struct restore_facts facts;
    char path[400];
    char away[400];

    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    for (unsigned i = 0; i < 3; i++) {
        archive_fixture_go_on(f, 10);
        archive_fixture_catch_up(f);
    }
    archive_fixture_close_archiver(f);
    archive_fixture_list(f, &objects);

    for (size_t i = 0; i < objects.n; i++) {
        bool is_last_delta = i + 1 == objects.n;

        (void)snprintf(path, sizeof path, "%s/archive/%s", f->directory, objects.names[i]);
        (void)snprintf(away, sizeof away, "%s/away", f->directory);
        assert_int_equal(rename(path, away), 0);
        /* That the last one is missing cannot be known, unless its revision is asked for. */
        assert_int_not_equal(archive_fixture_restore(
                                 f,
                                 is_last_delta ? f->points[f->n_points - 1].revision : UINT64_MAX,
                                 UINT64_MAX, &facts),
                             STATUS_OK);
        assert_int_equal(rename(away, path), 0);
    }
}

static void a_restore_goes_on_where_it_was_cut_off(void **state)
{
    struct archive_fixture *f = *state;
    const struct restore_options options = {
        .url = f->url, .to_revision = UINT64_MAX, .to_time_ms = UINT64_MAX};
    struct archive_fixture_objects objects = {.n = 0};
    struct restore *restoring;
    char directory[128];

    archive_fixture_go_on(f, 50);
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    archive_fixture_close_archiver(f);
    archive_fixture_list(f, &objects);
    (void)snprintf(directory, sizeof directory, "%s/restored", f->directory);
    archive_fixture_flip(f, objects.names[1],
                         objects.sizes[1] - 20); /* Near the end of the only segment. */
    assert_int_equal(restore_open(&options, &restoring, &f->error), STATUS_OK);
    assert_int_equal(restore_run(restoring, directory, &f->error), STATUS_CORRUPT);
    restore_close(restoring);
    archive_fixture_flip(f, objects.names[1], objects.sizes[1] - 20);

    assert_int_equal(restore_open(&options, &restoring, &f->error), STATUS_OK);
    assert_int_equal(restore_run(restoring, directory, &f->error), STATUS_OK);
    assert_int_equal(restore_facts(restoring)->revision, f->points[f->n_points - 1].revision);
    restore_close(restoring);
    assert_int_equal(restore_open(&options, &restoring, &f->error), STATUS_OK);
    assert_int_equal(restore_run(restoring, directory, &f->error), STATUS_OK); /* Anew. */
    assert_int_equal(restore_facts(restoring)->revision, f->points[f->n_points - 1].revision);
    restore_close(restoring);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(damage_anywhere_is_told, archive_fixture_setup,
                                        archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_damaged_end_is_told_and_what_is_before_it_restored,
                                        archive_fixture_setup, archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_damaged_manifest_is_gone_around, archive_fixture_setup,
                                        archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_missing_object_is_told, archive_fixture_setup,
                                        archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_restore_goes_on_where_it_was_cut_off,
                                        archive_fixture_setup, archive_fixture_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
