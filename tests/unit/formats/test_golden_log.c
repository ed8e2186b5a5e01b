/* What is in the log: commands and entries of earlier releases are read, and written as they were.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/schema/command.h"
#include "storage/schema/entry.h"
#include "tests/lib/base/golden.h"

#define TEXT(literal) slice_of(literal, sizeof(literal) - 1)

static struct text_field set(const char *text)
{
    return (struct text_field){FIELD_SET, slice_of_string(text)};
}

/* --- Commands --- */

/* Each field has a value of its own: what is read and written again as the same bytes was read into
 * the right fields. */
static void check_command(const char *name, const struct command *command)
{
    struct buffer written = BUFFER_EMPTY;
    struct buffer again = BUFFER_EMPTY;
    struct command read;
    struct error error;

    command_encode(command, &written);
    golden_check(name, buffer_slice(&written));

    assert_int_equal(command_decode(golden_sample(name), &read, &error), STATUS_OK);
    command_encode(&read, &again);
    assert_true(slice_equals(buffer_slice(&again), buffer_slice(&written)));
    command_close(&read);
    buffer_close(&written);
    buffer_close(&again);
}

/* In "ns"; "" with those that belong to no namespace. */
static void check_operation(const char *name, const char *ns, struct operation operation)
{
    check_command(
        name,
        &(struct command){.ns = slice_of_string(ns), .n_operations = 1, .operations = &operation});
}

static void operations_on_items(void **state)
{
    struct item_operation item = {.key = TEXT("a/b"), .value = TEXT("{\"n\":1}")};
    struct item_operation all = {.key = TEXT("a/b"),
                                 .value = TEXT("value"),
                                 .content = CONTENT_BYTES,
                                 .content_type = TEXT("text/plain"),
                                 .ttl = {TTL_SET, 5000},
                                 .user_id = set("user")};
    struct item_operation name = {.key = TEXT("a/b")};
    struct condition tags = {CONDITION_TAGS, 2, {7, 8}};
    struct condition any = {.kind = CONDITION_ANY};

    (void)state;
    check_operation("item_put", "ns", (struct operation){OPERATION_ITEM_PUT, .item = item});
    check_operation("item_put-all", "ns",
                    (struct operation){
                        OPERATION_ITEM_PUT, {.if_match = tags, .if_none_match = any}, .item = all});
    check_operation("item_patch", "ns", (struct operation){OPERATION_ITEM_PATCH, .item = item});
    item.ttl.kind = TTL_CLEAR;
    item.user_id.kind = FIELD_NULL;
    check_operation("item_patch-null", "ns",
                    (struct operation){OPERATION_ITEM_PATCH,
                                       {.if_match = any, .if_none_match = tags},
                                       .item = item});
    check_operation(
        "item_delete-epoch", "ns",
        (struct operation){OPERATION_ITEM_DELETE,
                           {.if_match = any, .if_none_match = tags, .has_epoch = true, .epoch = 9},
                           .item = name});
    check_operation("item_delete", "ns", (struct operation){OPERATION_ITEM_DELETE, .item = name});
    check_operation("item_touch", "ns", (struct operation){OPERATION_ITEM_TOUCH, .item = name});
    check_operation("item_check", "ns", (struct operation){OPERATION_ITEM_CHECK, .item = name});
    check_operation("item_delete_prefix", "ns",
                    (struct operation){OPERATION_ITEM_DELETE_PREFIX, .item = name});
    check_operation("item_get", "ns", (struct operation){OPERATION_ITEM_GET, .item = name});
    check_operation("item_delete-optional", "ns",
                    (struct operation){OPERATION_ITEM_DELETE, .item = name, .is_optional = true});
}

static struct session_fields all_fields(void)
{
    return (struct session_fields){.agent_id = set("agent"),
                                   .user_id = set("user"),
                                   .status_kind = FIELD_SET,
                                   .status = SESSION_PAUSED,
                                   .metadata = set("{\"m\":\"1\"}"),
                                   .state = set("{\"s\":1}"),
                                   .ttl = {TTL_SET, 5000},
                                   .sliding_kind = FIELD_SET,
                                   .sliding = true,
                                   .write_policy_kind = FIELD_SET,
                                   .write_policy = WRITE_POLICY_OWNER};
}

static void operations_on_sessions(void **state)
{
    struct session_operation name = {.id = TEXT("s1")};
    struct session_operation all = {TEXT("s1"), all_fields(), true};
    struct session_operation null = {.id = TEXT("s1"),
                                     .fields = {.agent_id.kind = FIELD_NULL,
                                                .status_kind = FIELD_NULL,
                                                .ttl.kind = TTL_CLEAR,
                                                .sliding_kind = FIELD_NULL,
                                                .write_policy_kind = FIELD_NULL}};

    (void)state;
    check_operation("session_put", "ns",
                    (struct operation){OPERATION_SESSION_PUT, .session = name});
    check_operation("session_put-all", "ns",
                    (struct operation){OPERATION_SESSION_PUT, .session = all});
    check_operation("session_patch-null", "ns",
                    (struct operation){OPERATION_SESSION_PATCH, .session = null});
    check_operation("session_delete-conditions", "ns",
                    (struct operation){OPERATION_SESSION_DELETE,
                                       {.has_epoch = true,
                                        .epoch = 9,
                                        .task_id = TEXT("t"),
                                        .task_epoch = 10,
                                        .session_id = TEXT("s"),
                                        .session_user = TEXT("u")},
                                       .session = name});
    check_operation("session_delete", "ns",
                    (struct operation){OPERATION_SESSION_DELETE, .session = name});
    check_operation("session_touch", "ns",
                    (struct operation){OPERATION_SESSION_TOUCH, .session = name});
    check_operation("session_check", "ns",
                    (struct operation){OPERATION_SESSION_CHECK, .session = name});
    check_operation("session_get", "ns",
                    (struct operation){OPERATION_SESSION_GET, .session = name});
}

static void operations_on_events(void **state)
{
    struct new_event event = {.type = TEXT("type"), .data = TEXT("{}")};
    struct new_event events[] = {
        {.id = TEXT("e1"), .type = TEXT("type"), .data = TEXT("{\"n\":1}")},
        {.id = TEXT("e2"), .type = TEXT("other"), .data = TEXT("[2]")}};
    struct new_event mixed[] = {{TEXT("e0"), TEXT("type"), TEXT("frames"), 600, {7, 8}}, events[0]};
    struct append_operation append = {.session_id = TEXT("s1"), .n_events = 1, .events = &event};
    struct append_operation all = {.session_id = TEXT("s1"),
                                   .n_events = 2,
                                   .events = events,
                                   .has_expected_seq = true,
                                   .expected_seq = 3,
                                   .has_truncate_after = true,
                                   .truncate_after = 4,
                                   .state_patch = TEXT("{\"s\":null}"),
                                   .has_create = true,
                                   .create = all_fields()};
    struct trim_operation trim = {.session_id = TEXT("s1"), .seq = 5};
    struct trim_operation rewind = {TEXT("s1"), true, 5, true, 6};

    (void)state;
    check_operation("events_append", "ns",
                    (struct operation){OPERATION_EVENTS_APPEND, .append = append});
    check_operation("events_append-all", "ns",
                    (struct operation){OPERATION_EVENTS_APPEND, .append = all});
    append.n_events = 2;
    append.events = mixed;
    check_operation("events_append-compressed", "ns",
                    (struct operation){OPERATION_EVENTS_APPEND, .append = append});
    check_operation("events_delete", "ns",
                    (struct operation){OPERATION_EVENTS_DELETE, .trim = trim});
    check_operation("events_delete-all", "ns",
                    (struct operation){OPERATION_EVENTS_DELETE, .trim = rewind});
}

static void operations_on_namespaces(void **state)
{
    struct namespace_operation ns = {.name = TEXT("ns"), .metadata = set("{\"m\":\"1\"}")};
    struct namespace_operation limited = {TEXT("ns"), set("{}"), 5, .quotas = {1, 0, 2}};
    struct namespace_operation mode = {.name = TEXT("ns"), .has_mode = true, NAMESPACE_READ_ONLY};
    struct namespace_operation name = {.name = TEXT("ns")};

    (void)state;
    check_operation("namespace_put", "", (struct operation){OPERATION_NAMESPACE_PUT, .ns = ns});
    check_operation("namespace_patch", "", (struct operation){OPERATION_NAMESPACE_PATCH, .ns = ns});
    check_operation("namespace_patch-quotas", "",
                    (struct operation){OPERATION_NAMESPACE_PATCH, .ns = limited});
    limited = (struct namespace_operation){TEXT("ns"), set("{}"), 9, .quotas = {1, 0, 0, 3}};
    check_operation("namespace_patch-answers", "",
                    (struct operation){OPERATION_NAMESPACE_PATCH, .ns = limited});
    check_operation("namespace_patch-mode", "",
                    (struct operation){OPERATION_NAMESPACE_PATCH, .ns = mode});
    check_operation("namespace_delete", "",
                    (struct operation){OPERATION_NAMESPACE_DELETE, .ns = name});
}

static void operations_of_the_cluster(void **state)
{
    struct member_operation member = {.id = 1, .wanted = MEMBER_STANDBY, .is_forced = true};
    struct member_operation all = {1,           TEXT("n1"),  TEXT("h:1"), TEXT("h:2"), TEXT("zone"),
                                   TEXT("1.0"), MEMBER_AUTO, true,        false,       true};

    (void)state;
    check_operation("member_put", "", (struct operation){OPERATION_MEMBER_PUT, .member = all});
    check_operation("member_add", "", (struct operation){OPERATION_MEMBER_ADD, .member = all});
    check_operation("member_change", "",
                    (struct operation){OPERATION_MEMBER_CHANGE, .member = member});
    check_operation("member_remove", "",
                    (struct operation){OPERATION_MEMBER_REMOVE, .member = member});
    check_operation("member_damaged", "",
                    (struct operation){OPERATION_MEMBER_DAMAGED, .member = member});
    check_operation("maintain", "", (struct operation){OPERATION_MAINTAIN, .maintain = {256}});
    check_operation("feature_raise", "",
                    (struct operation){OPERATION_FEATURE_RAISE, .feature_level = 2});
    check_operation("user_erase", "ns",
                    (struct operation){OPERATION_USER_ERASE, .erasure = {TEXT("user")}});
}

static void operations_on_tokens(void **state)
{
    struct token_operation name = {.name = TEXT("web")};
    struct token_operation all = {.name = TEXT("web"),
                                  .rights = set("write:shop monitor"),
                                  .hashes = set("0123456789abcdef0123456789abcdef"
                                                "fedcba9876543210fedcba9876543210"),
                                  .ttl = {TTL_SET, 5000}};

    (void)state;
    check_operation("token_put", "", (struct operation){OPERATION_TOKEN_PUT, .token = all});
    check_operation("token_patch", "", (struct operation){OPERATION_TOKEN_PATCH, .token = name});
    check_operation("token_delete", "", (struct operation){OPERATION_TOKEN_DELETE, .token = name});
}

static void operations_on_issuers(void **state)
{
    struct issuer_operation name = {.name = TEXT("users")};
    struct issuer_operation all = {.name = TEXT("users"),
                                   .issuer = set("https://id.invalid"),
                                   .audience = set("shop"),
                                   .subject = set("uid"),
                                   .keys = set("{\"keys\":[]}"),
                                   .rights = set("own:shop read:shop"),
                                   .origins = set("https://shop.invalid")};

    (void)state;
    check_operation("issuer_put", "", (struct operation){OPERATION_ISSUER_PUT, .issuer = all});
    check_operation("issuer_patch", "", (struct operation){OPERATION_ISSUER_PATCH, .issuer = name});
    check_operation("issuer_delete", "",
                    (struct operation){OPERATION_ISSUER_DELETE, .issuer = name});
    all.audience = set("web\nios");
    all.audience_claim = set("azp");
    check_operation("issuer_put-audiences", "",
                    (struct operation){OPERATION_ISSUER_PUT, .issuer = all});
    all.keys_url = set("https://id.invalid/keys");
    check_operation("issuer_put-keys_url", "",
                    (struct operation){OPERATION_ISSUER_PUT, .issuer = all});
}

static void transaction_with_an_idempotency_key(void **state)
{
    struct operation operations[] = {
        {OPERATION_ITEM_DELETE, .item = {.key = TEXT("a")}},
        {OPERATION_SESSION_DELETE, .session = {.id = TEXT("s1")}},
    };

    (void)state;
    check_command("transaction",
                  &(struct command){
                      TEXT("ns"), TEXT("key"), {1, 2}, true, 2, operations, false, 0, {0}, {0}});
    check_command(
        "transaction-key-time",
        &(struct command){TEXT("ns"),
                          TEXT("000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"),
                          {1, 2},
                          true,
                          2,
                          operations,
                          true,
                          0x018bcfe56800,
                          {0},
                          {0}});
    check_command("transaction-caller", &(struct command){.ns = TEXT("ns"),
                                                          .is_transaction = true,
                                                          .n_operations = 2,
                                                          .operations = operations,
                                                          .caller = TEXT("web")});
    check_command("credential-token",
                  &(struct command){.ns = TEXT("ns"),
                                    .n_operations = 1,
                                    .operations = operations,
                                    .credential = {CREDENTIAL_TOKEN, TEXT("web"), 300}});
    check_command("credential-issuers",
                  &(struct command){.ns = TEXT("ns"),
                                    .n_operations = 1,
                                    .operations = operations,
                                    .credential = {.kind = CREDENTIAL_ISSUERS, .revision = 5}});
}

/* --- Entries --- */

static void add_bundle(struct buffer *entry, uint64_t sequence, const char *const *commands,
                       uint32_t n_commands)
{
    struct buffer bundle = BUFFER_EMPTY;
    size_t offset = bundle_begin(&bundle, 11, 12, sequence);

    for (uint32_t i = 0; i < n_commands; i++) {
        bundle_add_command(&bundle, golden_sample(commands[i]));
    }
    bundle_finish(&bundle, offset, n_commands);
    entry_add_bundle(entry, buffer_slice(&bundle));
    buffer_close(&bundle);
}

/* The commands of the next bundle are these. */
static void check_bundle(struct slice *walk, uint64_t sequence, const char *const *commands,
                         uint32_t n_commands)
{
    struct bundle bundle;
    struct slice command;

    assert_true(entry_next_bundle(walk, &bundle));
    assert_int_equal(bundle.origin, 11);
    assert_int_equal(bundle.boot, 12);
    assert_int_equal(bundle.sequence, sequence);
    assert_int_equal(bundle.n_commands, n_commands);
    for (uint32_t i = 0; i < n_commands; i++) {
        assert_true(bundle_next_command(&bundle.commands, &command));
        assert_true(slice_equals(command, golden_sample(commands[i])));
    }
    assert_false(bundle_next_command(&bundle.commands, &command));
}

static void entry_with_two_bundles(void **state)
{
    static const char *const first[] = {"item_put", "transaction"};
    static const char *const second[] = {"maintain"};
    struct buffer written = BUFFER_EMPTY;
    struct entry entry;
    struct error error;

    (void)state;
    entry_begin(&written, 1, ENTRY_FLAG_NEW_LEADER, 13, 14);
    add_bundle(&written, 15, first, 2);
    add_bundle(&written, 16, second, 1);
    entry_finish(&written);
    golden_check("entry", buffer_slice(&written));
    buffer_close(&written);

    assert_int_equal(entry_decode(golden_sample("entry"), &entry, &error), STATUS_OK);
    assert_int_equal(entry.feature_level, 1);
    assert_int_equal(entry.flags, ENTRY_FLAG_NEW_LEADER);
    assert_int_equal(entry.term, 13);
    assert_int_equal(entry.time_ms, 14);
    assert_int_equal(entry.n_bundles, 2);
    check_bundle(&entry.bundles, 15, first, 2);
    check_bundle(&entry.bundles, 16, second, 1);
}

static void entries_have_their_index_from_level_7(void **state)
{
    static const char *const names[] = {"entry_of_level_6", "entry_of_level_7"};
    const uint64_t index = 0x1512131415;

    (void)state;
    for (unsigned level = 6; level <= 7; level++) {
        struct buffer written = BUFFER_EMPTY;
        struct entry entry;

        entry_begin(&written, level, 0, 13, 14);
        entry_set_index(&written, index);
        entry_finish(&written);
        golden_check(names[level - 6], buffer_slice(&written));
        assert_int_equal(entry_decode(buffer_slice(&written), &entry, NULL), STATUS_OK);
        assert_int_equal(entry.low_index, level == 6 ? 0 : 0x12131415);
        buffer_close(&written);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(operations_on_items),
        cmocka_unit_test(operations_on_sessions),
        cmocka_unit_test(operations_on_events),
        cmocka_unit_test(operations_on_namespaces),
        cmocka_unit_test(operations_of_the_cluster),
        cmocka_unit_test(operations_on_tokens),
        cmocka_unit_test(operations_on_issuers),
        cmocka_unit_test(transaction_with_an_idempotency_key),
        cmocka_unit_test(entry_with_two_bundles),
        cmocka_unit_test(entries_have_their_index_from_level_7),
    };

    golden_open("log.txt");
    return cmocka_run_group_tests(tests, NULL, NULL) + golden_close();
}
