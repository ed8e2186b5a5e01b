/* An archiver whose retention is lowered from 90 to 30 days, with each kind of repository. S3 is
 * the stub, because Ceph 16 does not honor If-None-Match in a bucket with object lock. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/os/files.h"
#include "storage/archive/archiver/archive_warnings.h"
#include "storage/state/view.h"
#include "tests/lib/archive/archive_fixture.h"
#include "tests/lib/archive/s3_stub.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/servers/postgres_server.h"

#define DAY     RETENTION_DAY_MS
#define HOUR    (DAY / 24)
#define FULL_MS (1000 * DAY) /* Full backups are made on request. */

#define REMOVED_ID 8u

static struct s3_stub *stub;
static atomic_bool is_node_full;

enum status __real_files_space(const char *path, struct files_space *space, struct error *error);
enum status __wrap_files_space(const char *path, struct files_space *space, struct error *error);

enum status __wrap_files_space(const char *path, struct files_space *space, struct error *error)
{
    const enum status status = __real_files_space(path, space, error);

    if (atomic_load(&is_node_full)) {
        space->free_bytes = 0;
    }
    return status;
}

enum status __wrap_view_removed_members(struct view *view, removed_member_row_cb cb, void *data);

enum status __wrap_view_removed_members(struct view *view, removed_member_row_cb cb, void *data)
{
    (void)view;
    (void)cb(data, &(struct removed_member_row){.id = REMOVED_ID}); /* It is the only one. */
    return STATUS_OK;
}

static int teardown(void **state)
{
    const int result = archive_fixture_teardown(state);

    if (stub != NULL) {
        s3_stub_close(stub);
        stub = NULL;
    }
    atomic_store(&is_node_full, false);
    return result;
}

static void use_s3(struct archive_fixture *f, const char *settings)
{
    char url[256];

    assert_int_equal(setenv("AWS_ACCESS_KEY_ID", "key", 1), 0);
    assert_int_equal(setenv("AWS_SECRET_ACCESS_KEY", "secret", 1), 0);
    stub = s3_stub_open();
    (void)snprintf(url, sizeof url, "s3://archive?endpoint=%s%s", s3_stub_url(stub), settings);
    archive_fixture_use_url(f, url);
}

/* Start the archiver @later_ms later. It prunes, and then makes a full backup. */
static struct archiver_status restart(struct archive_fixture *f, uint64_t later_ms, unsigned days)
{
    archive_fixture_close_archiver(f);
    f->state->now_ms += later_ms;
    archive_fixture_go_on(f, 1);
    f->options.retention = retention_of_days(days);
    archive_fixture_open_archiver(f);
    return archive_fixture_ask(f);
}

/* The first point is 40 days old, and so is a later full backup. */
static void keep_90_days(struct archive_fixture *f)
{
    f->options.schedule = (struct archiver_schedule){.delta_ms = 50,
                                                     .full_ms = FULL_MS,
                                                     .verify_ms = UINT64_MAX,
                                                     .merge_ms = UINT64_MAX,
                                                     .mark_ms = 1};
    (void)restart(f, 0, 90);
    (void)restart(f, HOUR, 90);
    assert_int_equal(restart(f, 40 * DAY, 90).retention.marked_ms, 90 * DAY);
}

static void assert_first_point_restores(struct archive_fixture *f)
{
    archive_fixture_check_restore(f, f->points[0].revision, UINT64_MAX, &f->points[0]);
}

static bool has_lost_first_point(void *data)
{
    struct archive_fixture *f = data;
    size_t n;
    struct catalog_full *fulls = archiver_fulls(f->archiver, &n);
    const bool is_lost = n > 0 && fulls[0].index > f->points[0].index;

    free(fulls);
    return is_lost;
}

static bool has_marked_30_days(void *archiver)
{
    struct archiver_status status;

    archiver_status(archiver, &status);
    return status.retention.marked_ms == 30 * DAY;
}

static void lower(struct archive_fixture *f)
{
    (void)restart(f, 0, 30);
    assert_true(await_condition(has_marked_30_days, f->archiver));
}

static bool warns(enum archive_warning warning, const struct archiver_status *status)
{
    char text[ARCHIVE_WARNING_BYTES];

    return archive_warning_find(warning, status, 1, text);
}

static uint64_t promised_days(const struct archiver_status *status)
{
    return (status->forgets_after_ms - FULL_MS - RETENTION_GRACE_MS) / DAY;
}

static void lower_and_wait_almost_a_week(struct archive_fixture *f)
{
    struct archiver_status status;

    keep_90_days(f);
    lower(f);
    status = restart(f, 7 * DAY - HOUR, 30);
    assert_first_point_restores(f);
    assert_int_equal(status.held, 0); /* No lock was needed for that. */
    assert_int_equal(status.retention.applied_ms, 90 * DAY);
    assert_int_equal(promised_days(&status), 90);
    assert_true(warns(ARCHIVE_WARNING_LOWERED, &status));
}

static void check_delay(struct archive_fixture *f)
{
    struct archiver_status status;

    lower_and_wait_almost_a_week(f);
    status = restart(f, HOUR, 30);
    assert_true(await_condition(has_lost_first_point, f));
    assert_false(warns(ARCHIVE_WARNING_LOWERED, &status));
    assert_int_equal(promised_days(&status), 90); /* Without a restart, pruning may come later. */
    status = restart(f, HOUR, 30);
    assert_int_equal(promised_days(&status), 30);
    archive_fixture_check_latest(f);
}

static void it_applies_after_a_week_in_a_directory(void **state)
{
    check_delay(*state);
}

static void it_applies_after_a_week_in_postgres(void **state)
{
    struct postgres_server server;
    char url[64];

    if (postgres_server_missing() != NULL) {
        print_message("*** NOT RUN: %s ***\n", postgres_server_missing());
        skip();
    }
    assert_true(postgres_server_open(&server));
    (void)snprintf(url, sizeof url, "postgres://admin@127.0.0.1:%u/postgres", server.port);
    archive_fixture_use_url(*state, url);

    check_delay(*state);

    archive_fixture_close_archiver(*state);
    postgres_server_remove(&server);
}

static void it_applies_after_a_week_under_object_lock(void **state)
{
    struct archive_fixture *f = *state;
    struct archiver_status status;

    use_s3(f, "&object-lock=compliance&retain-days=1");
    s3_stub_set_bucket(stub, (struct s3_bucket){.has_versions = true, .is_locked = true});
    lower_and_wait_almost_a_week(f);

    status = restart(f, HOUR, 30);
    assert_int_equal(status.retention.applied_ms, 30 * DAY);
    assert_true(status.held > 0);

    s3_stub_set_bucket(stub, (struct s3_bucket){.has_versions = true});
    (void)restart(f, 0, 30);
    assert_true(await_condition(has_lost_first_point, f));
}

static void a_corrected_setting_deletes_nothing(void **state)
{
    struct archiver_status status;

    keep_90_days(*state);
    lower(*state);

    status = restart(*state, 6 * DAY, 90);
    assert_false(warns(ARCHIVE_WARNING_LOWERED, &status));
    (void)restart(*state, 8 * DAY, 90);
    assert_first_point_restores(*state);
}

static void assert_week_does_not_begin(struct archive_fixture *f)
{
    (void)restart(f, 0, 30);
    assert_int_equal(restart(f, 8 * DAY, 30).retention.marked_ms, 90 * DAY);
    assert_first_point_restores(f);
}

static bool never(void *data)
{
    (void)data;
    return false;
}

static void only_the_chosen_node_with_a_current_time_begins_the_week(void **state)
{
    struct archive_fixture *f = *state;

    archive_fixture_use_shared(f);
    keep_90_days(f);

    f->options.schedule.mark_ms = HOUR;
    assert_week_does_not_begin(f);

    f->options.schedule.mark_ms = 1;
    f->options.is_time_current = never;
    assert_week_does_not_begin(f);

    archive_fixture_close_archiver(f);
    f->options.is_time_current = NULL;
    f->is_chosen = false;
    assert_week_does_not_begin(f);
}

static bool warns_of_the_writer(void *archiver)
{
    struct archiver_status status;

    archiver_status(archiver, &status);
    return warns(ARCHIVE_WARNING_DIFFERS, &status);
}

static void a_node_warns_of_a_writer_with_a_lower_setting(void **state)
{
    struct archive_fixture *f = *state;

    archive_fixture_use_shared(f);
    keep_90_days(f);
    lower(f);
    archive_fixture_close_archiver(f);
    f->is_chosen = false;

    (void)restart(f, 0, 30);
    assert_false(warns_of_the_writer(f->archiver));
    (void)restart(f, 0, 31);
    assert_true(await_condition(warns_of_the_writer, f->archiver));
}

static void the_limit_on_local_space_is_not_delayed(void **state)
{
    struct archive_fixture *f = *state;

    keep_90_days(f);
    lower(f);
    archive_fixture_close_archiver(f);

    f->options.retention.max_bytes = 1;
    archive_fixture_open_archiver(f);

    assert_true(await_condition(has_lost_first_point, f));
}

static bool identify_as_removed(void *data, char cluster_id[NAMES_CLUSTER_BYTES + 1], uint64_t *id)
{
    const struct archive_fixture *f = data;

    memcpy(cluster_id, f->cluster_id, sizeof f->cluster_id);
    *id = REMOVED_ID;
    return true;
}

static void the_chain_of_a_removed_member_stays_for_the_week(void **state)
{
    struct archive_fixture *f = *state;
    const struct archiver_options own = f->options;
    char base[NAMES_BASE_BYTES];
    char path[256];

    names_base(f->cluster_id, REMOVED_ID, base);
    (void)snprintf(path, sizeof path, "%s/archive/%s", f->directory, base);
    f->options.identify = identify_as_removed;
    (void)restart(f, 0, 90);
    f->options = own;
    keep_90_days(f);

    lower(f);
    assert_int_equal(access(path, F_OK), 0);
    (void)restart(f, 7 * DAY, 30);
    assert_int_equal(access(path, F_OK), -1);
}

static void lower_in_s3(struct archive_fixture *f)
{
    use_s3(f, "");
    keep_90_days(f);
    lower(f);
}

/* Not even the mark fits. */
static void a_repository_without_room_for_an_incremental_backup_is_pruned(void **state)
{
    struct archive_fixture *f = *state;

    use_s3(f, "");
    keep_90_days(f);
    archive_fixture_close_archiver(f);
    s3_stub_set_bucket(stub, (struct s3_bucket){.is_full = true});

    f->options.retention = retention_of_days(30);
    archive_fixture_go_on(f, 1);
    archive_fixture_open_archiver(f);

    assert_true(await_condition(has_lost_first_point, f));
}

static void a_repository_without_room_for_a_full_backup_is_pruned(void **state)
{
    struct archive_fixture *f = *state;

    lower_in_s3(f);
    s3_stub_set_bucket(stub, (struct s3_bucket){.is_full = true});

    (void)archiver_ask(f->archiver);

    assert_true(await_condition(has_lost_first_point, f));
}

static void a_full_disk_on_the_node_deletes_nothing_elsewhere(void **state)
{
    struct archive_fixture *f = *state;

    lower_in_s3(f);

    atomic_store(&is_node_full, true);
    archive_fixture_go_on(f, 1);
    assert_true(await_condition(archive_fixture_has_failed, f->archiver));
    atomic_store(&is_node_full, false);
    (void)archive_fixture_ask(f);

    assert_first_point_restores(f);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, archive_fixture_setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(it_applies_after_a_week_in_a_directory),
        TEST(it_applies_after_a_week_in_postgres),
        TEST(it_applies_after_a_week_under_object_lock),
        TEST(a_corrected_setting_deletes_nothing),
        TEST(only_the_chosen_node_with_a_current_time_begins_the_week),
        TEST(a_node_warns_of_a_writer_with_a_lower_setting),
        TEST(the_chain_of_a_removed_member_stays_for_the_week),
        TEST(the_limit_on_local_space_is_not_delayed),
        TEST(a_repository_without_room_for_an_incremental_backup_is_pruned),
        TEST(a_repository_without_room_for_a_full_backup_is_pruned),
        TEST(a_full_disk_on_the_node_deletes_nothing_elsewhere),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
