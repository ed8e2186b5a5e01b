/* Each object of an archive is damaged or removed in turn, in a directory, in S3 (the stub in this
 * process) and in PostgreSQL. No restore gives a wrong state, backups continue, and the newest
 * point becomes restorable again. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/archive/archive_harm.h"
#include "tests/lib/archive/s3_stub.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/servers/postgres_server.h"
#include "tests/lib/servers/rgw_server.h"

/* Two full backups, and incremental ones before and after the second; the oldest are merged. */
static void make_archive(struct archive_fixture *f)
{
    struct archiver_status status = {.merged = 0};

    f->options.schedule.merge_ms = 5 * ARCHIVE_FIXTURE_ENTRY_MS;
    archive_fixture_go_on(f, 2);
    for (unsigned i = 0; i < 7; i++) {
        archive_fixture_open_archiver(f);
        archive_fixture_await_first_full(f);
        archive_fixture_catch_up(f);
        if (i == 1) {
            (void)archive_fixture_ask(f);
        }
        for (struct patience patience = patience_start(); i == 6 && status.merged == 0;) {
            assert_true(patience_pause(&patience, 0));
            archiver_status(f->archiver, &status);
        }
        archive_fixture_close_archiver(f);
        archive_fixture_go_on(f, i < 6 ? 2 : 0);
    }
    f->options.schedule.merge_ms = UINT64_MAX;
}

/* Gives the index that was restored; 0: the restore has failed. */
static uint64_t restore_newest(struct archive_fixture *f)
{
    struct restore_facts facts;

    if (archive_fixture_restore(f, UINT64_MAX, UINT64_MAX, &facts) != STATUS_OK) {
        assert_non_null(strstr(f->error.text, f->cluster_id));
        return 0;
    }
    for (unsigned i = 0; i < f->n_points; i++) {
        if (f->points[i].index == facts.index) {
            assert_memory_equal(facts.hash, f->points[i].hash, sizeof facts.hash);
            return facts.index;
        }
    }
    fail_msg("the cluster never had the restored index");
    return 0;
}

static bool is_protected(void *data)
{
    struct archive_fixture *f = data;
    struct archiver_status status;

    archiver_status(f->archiver, &status);
    return status.index == f->state->index && restore_newest(f) == f->state->index;
}

/* Only the removal of the newest incremental backup cannot be noticed. Unless @is_whole, the
 * objects take the kinds of harm in turn, once a restore has been refused. */
static void harm_each(struct archive_fixture *f, bool is_whole)
{
    struct archive_fixture_object *objects;
    struct catalog catalog;
    char last[NAMES_BYTES];
    unsigned n_refused = 0;
    size_t n;

    make_archive(f);
    archive_fixture_load(f, &catalog);
    assert_true(catalog.n_fulls == 2 && catalog.n_deltas == 6 && catalog.n_merged > 0);
    (void)snprintf(last, sizeof last, "log/%020llu",
                   (unsigned long long)catalog.deltas[5].first_index);
    objects = archive_fixture_read_objects(f, &n);
    f->options.schedule.verify_ms = 20;
    f->options.schedule.delta_ms = 10;
    for (size_t i = 0; i < n; i++) {
        for (unsigned harm = HARM_REMOVAL; harm <= HARM_TRUNCATION; harm++) {
            const bool is_hidden = harm == HARM_REMOVAL && strstr(objects[i].name, last) != NULL;
            uint64_t index;

            if (!is_whole && n_refused > 0 && harm != i % (HARM_TRUNCATION + 1)) {
                continue;
            }
            archive_harm(f->repository, objects[i].name, (enum harm_kind)harm);
            index = restore_newest(f);
            assert_true(index == 0 || index == catalog.last_index || is_hidden);
            n_refused += index == 0 ? 1 : 0;

            archive_fixture_go_on(f, 1);
            archive_fixture_open_archiver(f);
            if (!await_condition(is_protected, f)) {
                fail_msg("after harm %u to %s: %s", harm, objects[i].name, f->error.text);
            }
            archive_fixture_close_archiver(f);
            archive_harm_reset(f->repository, objects, n);
        }
    }
    assert_in_range(n_refused, 1, is_whole ? 2 * n : n); /* Most have another route. */
    archive_fixture_forget_objects(objects, n);
    catalog_close(&catalog);
}

static void in_a_directory(void **state)
{
    harm_each(*state, true);
}

static void encrypted(void **state)
{
    struct master_keys *keys = archive_fixture_use_key(*state);

    harm_each(*state, test_is_full());
    master_keys_close(keys);
}

static void in_s3(void **state)
{
    struct s3_stub *stub = s3_stub_open();
    char url[96];

    rgw_server_set_key("AKIDOFATEST", "the-stub-accepts-any-signature");
    assert_int_equal(setenv("no_proxy", "*", 1), 0);
    (void)snprintf(url, sizeof url, "s3://archive/holdfast?endpoint=%s", s3_stub_url(stub));
    archive_fixture_use_url(*state, url);
    harm_each(*state, test_is_full());
    s3_stub_close(stub);
}

static void in_postgres(void **state)
{
    struct postgres_server server;
    char url[96];

    if (!test_is_full() || postgres_server_missing() != NULL) {
        skip();
    }
    assert_true(postgres_server_open(&server));
    (void)snprintf(url, sizeof url, "postgres://admin@127.0.0.1:%u/postgres", server.port);
    archive_fixture_use_url(*state, url);
    harm_each(*state, test_is_full());
    postgres_server_remove(&server);
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, archive_fixture_setup, archive_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(in_a_directory),
        TEST(encrypted),
        TEST(in_s3),
        TEST(in_postgres),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
