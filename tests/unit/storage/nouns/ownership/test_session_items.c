/* Items whose keys name a session end with it, and follow it to a new user. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "storage/nouns/erasure.h"
#include "storage/schema/feature.h"
#include "storage/schema/keys.h"
#include "storage/schema/session_item_key.h"
#include "storage/state/change.h"
#include "tests/lib/storage/export_text.h"
#include "tests/lib/storage/import_fixture.h"

#define TTL_MS 1000U

/* One key of each form for the session "s", in their order. */
static const char *const keys_of_s[] = {"@session/s/a", "ai-answers/s/t/1", "lg-py/t/ai-chat.s/c/1",
                                        "lg-py/threads/ai-chat.s"};

static void raise_level(struct import_fixture *f, uint8_t level)
{
    import_do(f, (struct operation){OPERATION_FEATURE_RAISE, .feature_level = level});
}

static int setup_before(void **state)
{
    (void)import_setup(state); /* Always 0. */
    raise_level(*state, FEATURE_LEVEL_SESSION_ITEMS - 1);
    import_do(*state, (struct operation){OPERATION_NAMESPACE_PUT,
                                         .ns.name = slice_of_string(IMPORT_NAMESPACE)});
    return 0;
}

static int setup(void **state)
{
    (void)setup_before(state); /* Always 0. */
    raise_level(*state, FEATURE_LEVEL_SESSION_ITEMS);
    return 0;
}

/* --- Writing --- */

static struct text_field user_field(const char *user)
{
    return user == NULL ? (struct text_field){.kind = FIELD_NULL} : given_text(user);
}

static struct operation on_item(enum operation_kind kind, const char *key)
{
    return (struct operation){kind,
                              .item = {.key = slice_of_string(key), .value = slice_of_string("1")}};
}

static struct operation on_session(enum operation_kind kind, const char *id, const char *user)
{
    return (struct operation){
        kind, .session = {.id = slice_of_string(id), .fields.user_id = user_field(user)}};
}

static void put(struct import_fixture *f, const char *key, const char *user)
{
    struct operation operation = on_item(OPERATION_ITEM_PUT, key);

    operation.item.user_id = user_field(user);
    import_do(f, operation);
}

static void create(struct import_fixture *f, const char *id, const char *user, uint64_t ttl_ms)
{
    struct operation operation = on_session(OPERATION_SESSION_PUT, id, user);

    operation.session.fields.ttl = (struct ttl){ttl_ms > 0 ? TTL_SET : TTL_ABSENT, ttl_ms};
    assert_int_equal(import_run(f, operation), OUTCOME_CREATED);
}

/* The session "s" of "guest", with one item of each form. */
static void create_with_items(struct import_fixture *f, uint64_t ttl_ms)
{
    create(f, "s", "guest", ttl_ms);
    for (unsigned i = 0; i < SESSION_ITEM_KEY_FORMS; i++) {
        put(f, keys_of_s[i], "guest");
    }
}

static void transfer(struct import_fixture *f, const char *user)
{
    import_do(f, on_session(OPERATION_SESSION_PATCH, "s", user));
}

static void delete (struct import_fixture *f)
{
    import_do(f, (struct operation){OPERATION_SESSION_DELETE, .session.id = slice_of_string("s")});
}

static void step(struct import_fixture *f, uint32_t max_records)
{
    import_do(f, (struct operation){OPERATION_MAINTAIN, .maintain = {max_records}});
}

/* --- Reading --- */

static bool append_user(void *text, const struct item_row *row)
{
    buffer_append_slice(text, row->user_id.size > 0 ? row->user_id : slice_of_string("-"));
    buffer_append_byte(text, ' ');
    return true;
}

/* A list shows items with these users, each followed by a space; "-" stands for none. */
static void assert_users(struct import_fixture *f, const char *expected)
{
    const uint64_t ns = import_namespace(f).id;
    struct buffer position = BUFFER_EMPTY;
    struct buffer text = BUFFER_EMPTY;

    assert_int_equal(view_items(state_view(f->state), ns, slice_of(NULL, 0), ORDER_ASC, &position,
                                append_user, &text),
                     STATUS_OK);
    state_view_end(f->state);
    buffer_append_byte(&text, '\0');
    assert_string_equal((const char *)text.data, expected);
    buffer_close(&text);
    buffer_close(&position);
}

static unsigned count_in_export(struct import_fixture *f, const char *part)
{
    struct buffer text = BUFFER_EMPTY;

    export_text_make(f->state, (struct export_options){.name = slice_of_string(IMPORT_NAMESPACE)},
                     &text);
    const unsigned n = export_text_count(buffer_slice(&text), part);

    buffer_close(&text);
    return n;
}

static unsigned count_item_changes(struct import_fixture *f, enum change_action action,
                                   const char *user)
{
    struct view *view = state_view(f->state);
    struct change_set set;
    struct change change;
    unsigned n = 0;

    assert_int_equal(change_read(view->txn, view->state->revision, &set), STATUS_OK);
    while (change_next(&set.changes, &change)) {
        n += change.resource == RESOURCE_ITEM && change.action == action &&
             slice_equals_string(change.user_id, user);
    }
    state_view_end(f->state);
    return n;
}

/* --- Keys --- */

static void assert_owner(const char *key, const char *id)
{
    assert_true(slice_equals_string(session_item_key_owner(slice_of_string(key)), id));
}

static void only_the_four_forms_name_a_session(void **state)
{
    static const char *const others[] = {"@session/",
                                         "@session/s",
                                         "@session//a",
                                         "@session/a b/c",
                                         "x@session/s/a",
                                         "ai-answers/s",
                                         "lg-py/t/s/c/1",
                                         "lg-py/t/ai-chat.s",
                                         "lg-py/threads/ai-chat.",
                                         "lg-py/threads/ai-chat.s/a"};
    char id[LIMIT_ID_BYTES + 2] = "";
    char key[LIMIT_ITEM_KEY_BYTES];

    (void)state;
    for (unsigned i = 0; i < SESSION_ITEM_KEY_FORMS; i++) {
        assert_owner(keys_of_s[i], "s");
    }
    assert_owner("@session/a.b:c@d/", "a.b:c@d");
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        assert_owner(others[i], "");
    }
    for (size_t size = LIMIT_ID_BYTES; size <= LIMIT_ID_BYTES + 1; size++) {
        memset(id, 'x', size);
        (void)snprintf(key, sizeof key, "@session/%s/a", id);
        assert_owner(key, size == LIMIT_ID_BYTES ? id : "");
    }
}

/* --- A write needs the session --- */

static void assert_writes_need_session(struct import_fixture *f)
{
    static const enum operation_kind kinds[] = {OPERATION_ITEM_PUT, OPERATION_ITEM_PATCH,
                                                OPERATION_ITEM_ADD};

    for (unsigned i = 0; i < 3 * SESSION_ITEM_KEY_FORMS; i++) {
        assert_int_equal(import_run(f, on_item(kinds[i % 3], keys_of_s[i / 3])), OUTCOME_NOT_FOUND);
        assert_true(slice_equals_string(f->answer.first.text, "s"));
    }
}

static void a_write_needs_a_live_session(void **state)
{
    struct import_fixture *f = *state;

    assert_writes_need_session(f);
    create_with_items(f, TTL_MS);
    f->state->now_ms += TTL_MS;
    assert_writes_need_session(f);
    create_with_items(f, 0);
    delete (f);
    assert_writes_need_session(f);
}

static void a_transaction_can_create_the_session_first(void **state)
{
    struct import_fixture *f = *state;
    struct operation operations[] = {on_session(OPERATION_SESSION_PUT, "s", NULL),
                                     on_item(OPERATION_ITEM_PUT, keys_of_s[0])};
    const struct command command = {.ns = slice_of_string(IMPORT_NAMESPACE),
                                    .is_transaction = true,
                                    .n_operations = 2,
                                    .operations = operations};

    assert_int_equal(state_execute(f->state, &command).result.n_operations, 2);

    assert_users(f, "- ");
}

/* --- Items end with their session --- */

static void a_deletion_takes_the_items_of_its_session_only(void **state)
{
    struct import_fixture *f = *state;
    char longest[LIMIT_ITEM_KEY_BYTES + 1] = "@session/s/";

    create(f, "s2", NULL, 0);
    put(f, "@session/s2/a", "other");
    put(f, "lg-py/threads/ai-chat.s2", "other");
    put(f, "@session/s", "other");
    const uint64_t bytes = import_counters(f).bytes;

    create_with_items(f, 0);
    memset(longest + strlen(longest), 'x', LIMIT_ITEM_KEY_BYTES - strlen(longest));
    put(f, longest, "guest");

    delete (f);
    import_wait_ms(f, 0);

    assert_users(f, "other other other ");
    assert_int_equal(count_item_changes(f, CHANGE_DELETE, "guest"), 5);
    assert_int_equal(import_counters(f).items, 3);
    assert_int_equal(import_counters(f).bytes, bytes);
}

static void a_session_without_items_queues_no_purge_of_them(void **state)
{
    struct import_fixture *f = *state;

    create(f, "s", "guest", 0);
    create(f, "s2", NULL, 0);
    put(f, "lg-py/threads/ai-chat.s2", NULL);

    transfer(f, "ada");

    assert_int_equal(state_count(f->state, KEY_PURGE), 0);
}

static void an_expiry_takes_the_items(void **state)
{
    struct import_fixture *f = *state;

    create_with_items(f, TTL_MS);
    import_wait_ms(f, TTL_MS - 1);
    put(f, keys_of_s[0], "guest");
    assert_int_equal(import_counters(f).items, 4);

    import_wait_ms(f, 1);

    assert_int_equal(import_counters(f).items, 0);
}

static void an_erasure_finishes_after_the_items_are_gone(void **state)
{
    struct import_fixture *f = *state;
    const uint64_t ns = import_namespace(f).id;
    struct erasure_row erasure = {};

    create_with_items(f, 0);
    transfer(f, "ada");
    import_wait_ms(f, 0);
    for (unsigned i = 0; i < SESSION_ITEM_KEY_FORMS; i++) {
        put(f, keys_of_s[i], NULL);
    }
    const uint64_t id = import_erase(f, "ada");

    while (erasure.purged_at_ms == 0) {
        step(f, 2);
        assert_int_equal(view_erasure(state_view(f->state), ns, id, &erasure), STATUS_OK);
        state_view_end(f->state);
    }

    assert_int_equal(import_counters(f).items, 0);
}

static void a_purge_takes_bounded_steps_and_survives_a_restart(void **state)
{
    struct import_fixture *f = *state;

    create_with_items(f, 0);
    delete (f);

    for (uint64_t left = 4; left > 0; left = import_counters(f).items) {
        step(f, 1);
        assert_in_range(import_counters(f).items, left - 1, left);
        state_flush(f->state);
        state_reopen(f->state);
    }
}

static void large_values_count_against_the_budget(void **state)
{
    static const uint8_t value[9 * 8192];
    struct import_fixture *f = *state;

    create(f, "s", "guest", 0);
    for (unsigned i = 0; i < SESSION_ITEM_KEY_FORMS; i++) {
        struct operation operation = on_item(OPERATION_ITEM_PUT, keys_of_s[i]);

        operation.item.value = slice_of(value, sizeof value);
        operation.item.content = CONTENT_BYTES;
        operation.item.content_type = slice_of_string(CONTENT_BYTES_TYPE);
        import_do(f, operation);
    }
    transfer(f, "ada");

    step(f, 10);
    assert_users(f, "ada - - - ");
    step(f, 11);
    assert_users(f, "ada ada ada - ");
}

static void a_deleted_namespace_ends_the_purge(void **state)
{
    struct import_fixture *f = *state;

    create_with_items(f, 0);
    delete (f);
    import_do(f, (struct operation){OPERATION_NAMESPACE_DELETE,
                                    .ns.name = slice_of_string(IMPORT_NAMESPACE)});

    import_wait_ms(f, 0);

    assert_int_equal(state_count(f->state, KEY_ITEM) + state_count(f->state, KEY_PURGE), 0);
}

/* --- Items follow a new user --- */

static void a_transfer_changes_only_the_items_user(void **state)
{
    struct import_fixture *f = *state;
    struct operation expiring = on_item(OPERATION_ITEM_PUT, keys_of_s[0]);

    create_with_items(f, 0);
    expiring.item.ttl = (struct ttl){TTL_SET, TTL_MS};
    import_do(f, expiring);
    const struct item_row before = import_item_row(f, keys_of_s[0]);

    transfer(f, "ada");
    import_wait_ms(f, 1);

    const struct item_row after = import_item_row(f, keys_of_s[0]);

    assert_users(f, "ada ada ada ada ");
    assert_int_equal(count_item_changes(f, CHANGE_PUT, "ada"), 4);
    assert_int_equal(after.revision, before.revision);
    assert_int_equal(after.updated_at_ms, before.updated_at_ms);
    assert_int_equal(after.expires_at_ms, before.expires_at_ms);
}

static void erasing_the_former_user_spares_the_items(void **state)
{
    struct import_fixture *f = *state;

    create_with_items(f, 0);
    (void)import_erase(f, "nobody");
    transfer(f, "ada");
    (void)import_erase(f, "guest");

    (void)state_maintain(f->state, 1);

    assert_users(f, "ada ada ada ada ");
}

static void a_second_transfer_or_a_deletion_starts_the_purge_again(void **state)
{
    struct import_fixture *f = *state;

    create_with_items(f, 0);
    transfer(f, "ada");
    step(f, 2);
    assert_users(f, "ada ada guest guest ");

    transfer(f, NULL);
    step(f, 3);
    assert_users(f, "- - - guest ");

    delete (f);
    import_wait_ms(f, 0);
    assert_int_equal(import_counters(f).items, 0);
}

/* --- A new session does not inherit items --- */

static void a_new_session_has_none_of_its_predecessors_items(void **state)
{
    struct import_fixture *f = *state;
    struct prefix_deleted_row deleted;

    create_with_items(f, TTL_MS);
    f->state->now_ms += TTL_MS;

    create(f, "s", NULL, 0);

    assert_users(f, "");
    assert_int_equal(count_in_export(f, "\"kind\":\"item\""), 0);
    assert_int_equal(import_run(f, on_item(OPERATION_ITEM_GET, keys_of_s[0])), OUTCOME_NOT_FOUND);
    assert_int_equal(import_run(f, on_item(OPERATION_ITEM_PATCH, keys_of_s[0])), OUTCOME_NOT_FOUND);
    assert_int_equal(import_run(f, on_item(OPERATION_ITEM_ADD, keys_of_s[0])), OUTCOME_CREATED);
    import_do(f, (struct operation){OPERATION_ITEM_DELETE_PREFIX,
                                    .item.key = slice_of_string("ai-answers/")});
    assert_int_equal(prefix_deleted_row_decode(f->answer.first.row, &deleted), STATUS_OK);
    assert_int_equal(deleted.deleted, 0);
}

static void the_purge_leaves_a_new_sessions_items_unchanged(void **state)
{
    struct import_fixture *f = *state;

    create_with_items(f, TTL_MS);
    f->state->now_ms += TTL_MS;
    create(f, "s", NULL, 0);
    put(f, keys_of_s[2], "bob");

    import_wait_ms(f, 0);

    assert_users(f, "bob ");
    assert_int_equal(import_counters(f).items, 1);
}

/* --- Export and import --- */

#define SESSION(fields) "{'kind':'session','id':'s'" fields "}\n"
#define ITEM(fields)    "{'kind':'item','key':'@session/s/a','value':1" fields "}\n"

static void an_export_during_a_transfer_has_the_new_user(void **state)
{
    struct import_fixture *f = *state;

    create_with_items(f, 0);
    put(f, "@session/s/b", "bob");
    assert_int_equal(count_in_export(f, "\"user_id\":\"bob\""), 1);

    transfer(f, "ada");

    assert_int_equal(count_in_export(f, "\"user_id\":\"ada\""), 6);
}

static void an_import_skips_items_without_their_session(void **state)
{
    struct import_fixture *f = *state;

    import_begin(f, IMPORT_REPLACE);
    import_lines(f, SESSION(",'expires_at':" IMPORT_MINUTE_AGO)
                        ITEM("") "{'kind':'item','key':'other','value':1}");

    import_assert_skipped(f, "1 expired,2 expired");
    import_end(f);
    assert_int_equal(import_counters(f).items, 1);
}

static void a_files_times_neither_hide_an_item_nor_keep_it(void **state)
{
    struct import_fixture *f = *state;

    import_whole(f, IMPORT_REPLACE,
                 SESSION(",'created_at':" IMPORT_IN_MINUTE) ITEM(",'updated_at':" IMPORT_HOUR_AGO));
    put(f, keys_of_s[1], "ada");
    assert_users(f, "- ada ");

    delete (f);
    import_wait_ms(f, 0);

    assert_int_equal(import_counters(f).items, 0);
}

static void overwrite_session(struct import_fixture *f, const char *user)
{
    const struct import_record record = {
        .kind = IMPORT_SESSION,
        .replaces = import_session_row(f, "s").updated_revision,
        .session = {.id = slice_of_string("s"), .user_id = slice_of_string(user)},
    };

    f->state->now_ms++;
    import_begin(f, IMPORT_MERGE);
    import_one(f, &record);
    import_assert_skipped(f, "");
    import_end(f);
    import_wait_ms(f, 0);
}

static void an_overwritten_session_keeps_its_items(void **state)
{
    struct import_fixture *f = *state;

    create_with_items(f, 0);
    put(f, keys_of_s[0], NULL);

    overwrite_session(f, "guest");
    assert_users(f, "- guest guest guest ");
    overwrite_session(f, "ada");
    assert_users(f, "ada ada ada ada ");
    transfer(f, "bob");
    overwrite_session(f, "bob");
    assert_users(f, "bob bob bob bob ");
}

static void a_session_that_is_restored_before_the_purge_has_only_the_restored_items(void **state)
{
    struct import_fixture *f = *state;
    const struct import_record item = {
        .kind = IMPORT_ITEM,
        .replaces = UINT32_MAX,
        .item = {.key = slice_of_string(keys_of_s[1]), .value = slice_of_string("1")},
    };

    create_with_items(f, 0);
    delete (f);
    f->state->now_ms++;

    import_begin(f, IMPORT_MERGE);
    import_lines(f, SESSION(",'created_at':" IMPORT_HOUR_AGO));
    import_one(f, &item);
    import_end(f);
    import_wait_ms(f, 0);

    assert_users(f, "- ");
}

/* --- The level before --- */

static void below_the_level_such_keys_are_ordinary(void **state)
{
    struct import_fixture *f = *state;

    put(f, "@session/none/a", NULL);
    create_with_items(f, TTL_MS);
    transfer(f, "ada");
    import_wait_ms(f, 2 * TTL_MS);
    create(f, "s", "bob", 0);
    assert_int_equal(import_run(f, on_item(OPERATION_ITEM_ADD, keys_of_s[0])), OUTCOME_OK);
    assert_users(f, "- guest guest guest guest ");
    assert_int_equal(count_in_export(f, "\"kind\":\"item\""), 5);
    delete (f);
    import_wait_ms(f, 0);
    assert_users(f, "- guest guest guest guest ");

    import_whole(f, IMPORT_REPLACE, ITEM(""));
    assert_users(f, "- ");
}

static void items_whose_session_ended_below_the_level_stay_until_they_are_deleted(void **state)
{
    struct import_fixture *f = *state;

    create_with_items(f, 0);
    delete (f);

    raise_level(f, FEATURE_LEVEL_SESSION_ITEMS);
    import_wait_ms(f, 2 * LIMIT_TOMBSTONE_MS);

    assert_users(f, "guest guest guest guest ");
    import_do(f, item_delete(keys_of_s[0]));
    assert_users(f, "guest guest guest ");
}

static void items_from_below_the_level_end_with_their_session(void **state)
{
    struct import_fixture *f = *state;

    put(f, "@session/s/older", "bob");
    f->state->now_ms++;
    create_with_items(f, 0);
    raise_level(f, FEATURE_LEVEL_SESSION_ITEMS);
    assert_users(f, "guest guest guest guest ");

    delete (f);
    import_wait_ms(f, 0);

    assert_int_equal(import_counters(f).items, 0);
}

int main(void)
{
#define TEST(test)   cmocka_unit_test_setup_teardown(test, setup, import_teardown)
#define BEFORE(test) cmocka_unit_test_setup_teardown(test, setup_before, import_teardown)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_four_forms_name_a_session),
        TEST(a_write_needs_a_live_session),
        TEST(a_transaction_can_create_the_session_first),
        TEST(a_deletion_takes_the_items_of_its_session_only),
        TEST(a_session_without_items_queues_no_purge_of_them),
        TEST(an_expiry_takes_the_items),
        TEST(an_erasure_finishes_after_the_items_are_gone),
        TEST(a_purge_takes_bounded_steps_and_survives_a_restart),
        TEST(large_values_count_against_the_budget),
        TEST(a_deleted_namespace_ends_the_purge),
        TEST(a_transfer_changes_only_the_items_user),
        TEST(erasing_the_former_user_spares_the_items),
        TEST(a_second_transfer_or_a_deletion_starts_the_purge_again),
        TEST(a_new_session_has_none_of_its_predecessors_items),
        TEST(the_purge_leaves_a_new_sessions_items_unchanged),
        TEST(an_export_during_a_transfer_has_the_new_user),
        TEST(an_import_skips_items_without_their_session),
        TEST(a_files_times_neither_hide_an_item_nor_keep_it),
        TEST(an_overwritten_session_keeps_its_items),
        TEST(a_session_that_is_restored_before_the_purge_has_only_the_restored_items),
        BEFORE(below_the_level_such_keys_are_ordinary),
        BEFORE(items_whose_session_ended_below_the_level_stay_until_they_are_deleted),
        BEFORE(items_from_below_the_level_end_with_their_session),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
