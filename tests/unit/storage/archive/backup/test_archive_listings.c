/* A repository whose listing lacks objects, or that refuses to read some: a restore still gets all
 * that is there, and pruning removes nothing that is needed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "storage/archive/backup/marks.h"
#include "storage/archive/retention/prune.h"
#include "tests/lib/archive/archive_fixture.h"

#define YEAR_MS (UINT64_C(365) * 24 * 3600 * 1000)

/* Objects with this in their name are not listed, or cannot be read. NULL: none. */
static const char *unlisted;
static const char *unreadable;
static enum status refusal;

struct listing {
    repository_list_cb cb;
    void *data;
};

static bool list_some(void *data, const struct repository_object *object)
{
    const struct listing *listing = data;

    return (unlisted != NULL && strstr(object->name, unlisted) != NULL) ||
           listing->cb(listing->data, object);
}

__typeof__(repository_list) __real_repository_list, __wrap_repository_list;
__typeof__(repository_read) __real_repository_read, __wrap_repository_read;

enum status __wrap_repository_list(struct repository *repository, const char *prefix,
                                   const char *after, repository_list_cb cb, void *data,
                                   struct error *error)
{
    struct listing listing = {cb, data};

    return __real_repository_list(repository, prefix, after, list_some, &listing, error);
}

enum status __wrap_repository_read(struct repository *repository, const char *name, uint64_t offset,
                                   size_t size, struct buffer *bytes, struct error *error)
{
    return unreadable != NULL && strstr(name, unreadable) != NULL
               ? error_set(error, refusal, "refused: %s", name)
               : __real_repository_read(repository, name, offset, size, bytes, error);
}

static char oldest_full[NAMES_BYTES];
static char oldest_manifest[NAMES_BYTES];

/* Two full backups, and three deltas after them. */
static int setup(void **state)
{
    struct archive_fixture *f;
    struct catalog catalog;

    unlisted = unreadable = NULL;
    assert_int_equal(archive_fixture_setup(state), 0);
    f = *state;
    archive_fixture_open_archiver(f);
    archive_fixture_await_first_full(f);
    archive_fixture_go_on(f, 10);
    (void)archive_fixture_ask(f);
    for (unsigned i = 0; i < 3; i++) {
        archive_fixture_go_on(f, 10);
        archive_fixture_catch_up(f);
    }
    archive_fixture_close_archiver(f);
    archive_fixture_load(f, &catalog);
    assert_int_equal(catalog.n_fulls, 2);
    (void)snprintf(oldest_full, sizeof oldest_full, "%s", catalog.fulls[0].directory);
    names_manifest(oldest_full, oldest_manifest);
    catalog_close(&catalog);
    return 0;
}

/* As if a year had passed. Returns how many whole full backups remain. */
static size_t prune_all_old(struct archive_fixture *f, uint64_t keep_ms)
{
    const struct retention_policy policy = {.deltas_ms = keep_ms, .fulls_ms = keep_ms};
    char base[NAMES_BYTES];
    struct catalog catalog;
    struct retention_plan plan;
    struct prune_totals totals;
    const struct prune_options options = {
        .repository = f->repository, .base = base, .catalog = &catalog, .plan = &plan};
    size_t n = 0;

    (void)snprintf(base, sizeof base, "%.*s", (int)(strstr(oldest_full, "full/") - oldest_full),
                   oldest_full);
    archive_fixture_load(f, &catalog);
    retention_plan(&catalog, &policy, catalog.fulls[catalog.n_fulls - 1].created_ms + YEAR_MS,
                   &plan);
    assert_int_equal(prune(&options, &totals, &f->error), STATUS_OK);
    retention_plan_close(&plan);
    catalog_close(&catalog);
    unlisted = unreadable = NULL;
    archive_fixture_load(f, &catalog);
    for (size_t i = 0; i < catalog.n_fulls; i++) {
        n += catalog.fulls[i].is_whole;
    }
    catalog_close(&catalog);
    return n;
}

static void an_unreadable_manifest_affects_only_its_backup(void **state)
{
    static const enum status refusals[] = {STATUS_CORRUPT, STATUS_PERMISSION, STATUS_IO};
    struct archive_fixture *f = *state;
    struct catalog catalog;

    for (size_t i = 0; i < sizeof refusals / sizeof refusals[0]; i++) {
        unreadable = oldest_manifest;
        refusal = refusals[i];
        archive_fixture_check_latest(f);
        archive_fixture_load(f, &catalog);
        assert_non_null(strstr(catalog.damage, oldest_full));
        catalog_close(&catalog);
        assert_int_equal(prune_all_old(f, 2 * YEAR_MS), 2);
    }
}

static void a_refusal_of_all_manifests_is_the_error(void **state)
{
    struct archive_fixture *f = *state;
    struct restore_facts facts;

    unreadable = "full/";
    refusal = STATUS_PERMISSION;
    assert_int_equal(archive_fixture_restore(f, UINT64_MAX, UINT64_MAX, &facts), STATUS_PERMISSION);
}

static void a_restore_finds_the_deltas_that_the_listing_lacks(void **state)
{
    unlisted = "/log/";
    archive_fixture_check_latest(*state);
}

static void a_pin_that_the_listing_lacks_keeps_its_backup(void **state)
{
    struct archive_fixture *f = *state;
    char pin[NAMES_BYTES];

    assert_int_equal(marks_pin(f->repository, oldest_full, f->directory, &f->error), STATUS_OK);
    names_pin(oldest_full, pin);
    unlisted = pin;
    assert_int_equal(prune_all_old(f, 0), 2);
    assert_int_equal(marks_unpin(f->repository, oldest_full, &f->error), STATUS_OK);
    assert_int_equal(prune_all_old(f, 0), 1);
}

static void a_manifest_that_the_listing_lacks_keeps_its_segments(void **state)
{
    unlisted = oldest_manifest;
    assert_int_equal(prune_all_old(*state, 0), 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, archive_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_unreadable_manifest_affects_only_its_backup),
        TEST(a_refusal_of_all_manifests_is_the_error),
        TEST(a_restore_finds_the_deltas_that_the_listing_lacks),
        TEST(a_pin_that_the_listing_lacks_keeps_its_backup),
        TEST(a_manifest_that_the_listing_lacks_keeps_its_segments),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
