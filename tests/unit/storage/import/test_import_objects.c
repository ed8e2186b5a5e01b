/* Imported sessions, items, tombstones and answers, in a whole import and in a merge. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/core/wire.h"
#include "storage/schema/origin.h"
#include "storage/state/change.h"
#include "tests/lib/storage/import_fixture.h"

#define UUID             "018bcfe5-6800-7000-8000-000000000001"
#define EVENT(fields)    "{'kind':'event','session_id':'s','type':'t','data':{'n':1}" fields "}\n"
#define EVENT_ID(fields) "{'kind':'event_id','session_id':'s'" fields "}\n"
#define SESSION(fields)  "{'kind':'session','id':'s'" fields "}\n"
#define ITEM(fields)     "{'kind':'item','key':'k'" fields "}\n"
#define MINUTE_MS        60000u

static struct operation on_session(enum operation_kind kind, const char *id)
{
    return (struct operation){kind, .session = {.id = slice_of_string(id)}};
}

/* --- Numbers of events --- */

static void numbers_continue_only_in_a_new_namespace_from_a_final_file(void **state)
{
    static const struct {
        struct import_begin_operation begin;
        bool is_new;
        bool is_gapless;
    } cases[] = {
        {{.revision = 1}, true, false},
        {{.mode = IMPORT_REPLACE, .is_read_only = true, .revision = 1}, false, false},
        {{.mode = IMPORT_REPLACE}, false, false},
        {{.is_read_only = true, .revision = 1}, true, true},
        {{.mode = IMPORT_REPLACE}, true, true},
    };
    struct import_fixture *f = *state;

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint64_t above = cases[i].is_gapless ? 0 : origin_time_steps(++f->state->now_ms);

        if (cases[i].is_new && i > 0) {
            import_do(f, (struct operation){OPERATION_NAMESPACE_DELETE,
                                            .ns = {.name = slice_of_string(IMPORT_NAMESPACE)}});
        }
        assert_int_equal(import_try_begin(f, cases[i].begin), OUTCOME_CREATED);
        import_lines(f, EVENT(",'seq':4") EVENT("") SESSION(",'last_seq':5,'next_seq':9"));
        import_end(f);
        assert_int_equal(import_session_row(f, "s").first_seq, 4);
        assert_int_equal(import_session_row(f, "s").last_seq, 5);
        assert_int_equal(import_session_row(f, "s").numbers_above, above);
        assert_int_equal(import_append(f, "s"), cases[i].is_gapless ? 9 : above + 1);
    }
}

static void numbers_that_contradict_the_events_are_repaired(void **state)
{
    struct import_fixture *f = *state;
    struct session_row row;

    assert_int_equal(import_try_begin(f, (struct import_begin_operation){0}), OUTCOME_CREATED);
    import_lines(f, EVENT(",'seq':7") EVENT_ID(",'id':'gone','seq':20")
                        SESSION(",'first_seq':1,'last_seq':90,'next_seq':2,'event_count':8,"
                                "'epoch':5") "{'kind':'session','id':'empty','last_seq':30}");
    import_end(f);
    row = import_session_row(f, "s");
    assert_int_equal(row.first_seq, 7);
    assert_int_equal(row.last_seq, 7);
    assert_int_equal(row.event_count, 1);
    assert_int_equal(row.epoch, 0);
    assert_int_equal(import_append(f, "s"), 21);
    assert_int_equal(import_append(f, "empty"), 31);
}

static void an_imported_log_can_be_rewound_and_trimmed(void **state)
{
    struct operation cut = {OPERATION_EVENTS_DELETE,
                            .trim = {slice_of_string("s"), true, .seq = 6}};
    struct import_fixture *f = *state;

    import_whole(f, IMPORT_CREATE,
                 EVENT(",'seq':3") EVENT(",'seq':5") EVENT(",'seq':8") SESSION(""));
    import_do(f, cut);
    assert_int_equal(import_session_row(f, "s").last_seq, 5);
    cut.trim.is_rewind = false;
    cut.trim.seq = 4;
    import_do(f, cut);
    assert_int_equal(import_session_row(f, "s").event_count, 1);
}

static void records_that_contradict_each_other_are_refused(void **state)
{
    struct import_fixture *f = *state;

    import_begin(f, IMPORT_CREATE);
    import_lines(f, EVENT(",'seq':4,'id':'e'"));
    import_assert_refused(f, EVENT(",'seq':5") EVENT(",'seq':5"), 2, "seq");
    import_assert_refused(f, EVENT(",'id':'e'"), 1, "id");
    import_assert_refused(f, "{'kind':'event','session_id':'x','type':'t','data':1}", 1,
                          "session_id");
    import_assert_refused(f, "{'kind':'event_id','session_id':'x','id':'e','seq':1}", 1,
                          "session_id");
    import_assert_refused(f, "{'kind':'session','id':'x'}", 1, "id");
    import_assert_refused(f, ITEM(",'value':1"), 1, "kind");
    import_assert_refused(f, SESSION("") SESSION(""), 2, "id");
    import_assert_refused(f, SESSION("") "{'kind':'deleted_session','id':'s'}", 2, "id");
    import_lines(f, SESSION(""));
    import_assert_refused(f, ITEM(",'value':1") ITEM(",'value':2"), 2, "key");
}

static void a_log_is_limited_in_events(void **state)
{
    const struct import_record event = {
        IMPORT_EVENT,
        .event = {.session_id = slice_of_string("s"),
                  .row = {.type = slice_of_string("t"), .data = slice_of_string("1")}}};
    struct import_fixture *f = *state;
    struct buffer records = BUFFER_EMPTY;

    for (unsigned i = 0; i < LIMIT_IMPORT_RECORDS; i++) {
        import_record_encode(&event, &records);
    }
    import_begin(f, IMPORT_CREATE);
    for (unsigned n = 0; n < LIMIT_LOG_EVENTS; n += LIMIT_IMPORT_RECORDS) {
        assert_int_equal(import_try_records(f, buffer_slice(&records)), OUTCOME_OK);
    }
    import_assert_refused(f, EVENT(""), 1, "data");
    import_lines(f, SESSION(""));
    assert_int_equal(import_counters(f).events, LIMIT_LOG_EVENTS);
    buffer_close(&records);
}

/* Execution does not read compressed data, and goes by its plain size. */
static void a_log_is_limited_in_plain_bytes(void **state)
{
    struct import_record event = {
        IMPORT_EVENT, .event = {.session_id = slice_of_string("s"),
                                .row = {.type = slice_of_string("t"), .data = slice_of_string("z")},
                                .plain_bytes = LIMIT_EVENT_DATA_BYTES - 1}};
    struct import_fixture *f = *state;

    import_begin(f, IMPORT_CREATE);
    for (unsigned n = LIMIT_EVENT_DATA_BYTES; n < LIMIT_LOG_BYTES; n += LIMIT_EVENT_DATA_BYTES) {
        import_one(f, &event);
    }
    event.event.plain_bytes -= strlen("t1");
    import_one(f, &event);
    import_assert_refused(f, "{'kind':'event','session_id':'s','type':'t','data':10}", 1, "data");
    import_lines(f, "{'kind':'event','session_id':'s','type':'t','data':1}");
    assert_int_equal(f->row.log.event_bytes, LIMIT_LOG_BYTES);
}

/* --- Ids of events --- */

static void assert_duplicate(struct import_fixture *f, const char *id, uint64_t seq, bool created)
{
    struct append_row row;

    assert_int_equal(import_try_append(f, "s", id), OUTCOME_OK);
    assert_int_equal(append_row_decode(f->answer.first.row, &row), STATUS_OK);
    assert_true(row.duplicate);
    assert_int_equal(row.last_seq, seq);
    assert_int_equal(row.session_created, created);
}

static void ids_of_events_are_known_and_go_with_their_session(void **state)
{
    struct import_fixture *f = *state;

    import_whole(f, IMPORT_CREATE,
                 EVENT(",'id':'" UUID "'") EVENT(",'id':'b'")
                     EVENT_ID(",'id':'" UUID "','seq':1,'session_created':true")
                         EVENT_ID(",'id':'b','seq':1,'session_created':true")
                             EVENT_ID(",'id':'018bcfe5-6800-7000-8000-000000000002','seq':3")
                                 EVENT_ID(",'id':'018bcfe5-6800-7000-8000-000000000002','seq':3")
                                     SESSION(""));
    assert_int_equal(state_count(f->state, KEY_ORDERED_EVENT_ID), 1);
    assert_duplicate(f, UUID, 1, true);
    assert_duplicate(f, "b", 2, false);
    assert_int_equal(import_try_append(f, "s", "018bcfe5-6800-7000-8000-000000000002"),
                     OUTCOME_EVENT_ID_REUSED);
    import_do(f, on_session(OPERATION_SESSION_DELETE, "s"));
    import_wait_ms(f, 0);
    assert_int_equal(state_count(f->state, KEY_ORDERED_EVENT_ID), 0);
    assert_int_equal(state_count(f->state, KEY_EVENT_ID), 0);
}

/* --- Orders and times --- */

static bool note_id(void *data, const struct session_row *row)
{
    buffer_append_slice(data, row->id);
    return true;
}

static void assert_listed(struct import_fixture *f, enum session_sort sort, const char *user_id,
                          const char *expected)
{
    const struct session_filter filter = {.user_id = slice_of_string(user_id), .sort = sort};
    uint64_t ns = import_namespace(f).id;
    struct buffer position = BUFFER_EMPTY;
    struct buffer ids = BUFFER_EMPTY;

    assert_int_equal(view_sessions(state_view(f->state), ns, &filter, &position, note_id, &ids),
                     STATUS_OK);
    state_view_end(f->state);
    buffer_append_byte(&ids, '\0');
    assert_string_equal((const char *)ids.data, expected);
    buffer_close(&position);
    buffer_close(&ids);
}

static void the_orders_are_those_of_the_file_and_later_writes_follow(void **state)
{
    struct import_fixture *f = *state;

    import_whole(f, IMPORT_CREATE,
                 "{'kind':'session','id':'c','user_id':'u','updated_revision':900}\n"
                 "{'kind':'session','id':'z','updated_revision':9000000000000000}\n"
                 "{'kind':'session','id':'a','user_id':'u','updated_revision':20}\n"
                 "{'kind':'session','id':'b','user_id':'u','updated_revision':30}");
    assert_listed(f, SESSION_SORT_CREATED, "", "czab");
    assert_listed(f, SESSION_SORT_UPDATED, "", "abcz");
    assert_listed(f, SESSION_SORT_UPDATED, "u", "abc");
    (void)import_append(f, "c");
    (void)import_append(f, "a");
    assert_listed(f, SESSION_SORT_UPDATED, "", "bzca");
    assert_listed(f, SESSION_SORT_UPDATED, "u", "bca");
    import_whole(f, IMPORT_MERGE, "{'kind':'session','id':'m','user_id':'u','updated_revision':1}");
    assert_listed(f, SESSION_SORT_UPDATED, "u", "bcam");
}

static void what_has_expired_is_left_out_and_the_rest_expires_on_time(void **state)
{
    struct import_fixture *f = *state;

    import_begin(f, IMPORT_CREATE);
    import_lines(
        f,
        EVENT("") SESSION(
            ",'ttl_ms':5,'expires_at':'2023-11-14T22:13:20Z'") "{'kind':'session','id':'t','ttl_ms'"
                                                               ":5,'expires_at':" IMPORT_IN_MINUTE
                                                               "}\n" ITEM(
                                                                   ",'value':1,'ttl_ms':"
                                                                   "60000") "{'kind':'item',"
                                                                            "'key':'l','"
                                                                            "value':1,'"
                                                                            "expires_at'"
                                                                            ":" IMPORT_IN_MINUTE
                                                                            "}\n"
                                                                            "{'kind':'"
                                                                            "deleted_"
                                                                            "session','id':'"
                                                                            "x','deleted_at'"
                                                                            ":'2023-11-"
                                                                            "13T22:13:20Z'}"
                                                                            "\n"
                                                                            "{'kind':'"
                                                                            "deleted_"
                                                                            "session','id':'"
                                                                            "y','deleted_at'"
                                                                            ":'2023-11-"
                                                                            "13T22:14:20Z'}"
                                                                            "\n"
                                                                            "{'kind':'"
                                                                            "deleted_"
                                                                            "session','id':'"
                                                                            "y'}\n"
                                                                            "{'kind':'"
                                                                            "deleted_"
                                                                            "session','id':'"
                                                                            "z','deleted_at'"
                                                                            ":" IMPORT_IN_MONTH
                                                                            "}");
    import_assert_skipped(f, "2 expired,6 expired,8 exists");
    assert_int_equal(f->row.imported, 5);
    assert_int_equal(f->row.skipped, 4);
    import_end(f);
    assert_int_equal(import_item_row(f, "l").ttl_ms, MINUTE_MS);
    import_wait_ms(f, MINUTE_MS - 1);
    assert_int_equal(state_count(f->state, KEY_EVENT), 0);
    assert_int_equal(import_counters(f).sessions + import_counters(f).items, 3);
    assert_int_equal(import_try_append(f, "y", ""), OUTCOME_DELETED);
    import_wait_ms(f, 1);
    assert_int_equal(import_counters(f).bytes, 0);
    assert_int_equal(state_count(f->state, KEY_TOMBSTONE), 1);
    import_wait_ms(f, LIMIT_TOMBSTONE_MS - MINUTE_MS);
    assert_int_equal(state_count(f->state, KEY_TOMBSTONE), 0);
}

/* --- Merges --- */

static void assert_changes(struct import_fixture *f, const enum change_resource *resources,
                           size_t n)
{
    struct change_set set;
    struct change change;

    assert_int_equal(change_read(state_view(f->state)->txn, f->answer.result.revision, &set),
                     STATUS_OK);
    assert_int_equal(set.n_changes, n);
    for (size_t i = 0; i < n; i++) {
        assert_true(change_next(&set.changes, &change));
        assert_int_equal(change.resource, resources[i]);
        assert_int_equal(change.action, resources[i] == RESOURCE_ITEM ? CHANGE_PUT : CHANGE_IMPORT);
        assert_true(slice_equals_string(change.user_id, "u"));
    }
    state_view_end(f->state);
}

static void a_merge_brings_a_deleted_session_back(void **state)
{
    static const enum change_resource changed[] = {RESOURCE_SESSION, RESOURCE_EVENTS,
                                                   RESOURCE_ITEM};
    struct import_fixture *f = *state;
    struct session_row row;
    uint64_t seq;

    import_whole(f, IMPORT_CREATE, SESSION(""));
    seq = import_append(f, "s");
    import_do(f, on_session(OPERATION_SESSION_DELETE, "s"));
    f->state->now_ms++;
    import_begin(f, IMPORT_MERGE);
    import_lines(f, EVENT(",'id':'e'"));
    assert_int_equal(import_try_append(f, "s", ""), OUTCOME_DELETED);
    import_lines(f, SESSION(",'user_id':'u','ttl_ms':5000,'created_at':" IMPORT_MONTH_AGO
                            ",'expires_at':" IMPORT_HOUR_AGO)
                        ITEM(",'value':1,'user_id':'u','ttl_ms':7,'expires_at':" IMPORT_HOUR_AGO));
    assert_changes(f, changed, 3);
    row = import_session_row(f, "s");
    assert_int_equal(row.revision, f->answer.result.revision);
    assert_int_equal(row.created_at_ms, STATE_START_MS - 30 * LIMIT_TOMBSTONE_MS);
    assert_int_equal(row.expires_at_ms, f->state->now_ms + 5000);
    assert_int_equal(import_item_row(f, "k").expires_at_ms, f->state->now_ms + 7);
    assert_int_equal(state_count(f->state, KEY_TOMBSTONE), 0);
    assert_duplicate(f, "e", 1, false);
    assert_true(import_append(f, "s") > seq);

    (void)import_erase(f, "u");
    import_wait_ms(f, 0);
    assert_int_equal(import_counters(f).bytes, 0);
    assert_int_equal(state_count(f->state, KEY_EVENT), 0);
}

static void a_merge_overwrites_only_what_is_not_newer_than_it_names(void **state)
{
    struct import_record session = {IMPORT_SESSION, .session.id = slice_of_string("s")};
    struct import_record item = {
        IMPORT_ITEM, .item = {.key = slice_of_string("k"), .value = slice_of_string("22")}};
    struct import_fixture *f = *state;
    uint64_t seq;

    import_whole(f, IMPORT_CREATE, SESSION(",'state':{'a':1},'user_id':'u'") ITEM(",'value':1"));
    seq = import_append(f, "s");
    import_begin(f, IMPORT_MERGE);
    import_lines(f, EVENT("") EVENT("") SESSION("") ITEM(",'value':22"));
    import_assert_skipped(f, "3 exists,4 exists");

    session.replaces = import_session_row(f, "s").updated_revision - 1;
    import_one(f, &session);
    import_assert_skipped(f, "1 changed");
    item.replaces = import_item_row(f, "k").revision - 1;
    import_one(f, &item);
    import_assert_skipped(f, "1 changed");
    import_wait_ms(f, 0);
    assert_int_equal(state_count(f->state, KEY_EVENT), 1);

    session.replaces++;
    import_one(f, &session);
    item.replaces++;
    import_one(f, &item);
    import_wait_ms(f, 0);
    assert_int_equal(import_counters(f).bytes, strlen("s{}{}k22"));
    assert_int_equal(state_count(f->state, KEY_EVENT), 0);
    assert_int_equal(state_count(f->state, KEY_SESSION_STATE), 0);
    assert_true(import_append(f, "s") > seq);
}

static void a_merge_keeps_to_the_quota(void **state)
{
    const struct import_begin_operation begin = {.quotas[QUOTA_BYTES] = strlen("s{}{}t1k1")};
    struct import_fixture *f = *state;

    assert_int_equal(import_try_begin(f, begin), OUTCOME_CREATED);
    import_end(f);
    import_begin(f, IMPORT_MERGE);
    import_lines(f, EVENT("") SESSION(
                        "") "{'kind':'event','session_id':'s','type':'t','data':1}\n" SESSION("")
                        ITEM(",'value':10") ITEM(",'value':1"));
    import_assert_skipped(f, "2 quota,5 quota");
    assert_int_equal(import_counters(f).bytes, begin.quotas[QUOTA_BYTES]);
}

/* --- Answers --- */

/* The stored form of an answer, with the request hash of import_run_once(). */
static void make_answer(enum outcome outcome, struct buffer *stored)
{
    struct buffer result = BUFFER_EMPTY;

    result_begin(&result, 77, 0);
    result_add(&result, &(struct operation_result){.outcome = outcome, .etag = 77});
    result_finish(&result, 1);
    buffer_clear(stored);
    wire_put_u8(stored, 2);
    wire_put_u64(stored, 1);
    wire_put_u64(stored, 2);
    wire_put_u64(stored, 3);
    wire_put_bytes(stored, buffer_slice(&result));
    wire_put_u8(stored, 1);
    buffer_close(&result);
}

static void an_answer_is_kept_for_a_day_at_most(void **state)
{
    struct import_fixture *f = *state;
    struct import_record record = {
        IMPORT_ANSWER, .answer = {slice_of_string("key"), .expires_at_ms = f->state->now_ms}};
    struct buffer stored = BUFFER_EMPTY;

    import_begin(f, IMPORT_CREATE);
    import_one(f, &record);
    import_assert_skipped(f, "1 too-large");
    make_answer(OUTCOME_NO_CONTENT, &stored);
    record.answer.stored = buffer_slice(&stored);
    import_one(f, &record);
    import_assert_skipped(f, "1 expired");
    record.answer.expires_at_ms += LIMIT_IDEMPOTENCY_MS + 1;
    import_one(f, &record);
    import_assert_skipped(f, "");
    import_one(f, &record);
    import_assert_skipped(f, "1 exists");
    import_end(f);

    import_wait_ms(f, LIMIT_IDEMPOTENCY_MS - 1);
    assert_int_equal(import_run_once(f, "key", item_put("k", "1")), OUTCOME_NO_CONTENT);
    assert_int_equal(f->answer.first.etag, 77);
    assert_true(import_counters(f).answer_bytes > 0);
    import_wait_ms(f, 1);
    assert_int_equal(import_counters(f).answer_bytes, 0);
    buffer_close(&stored);
}

static enum outcome try_answer(struct import_fixture *f, struct slice stored)
{
    const struct import_record record = {
        IMPORT_ANSWER, .answer = {slice_of_string("key"), f->state->now_ms + 1, stored}};
    struct buffer encoded = BUFFER_EMPTY;
    enum outcome outcome;

    import_record_encode(&record, &encoded);
    outcome = import_try_records(f, buffer_slice(&encoded));
    buffer_close(&encoded);
    return outcome;
}

static void an_answer_must_be_that_of_a_success(void **state)
{
    const size_t result_version = 1 + 3 * sizeof(uint64_t) + sizeof(uint32_t);
    struct import_fixture *f = *state;
    struct buffer stored = BUFFER_EMPTY;

    import_begin(f, IMPORT_CREATE);
    make_answer(OUTCOME_NOT_FOUND, &stored);
    assert_int_equal(try_answer(f, buffer_slice(&stored)), OUTCOME_INVALID_RECORD);
    make_answer(OUTCOME_OK, &stored);
    assert_int_equal(try_answer(f, slice_of(stored.data, stored.size - 1)), OUTCOME_INVALID_RECORD);
    stored.data[result_version]++;
    assert_int_equal(try_answer(f, buffer_slice(&stored)), OUTCOME_INVALID_RECORD);
    stored.data[result_version]--;
    assert_int_equal(try_answer(f, buffer_slice(&stored)), OUTCOME_OK);
    buffer_close(&stored);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, import_setup, import_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(numbers_continue_only_in_a_new_namespace_from_a_final_file),
        TEST(numbers_that_contradict_the_events_are_repaired),
        TEST(an_imported_log_can_be_rewound_and_trimmed),
        TEST(records_that_contradict_each_other_are_refused),
        TEST(a_log_is_limited_in_events),
        TEST(a_log_is_limited_in_plain_bytes),
        TEST(ids_of_events_are_known_and_go_with_their_session),
        TEST(the_orders_are_those_of_the_file_and_later_writes_follow),
        TEST(what_has_expired_is_left_out_and_the_rest_expires_on_time),
        TEST(a_merge_brings_a_deleted_session_back),
        TEST(a_merge_overwrites_only_what_is_not_newer_than_it_names),
        TEST(a_merge_keeps_to_the_quota),
        TEST(an_answer_is_kept_for_a_day_at_most),
        TEST(an_answer_must_be_that_of_a_success),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
