/* The mirror in a real PostgreSQL server, of a state that the test changes itself: what is in the
 * tables, whatever is lost on the way. Real nodes: test_mirror.c; roles: test_mirror_roles.c. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <jansson.h>

#include "api/dispatch/event_compressor.h"
#include "base/core/limits.h"
#include "storage/archive/mirror/mirror_delete.h"
#include "storage/schema/feature.h"
#include "tests/lib/archive/mirror_fixture.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/base/process.h"
#include "tests/lib/storage/state_work.h"

#define ROUNDS test_rounds(3, 12)

static void the_tables_are_what_the_state_is(void **state)
{
    struct mirror_fixture *f = *state;

    mirror_fixture_begin(f);
    for (unsigned round = 0; round < ROUNDS; round++) {
        mirror_fixture_work(f, test_is_full() ? 60 : 240);
        mirror_fixture_check(f);
    }
    assert_int_equal(mirror_fixture_status(f).copies, 1);
    assert_int_equal(mirror_fixture_status(f).failures, 0);
    assert_true(mirror_fixture_status(f).sessions > 0 && mirror_fixture_status(f).events > 0 &&
                mirror_fixture_status(f).items > 0);
}

static void a_state_that_is_there_is_copied(void **state)
{
    struct mirror_fixture *f = *state;

    mirror_fixture_work(f, 500);
    mirror_fixture_begin(f);
    mirror_fixture_check(f);
    assert_int_equal(mirror_fixture_status(f).copies, 1);

    mirror_fixture_end(f);
    mirror_fixture_work(f, 100);
    mirror_fixture_begin(f); /* Goes on from where it was. */
    mirror_fixture_check(f);
    assert_int_equal(mirror_fixture_status(f).copies, 0);
}

/* JSON that the API takes and jsonb does not; and much of it, and bytes. */
static void what_jsonb_cannot_hold_is_there_as_text(void **state)
{
    struct mirror_fixture *f = *state;
    const struct operation extreme_is_gone = item_delete("extreme");
    const struct operation half_is_gone = item_delete("half");
    char *large = calloc(1, LIMIT_ITEM_BYTES + 1);

    assert_non_null(large);
    mirror_fixture_begin(f);
    state_work_put_item(f->state, "tiny", "[1e-99999]");
    state_work_put_item(f->state, "nul", "{\"a\":\"\\u0000\"}");
    state_work_put_item(f->state, "extreme", "[1e300, -1e-300, 123456789012345678]");
    state_work_put_item(f->state, "half", "[\"a\\ud83d\", 100000000000000000000]");
    mirror_fixture_await(f);
    assert_int_equal(postgres_fixture_count(f->pg,
                                            "FROM items WHERE key = 'half' AND doc IS NULL AND "
                                            "regexp_replace(raw, '\\\\u(0000|d[89a-f]..)', '?', "
                                            "'gi')::jsonb = '[\"a?\", 100000000000000000000]'"),
                     1);
    state_operate(f->state, &half_is_gone); /* jansson reads neither. */
    assert_int_equal(postgres_fixture_count(f->pg, "FROM items WHERE key = 'extreme' AND doc = "
                                                   "'[1e300, -1e-300, 123456789012345678]'"),
                     1);
    state_operate(f->state, &extreme_is_gone); /* jansson does not read 300 digits. */
    memset(large, '7', LIMIT_ITEM_BYTES);
    large[1] = '.';
    state_work_put_item(f->state, "digits", large);
    memset(large, 'x', LIMIT_ITEM_BYTES);
    large[0] = large[LIMIT_ITEM_BYTES - 1] = '"';
    for (unsigned i = 0; i < 8; i++) { /* More than one view takes. */
        char key[16];

        (void)snprintf(key, sizeof key, "large%u", i);
        state_work_put_item(f->state, key, large);
    }
    free(large);
    mirror_fixture_check(f);
    assert_int_equal(postgres_fixture_count(f->pg, "FROM items WHERE raw IS NOT NULL"), 3);
    assert_int_equal(postgres_fixture_count(f->pg, "FROM items WHERE doc IS NULL"), 3);
    assert_int_equal(postgres_fixture_count(f->pg, "FROM items WHERE key = 'nul' AND "
                                                   "replace(raw, '\\u0000', '')::jsonb = "
                                                   "'{\"a\":\"\"}'"),
                     1);
}

static void the_largest_events_are_mirrored(void **state)
{
    struct mirror_fixture *f = *state;
    char *data = malloc(LIMIT_EVENT_DATA_BYTES);
    struct new_event event = {.type = slice_of_string("t")};
    const struct operation append = {.kind = OPERATION_EVENTS_APPEND,
                                     .append = {.session_id = slice_of_string("large"),
                                                .n_events = 1,
                                                .events = &event,
                                                .has_create = true}};

    assert_non_null(data);
    memset(data, 'x', LIMIT_EVENT_DATA_BYTES);
    data[0] = data[LIMIT_EVENT_DATA_BYTES - 1] = '"';
    event.data = slice_of(data, LIMIT_EVENT_DATA_BYTES);
    for (unsigned i = 0; i < 6; i++) { /* Half of them are copied, and half are followed. */
        if (i == 3) {
            mirror_fixture_begin(f);
            mirror_fixture_await(f);
        }
        state_operate(f->state, &append);
    }
    free(data);
    mirror_fixture_check(f);
    assert_int_equal(postgres_fixture_count(f->pg, "FROM events WHERE session_id = 'large'"), 6);
}

static void compressed_events_are_mirrored_as_they_were_sent(void **state)
{
    struct mirror_fixture *f = *state;
    struct event_compressor compressor = {.zstd = NULL};
    struct arena frames = {.chunks = NULL};
    struct buffer data = BUFFER_EMPTY;
    struct new_event events[2] = {{.type = slice_of_string("t")}, {.type = slice_of_string("t")}};
    struct operation append = {.kind = OPERATION_EVENTS_APPEND,
                               .append = {.session_id = slice_of_string("z"),
                                          .n_events = 2,
                                          .events = events,
                                          .has_create = true}};
    struct operation raise = {.kind = OPERATION_FEATURE_RAISE, .feature_level = FEATURE_LEVEL};
    struct command command = {.n_operations = 1, .operations = &append};

    buffer_append_format(&data, "\"%1000s\"\"%100000s\"", "first", "second");
    events[0].data = slice_of(data.data, 1002);
    events[1].data = slice_from(buffer_slice(&data), 1002);
    assert_true(event_compressor_run(&compressor, &command, &frames));
    state_operate(f->state, &raise);
    state_operate(f->state, &append); /* These are copied, and the next are followed. */
    mirror_fixture_begin(f);
    mirror_fixture_await(f);
    state_operate(f->state, &append);

    mirror_fixture_check(f);
    assert_int_equal(postgres_fixture_count(f->pg, "FROM events WHERE data #>> '{}' = CASE seq % 2 "
                                                   "WHEN 1 THEN lpad('first', 1000) "
                                                   "ELSE lpad('second', 100000) END"),
                     4);
    buffer_close(&data);
    arena_close(&frames);
    event_compressor_close(&compressor);
}

static void two_that_mirror_at_once_do_no_harm(void **state)
{
    struct mirror_fixture *f = *state;
    struct mirror_status other;

    mirror_fixture_begin(f);
    mirror_fixture_start(f, 1, postgres_fixture_url(f->pg, "keeper", f->pg->server->port));
    for (unsigned round = 0; round < 4 * ROUNDS; round++) {
        mirror_fixture_work(f, 20);
        pause_ms((unsigned)(random_next(&f->random) % 100));
        if (round % 8 == 0) {
            mirror_fixture_check(f);
        }
    }
    mirror_fixture_check(f);
    mirror_status(f->mirrors[1], &other);
    assert_int_equal(other.failures + mirror_fixture_status(f).failures, 0);
    assert_int_equal(other.copies + mirror_fixture_status(f).copies, 1);
}

static bool stands_by(void *data)
{
    return mirror_fixture_status(data).activity == MIRROR_STANDBY;
}

static void who_is_not_chosen_stands_by(void **state)
{
    struct mirror_fixture *f = *state;

    mirror_fixture_begin(f);
    mirror_fixture_work(f, 50);
    mirror_fixture_check(f);
    atomic_store(&f->is_chosen, false);
    assert_true(await_condition(stands_by, f));
    mirror_fixture_work(f, 50);
    assert_int_equal(mirror_fixture_status(f).lag_ms, 0);
    atomic_store(&f->is_chosen, true);
    mirror_fixture_check(f);
    assert_int_equal(mirror_fixture_status(f).copies, 1);
}

/* The one that should mirror cannot, say: the tables are behind and stay where they are. */
static void who_is_not_chosen_stands_in(void **state)
{
    struct mirror_fixture *f = *state;

    mirror_fixture_begin(f);
    mirror_fixture_work(f, 50);
    mirror_fixture_check(f);
    mirror_fixture_end(f);
    mirror_fixture_work(f, 50);

    atomic_store(&f->is_chosen, false);
    f->stand_in_ms = 100;
    mirror_fixture_begin(f);
    mirror_fixture_check(f);
    assert_int_equal(mirror_fixture_status(f).copies, 0);
}

/* --- What is lost --- */

static void connections_that_are_lost_lose_nothing(void **state)
{
    struct mirror_fixture *f = *state;

    mirror_fixture_begin(f);
    mirror_fixture_await(f);
    for (unsigned round = 0; round < 3 * ROUNDS; round++) {
        mirror_fixture_work(f, 40);
        pause_ms((unsigned)(random_next(&f->random) % 300));
        postgres_fixture_terminate(f->pg);
    }
    mirror_fixture_check(f);
    assert_int_equal(mirror_fixture_status(f).copies, 1);
}

static void a_server_that_crashes_loses_nothing(void **state)
{
    struct mirror_fixture *f = *state;

    mirror_fixture_begin(f);
    mirror_fixture_await(f);
    for (unsigned round = 0; round < test_rounds(1, 3); round++) {
        mirror_fixture_work(f, 100);
        pause_ms((unsigned)(random_next(&f->random) % 400));
        assert_true(postgres_server_stop(f->pg->server, SIGQUIT));
        mirror_fixture_work(f, 100);
        if (round == 0) { /* It is not that patient. */
            assert_true(await_condition(mirror_fixture_has_failed, f));
        }
        assert_true(postgres_server_start(f->pg->server));
        mirror_fixture_check(f);
    }
    assert_int_equal(mirror_fixture_status(f).copies, 1);
    assert_true(mirror_fixture_status(f).failures > 0);
    assert_string_equal(mirror_fixture_status(f).error, "");
}

/* The server commits and nobody hears of it, or it never hears that it should. */
static void commits_whose_answers_are_lost_count_once(void **state)
{
    struct mirror_fixture *f = *state;

    f->pg->relay.targets[0].address = "127.0.0.1";
    f->pg->relay.targets[0].port = f->pg->server->port;
    assert_true(relay_start(&f->pg->relay));
    mirror_fixture_start(f, 0,
                         postgres_fixture_url(f->pg, "keeper", f->pg->relay.targets[0].relay_port));
    mirror_fixture_check(f);
    for (unsigned round = 0; round < ROUNDS; round++) {
        relay_lose(&f->pg->relay, round % 2 == 0 ? RELAY_LOSE_ANSWER : RELAY_LOSE_REQUEST, "COMMIT",
                   1, false);
        mirror_fixture_work(f, 40);
        mirror_fixture_check(f);
        assert_true(relay_is_lost(&f->pg->relay));
    }
    assert_int_equal(mirror_fixture_status(f).copies, 1);
}

/* The tables are where the change log does not reach back to. No mirror runs. */
static void make_gap(struct mirror_fixture *f)
{
    mirror_fixture_begin(f);
    state_work_put_item(f->state, "k", "1"); /* So that something is there. */
    mirror_fixture_work(f, 100);
    mirror_fixture_check(f);
    mirror_fixture_end(f);
    mirror_fixture_work(f, 100);
    f->state->now_ms += 2 * LIMIT_CHANGES_MS;
    mirror_fixture_work(f, 1);
    (void)state_maintain(f->state, 500);
    mirror_fixture_work(f, 50);
}

static void changes_that_are_not_there_any_more_are_copied(void **state)
{
    struct mirror_fixture *f = *state;

    make_gap(f);
    mirror_fixture_begin(f);

    mirror_fixture_check(f);
    assert_int_equal(mirror_fixture_status(f).copies, 1);
}

/* Fill the namespace "large" with one item more than a statement may delete. A trigger rejects
 * larger statements, as the statement timeout would for a large table. */
static void exceed_one_delete(struct mirror_fixture *f)
{
    char key[16];

    state_work_namespace(f->state, "large", true);
    for (int i = 0; i <= MIRROR_DELETE_ROWS; i++) {
        (void)snprintf(key, sizeof key, "k%d", i);
        state_work_put_item_in(f->state, "large", key, "1");
    }
    state_work_put_item(f->state, "k", "1");
    mirror_fixture_begin(f);
    mirror_fixture_check(f);
    mirror_fixture_end(f);
    free(postgres_server_ask(f->pg->server,
                             "SET search_path = %s; CREATE FUNCTION bound() RETURNS trigger "
                             "LANGUAGE plpgsql AS 'BEGIN ASSERT (SELECT count(*) FROM deleted) <= "
                             "%d; RETURN NULL; END'; CREATE TRIGGER bound AFTER DELETE ON items "
                             "REFERENCING OLD TABLE AS deleted EXECUTE FUNCTION bound()",
                             f->pg->schema, MIRROR_DELETE_ROWS));
}

static void a_large_namespace_is_deleted_in_several_statements(void **state)
{
    struct mirror_fixture *f = *state;

    exceed_one_delete(f);
    state_work_namespace(f->state, "large", false);
    mirror_fixture_begin(f);

    mirror_fixture_check(f);
    assert_int_equal(postgres_fixture_count(f->pg, "FROM items"), 1);
}

static void large_tables_are_emptied_in_several_statements(void **state)
{
    struct mirror_fixture *f = *state;

    exceed_one_delete(f);
    make_gap(f);
    state_work_namespace(f->state, "large", false);
    for (unsigned i = 0; i < 10; i++) { /* One step does not trim this many changes. */
        (void)state_maintain(f->state, 500);
    }
    state_commit(f->state);
    mirror_fixture_begin(f);

    mirror_fixture_check(f);
    assert_int_equal(mirror_fixture_status(f).copies, 1);
}

static void only_a_copy_may_read_for_minutes_between_statements(void **state)
{
    struct mirror_fixture *f = *state;

    make_gap(f);
    mirror_fixture_ask(f, "SET search_path = %s; CREATE FUNCTION note() RETURNS trigger LANGUAGE "
                          "plpgsql AS $$BEGIN NEW.node = "
                          "current_setting('idle_in_transaction_session_timeout'); RETURN NEW; "
                          "END$$; CREATE TRIGGER note BEFORE UPDATE ON position FOR EACH ROW "
                          "EXECUTE FUNCTION note()");
    mirror_fixture_begin(f);
    mirror_fixture_await(f);
    assert_int_equal(postgres_fixture_count(f->pg, "FROM position WHERE node = '10min'"), 1);

    state_work_put_item(f->state, "k", "2");
    mirror_fixture_await(f);
    assert_int_equal(postgres_fixture_count(f->pg, "FROM position WHERE node = '30s'"), 1);
}

static bool waits_for_lock(void *data)
{
    const struct mirror_fixture *f = data;
    char *n = postgres_server_ask(f->pg->server,
                                  "SELECT count(*) FROM pg_stat_activity WHERE application_name = "
                                  "'holdfast' AND wait_event_type = 'Lock'");
    bool waits = strcmp(n, "1") == 0;

    free(n);
    return waits;
}

/* A copy is held up behind its first deletes. */
static void who_reads_sees_the_old_rows_until_a_copy_is_done(void **state)
{
    struct mirror_fixture *f = *state;
    unsigned n_namespaces;
    unsigned n_sessions;
    char sql[100];
    PGconn *pg;

    make_gap(f);
    n_namespaces = postgres_fixture_count(f->pg, "FROM namespaces");
    n_sessions = postgres_fixture_count(f->pg, "FROM sessions");
    pg = postgres_server_connect(f->pg->server);
    (void)snprintf(sql, sizeof sql, "BEGIN; LOCK TABLE %s.items IN SHARE ROW EXCLUSIVE MODE",
                   f->pg->schema);
    PQclear(PQexec(pg, sql));
    mirror_fixture_begin(f);
    assert_true(await_condition(waits_for_lock, f));
    assert_int_equal(mirror_fixture_status(f).activity, MIRROR_COPYING);
    assert_true(n_namespaces > 0);
    assert_int_equal(postgres_fixture_count(f->pg, "FROM namespaces"), n_namespaces);
    assert_int_equal(postgres_fixture_count(f->pg, "FROM sessions"), n_sessions);

    PQfinish(pg);
    mirror_fixture_check(f);
}

static bool waits_for_own_state(void *data)
{
    struct mirror_status status = mirror_fixture_status(data);

    return status.activity == MIRROR_WAITING && status.revision != 0;
}

/* Another node, that has executed more, wrote last. */
static void a_node_that_is_behind_waits(void **state)
{
    struct mirror_fixture *f = *state;

    mirror_fixture_begin(f);
    mirror_fixture_work(f, 50);
    mirror_fixture_check(f);
    mirror_fixture_end(f);
    mirror_fixture_ask(f, "UPDATE %s.position SET newest_revision = newest_revision + 5");
    mirror_fixture_begin(f);
    assert_true(await_condition(waits_for_own_state, f));
    assert_false(mirror_fixture_status(f).is_exact);
    assert_int_equal(mirror_fixture_status(f).transactions, 0);
    mirror_fixture_work(f, 100);
    mirror_fixture_check(f);
}

/* --- Another history --- */

/* Mirror three writes, and replace the state with one that has only the first. */
static void roll_back(struct mirror_fixture *f)
{
    state_work_put_item(f->state, "kept", "1");
    f->state->now_ms += 1000;
    state_work_put_item(f->state, "lost1", "1");
    state_work_put_item(f->state, "lost2", "1");
    state_commit(f->state);
    mirror_fixture_begin(f);
    mirror_fixture_check(f);
    mirror_fixture_end(f);
    state_free(f->state);
    f->state = state_new();
    state_work_put_item(f->state, "kept", "1");
    state_commit(f->state);
}

static void write_later(struct mirror_fixture *f, uint64_t later_ms, unsigned n_writes)
{
    f->state->now_ms += later_ms;
    for (unsigned i = 0; i < n_writes; i++) {
        state_work_put_item(f->state, "new", "1");
    }
    state_commit(f->state);
}

static void check_copied_again(struct mirror_fixture *f)
{
    mirror_fixture_check(f);
    assert_int_equal(mirror_fixture_status(f).copies, 1);
}

static void a_rollback_is_noticed_after_the_cluster_has_passed_the_tables(void **state)
{
    roll_back(*state);
    write_later(*state, 2000, 3);
    mirror_fixture_begin(*state);
    check_copied_again(*state);
}

static void a_rollback_is_noticed_at_the_same_revision_with_an_earlier_clock(void **state)
{
    roll_back(*state);
    write_later(*state, 500, 2);
    mirror_fixture_begin(*state);
    check_copied_again(*state);
}

static void a_rollback_is_reported_until_the_first_write_and_then_repaired(void **state)
{
    struct mirror_fixture *f = *state;

    roll_back(f);
    f->stand_in_ms = 100;
    mirror_fixture_begin(f);
    assert_true(await_condition(mirror_fixture_has_failed, f));
    assert_int_equal(postgres_fixture_count(f->pg, "FROM items"), 3);

    write_later(f, 2000, 1);
    check_copied_again(f);
}

static void a_rollback_is_noticed_if_only_rows_beyond_the_position_are_lost(void **state)
{
    struct mirror_fixture *f = *state;

    roll_back(f);
    mirror_fixture_ask(f, "UPDATE %s.position SET revision = revision - 2, updated_at = time, "
                          "time = (SELECT updated_at FROM %s.items WHERE key = 'kept')");
    write_later(f, 2000, 3);
    mirror_fixture_begin(f);
    check_copied_again(f);
}

static void tables_of_another_history_are_not_exact_if_the_copy_fails(void **state)
{
    struct mirror_fixture *f = *state;

    roll_back(f);
    mirror_fixture_ask(f, "ALTER TABLE %s.items ADD CHECK (key <> 'new')");
    write_later(f, 2000, 3);
    mirror_fixture_begin(f);

    assert_true(await_condition(mirror_fixture_has_failed, f));
    assert_int_equal(postgres_fixture_count(f->pg, "FROM position WHERE NOT exact"), 1);
}

/* --- Who listens --- */

static void who_listens_hears_of_each_transaction(void **state)
{
    struct mirror_fixture *f = *state;
    PGconn *pg;
    char sql[100];
    struct patience patience = patience_start();
    json_int_t heard = 0;
    json_int_t items = 0;

    mirror_fixture_begin(f);
    mirror_fixture_check(f);
    pg = postgres_server_connect(f->pg->server);
    (void)snprintf(sql, sizeof sql, "LISTEN %s", f->pg->schema);
    PQclear(PQexec(pg, sql));
    state_work_put_item(f->state, "k", "1");
    state_work_put_item(f->state, "l", "1");
    state_commit(f->state);
    while (heard < (json_int_t)mirror_fixture_revision(f)) {
        PGnotify *notification;
        json_t *json;

        PQclear(PQexec(pg, "SELECT 1"));
        notification = PQnotifies(pg);
        if (notification == NULL) {
            assert_true(patience_pause(&patience, (uint64_t)heard));
            continue;
        }
        assert_string_equal(notification->relname, f->pg->schema);
        json = json_loads(notification->extra, 0, NULL);
        assert_true(json_is_true(json_object_get(json, "exact")));
        heard = json_integer_value(json_object_get(json, "revision"));
        items += json_integer_value(json_object_get(json, "items"));
        json_decref(json);
        PQfreemem(notification);
    }
    PQfinish(pg);
    assert_int_equal(items, 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, mirror_fixture_open, mirror_fixture_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_tables_are_what_the_state_is),
        TEST(a_state_that_is_there_is_copied),
        TEST(what_jsonb_cannot_hold_is_there_as_text),
        TEST(the_largest_events_are_mirrored),
        TEST(compressed_events_are_mirrored_as_they_were_sent),
        TEST(two_that_mirror_at_once_do_no_harm),
        TEST(who_is_not_chosen_stands_by),
        TEST(who_is_not_chosen_stands_in),
        TEST(connections_that_are_lost_lose_nothing),
        TEST(a_server_that_crashes_loses_nothing),
        TEST(commits_whose_answers_are_lost_count_once),
        TEST(changes_that_are_not_there_any_more_are_copied),
        TEST(a_large_namespace_is_deleted_in_several_statements),
        TEST(large_tables_are_emptied_in_several_statements),
        TEST(only_a_copy_may_read_for_minutes_between_statements),
        TEST(who_reads_sees_the_old_rows_until_a_copy_is_done),
        TEST(a_node_that_is_behind_waits),
        TEST(a_rollback_is_noticed_after_the_cluster_has_passed_the_tables),
        TEST(a_rollback_is_noticed_at_the_same_revision_with_an_earlier_clock),
        TEST(a_rollback_is_reported_until_the_first_write_and_then_repaired),
        TEST(a_rollback_is_noticed_if_only_rows_beyond_the_position_are_lost),
        TEST(tables_of_another_history_are_not_exact_if_the_copy_fails),
        TEST(who_listens_hears_of_each_transaction),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, postgres_fixture_open_group, postgres_fixture_close_group);
}
