/* A name of a PostgreSQL server that leads to another server now, which is what a failover is to
 * clients: the one before may stay, read-only, and the new one may lack the last transactions. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>
#undef stop /* A macro of cmocka 2. */

#include "storage/archive/backup/repository_open.h"
#include "tests/lib/archive/archive_fixture.h"
#include "tests/lib/archive/mirror_fixture.h"
#include "tests/lib/archive/repository_contract.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/base/process.h"
#include "tests/lib/base/two_addresses.h"
#include "tests/lib/servers/postgres_fixture.h"

static void an_address_that_hangs_is_not_the_last_one(void **state)
{
    struct postgres_fixture *f = *state;
    char url[256];
    int silent;

    silent = two_addresses_listen(f->server->port);
    (void)snprintf(url, sizeof url,
                   "postgres://admin@" TWO_ADDRESSES ":%u/postgres?schema=%s&connect_timeout=1",
                   f->server->port, f->schema);
    repository_close(f->repository);
    f->repository = postgres_fixture_repository(f, url);
    postgres_fixture_put(f, "a", slice_of_string("1"));
    assert_int_equal(close(silent), 0);
}

static bool on_object(void *data, const struct repository_object *object)
{
    (void)data;
    (void)object;
    return true;
}

static void a_silent_name_server_is_given_up(void **state)
{
    static const struct repository_options options = {
        .url = "postgres://admin@" NO_ANSWER "/postgres", .patience_ms = 400};
    struct repository *repository;
    struct error error;

    (void)state;
    assert_int_equal(repository_open(&options, &repository, &error), STATUS_OK);
    assert_int_equal(repository_list(repository, "", "", on_object, NULL, &error), STATUS_IO);
    assert_non_null(strstr(error.text, NO_ANSWER));
    assert_non_null(strstr(error.text, "no name server responded in time"));
    repository_close(repository);
}

/* New connections of the role come to a server that is read-only; or to one that is not. Those that
 * are open stay where they are. */
static void lead_to_standby(const struct postgres_fixture *f, bool is_standby)
{
    free(postgres_server_ask(f->server, "ALTER ROLE keeper %s",
                             is_standby ? "SET default_transaction_read_only = on"
                                        : "RESET default_transaction_read_only"));
}

static void a_server_that_became_read_only_is_left(void **state)
{
    struct postgres_fixture *f = *state;
    struct repository *repository;
    unsigned n;

    postgres_fixture_put(f, "a", slice_of_string("1"));
    lead_to_standby(f, true);
    repository = postgres_fixture_repository(f, postgres_fixture_url(f, "keeper", f->server->port));
    postgres_fixture_check_ok(postgres_fixture_list(repository, &n, &f->error), &f->error);
    lead_to_standby(f, false);

    postgres_fixture_check_ok(repository_put(repository, "b", slice_of_string("2"), &f->error),
                              &f->error);
    postgres_fixture_check_ok(repository_remove(repository, "a", &f->error), &f->error);
    repository_close(repository);
}

/* Logical replication copies rows, and leaves sequences where they begin. */
static void a_server_that_counts_from_the_beginning_harms_no_object(void **state)
{
    struct postgres_fixture *f = *state;
    char name[8];

    for (unsigned i = 0; i < 6; i++) {
        (void)snprintf(name, sizeof name, "old-%u", i);
        postgres_fixture_put(f, name, postgres_fixture_large((uint8_t)i));
    }
    free(postgres_server_ask(f->server,
                             "SET search_path = %s; INSERT INTO uploads (name) VALUES ('pending'); "
                             "ALTER TABLE uploads ALTER COLUMN object_id RESTART",
                             f->schema));

    postgres_fixture_put(f, "new", postgres_fixture_large(1));
    postgres_fixture_put(f, "other", slice_of_string("1"));
    for (unsigned i = 0; i < 6; i++) {
        (void)snprintf(name, sizeof name, "old-%u", i);
        postgres_fixture_check_object(f, name, postgres_fixture_large((uint8_t)i));
    }
    postgres_fixture_check_object(f, "new", postgres_fixture_large(1));
    postgres_fixture_check(f);
    assert_int_equal(postgres_fixture_count(f, "FROM uploads"), 1);
}

/* --- An archive --- */

struct failover {
    struct postgres_fixture *server;
    struct archive_fixture *archive;
};

static int open_failover(void **state)
{
    struct failover *f = calloc(1, sizeof *f);
    char url[96];

    assert_non_null(f);
    assert_int_equal(postgres_fixture_open((void **)&f->server), 0);
    assert_int_equal(archive_fixture_setup((void **)&f->archive), 0);
    (void)snprintf(url, sizeof url, "postgres://admin@127.0.0.1:%u/postgres?schema=%s",
                   f->server->server->port, f->server->schema);
    archive_fixture_use_url(f->archive, url);
    *state = f;
    return 0;
}

static int close_failover(void **state)
{
    struct failover *f = *state;

    (void)archive_fixture_teardown((void **)&f->archive);
    (void)postgres_fixture_close((void **)&f->server);
    free(f);
    return 0;
}

static void stop(struct failover *f)
{
    assert_true(postgres_server_stop(f->server->server, SIGINT));
}

static void start(struct failover *f)
{
    assert_true(postgres_server_start(f->server->server));
}

static void archive_more(struct failover *f)
{
    archive_fixture_go_on(f->archive, 20);
    archive_fixture_catch_up(f->archive);
}

static bool has_found_loss(void *data)
{
    struct failover *f = data;
    struct archiver_status status;

    archiver_status(f->archive->archiver, &status);
    return status.losses > 0 && status.activity == ARCHIVER_IDLE;
}

/* Nothing is written meanwhile, and then something. */
static void what_a_failover_lost_is_archived_again(void **state)
{
    struct failover *f = *state;

    archive_fixture_open_archiver(f->archive);
    archive_fixture_await_first_full(f->archive);
    archive_more(f);
    stop(f);
    assert_true(postgres_server_copy(f->server->server));
    start(f);
    archive_more(f);
    archive_more(f);

    stop(f);
    assert_true(postgres_server_go_back(f->server->server));
    start(f);
    assert_true(await_condition(has_found_loss, f));
    archive_fixture_catch_up(f->archive);
    archive_fixture_check_latest(f->archive);
    archive_more(f);
    archive_fixture_close_archiver(f->archive);
    archive_fixture_check_chain(f->archive, 0);
    archive_fixture_check_latest(f->archive);
    archive_fixture_check_restore(f->archive, f->archive->points[45].revision, UINT64_MAX,
                                  &f->archive->points[45]);
}

/* --- A mirror --- */

static bool is_mirrored(void *data)
{
    struct mirror_fixture *f = data;
    char sql[64];

    (void)snprintf(sql, sizeof sql, "FROM position WHERE revision = %llu",
                   (unsigned long long)mirror_fixture_revision(f));
    return postgres_fixture_count(f->pg, sql) == 1;
}

/* Nothing is written meanwhile. */
static void what_a_failover_lost_is_mirrored_again(void **state)
{
    struct mirror_fixture *f = *state;

    mirror_fixture_begin(f);
    mirror_fixture_work(f, 50);
    mirror_fixture_await(f);
    assert_true(postgres_server_stop(f->pg->server, SIGINT));
    assert_true(postgres_server_copy(f->pg->server));
    assert_true(postgres_server_start(f->pg->server));
    mirror_fixture_work(f, 50);
    mirror_fixture_await(f);

    assert_true(postgres_server_stop(f->pg->server, SIGINT));
    assert_true(postgres_server_go_back(f->pg->server));
    assert_true(postgres_server_start(f->pg->server));
    assert_false(is_mirrored(f));
    assert_true(await_condition(is_mirrored, f));
    mirror_fixture_check(f);
    mirror_fixture_end(f);
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, postgres_fixture_open, postgres_fixture_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_address_that_hangs_is_not_the_last_one),
        cmocka_unit_test(a_silent_name_server_is_given_up),
        TEST(a_server_that_became_read_only_is_left),
        TEST(a_server_that_counts_from_the_beginning_harms_no_object),
        cmocka_unit_test_setup_teardown(what_a_failover_lost_is_archived_again, open_failover,
                                        close_failover),
        cmocka_unit_test_setup_teardown(what_a_failover_lost_is_mirrored_again, mirror_fixture_open,
                                        mirror_fixture_close),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, postgres_fixture_open_group, postgres_fixture_close_group);
}
