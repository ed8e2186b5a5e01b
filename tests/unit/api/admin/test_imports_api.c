/* The routes of an import, and the list of erasures. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "api/access/access.h"
#include "storage/machine/totals.h"
#include "storage/schema/keys.h"
#include "tests/lib/api/import_requests.h"
#include "tests/lib/base/patience.h"

#define SHOP      "/v1/namespaces/shop"
#define ITEM(key) "{\"kind\":\"item\",\"key\":\"" key "\",\"value_text\":\"1\"}\n"
#define SESSION   "{\"kind\":\"session\",\"id\":\"s\"}\n"
#define EVENT(n)                                                                                   \
    "{\"kind\":\"event\",\"session_id\":\"s\",\"seq\":" #n ",\"type\":\"t\",\"data\":1}\n"

static void a_namespace_is_closed_until_its_import_ends(void **state)
{
    static const char *const reads[] = {
        SHOP "/items/a", SHOP "/items",    SHOP "/sessions/s", SHOP "/sessions/s/events",
        SHOP "/tasks",   SHOP "/agents",   SHOP "/schedules",  SHOP "/changes",
        SHOP "/stats",   SHOP "/erasures", SHOP "/sessions"};
    struct api_fixture *f = *state;
    struct import_run run = import_begin(f, SHOP, IMPORT_BODY("create"));

    import_send(&run, EVENT(3) SESSION ITEM("a"), 200, "\"next_batch\":2,\"imported\":3,");
    for (size_t i = 0; i < sizeof reads / sizeof *reads; i++) {
        api_refuses(f, "GET", reads[i], "", NULL, "importing", NULL);
    }
    api_refuses(f, "PUT", SHOP "/items/b", "", "1", "importing", NULL);
    api_refuses(f, "POST", SHOP "/transactions", "",
                "{\"ops\":[{\"method\":\"GET\",\"path\":\"items/a\"}]}", "importing", NULL);
    api_refuses(f, "PATCH", SHOP, "", "{\"mode\":\"open\"}", "importing", NULL);
    (void)api_expect(f, "PUT", SHOP, "", "{}", 200, "\"mode\":\"importing\"");
    (void)api_expect(f, "GET", SHOP "/import", "", NULL, 200, "\"status\":\"running\"");

    import_finish(&run, 200);
    import_finish(&run, 200);
    (void)api_expect(f, "GET", SHOP, "", NULL, 200, "\"mode\":\"open\"");
    (void)api_expect(f, "GET", SHOP "/sessions/s/events", "", NULL, 200, "\"seq\":3,");
    api_refuses(f, "POST", SHOP "/import", "", IMPORT_BODY("create"), "import-conflict", NULL);
    api_refuses(f, "GET", NS "/import", "", NULL, "not-found", NULL);
}

static void a_bad_beginning_is_refused_with_its_field(void **state)
{
    static const char *const cases[][2] = {
        {"{\"header\":" IMPORT_HEADER "}", "/mode"},
        {"{\"mode\":\"create\"}", "/header"},
        {"{\"mode\":\"create\",\"header\":7}", "/header"},
        {"{\"mode\":\"create\",\"header\":" SESSION "}", "/header"},
        {"{\"mode\":\"create\",\"header\":{\"kind\":\"header\",\"format\":2}}", "/header/format"},
        {"{\"mode\":\"create\",\"header\":{\"kind\":\"header\",\"format\":1,\"namespace\":{"
         "\"quotas\""
         ":{\"max_bytes\":0}}}}",
         "/header/namespace/quotas/max_bytes"},
        {"{\"mode\":\"create\",\"header\":{\"kind\":\"header\",\"format\":1,\"revision\":"
         "9000000000000000}}",
         "/header/revision"},
        {"{\"mode\":\"create\",\"paused\":1,\"header\":" IMPORT_HEADER "}", "/paused"},
        {"{\"mode\":\"create\",\"force\":true,\"header\":" IMPORT_HEADER "}", "/force"},
    };
    struct api_fixture *f = *state;

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        api_refuses(f, "POST", SHOP "/import", "", cases[i][0], "invalid-field", cases[i][1]);
    }
    api_refuses(f, "POST", SHOP "/import", "", IMPORT_BODY("merge"), "namespace-not-found", NULL);
}

static void a_bad_line_is_named_and_its_batch_changes_nothing(void **state)
{
    struct api_fixture *f = *state;
    struct import_run run = import_begin(f, SHOP, IMPORT_BODY("create"));
    char target[200];

    import_send(&run, ITEM("a") "{\"kind\":\"session\",\"id\":\"s\",\"userid\":\"u\"}", 400,
                "\"field\":\"userid\",\"line\":2}");
    import_send(&run, ITEM("a") "\n" ITEM("b"), 400, "\"line\":2}");
    import_send(&run, IMPORT_HEADER, 400, "\"field\":\"kind\",\"line\":1}");
    import_send(&run, ITEM("a") ITEM("b") ITEM("a"), 400, "\"field\":\"key\",\"line\":3}");
    import_send(&run, EVENT(2) EVENT(1), 400, "\"field\":\"seq\",\"line\":2}");
    (void)snprintf(target, sizeof target, "%s/batches/1", run.path);
    api_refuses(f, "PUT", target, "", ITEM("a"), "unsupported-media-type", "Content-Type");
    (void)snprintf(target, sizeof target, "%s/batches/0", run.path);
    api_refuses(f, "PUT", target, IMPORT_LINES_TYPE, ITEM("a"), "invalid-field", "batch");
    api_refuses(f, "DELETE", SHOP "/import/x", "", NULL, "invalid-field", "import");
    import_finish(&run, 200);
    (void)api_expect(f, "GET", SHOP "/stats", "", NULL, 200, "\"events\":0,\"items\":0,");
}

static void only_the_last_batch_can_be_repeated_and_no_answer_is_kept(void **state)
{
    struct api_fixture *f = *state;
    struct import_run run = import_begin(f, SHOP, IMPORT_BODY("create"));
    char target[200];

    import_send(&run, ITEM("a"), 200, NULL);
    (void)snprintf(target, sizeof target, "%s/batches/2", run.path);
    for (unsigned i = 0; i < 2; i++) {
        (void)api_expect(f, "PUT", target, IMPORT_LINES_TYPE "Idempotency-Key: k\r\n", ITEM("b"),
                         200, "\"next_batch\":3,\"imported\":2,");
    }
    assert_int_equal(state_count(f->node->state, KEY_IDEMPOTENCY), 0);
    (void)api_expect(f, "PUT", target, "Content-Type: application/octet-stream\r\n", ITEM("b"), 200,
                     "\"next_batch\":3,");
    run.next_batch = 1;
    import_send(&run, ITEM("a"), 409, "import-conflict");
    run.next_batch = 4;
    import_send(&run, ITEM("c"), 409, "the next batch of the import is 3");
}

/* @n items with new keys, and blanks up to @size bytes. */
static void send_sized(struct import_run *run, unsigned n, size_t size, unsigned status)
{
    struct buffer lines = BUFFER_EMPTY;

    for (unsigned i = 0; i < n; i++) {
        buffer_append_format(&lines, ITEM("%u/%u"), run->next_batch, i);
    }
    lines.size--;
    while (lines.size < size) {
        buffer_append_byte(&lines, ' ');
    }
    buffer_append_byte(&lines, '\0');
    import_send(run, (const char *)lines.data, status, NULL);
    buffer_close(&lines);
}

static void a_batch_has_limits(void **state)
{
    struct import_run run = import_begin(*state, SHOP, IMPORT_BODY("create"));

    send_sized(&run, LIMIT_IMPORT_RECORDS, 0, 200);
    send_sized(&run, LIMIT_IMPORT_RECORDS + 1, 0, 413);
    send_sized(&run, 2, LIMIT_IMPORT_BYTES, 200);
    send_sized(&run, 2, LIMIT_IMPORT_BYTES + 1, 413);
    send_sized(&run, 1, LIMIT_EXPORT_LINE_BYTES, 200);
}

static enum http_verdict parse_head(const char *request_line, size_t length)
{
    struct buffer head = BUFFER_EMPTY;
    enum http_verdict verdict;
    struct http http;

    buffer_append_format(&head, "%s HTTP/1.1\r\nHost: h\r\nContent-Length: %zu\r\n\r\n",
                         request_line, length);
    http_init(&http);
    verdict = http_parse(&http, head.data, &head.size);
    buffer_close(&head);
    return verdict;
}

static void only_a_batch_may_have_a_larger_body(void **state)
{
    static const char *const others[] = {"POST " SHOP "/import/1/batches/1",
                                         "PUT " SHOP "/items/1/batches/1",
                                         "PUT " SHOP "/items/import/1/batches/1",
                                         "PUT " SHOP "?/import/1/batches/1", "PUT " SHOP "/import"};

    (void)state;
    assert_int_equal(parse_head("PUT " SHOP "/import/1/batches/1", LIMIT_EXPORT_LINE_BYTES),
                     HTTP_MORE);
    assert_int_equal(parse_head("PUT " SHOP "/import/1/batches/1", LIMIT_EXPORT_LINE_BYTES + 1),
                     HTTP_BAD);
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        assert_int_equal(parse_head(others[i], LIMIT_BODY_BYTES), HTTP_MORE);
        assert_int_equal(parse_head(others[i], LIMIT_BODY_BYTES + 1), HTTP_BAD);
    }
}

static size_t command_bytes;

static void note_size(struct slice command)
{
    command_bytes = command.size;
}

static void events_are_compressed_and_recognized_when_repeated(void **state)
{
    struct api_fixture *f = *state;
    struct import_run run = import_begin(f, SHOP, IMPORT_BODY("create"));
    char text[5200];

    (void)snprintf(text, sizeof text,
                   "{\"kind\":\"event\",\"session_id\":\"s\",\"id\":\"e\",\"type\":\"t\",\"data\":"
                   "\"%05000d\"}\n" SESSION,
                   7);
    f->node->look = note_size;
    import_send(&run, text, 200, NULL);
    assert_in_range(command_bytes, 1, 1000);
    import_finish(&run, 200);
    (void)api_expect(f, "GET", SHOP "/sessions/s/events", "", NULL, 200, "00007\"");
    (void)snprintf(text, sizeof text,
                   "{\"events\":[{\"id\":\"e\",\"type\":\"t\",\"data\":\"%05000d\"}]}", 7);
    (void)api_expect(f, "POST", SHOP "/sessions/s/events", "", text, 200, "\"duplicate\":true");
}

static void a_merge_reports_skipped_lines_and_ignores_the_rate(void **state)
{
    struct api_fixture *f = *state;
    const struct response answered = {.status = 200};
    struct import_run run;

    (void)api_expect(f, "PUT", NS "/items/b", "", "2", 201, NULL);
    (void)api_expect(f, "PATCH", NS, "", "{\"quotas\":{\"writes_per_s\":1}}", 200, NULL);
    run = import_begin(f, NS, IMPORT_BODY("merge"));
    assert_true(access_is_audited(&f->last->request, &answered));
    import_send(
        &run, ITEM("a") ITEM("b"), 200,
        "\"imported\":1,\"skipped\":1,\"last_skipped\":[{\"line\":2,\"reason\":\"exists\"}]");
    assert_false(access_is_audited(&f->last->request, &answered));
    for (unsigned i = 0; i < 20; i++) {
        send_sized(&run, 1, 0, 200);
    }
    import_finish(&run, 200);
    assert_true(access_is_audited(&f->last->request, &answered));
}

static void erasures_are_listed_and_hold_back_an_import(void **state)
{
    struct api_fixture *f = *state;
    char target[200];
    char *cursor;

    (void)api_expect(f, "GET", NS "/erasures", "", NULL, 200, "{\"items\":[],");
    (void)api_expect(f, "DELETE", NS "/users/ada", "", NULL, 202, "\"id\":\"2\"");
    (void)api_expect(f, "DELETE", NS "/users/bob", "", NULL, 202, "\"id\":\"3\"");
    (void)api_expect(f, "GET", NS "/erasures?limit=1", "", NULL, 200, "[{\"id\":\"2\",");
    cursor = api_next_cursor(f);
    (void)snprintf(target, sizeof target, NS "/erasures?cursor=%s", cursor);
    free(cursor);
    (void)api_expect(f, "GET", target, "", NULL, 200, "[{\"id\":\"3\",");

    (void)api_expect(f, "POST", NS "/import", "", IMPORT_BODY("replace"), 409,
                     "the erasures are 2, 3\",\"erasures\":2}");
    (void)import_begin(f, NS,
                       "{\"mode\":\"replace\",\"with_erased\":true,\"header\":" IMPORT_HEADER "}");
}

static bool has_sums(void *totals)
{
    struct totals_sums sums;

    return totals_get(totals, &sums);
}

static void the_cluster_warns_of_closed_namespaces(void **state)
{
    struct api_fixture *f = *state;
    struct import_run run = import_begin(f, SHOP, IMPORT_BODY("create"));
    struct error error;
    char base[64];

    (void)api_expect(f, "DELETE", run.path, "", NULL, 200, "\"status\":\"discarded\"");
    import_send(&run, ITEM("a"), 409, "discarded");
    for (unsigned i = 0; i < TOTALS_NAMED; i++) {
        (void)snprintf(base, sizeof base, SHOP "%u", i);
        (void)import_begin(f, base, IMPORT_BODY("create"));
    }
    assert_int_equal(totals_open(f->node->state->store, &f->node->totals, &error), STATUS_OK);
    assert_true(await_condition(has_sums, f->node->totals));

    (void)api_expect(f, "GET", "/v1/cluster", "", NULL, 200,
                     "\"namespace shop is unavailable until");
    assert_non_null(strstr(reply_body(f->last), "unavailable during an import: 1\"]"));
    import_all(f, SHOP, IMPORT_BODY("replace"), ITEM("a"));
    (void)api_expect(f, "GET", "/v1/cluster", "", NULL, 200,
                     "\"namespace shop0 is unavailable until");
    assert_null(strstr(reply_body(f->last), "namespace shop is"));
    totals_close(f->node->totals);
    f->node->totals = NULL;
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_namespace_is_closed_until_its_import_ends),
        TEST(a_bad_beginning_is_refused_with_its_field),
        TEST(a_bad_line_is_named_and_its_batch_changes_nothing),
        TEST(only_the_last_batch_can_be_repeated_and_no_answer_is_kept),
        TEST(a_batch_has_limits),
        cmocka_unit_test(only_a_batch_may_have_a_larger_body),
        TEST(events_are_compressed_and_recognized_when_repeated),
        TEST(a_merge_reports_skipped_lines_and_ignores_the_rate),
        TEST(erasures_are_listed_and_hold_back_an_import),
        TEST(the_cluster_warns_of_closed_namespaces),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
