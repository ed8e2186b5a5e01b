/* A state that was stored by an earlier release: the same entries still give it, to the byte, and
 * it can still be read and gone on with. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/core/wire.h"
#include "storage/schema/feature.h"
#include "storage/schema/keys.h"
#include "storage/schema/rows.h"
#include "storage/state/change.h"
#include "storage/state/expiry.h"
#include "tests/lib/base/golden.h"
#include "tests/lib/storage/state.h"

#define TEXT(literal) slice_of(literal, sizeof(literal) - 1)
#define TTL_MS        60000

/* How the samples of each kind are called, and how many there are. */
static const struct {
    const char *name;
    unsigned count;
} kinds[] = {
    [KEY_HEADER] = {"header", 1},
    [KEY_NAMESPACE] = {"namespace", 1},
    [KEY_NAMESPACE_ID] = {"namespace_id", 1},
    [KEY_COUNTERS] = {"counters", 1},
    [KEY_SESSION] = {"session", 1},
    [KEY_SESSION_INDEX] = {"session_index", 7},
    [KEY_TOMBSTONE] = {"tombstone", 1},
    [KEY_EVENT] = {"event", 3},
    [KEY_EVENT_ID] = {"event_id", 2},
    [KEY_ITEM] = {"item", 3},
    [KEY_IDEMPOTENCY] = {"idempotency", 1},
    [KEY_CHANGE] = {"change", 13},
    [KEY_DUE] = {"due", 4},
    [KEY_PURGE] = {"purge", 2},
    [KEY_MEMBER] = {"member", 1},
    [KEY_SESSION_STATE] = {"session_state", 1},
    [KEY_REMOVED_MEMBER] = {"removed_member", 1},
};
#define KINDS (sizeof kinds / sizeof kinds[0])

/* --- The state --- */

static void operate(struct state_fixture *f, struct operation operation)
{
    struct state_answer answer = state_operate(f, &operation);

    assert_true(outcome_is_success(answer.first.outcome));
    f->now_ms += 1000;
}

static struct operation append_two(void)
{
    static struct new_event events[2];

    events[0] =
        (struct new_event){.id = TEXT("e1"), .type = TEXT("type"), .data = TEXT("{\"n\":1}")};
    events[1] =
        (struct new_event){.id = TEXT("e2"), .type = TEXT("type"), .data = TEXT("{\"n\":2}")};
    return (struct operation){
        OPERATION_EVENTS_APPEND,
        .append = {.session_id = TEXT("s1"), .n_events = 2, .events = events}};
}

static struct state_answer put_with_a_key(struct state_fixture *f)
{
    struct operation operation = item_put("a", "1");

    return state_execute(f, &(struct command){.ns = TEXT("default"),
                                              .idempotency_key = TEXT("key"),
                                              .request_hash = {1, 2},
                                              .n_operations = 1,
                                              .operations = &operation});
}

/* At least one record of each kind. */
static void write_state(struct state_fixture *f)
{
    struct session_fields fields = {
        .agent_id = {FIELD_SET, TEXT("agent")},
        .user_id = {FIELD_SET, TEXT("user")},
        .metadata = {FIELD_SET, TEXT("{\"m\":\"1\"}")},
        .state = {FIELD_SET, TEXT("{\"s\":1}")},
        .ttl = {TTL_SET, TTL_MS},
    };
    struct operation expiring = item_put("b", "2");
    struct item_operation bytes = {.key = TEXT("c"),
                                   .value = TEXT("bytes"),
                                   .content = CONTENT_BYTES,
                                   .content_type = TEXT("text/plain")};
    struct member_operation member = {.id = 1,
                                      .name = TEXT("n1"),
                                      .peer_address = TEXT("h:1"),
                                      .api_address = TEXT("h:2"),
                                      .zone = TEXT("zone"),
                                      .version = TEXT("1.0")};
    struct new_event event = {.type = TEXT("type"), .data = TEXT("0")};
    struct member_operation other = {
        .id = 2, .name = TEXT("n2"), .peer_address = TEXT("h:3"), .api_address = TEXT("h:4")};

    operate(f, (struct operation){OPERATION_MEMBER_PUT, .member = member});
    operate(f, (struct operation){OPERATION_MEMBER_PUT, .member = other});
    operate(f, (struct operation){OPERATION_MEMBER_REMOVE, .member = {.id = 2}});
    (void)put_with_a_key(f);
    expiring.item.ttl = (struct ttl){TTL_SET, TTL_MS};
    operate(f, expiring);
    operate(f, (struct operation){OPERATION_ITEM_PUT, .item = bytes});
    operate(f, (struct operation){OPERATION_ITEM_TOUCH, .item = {.key = TEXT("a")}});
    operate(f, (struct operation){OPERATION_SESSION_PUT, .session = {TEXT("s1"), fields, false}});
    operate(f, (struct operation){OPERATION_EVENTS_APPEND,
                                  .append = {TEXT("s1"), .n_events = 1, .events = &event}});
    operate(f, append_two());
    operate(f, (struct operation){OPERATION_EVENTS_DELETE,
                                  .trim = {.session_id = TEXT("s1"), .seq = 2}});
    operate(f, (struct operation){OPERATION_SESSION_PUT, .session = {.id = TEXT("s2")}});
    operate(f, (struct operation){OPERATION_EVENTS_APPEND,
                                  .append = {TEXT("s2"), .n_events = 1, .events = &event}});
    operate(f, (struct operation){OPERATION_SESSION_DELETE, .session = {.id = TEXT("s2")}});
    operate(f, (struct operation){OPERATION_NAMESPACE_PUT, .ns = {.name = TEXT("other")}});
    operate(f, (struct operation){OPERATION_NAMESPACE_DELETE, .ns = {.name = TEXT("other")}});
}

/* --- Its records as samples --- */

static void check_record(unsigned counts[KINDS], struct slice key, struct slice payload)
{
    struct buffer record = BUFFER_EMPTY;
    unsigned kind = key.data[0];
    char name[GOLDEN_NAME_BYTES];

    assert_in_range(kind, 1, KINDS - 1);
    (void)snprintf(name, sizeof name, "%s-%u", kinds[kind].name, ++counts[kind]);
    wire_put_bytes(&record, key);
    wire_put_bytes(&record, payload);
    golden_check(name, buffer_slice(&record));
    buffer_close(&record);
}

static void check_local(struct txn *txn, const char *name)
{
    struct slice payload;

    assert_int_equal(txn_get_local(txn, slice_of_string(name), &payload), STATUS_OK);
    golden_check(name, payload);
}

static void the_same_entries_give_the_same_records(void **state)
{
    struct state_fixture *f = *state;
    unsigned counts[KINDS] = {0};
    struct cursor *cursor;
    struct slice payload;
    struct slice key;
    enum status status;
    struct txn *txn;

    write_state(f);
    state_flush(f);
    txn = state_view(f)->txn;

    assert_int_equal(cursor_open(txn, &cursor), STATUS_OK);
    for (status = cursor_seek(cursor, TEXT("\1"), &key, &payload); status == STATUS_OK;
         status = cursor_next(cursor, &key, &payload)) {
        check_record(counts, key, payload);
    }
    assert_int_equal(status, STATUS_END);
    cursor_close(cursor);
    for (size_t kind = 1; kind < KINDS; kind++) {
        assert_int_equal(counts[kind], kinds[kind].count);
    }
    check_local(txn, "state");
    assert_int_equal(txn_get_local(txn, TEXT("machine"), &payload), STATUS_OK);
    golden_keep("machine", payload); /* It has the checksums of the fixture's entries. */
    state_view_end(f);
}

static void a_purge_of_items_keeps_its_bytes(void **state)
{
    struct state_fixture *f = *state;
    const struct key key = key_purge(PURGE_ITEMS, 1, 2);
    struct slice payload;
    struct purge purge;
    struct txn *txn;

    assert_int_equal(txn_begin_write(f->store, &txn, NULL), STATUS_OK);
    assert_int_equal(purge_add_items(txn, 1, 2, 3, TEXT("@session/s/a")), STATUS_OK);

    assert_int_equal(txn_get(txn, key_slice(&key), &payload), STATUS_OK);
    golden_check("purge-items", payload);
    assert_int_equal(purge_next(txn, &purge), STATUS_OK);
    assert_int_equal(purge.below_seq, 3);
    assert_true(slice_equals(purge.position, TEXT("@session/s/a")));
    txn_abort(txn);
}

/* --- Using them --- */

static void put_records(struct txn *txn)
{
    for (size_t kind = 1; kind < KINDS; kind++) {
        for (unsigned i = 1; i <= kinds[kind].count; i++) {
            struct wire_reader reader;
            struct slice key;
            char name[GOLDEN_NAME_BYTES];

            (void)snprintf(name, sizeof name, "%s-%u", kinds[kind].name, i);
            reader = wire_reader_of(golden_sample(name));
            key = wire_get_bytes(&reader);
            assert_int_equal(txn_put(txn, key, wire_get_bytes(&reader)), STATUS_OK);
            assert_int_equal(wire_done(&reader), STATUS_OK);
        }
    }
}

/* The layout is that of flush.c. Gives the hash. */
static void set_facts(struct state *facts, uint64_t hash[2])
{
    struct wire_reader reader = wire_reader_of(golden_sample("state"));

    assert_int_equal(wire_get_u8(&reader), 1);
    facts->revision = wire_get_u64(&reader);
    facts->next_object_id = wire_get_u64(&reader);
    facts->time_ms = wire_get_u64(&reader);
    facts->applied_index = wire_get_u64(&reader);
    facts->applied_term = wire_get_u64(&reader);
    hash[0] = wire_get_u64(&reader);
    hash[1] = wire_get_u64(&reader);
    assert_int_equal(wire_done(&reader), STATUS_OK);
}

/* Make @f a state that consists of the samples. */
static void load_state(struct state_fixture *f)
{
    struct txn *txn = NULL;
    uint64_t hash[2];

    machine_close(f->machine);
    assert_int_equal(txn_begin_write(f->store, &txn, &f->error), STATUS_OK);
    put_records(txn);
    txn_put_local(txn, TEXT("machine"), golden_sample("machine"));
    set_facts(txn_state(txn), hash);
    assert_memory_equal(txn_state(txn)->hash, hash, sizeof hash);
    txn_commit(txn);
    assert_int_equal(machine_open(f->store, FEATURE_LEVEL, &f->machine, &f->error), STATUS_OK);
    f->index = machine_applied_index(f->machine);
    f->now_ms = machine_time_ms(f->machine);
}

static void check_reads(struct state_fixture *f)
{
    uint64_t id = state_default_id(f);
    struct view *view = state_view(f);
    struct change_set changes;
    struct session_row session;
    struct item_row item;

    assert_int_equal(view_item(view, id, TEXT("c"), &item), STATUS_OK);
    assert_true(slice_equals_string(item.content_type, "text/plain"));
    assert_true(slice_equals_string(item.value, "bytes"));
    assert_int_equal(view_session(view, id, TEXT("s1"), &session), STATUS_OK);
    assert_true(slice_equals_string(session.state, "{\"s\":1}"));
    assert_int_equal(session.first_seq, 2);
    assert_int_equal(session.last_seq, 3);
    assert_int_equal(view_session(view, id, TEXT("s2"), &session), STATUS_CLOSED);
    assert_int_equal(change_read(view->txn, view->state->revision, &changes), STATUS_OK);
    state_view_end(f);
}

static void check_repetitions(struct state_fixture *f)
{
    struct operation append = append_two();
    struct append_row row;

    assert_true(put_with_a_key(f).result.replayed);
    assert_int_equal(append_row_decode(state_operate(f, &append).first.row, &row), STATUS_OK);
    assert_true(row.duplicate);
    assert_int_equal(row.first_seq, 2);
}

static void stored_state_is_read_and_gone_on_with(void **state)
{
    static const uint8_t passing[] = {KEY_SESSION,     KEY_TOMBSTONE,     KEY_EVENT,
                                      KEY_EVENT_ID,    KEY_DUE,           KEY_PURGE,
                                      KEY_IDEMPOTENCY, KEY_SESSION_STATE, KEY_SESSION_INDEX};
    struct state_fixture *f = *state;

    load_state(f);
    check_reads(f);
    check_repetitions(f);

    f->now_ms += 2 * LIMIT_IDEMPOTENCY_MS;
    (void)state_maintain(f, LIMIT_MAINTENANCE_RECORDS);
    for (size_t i = 0; i < sizeof passing; i++) {
        assert_int_equal(state_count(f, passing[i]), 0);
    }
    assert_int_equal(state_count(f, KEY_ITEM), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_same_entries_give_the_same_records, state_setup,
                                        state_teardown),
        cmocka_unit_test_setup_teardown(a_purge_of_items_keeps_its_bytes, state_setup,
                                        state_teardown),
        cmocka_unit_test_setup_teardown(stored_state_is_read_and_gone_on_with, state_setup,
                                        state_teardown),
    };

    golden_open("state.txt");
    return cmocka_run_group_tests(tests, NULL, NULL) + golden_close();
}
