/* An archiver tries restores by itself, so that an archive of no use is noticed in time. */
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

static bool is_verified(void *data)
{
    struct archiver_status status;

    archiver_status(data, &status);
    return status.verified_ms > 0 && status.activity == ARCHIVER_IDLE;
}

static void an_archiver_tries_restores_by_itself(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;
    char path[128];

    f->options.schedule.verify_ms = 1;
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    archive_fixture_go_on(f, 30);
    assert_true(await_condition(is_verified, f->archiver));
    status = archive_fixture_ask(f);

    assert_string_equal(status.error, "");
    assert_true(status.verified_revision <= f->points[f->n_points - 1].revision);
    (void)snprintf(path, sizeof path, "%s/verified", f->work_path);
    archive_fixture_close_archiver(f);
    assert_int_not_equal(access(path, F_OK), 0);
}

static size_t count_verifications(struct archive_fixture *f)
{
    struct archive_fixture_objects objects;
    struct names_parsed parsed;
    size_t n = 0;

    archive_fixture_list(f, &objects);
    for (size_t i = 0; i < objects.n; i++) {
        n += names_parse(objects.names[i], &parsed) && parsed.kind == NAMES_VERIFIED ? 1 : 0;
    }
    return n;
}

/* A node that is started again does not try it again before it is due. */
static void what_was_verified_is_remembered(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status before;
    struct archiver_status status;

    f->options.schedule.verify_ms = 1;
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    assert_true(await_condition(is_verified, f->archiver));
    archive_fixture_close_archiver(f);
    assert_int_equal(count_verifications(f), 1); /* Of many, of one full. */

    f->options.schedule.verify_ms = 1000 * PATIENCE_MS;
    archive_fixture_open_archiver(f);
    before = archive_fixture_ask(f);
    assert_int_not_equal(before.verified_ms, 0);
    archive_fixture_go_on(f, 10);
    status = archive_fixture_ask(f);
    assert_int_equal(status.verified_ms, before.verified_ms);
    assert_int_equal(status.verified_revision, before.verified_revision);
    assert_int_equal(status.verify_took_ms, before.verify_took_ms);
}

static void an_archive_that_cannot_be_restored_is_told(void **state)
{
    struct archive_fixture *f = *state;
    struct archive_fixture_objects objects = {.n = 0};
    struct archiver_status status;

    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    archive_fixture_close_archiver(f);
    archive_fixture_list(f, &objects);
    archive_fixture_flip(f, objects.names[1],
                         objects.sizes[1] / 2); /* The segment: nobody else reads it. */
    f->options.schedule.verify_ms = 2000;
    archive_fixture_open_archiver(f);
    assert_true(await_condition(archive_fixture_has_failed, f->archiver));
    archiver_status(f->archiver, &status);
    assert_non_null(strstr(status.error, "test restore failed"));

    status = archive_fixture_ask(f); /* Archiving goes on, and it is told all the same. */
    assert_int_equal(status.activity, ARCHIVER_FAILING);
    assert_non_null(strstr(status.error, "test restore failed"));
    assert_int_equal(status.verified_ms, 0);
}

static bool has_verified_or_failed(void *data)
{
    struct archiver_status status;

    archiver_status(data, &status);
    return status.verified_ms != 0 || status.failures > 0;
}

/* At the same time, in one work directory. */
static void two_archivers_try_restores_apart(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver *archivers[2];
    struct archiver_status status;
    char url[128];

    archive_fixture_go_on(f, 100);
    f->options.schedule.verify_ms = 1;
    archive_fixture_open_archiver(f);
    (void)snprintf(url, sizeof url, "%s-2", f->url);
    f->options.url = url;
    f->options.number = 1;
    assert_int_equal(archiver_open(&f->options, &f->other, &f->error), STATUS_OK);
    archivers[0] = f->archiver;
    archivers[1] = f->other;
    for (unsigned i = 0; i < 20; i++) {
        archiver_status(archivers[i % 2], &status);
        assert_int_equal(status.failures, 0);
        archive_fixture_go_on(f, 1);
        (void)archive_fixture_ask_archiver(archivers[i % 2]);
    }
    for (unsigned i = 0; i < 2; i++) {
        assert_true(await_condition(has_verified_or_failed, archivers[i]));
        archiver_status(archivers[i], &status);
        assert_int_equal(status.failures, 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_archiver_tries_restores_by_itself, archive_fixture_setup,
                                        archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(what_was_verified_is_remembered, archive_fixture_setup,
                                        archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(an_archive_that_cannot_be_restored_is_told,
                                        archive_fixture_setup, archive_fixture_teardown),
        cmocka_unit_test_setup_teardown(two_archivers_try_restores_apart, archive_fixture_setup,
                                        archive_fixture_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
