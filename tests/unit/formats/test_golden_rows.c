/* Rows of earlier releases are read, and written as they were; other bytes are refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/nouns/issuer.h"
#include "storage/nouns/token.h"
#include "storage/schema/rows.h"
#include "tests/lib/base/golden.h"

#define TEXT(literal) slice_of(literal, sizeof(literal) - 1)

/* Read a row, and write what was read. */
typedef enum status (*copy_cb)(struct slice bytes, struct buffer *copy);

static void check_refusals(struct slice sample, copy_cb copy)
{
    struct buffer bytes = BUFFER_EMPTY;
    struct buffer none = BUFFER_EMPTY;

    buffer_append_slice(&bytes, sample);
    buffer_append_byte(&bytes, 0);
    for (size_t size = 0; size <= bytes.size; size++) {
        if (size != sample.size) {
            assert_int_equal(copy(slice_of(bytes.data, size), &none), STATUS_CORRUPT);
        }
    }
    bytes.data[0] = UINT8_MAX;
    assert_int_equal(copy(buffer_slice(&bytes), &none), STATUS_UNSUPPORTED);
    buffer_close(&bytes);
}

/* @written is a row in which each field has a value of its own: what is read and written again as
 * the same bytes was read into the right fields. */
static void check(const char *name, struct slice written, copy_cb copy)
{
    struct buffer copied = BUFFER_EMPTY;

    golden_check(name, written);

    assert_int_equal(copy(golden_sample(name), &copied), STATUS_OK);
    assert_true(slice_equals(buffer_slice(&copied), written));
    check_refusals(written, copy);
    buffer_close(&copied);
}

#define DEFINE_CHECK(type)                                                                         \
    static enum status copy_##type(struct slice bytes, struct buffer *copy)                        \
    {                                                                                              \
        struct type row;                                                                           \
        enum status status = type##_decode(bytes, &row);                                           \
                                                                                                   \
        if (status == STATUS_OK) {                                                                 \
            type##_encode(&row, copy);                                                             \
        }                                                                                          \
        return status;                                                                             \
    }                                                                                              \
                                                                                                   \
    static void check_##type(const char *name, struct type row)                                    \
    {                                                                                              \
        struct buffer written = BUFFER_EMPTY;                                                      \
                                                                                                   \
        type##_encode(&row, &written);                                                             \
        check(name, buffer_slice(&written), copy_##type);                                          \
        buffer_close(&written);                                                                    \
    }

DEFINE_CHECK(namespace_row)
DEFINE_CHECK(namespace_counters)
DEFINE_CHECK(item_row)
DEFINE_CHECK(session_row)
DEFINE_CHECK(event_row)
DEFINE_CHECK(append_row)
DEFINE_CHECK(trim_row)
DEFINE_CHECK(prefix_deleted_row)
DEFINE_CHECK(maintained_row)
DEFINE_CHECK(member_row)
DEFINE_CHECK(removed_member_row)
DEFINE_CHECK(origin_row)
DEFINE_CHECK(erasure_row)
DEFINE_CHECK(token_row)
DEFINE_CHECK(issuer_row)
DEFINE_CHECK(issuers_row)

static struct session_row make_session(void)
{
    return (struct session_row){
        .id = TEXT("s1"),
        .object_id = 1,
        .agent_id = TEXT("agent"),
        .user_id = TEXT("user"),
        .status = SESSION_CLOSED,
        .metadata = TEXT("{\"m\":\"1\"}"),
        .state = TEXT("{\"s\":1}"),
        .state_bytes = 2,
        .ttl_ms = 3,
        .sliding = true,
        .write_policy = WRITE_POLICY_OWNER,
        .revision = 4,
        .updated_revision = 5,
        .first_seq = 6,
        .last_seq = 7,
        .next_seq = 8,
        .event_count = 9,
        .event_bytes = 10,
        .log_count = 11,
        .log_bytes = 12,
        .epoch = 13,
        .created_at_ms = 14,
        .updated_at_ms = 15,
        .expires_at_ms = 16,
    };
}

static struct session_row make_owned_session(void)
{
    struct session_row row = make_session();

    row.owner = TEXT("a/i");
    row.owner_epoch = 17;
    row.owner_address = TEXT("ws:h");
    return row;
}

static struct session_row make_newest_session(void)
{
    struct session_row row = make_owned_session();

    row.user_index_revision = 18;
    return row;
}

static struct session_row make_imported_session(void)
{
    struct session_row row = make_newest_session();

    row.numbers_above = 19;
    return row;
}

static void rows_are_as_they_were(void **state)
{
    (void)state;
    check_namespace_row("namespace_row",
                        (struct namespace_row){TEXT("ns"), 1, 2, 3, TEXT("{}"), .quotas = {0}});
    check_namespace_row(
        "namespace_row-quotas",
        (struct namespace_row){TEXT("ns"), 1, 2, 3, TEXT("{}"), .quotas = {4, 5, 6}});
    check_namespace_counters("namespace_counters",
                             (struct namespace_counters){1, {2, 3, 4}, 5, 6, 7, .instances = 0});
    check_namespace_counters(
        "namespace_counters-tasks",
        (struct namespace_counters){1, {2, 3, 4}, 5, 6, 7, 8, {9, 10, 11, 12, 13}, 0});
    check_namespace_row(
        "namespace_row-answers",
        (struct namespace_row){TEXT("ns"), 1, 2, 3, TEXT("{}"), .quotas = {4, 5, 6, 7}});
    check_namespace_row(
        "namespace_row-imported",
        (struct namespace_row){
            TEXT("ns"), 1, 2, 3, TEXT("{}"), {4, 5, 6, 7}, NAMESPACE_READ_ONLY, 8, 9});
    check_namespace_counters(
        "namespace_counters-answers",
        (struct namespace_counters){1, {2, 3, 4}, 5, 6, 7, 8, {9, 10, 11, 12, 13}, 14});
    check_item_row("item_row", (struct item_row){TEXT("key"), 1, CONTENT_BYTES, TEXT("a/b"), 2,
                                                 TEXT("user"), 3, 4, 5, 6, TEXT("value")});
    check_session_row("session_row", make_session());
    check_session_row("session_row-owned", make_owned_session());
    check_session_row("session_row-user-index", make_newest_session());
    check_session_row("session_row-imported", make_imported_session());
    check_event_row("event_row",
                    (struct event_row){1, TEXT("id"), TEXT("type"), TEXT("{\"n\":1}"), 2, 3, 4, 5});
    check_append_row("append_row", (struct append_row){1, 2, true, false});
    check_append_row("append_row-created", (struct append_row){1, 2, false, true});
    check_trim_row("trim_row", (struct trim_row){1, 2, 3});
    check_prefix_deleted_row("prefix_deleted_row", (struct prefix_deleted_row){1, true});
    check_maintained_row("maintained_row", (struct maintained_row){1, true});
    check_member_row("member_row",
                     (struct member_row){1, TEXT("n1"), TEXT("h:1"), TEXT("h:2"), TEXT("zone"),
                                         TEXT("1.0"), MEMBER_STANDBY, true, false});
    check_member_row("member_row-forced",
                     (struct member_row){.id = 1, .wanted = MEMBER_AUTO, .is_forced = true});
    check_removed_member_row(
        "removed_member_row",
        (struct removed_member_row){1, TEXT("n1"), TEXT("h:1"), TEXT("h:2"), true, 0});
    check_removed_member_row(
        "removed_member_row-temporary",
        (struct removed_member_row){1, TEXT("n1"), TEXT("h:1"), TEXT("h:2"), false, 2});
    check_origin_row("origin_row", (struct origin_row){.revision = 1, .numbers_above = 2});
    check_erasure_row("erasure_row", (struct erasure_row){1, TEXT("user"), ERASURE_TASKS,
                                                          TEXT("key"), 2, 3, 4, 5, 6, 7, 0, 0});
    check_erasure_row("erasure_row-user_hash", (struct erasure_row){.id = 1, .user_hash = 8});
    check_erasure_row("erasure_row-next_task", (struct erasure_row){.id = 1, .next_task = 9});
    check_token_row(
        "token_row",
        (struct token_row){
            TEXT("web"), TEXT("read:shop monitor"), 2, {{1, 2, 3}, {4, 5, 6}}, 7, 8, 9, 10});
    check_issuer_row("issuer_row",
                     (struct issuer_row){TEXT("users"), TEXT("https://id.invalid"), TEXT("shop"),
                                         TEXT("uid"), TEXT("{\"keys\":[]}"), TEXT("own:shop"),
                                         TEXT("https://shop.invalid"), 1, 2, TEXT(""), TEXT("")});
    check_issuer_row("issuer_row-audiences", (struct issuer_row){.name = TEXT("users"),
                                                                 .audience = TEXT("web\nios"),
                                                                 .audience_claim = TEXT("azp")});
    check_issuer_row("issuer_row-keys_url",
                     (struct issuer_row){.keys_url = TEXT("https://id.invalid/keys")});
    check_issuers_row("issuers_row", (struct issuers_row){1, 2});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rows_are_as_they_were),
    };

    golden_open("rows.txt");
    return cmocka_run_group_tests(tests, NULL, NULL) + golden_close();
}
