/* The export of a namespace that was written through the API: what is in it, and GET export. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>
#include <zstd.h>

#include "base/os/log.h"
#include "storage/nouns/event_log.h"
#include "storage/schema/feature.h"
#include "storage/schema/keys.h"
#include "tests/lib/api/api_fixture.h"
#include "tests/lib/storage/export_text.h"

#define CLUSTER "01234567-89ab-cdef-0123-456789abcdef"
#define PATH    NS "/export"
#define BYTES   "Content-Type: application/octet-stream\r\n"
#define UUID_7  "01890a5d-ac96-774b-bcce-%012u"

static struct buffer text; /* Of the last export. */

static int setup(void **state)
{
    int rv = api_setup(state);
    struct api_fixture *f = *state;

    memcpy(f->node->status.cluster_id, CLUSTER, sizeof CLUSTER);
    return rv;
}

static int teardown(void **state)
{
    buffer_close(&text);
    return api_teardown(state);
}

static void raise_level(struct api_fixture *f, unsigned level)
{
    fake_node_operate(f->node, &(struct operation){.kind = OPERATION_FEATURE_RAISE,
                                                   .feature_level = (uint8_t)level});
}

static void call(struct api_fixture *f, const char *method, const char *target, const char *body)
{
    const struct reply *reply = api_call(f, method, target, "", body);

    if (reply->status >= 300) {
        fail_msg("%s %s: %s", method, target, reply_body(reply));
    }
}

static void export(struct api_fixture *f)
{
    export_text_make(f->node->state, (struct export_options){.name = slice_of_string("default")},
                     &text);
}

static unsigned count(const char *part)
{
    return export_text_count(buffer_slice(&text), part);
}

/* The export has these parts in this order. The list ends with NULL. */
static void assert_parts(const char *const *parts)
{
    const char *rest = (const char *)text.data;

    for (; *parts != NULL && rest != NULL; parts++) {
        rest = strstr(rest, *parts);
        if (rest == NULL) {
            fail_msg("%s is missing in\n%.6000s", *parts, (const char *)text.data);
        }
    }
}

#define ASSERT_PARTS(...) assert_parts((const char *const[]){__VA_ARGS__, NULL})

/* --- What is in it --- */

static void write_first_level(struct api_fixture *f)
{
    call(f, "PUT", NS "/sessions/z", "{\"user_id\":\"ann\",\"state\":{\"n\":1}}");
    call(f, "POST", NS "/sessions/z/events",
         "{\"events\":[{\"id\":\"e1\",\"type\":\"t\",\"data\":\"one\"},"
         "{\"id\":\"e2\",\"type\":\"t\",\"data\":\"two\"}]}");
    call(f, "POST", NS "/sessions/z/events",
         "{\"truncate_after\":1,\"events\":[{\"id\":\"e3\",\"type\":\"t\",\"data\":null}]}");
    call(f, "PUT", NS "/sessions/a", "{}");
    call(f, "PUT", NS "/sessions/gone", "{}");
    call(f, "DELETE", NS "/sessions/gone", NULL);
    (void)api_expect(f, "PUT", NS "/items/bytes", BYTES, "\xff", 201, NULL);
    (void)api_expect(f, "PUT", NS "/items/json", "Idempotency-Key: k1\r\n", "[ 1.50 ]", 201, NULL);
}

static void assert_first_level(void)
{
    ASSERT_PARTS(
        "\"kind\":\"session\",\"id\":\"z\",\"agent_id\":null,\"user_id\":\"ann\"",
        "\"state\":{\"n\":1}", "\"last_seq\":3,\"next_seq\":4",
        "\"seq\":1,\"id\":\"e1\",\"type\":\"t\",\"data\":\"one\"",
        "\"seq\":3,\"id\":\"e3\",\"type\":\"t\",\"data\":null",
        "\"id\":\"e1\",\"seq\":1,\"first_seq\":1,\"last_seq\":2,\"session_created\":false}",
        "\"id\":\"e2\",\"seq\":2,\"first_seq\":1,\"last_seq\":2,", "\"hash\":\"",
        "\"kind\":\"session\",\"id\":\"a\"", "\"value_base64\":\"/w==\"",
        "\"value_text\":\"[ 1.50 ]\"", "\"kind\":\"deleted_session\",\"id\":\"gone\"",
        "\"kind\":\"answer\",\"key\":\"k1\"");
    assert_int_equal(count("\"kind\":\"event\""), 2);
    assert_int_equal(count("\"kind\":\"event_id\""), 2);
}

static void write_second_level(struct api_fixture *f)
{
    call(f, "POST", NS "/tasks",
         "{\"tasks\":[{\"id\":\"y\",\"agent_id\":\"mail\",\"payload\":123456789012345678901234567},"
         "{\"id\":\"x\",\"agent_id\":\"mail\",\"blocks\":\"y\",\"payload\":\"\\ud83d\"}]}");
    call(f, "PUT", NS "/schedules/c", "{\"cron\":\"0 3 * * *\",\"task\":{\"agent_id\":\"mail\"}}");
    call(f, "DELETE", NS "/users/bob", NULL);
}

static void assert_second_level(void)
{
    ASSERT_PARTS("\"kind\":\"agent\",\"id\":\"mail\"", "\"kind\":\"session\"", "\"kind\":\"item\"",
                 "\"kind\":\"task\",\"id\":\"y\"", "\"payload\":123456789012345678901234567,",
                 "\"kind\":\"task\",\"id\":\"x\"", "\"blocks\":\"y\"", "\"payload\":\"\\ud83d\"",
                 "\"kind\":\"schedule\",\"id\":\"c\"", "\"task\":{\"agent_id\":\"mail\"",
                 "\"kind\":\"erasure\"", "\"user_id\":\"bob\"", "\"kind\":\"deleted_session\"");
}

/* Each level stores other records. The state is exported at the level that wrote it, and later. */
static void states_of_every_level_are_exported(void **state)
{
    (void)state; /* Each level needs a fixture of its own. */
    for (unsigned first = 1; first <= FEATURE_LEVEL; first++) {
        struct api_fixture *f;
        void *fixture;

        assert_int_equal(setup(&fixture), 0);
        f = fixture;
        state_free(f->node->state);
        f->node->state = state_new();
        f->thread.store = f->node->state->store;
        raise_level(f, first);
        write_first_level(f);
        for (unsigned level = first; level <= FEATURE_LEVEL; level++) {
            raise_level(f, level);
            if (level == (first == 1 ? 2 : first)) {
                write_second_level(f);
            }
            export(f);
            assert_first_level();
            if (level > 1) {
                assert_second_level();
            }
        }
        assert_int_equal(teardown(&fixture), 0);
    }
}

static void what_has_expired_is_left_out_before_it_is_removed(void **state)
{
    struct api_fixture *f = *state;

    call(f, "PUT", NS "/sessions/s", "{\"ttl_ms\":86400000,\"sliding\":false}");
    call(f, "PUT", NS "/sessions/gone", "{}");
    call(f, "DELETE", NS "/sessions/gone", NULL);
    (void)api_expect(f, "PUT", NS "/items/i?ttl_ms=86400000", "Idempotency-Key: k\r\n", "1", 201,
                     NULL);
    f->node->state->now_ms += 86400000 - 1;
    call(f, "PUT", "/v1/namespaces/other", "{}");
    call(f, "PUT", "/v1/namespaces/other/items/i", "1");
    export(f);
    assert_int_equal(count("\n"), 6);

    f->node->state->now_ms += 1;
    call(f, "PUT", "/v1/namespaces/other/items/i", "2");
    export(f);

    assert_int_equal(count("\n"), 2);
}

static void append_with_uuid(struct api_fixture *f, unsigned number)
{
    char body[128];

    (void)snprintf(body, sizeof body,
                   "{\"events\":[{\"id\":\"" UUID_7 "\",\"type\":\"t\",\"data\":1}]}", number);
    call(f, "POST", NS "/sessions/s/events", body);
}

/* Until such events are purged, only they lead to their ids. */
static void ids_of_events_that_wait_to_be_purged_are_exported(void **state)
{
    const unsigned cut = EVENT_LOG_DELETE_NOW + 1;
    struct api_fixture *f = *state;
    char target[64];

    call(f, "PUT", NS "/sessions/s", "{}");
    for (unsigned i = 1; i <= 2 * cut + 1; i++) {
        append_with_uuid(f, i);
    }
    (void)snprintf(target, sizeof target, NS "/sessions/s/events?after_seq=%u", cut + 1);
    call(f, "DELETE", target, NULL);
    (void)snprintf(target, sizeof target, NS "/sessions/s/events?before_seq=%u", cut + 1);
    call(f, "DELETE", target, NULL);
    append_with_uuid(f, 0);
    assert_int_equal(state_count(f->node->state, KEY_EVENT), 2 * cut + 2);

    for (unsigned round = 0; round < 2; round++) {
        export(f);
        assert_int_equal(count("\"kind\":\"event\""), 2);
        assert_int_equal(count("\"kind\":\"event_id\""), 2 * cut);
        assert_int_equal(count("\"hash\""), 2 * cut);
        (void)state_maintain(f->node->state, LIMIT_MAINTENANCE_RECORDS);
    }
    assert_int_equal(state_count(f->node->state, KEY_EVENT), 2);
}

static void lists_longer_than_a_page_are_whole(void **state)
{
    const unsigned n = LIMIT_PAGE_SCAN + 1;
    struct api_fixture *f = *state;
    char target[64];

    for (unsigned i = 0; i < n; i++) {
        (void)snprintf(target, sizeof target, NS "/sessions/s%u", i);
        call(f, "PUT", target, "{}");
        call(f, "POST", NS "/sessions/s0/events", "{\"events\":[{\"type\":\"t\",\"data\":1}]}");
    }

    export(f);

    assert_int_equal(count("\"kind\":\"session\""), n);
    assert_int_equal(count("\"kind\":\"event\""), n);
}

static void a_compressed_event_is_exported_plain(void **state)
{
    struct api_fixture *f = *state;
    char body[100100];

    (void)snprintf(body, sizeof body,
                   "{\"create\":{},\"events\":[{\"type\":\"t\",\"data\":\"%0100000u\"}]}", 7);
    call(f, "POST", NS "/sessions/s/events", body);

    export(f);

    ASSERT_PARTS("\"data\":\"0000", "00007\",\"created_at\"");
    assert_in_range(text.size, 100000, 102000);
}

static void a_filter_exports_each_named_object_once(void **state)
{
    const struct slice sessions[] = {slice_of_string("a"), slice_of_string("gone"),
                                     slice_of_string("z"), slice_of_string("no such"),
                                     slice_of_string("a")};
    const struct slice prefixes[] = {slice_of_string("json"), slice_of_string("x"),
                                     slice_of_string("js")};
    struct api_fixture *f = *state;

    write_first_level(f);
    write_second_level(f);
    call(f, "PUT", NS "/sessions/other", "{}");

    export_text_make(f->node->state,
                     (struct export_options){.name = slice_of_string("default"),
                                             .is_filtered = true,
                                             .sessions = sessions,
                                             .n_sessions = sizeof sessions / sizeof *sessions,
                                             .prefixes = prefixes,
                                             .n_prefixes = sizeof prefixes / sizeof *prefixes},
                     &text);

    ASSERT_PARTS("\"id\":\"z\"", "\"id\":\"e3\"", "\"id\":\"a\"", "\"key\":\"json\"");
    assert_int_equal(count("\n"), 9);
}

static enum status write_until_full(void *data, struct slice bytes)
{
    unsigned *room = data;

    assert_int_equal(bytes.data[bytes.size - 1], '\n');
    assert_int_not_equal(*room, UINT32_MAX); /* Nothing is written after a failure. */
    return (*room)-- == 0 ? STATUS_DISK_FULL : STATUS_OK;
}

static void a_failed_write_ends_the_export(void **state)
{
    struct api_fixture *f = *state;
    enum status status = STATUS_DISK_FULL;
    unsigned n_pieces = 0;
    char body[70100];

    (void)snprintf(body, sizeof body,
                   "{\"create\":{},\"events\":[{\"type\":\"t\",\"data\":\"%070000u\"}]}", 7);
    call(f, "POST", NS "/sessions/s/events", body);
    call(f, "PUT", NS "/items/i", body);

    for (; status == STATUS_DISK_FULL; n_pieces++) {
        unsigned room = n_pieces;
        const struct export_options options = {
            .name = slice_of_string("default"), .write = write_until_full, .data = &room};

        status = export_namespace(state_view(f->node->state), &options, NULL);
        state_view_end(f->node->state);
    }

    assert_int_equal(status, STATUS_OK);
    assert_int_equal(n_pieces, 4);
}

/* --- The route --- */

static struct reply *get(struct api_fixture *f, const char *target, const char *headers,
                         unsigned status)
{
    return api_expect(f, "GET", target, headers, NULL, status, NULL);
}

static void the_export_has_what_was_acknowledged(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply = get(f, PATH, "", 200);

    assert_string_equal(reply->content_type, "application/x-ndjson");
    assert_string_equal(reply_header(reply, "Content-Disposition"),
                        "attachment; filename=\"default.jsonl\"");
    assert_non_null(strstr(reply_body(reply), "\"cluster_id\":\"" CLUSTER "\""));
    assert_non_null(strstr(reply_body(reply), "\"read_only\":false"));

    call(f, "PUT", NS "/items/new", "1");
    call(f, "PATCH", NS, "{\"mode\":\"read-only\"}");
    reply = get(f, PATH, "", 200);

    export_text_check(buffer_slice(&reply->body));
    assert_non_null(strstr(reply_body(reply), "\"key\":\"new\""));
    assert_non_null(strstr(reply_body(reply), "\"read_only\":true"));
}

static void zstd_holds_the_same_lines(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply;
    uint64_t random = 1;
    size_t size;

    /* More than is written to the file at once, also after compression. */
    for (unsigned i = 0; i < 3U << 20; i++) {
        random = random * 6364136223846793005U + 1;
        buffer_append_byte(&text, (uint8_t)(random >> 56 | 1));
    }
    buffer_append_byte(&text, 0);
    (void)api_expect(f, "PUT", NS "/items/noise", BYTES, (const char *)text.data, 201, NULL);

    reply = get(f, PATH "?compression=zstd", "", 200);

    assert_string_equal(reply->content_type, "application/zstd");
    buffer_clear(&text);
    size = ZSTD_decompress(buffer_reserve(&text, 8U << 20), 8U << 20, reply->body.data,
                           reply->body.size);
    assert_false(ZSTD_isError(size));
    reply = get(f, PATH "?compression=none", "", 200);
    assert_true(slice_equals(slice_of(text.data, size), buffer_slice(&reply->body)));
    export_text_check(buffer_slice(&reply->body));
}

static void a_tag_continues_only_the_export_that_it_names(void **state)
{
    struct api_fixture *f = *state;
    struct reply *reply;
    char headers[160];

    call(f, "PUT", "/v1/namespaces/other", "{}");
    reply = get(f, PATH, "", 200);
    buffer_append_slice(&text, buffer_slice(&reply->body));
    (void)snprintf(headers, sizeof headers, "Range: bytes=10-\r\nIf-Range: %s\r\n",
                   reply_header(reply, "ETag"));

    reply = get(f, "/v1/namespaces/other/export", headers, 200);
    assert_non_null(strstr(reply_body(reply), "\"name\":\"other\""));
    (void)get(f, PATH "?compression=zstd", headers, 200);
    (void)get(f, "/v1/snapshot", headers, 200);
    call(f, "PUT", NS "/items/later", "1");
    reply = get(f, PATH, headers, 206);

    assert_true(slice_equals(buffer_slice(&reply->body), slice_from(buffer_slice(&text), 10)));
}

static void bad_requests_and_a_full_disk_are_refused(void **state)
{
    struct api_fixture *f = *state;

    f->node->spools_options.reserve_bytes = UINT64_MAX;
    api_refuses(f, "GET", PATH "?compression=gzip", "", NULL, "invalid-field", "compression");
    api_refuses(f, "GET", PATH "?limit=1", "", NULL, "invalid-field", "limit");
    api_refuses(f, "GET", "/v1/namespaces/other/export", "", NULL, "namespace-not-found", NULL);
    api_refuses(f, "POST", PATH, "", "{}", "method-not-allowed", NULL);
    api_refuses(f, "GET", PATH, "", NULL, "storage-full", NULL);
}

static void a_namespace_that_is_being_imported_is_refused(void **state)
{
    const struct export_options options = {.name = slice_of_string("new")};
    struct api_fixture *f = *state;

    assert_int_equal(export_namespace(state_view(f->node->state), &options, NULL),
                     STATUS_NOT_FOUND);
    state_view_end(f->node->state);
    call(f, "POST", "/v1/namespaces/new/import",
         "{\"header\":{\"kind\":\"header\",\"format\":1},\"mode\":\"create\"}");

    api_refuses(f, "GET", "/v1/namespaces/new/export", "", NULL, "importing", NULL);
    assert_int_equal(export_namespace(state_view(f->node->state), &options, NULL), STATUS_BUSY);
    state_view_end(f->node->state);
}

static void a_snapshot_does_not_wait_for_an_export(void **state)
{
    struct api_fixture *f = *state;
    struct reply *slow;
    char value[100100];

    (void)snprintf(value, sizeof value, "\"%0100000u\"", 7);
    call(f, "PUT", NS "/items/i", value);
    assert_non_null(node_spools(f->node));
    f->node->spools_options.bytes_per_second = 100; /* Only for the exports, which open later. */
    slow = api_start(f, "GET", PATH "?consistency=stale", "", slice_of(NULL, 0));

    (void)get(f, "/v1/snapshot", "", 200);

    assert_false(slow->is_done);
    image_spools_close(f->node->exports);
    f->node->exports = NULL;
    api_finish(f, slow);
    assert_int_equal(slow->status, 503);
    api_free(slow);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(states_of_every_level_are_exported),
        TEST(what_has_expired_is_left_out_before_it_is_removed),
        TEST(ids_of_events_that_wait_to_be_purged_are_exported),
        TEST(lists_longer_than_a_page_are_whole),
        TEST(a_compressed_event_is_exported_plain),
        TEST(a_filter_exports_each_named_object_once),
        TEST(a_failed_write_ends_the_export),
        TEST(the_export_has_what_was_acknowledged),
        TEST(zstd_holds_the_same_lines),
        TEST(a_tag_continues_only_the_export_that_it_names),
        TEST(bad_requests_and_a_full_disk_are_refused),
        TEST(a_namespace_that_is_being_imported_is_refused),
        TEST(a_snapshot_does_not_wait_for_an_export),
    };

    log_configure(LOG_WARN, LOG_FORMAT_AUTO); /* Not a line for each export. */
    return cmocka_run_group_tests(tests, NULL, NULL);
}
