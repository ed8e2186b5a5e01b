/* The archive and the mirror behind PgBouncer, in each of its pooling modes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/lib/archive/mirror_fixture.h"
#include "tests/lib/archive/repository_contract.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/base/ports.h"
#include "tests/lib/storage/state_work.h"

#define PGBOUNCER "/usr/sbin/pgbouncer"
#define POOL_SIZE 3
#define NOT_RUN   77 /* Automake calls it SKIP. */

static struct {
    struct process process;
    unsigned port;
    char url[100]; /* For other clients. */
} pooler;

static bool is_listening(void *data)
{
    (void)data;
    return !process_is_alive(&pooler.process) || PQping(pooler.url) == PQPING_OK;
}

/* With round robin, consecutive transactions of a client run in different sessions. */
static void start_pooler(struct postgres_fixture *f, const char *mode)
{
    char path[300];
    FILE *file;

    pooler.port = port_take();
    (void)snprintf(pooler.url, sizeof pooler.url, "postgres://keeper@127.0.0.1:%u/postgres",
                   pooler.port);
    (void)snprintf(path, sizeof path, "%s/pgbouncer.ini", f->server->directory);
    file = fopen(path, "w");
    assert_non_null(file);
    assert_true(fprintf(file,
                        "[databases]\n"
                        "postgres = host=127.0.0.1 port=%u user=keeper password=%s\n"
                        "[pgbouncer]\n"
                        "listen_addr = 127.0.0.1\n"
                        "listen_port = %u\n"
                        "unix_socket_dir =\n"
                        "auth_type = any\n"
                        "pool_mode = %s\n"
                        "default_pool_size = %d\n"
                        "server_round_robin = 1\n",
                        f->server->port, POSTGRES_FIXTURE_PASSWORD, pooler.port, mode,
                        POOL_SIZE) > 0);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(chmod(path, 0644), 0);
    assert_true(postgres_server_run(f->server, &pooler.process, PGBOUNCER,
                                    (const char *const[]){path, NULL}));
    assert_true(await_condition(is_listening, NULL));
    assert_true(process_is_alive(&pooler.process));
}

static int teardown(void **state)
{
    int result = mirror_fixture_close(state);

    process_kill(&pooler.process);
    return result;
}

/* Occupy all sessions of the pool at once. None may have a changed setting or a temporary table.
 * PgBouncer itself sets the two that are left out, for each client. */
static void check_that_the_pool_is_clean(void)
{
    static const char sql[] =
        "BEGIN; SELECT name FROM pg_settings WHERE source = 'session' AND name NOT IN "
        "('application_name', 'client_encoding') "
        "UNION ALL SELECT relname FROM pg_class WHERE relnamespace = pg_my_temp_schema()";
    PGconn *clients[POOL_SIZE];

    for (int i = 0; i < POOL_SIZE; i++) {
        PGresult *result;

        clients[i] = PQconnectdb(pooler.url);
        result = PQexec(clients[i], sql);
        assert_int_equal(PQresultStatus(result), PGRES_TUPLES_OK);
        if (PQntuples(result) > 0) {
            fail_msg("another client inherits %s", PQgetvalue(result, 0, 0));
        }
        PQclear(result);
    }
    for (int i = 0; i < POOL_SIZE; i++) {
        PQclear(PQexec(clients[i], "COMMIT"));
        PQfinish(clients[i]);
    }
}

static void check_archive(struct postgres_fixture *f, const char *mode)
{
    struct repository *repository;

    start_pooler(f, mode);
    check_that_the_pool_is_clean();
    repository = postgres_fixture_repository(f, postgres_fixture_url(f, "keeper", pooler.port));

    repository_contract(repository);
    postgres_fixture_check_ok(
        repository_put(repository, "large", postgres_fixture_large(1), &f->error), &f->error);
    repository_close(repository);

    postgres_fixture_check_object(f, "large", postgres_fixture_large(1));
    postgres_fixture_check(f);
    check_that_the_pool_is_clean();
}

static void check_mirror(struct mirror_fixture *f, const char *mode)
{
    start_pooler(f->pg, mode);
    check_that_the_pool_is_clean();
    mirror_fixture_work(f, 200);
    mirror_fixture_start(f, 0, postgres_fixture_url(f->pg, "keeper", pooler.port));

    for (int round = 0; round < 2 * POOL_SIZE; round++) {
        state_work_namespace(f->state, "passing", round % 2 == 0);
        mirror_fixture_work(f, 100);
        mirror_fixture_check(f);
    }

    assert_int_equal(mirror_fixture_status(f).failures, 0);
    assert_int_equal(mirror_fixture_status(f).copies, 1);
    mirror_fixture_end(f);
    check_that_the_pool_is_clean();
}

static void the_archive_works_with_session_pooling(void **state)
{
    check_archive(((struct mirror_fixture *)*state)->pg, "session");
}

static void the_archive_works_with_transaction_pooling(void **state)
{
    check_archive(((struct mirror_fixture *)*state)->pg, "transaction");
}

static void the_mirror_works_with_session_pooling(void **state)
{
    check_mirror(*state, "session");
}

static void the_mirror_works_with_transaction_pooling(void **state)
{
    check_mirror(*state, "transaction");
}

static void statement_pooling_is_refused_with_its_cause(void **state)
{
    struct mirror_fixture *f = *state;
    struct mirror_status status;

    start_pooler(f->pg, "statement");
    mirror_fixture_start(f, 0, postgres_fixture_url(f->pg, "keeper", pooler.port));

    assert_true(await_condition(mirror_fixture_has_failed, f));
    status = mirror_fixture_status(f);
    if (strstr(status.error, "statement pooling") == NULL) {
        fail_msg("%s", status.error);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, mirror_fixture_open, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_archive_works_with_session_pooling),
        TEST(the_archive_works_with_transaction_pooling),
        TEST(the_mirror_works_with_session_pooling),
        TEST(the_mirror_works_with_transaction_pooling),
        TEST(statement_pooling_is_refused_with_its_cause),
    };

    if (access(PGBOUNCER, X_OK) != 0) {
        print_message("*** NOT RUN: no " PGBOUNCER " (Debian: pgbouncer) ***\n");
        return NOT_RUN;
    }
    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, postgres_fixture_open_group, postgres_fixture_close_group);
}
