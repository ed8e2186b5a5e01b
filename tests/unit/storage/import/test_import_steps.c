/* The steps of an import: beginning, batches, the end, and what discards it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/machine/rebase.h"
#include "storage/nouns/erasure.h"
#include "storage/schema/entry.h"
#include "storage/schema/origin.h"
#include "tests/lib/storage/import_fixture.h"

#define ITEM(key) "{'kind':'item','key':'" key "','value':1}\n"
#define SESSION   "{'kind':'session','id':'s'}\n"
#define EVENTS                                                                                     \
    "{'kind':'event','session_id':'s','id':'e1','type':'t','data':1}\n"                            \
    "{'kind':'event','session_id':'s','id':'018bcfe5-6800-7000-8000-000000000001','type':'t',"     \
    "'data':2}\n"

static void assert_conflict(const struct import_fixture *f, enum outcome outcome, const char *words)
{
    assert_int_equal(outcome, OUTCOME_IMPORT_CONFLICT);
    assert_non_null(
        memmem(f->answer.first.text.data, f->answer.first.text.size, words, strlen(words)));
}

static uint64_t count_log_records(struct import_fixture *f)
{
    return state_count(f->state, KEY_EVENT) + state_count(f->state, KEY_EVENT_ID) +
           state_count(f->state, KEY_ORDERED_EVENT_ID);
}

static void the_namespace_is_closed_until_the_end_sets_its_quotas(void **state)
{
    struct import_fixture *f = *state;
    const struct import_begin_operation begin = {.metadata = slice_of_string("{\"a\":\"b\"}"),
                                                 .quotas = {3, 4, 5, 6}};
    struct namespace_row ns;

    assert_int_equal(import_try_begin(f, begin), OUTCOME_CREATED);
    import_lines(f, ITEM("a") ITEM("b") ITEM("c"));
    assert_int_equal(import_run(f, item_put("d", "1")), OUTCOME_IMPORTING);
    import_end(f);
    ns = import_namespace(f);
    assert_int_equal(ns.mode, NAMESPACE_OPEN);
    assert_int_equal(ns.imported_revision, f->answer.result.revision);
    assert_int_equal(ns.metadata.size, begin.metadata.size);
    assert_memory_equal(ns.quotas, begin.quotas, sizeof ns.quotas);
    assert_int_equal(import_counters(f).bytes, 6);
    assert_int_equal(import_run(f, item_put("d", "1")), OUTCOME_QUOTA_EXCEEDED);
    assert_conflict(f, import_try_begin(f, begin), "exists");
}

static void only_the_next_batch_is_executed(void **state)
{
    struct import_fixture *f = *state;
    uint64_t revision;

    import_begin(f, IMPORT_CREATE);
    f->row.next_batch = 0;
    assert_conflict(f, import_try_lines(f, ITEM("a")), "is 1");
    f->row.next_batch = 1;
    import_lines(f, ITEM("a"));
    import_lines(f,
                 ITEM("b") "{'kind':'item','key':'c','value':1,'expires_at':" IMPORT_HOUR_AGO "}");
    revision = f->answer.result.revision;

    f->row.next_batch = 2;
    import_lines(f, ITEM("d"));
    import_assert_skipped(f, "2 expired");
    assert_int_equal(f->answer.result.revision, revision);
    assert_int_equal(f->row.imported, 2);
    assert_int_equal(f->row.skipped, 1);
    f->row.next_batch = 1;
    assert_conflict(f, import_try_lines(f, ITEM("d")), "is 3");
    f->row.next_batch = 4;
    assert_conflict(f, import_try_lines(f, ITEM("d")), "is 3");

    import_end(f);
    revision = f->answer.result.revision;
    import_end(f);
    assert_int_equal(f->answer.result.revision, revision);
    assert_conflict(f, import_try_lines(f, ITEM("d")), "done");
    assert_conflict(f, import_step(f, OPERATION_IMPORT_DISCARD), "done");
    assert_int_equal(import_counters(f).items, 2);
}

static void an_import_continues_after_a_restart(void **state)
{
    struct import_fixture *f = *state;

    import_begin(f, IMPORT_CREATE);
    import_lines(f, EVENTS);
    state_flush(f->state);
    state_reopen(f->state);
    assert_conflict(f, import_step(f, OPERATION_IMPORT_END), "session");
    assert_int_equal(import_counters(f).events, 0);
    import_lines(f, SESSION);
    import_end(f);
    assert_int_equal(import_session_row(f, "s").event_count, 2);
}

static void a_full_disk_refuses_batches_but_not_the_end(void **state)
{
    struct import_fixture *f = *state;

    import_begin(f, IMPORT_CREATE);
    f->state->flags = ENTRY_FLAG_STORAGE_FULL;
    assert_int_equal(import_try_lines(f, ITEM("a")), OUTCOME_STORAGE_FULL);
    assert_int_equal(import_try_begin(f, (struct import_begin_operation){.mode = IMPORT_REPLACE}),
                     OUTCOME_STORAGE_FULL);
    import_end(f);
}

static void a_request_discards_the_events_without_a_session(void **state)
{
    struct import_fixture *f = *state;

    import_begin(f, IMPORT_CREATE);
    import_lines(f, ITEM("a") EVENTS);
    assert_int_equal(count_log_records(f), 4);
    assert_int_equal(import_step(f, OPERATION_IMPORT_DISCARD), OUTCOME_OK);
    assert_int_equal(import_step(f, OPERATION_IMPORT_DISCARD), OUTCOME_OK);
    assert_int_equal(f->row.status, IMPORT_DISCARDED_BY_REQUEST);
    import_wait_ms(f, 0);
    assert_int_equal(count_log_records(f), 0);
    assert_int_equal(state_count(f->state, KEY_DUE), 0);
    assert_conflict(f, import_try_lines(f, SESSION), "request");
    assert_conflict(f, import_step(f, OPERATION_IMPORT_END), "request");
    assert_int_equal(import_namespace(f).mode, NAMESPACE_IMPORTING);
}

static void an_idle_hour_discards_them(void **state)
{
    struct import_fixture *f = *state;

    import_begin(f, IMPORT_CREATE);
    import_wait_ms(f, LIMIT_IMPORT_IDLE_MS - 1);
    import_lines(f, EVENTS);
    import_wait_ms(f, LIMIT_IMPORT_IDLE_MS - 1);
    assert_int_equal(count_log_records(f), 4);
    import_wait_ms(f, 1);
    assert_int_equal(count_log_records(f), 0);
    assert_conflict(f, import_try_lines(f, SESSION), "idle");
}

static void replacing_or_deleting_the_namespace_discards_them(void **state)
{
    struct import_fixture *f = *state;
    struct import_row first;

    import_begin(f, IMPORT_CREATE);
    import_lines(f, EVENTS);
    first = f->row;
    import_begin(f, IMPORT_REPLACE);
    import_wait_ms(f, 0);
    assert_int_equal(count_log_records(f), 0);
    import_lines(f, EVENTS);
    f->row = first;
    assert_conflict(f, import_try_lines(f, SESSION), "latest import");

    import_do(f, (struct operation){OPERATION_NAMESPACE_DELETE,
                                    .ns = {.name = slice_of_string(IMPORT_NAMESPACE)}});
    import_wait_ms(f, 0);
    assert_int_equal(count_log_records(f), 0);
    assert_int_equal(state_count(f->state, KEY_IMPORT), 0);
    assert_int_equal(state_count(f->state, KEY_DUE), 0);
    assert_int_equal(import_try_lines(f, SESSION), OUTCOME_NAMESPACE_NOT_FOUND);
}

static void an_erasure_discards_a_merge(void **state)
{
    struct import_fixture *f = *state;

    import_whole(f, IMPORT_CREATE, "");
    import_begin(f, IMPORT_MERGE);
    import_lines(f, EVENTS);
    (void)import_erase(f, "u");
    assert_conflict(f, import_try_lines(f, SESSION), "erasure");
    import_wait_ms(f, 0);
    assert_int_equal(count_log_records(f), 0);
}

static void a_merge_needs_an_open_namespace_without_another_import(void **state)
{
    const struct import_begin_operation merge = {.mode = IMPORT_MERGE, .is_foreign = true};
    struct import_fixture *f = *state;
    uint64_t revision;

    assert_int_equal(import_try_begin(f, merge), OUTCOME_NAMESPACE_NOT_FOUND);
    import_begin(f, IMPORT_CREATE);
    assert_int_equal(import_try_begin(f, merge), OUTCOME_IMPORTING);
    import_end(f);
    revision = f->answer.result.revision;
    f->state->now_ms += 1000;
    assert_int_equal(import_try_begin(f, merge), OUTCOME_CREATED);
    assert_int_equal(f->row.id, revision + 1);
    assert_conflict(f, import_try_begin(f, merge), "another");
    import_assert_refused(f, ITEM("a") "{'kind':'agent','id':'a'}", 2, "kind");

    import_do(f, (struct operation){OPERATION_NAMESPACE_PATCH,
                                    .ns = {.name = slice_of_string(IMPORT_NAMESPACE),
                                           .has_mode = true,
                                           .mode = NAMESPACE_READ_ONLY}});
    assert_int_equal(import_try_lines(f, ITEM("a")), OUTCOME_READ_ONLY);
    import_end(f);
    assert_int_equal(import_namespace(f).mode, NAMESPACE_READ_ONLY);
    assert_int_equal(import_namespace(f).imported_revision, revision);
    assert_int_equal(import_try_begin(f, merge), OUTCOME_READ_ONLY);
}

static void the_revision_jumps_only_for_a_file_of_another_cluster(void **state)
{
    struct import_fixture *f = *state;
    uint64_t steps = origin_time_steps(f->state->now_ms);
    struct import_begin_operation begin = {.revision = f->answer.result.revision + 2};

    assert_int_equal(import_try_begin(f, begin), OUTCOME_INVALID_RECORD);
    begin.revision--;
    assert_int_equal(import_try_begin(f, begin), OUTCOME_CREATED);
    assert_int_equal(f->row.id, begin.revision);
    import_lines(f, ITEM("a"));

    begin = (struct import_begin_operation){
        .mode = IMPORT_REPLACE, .is_foreign = true, .revision = steps + 1};
    assert_int_equal(import_try_begin(f, begin), OUTCOME_INVALID_RECORD);
    assert_int_equal(f->answer.first.number, 0);
    assert_int_equal(import_counters(f).items, 1);
    begin.revision = steps;
    assert_int_equal(import_try_begin(f, begin), OUTCOME_CREATED);
    assert_int_equal(f->row.id, steps);
    import_lines(f, "{'kind':'item','key':'a','value':1,'revision':7}");
    assert_int_equal(import_item_row(f, "a").revision, steps + 1);
}

static void a_restore_begins_above_the_numbers_of_a_hundred_imports(void **state)
{
    struct import_fixture *f = *state;
    uint64_t seq = 0;
    uint64_t begin;

    for (unsigned i = 0; i < 100; i++) {
        uint64_t next;

        import_whole(f, IMPORT_REPLACE, EVENTS SESSION);
        next = import_append(f, "s");
        assert_true(next > seq);
        seq = next;
        f->state->now_ms++;
    }
    /* From a backup of before all of them. */
    begin = rebase_revision(2, f->state->now_ms, 0);
    assert_true(begin > seq);
    assert_true(begin > f->answer.result.revision);
}

/* --- Erasures --- */

static void erasures_since_the_file_are_named(void **state)
{
    struct import_fixture *f = *state;
    struct import_begin_operation begin = {.mode = IMPORT_REPLACE};
    struct buffer ids = BUFFER_EMPTY;

    import_whole(f, IMPORT_CREATE, "");
    begin.revision = import_erase(f, "before");
    begin.time_ms = f->state->now_ms;
    for (unsigned i = 0; i <= LIMIT_IMPORT_NAMED_ERASURES; i++) {
        uint64_t id = import_erase(f, "since");

        if (i < LIMIT_IMPORT_NAMED_ERASURES) {
            buffer_append_string(&ids, i > 0 ? ", " : "");
            buffer_append_number(&ids, id);
        }
        f->state->now_ms++;
    }
    assert_int_equal(import_try_begin(f, begin), OUTCOME_ERASED_SINCE);
    assert_int_equal(f->answer.first.number, LIMIT_IMPORT_NAMED_ERASURES + 1);
    assert_true(slice_equals(f->answer.first.text, buffer_slice(&ids)));
    begin.with_erased = true;
    assert_int_equal(import_try_begin(f, begin), OUTCOME_CREATED);
    buffer_close(&ids);
}

static void a_merge_also_names_those_that_were_unfinished(void **state)
{
    struct import_fixture *f = *state;
    struct import_begin_operation begin = {.mode = IMPORT_MERGE};

    import_whole(f, IMPORT_CREATE, "");
    begin.revision = import_erase(f, "u");
    assert_int_equal(import_try_begin(f, begin), OUTCOME_ERASED_SINCE); /* It has no time. */
    begin.time_ms = f->state->now_ms;
    assert_int_equal(import_try_begin(f, begin), OUTCOME_ERASED_SINCE);
    import_wait_ms(f, 1);
    assert_int_equal(import_try_begin(f, begin), OUTCOME_ERASED_SINCE);
    begin.time_ms++;
    assert_int_equal(import_try_begin(f, begin), OUTCOME_CREATED);
}

static struct erasure_row erasure_of(struct import_fixture *f, uint64_t id)
{
    uint64_t ns = import_namespace(f).id;
    struct erasure_row row;

    assert_int_equal(view_erasure(state_view(f->state), ns, id, &row), STATUS_OK);
    state_view_end(f->state);
    return row;
}

static void an_unfinished_erasure_begins_anew(void **state)
{
    struct import_fixture *f = *state;

    import_begin(f, IMPORT_CREATE);
    import_lines(f,
                 EVENTS "{'kind':'session','id':'s','user_id':'u'}\n"
                        "{'kind':'item','key':'a','value':1,'user_id':'u'}\n" ITEM(
                            "b") "{'kind':'schedule','id':'x','cron':'* * * * *',"
                                 "'task':{'agent_id':'a','user_id':'u'}}\n"
                                 "{'kind':'erasure','id':'9','user_id':'u','deleted':{'items':5}}");
    import_assert_refused(f, ITEM("c"), 1, "kind");
    import_wait_ms(f, 1);
    import_end(f);
    assert_int_equal(erasure_of(f, 9).purged_at_ms, f->state->now_ms);
    assert_int_equal(erasure_of(f, 9).items, 6);
    assert_int_equal(import_counters(f).bytes, strlen("b1"));
    assert_int_equal(count_log_records(f), 0);
}

static void the_id_of_an_erasure_cannot_be_that_of_a_later_one(void **state)
{
    struct import_fixture *f = *state;
    struct import_record record = {IMPORT_ERASURE, .erasure.purged_at_ms = f->state->now_ms};
    uint64_t id;

    assert_int_equal(import_try_begin(f, (struct import_begin_operation){0}), OUTCOME_CREATED);
    id = f->row.id;
    for (uint64_t i = 0; i < id; i++) {
        record.erasure.id = i == 0 ? id + 1 : id;
        record.erasure.items = i;
        import_one(f, &record);
        assert_int_equal(erasure_of(f, id - i).items, i);
    }
    import_assert_refused(f, "{'kind':'erasure','id':'1','user_id':'u'}", 1, "id");

    record.erasure.purged_at_ms -= LIMIT_ERASURE_MS;
    import_one(f, &record);
    import_assert_skipped(f, "1 expired");
    import_wait_ms(f, LIMIT_ERASURE_MS);
    assert_int_equal(state_count(f->state, KEY_ERASURE), 0);
}

/* --- Commands --- */

#define TEST(name) cmocka_unit_test_setup_teardown(name, import_setup, import_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_namespace_is_closed_until_the_end_sets_its_quotas),
        TEST(only_the_next_batch_is_executed),
        TEST(an_import_continues_after_a_restart),
        TEST(a_full_disk_refuses_batches_but_not_the_end),
        TEST(a_request_discards_the_events_without_a_session),
        TEST(an_idle_hour_discards_them),
        TEST(replacing_or_deleting_the_namespace_discards_them),
        TEST(an_erasure_discards_a_merge),
        TEST(a_merge_needs_an_open_namespace_without_another_import),
        TEST(the_revision_jumps_only_for_a_file_of_another_cluster),
        TEST(a_restore_begins_above_the_numbers_of_a_hundred_imports),
        TEST(erasures_since_the_file_are_named),
        TEST(a_merge_also_names_those_that_were_unfinished),
        TEST(an_unfinished_erasure_begins_anew),
        TEST(the_id_of_an_erasure_cannot_be_that_of_a_later_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
