/* Many drafts in one request. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "tests/lib/api/api_fixture.h"

#define DRAFT(session, id, rest) "{\"session_id\":\"" session "\",\"id\":\"" id "\"," rest "}"
#define FIRST                    "\"from\":0,\"parts\":[1,2]"
#define ADDED                    "{\"status\":200,\"parts\":2}"
#define ONE                      "{\"drafts\":[" DRAFT("s", "a", FIRST) "]}"

/* Send @draft between two good ones. Its result contains @expected. */
static void expect_result(struct api_fixture *f, const char *draft, const char *expected)
{
    struct buffer body = BUFFER_EMPTY;

    buffer_append_format(&body, "{\"drafts\":[%s,%s,%s]}", DRAFT("s", "a", FIRST), draft,
                         DRAFT("s", "z", FIRST));
    buffer_append_byte(&body, '\0');
    (void)api_expect(f, "POST", NS "/drafts", "", (const char *)body.data, 200, expected);
    assert_non_null(strstr(reply_body(f->last), "{\"results\":[" ADDED ",{"));
    assert_non_null(strstr(reply_body(f->last), "}," ADDED "]}"));
    buffer_close(&body);
}

static void a_refused_draft_does_not_affect_the_others(void **state)
{
    static const char *const cases[][2] = {
        {DRAFT("none", "e", FIRST), "the session does not exist"},
        {DRAFT("deleted", "e", FIRST), "\"deleted_at\""},
        {DRAFT("closed", "e", FIRST), "/problems/session-closed"},
        {DRAFT("owned", "e", FIRST), "/problems/precondition-required"},
        {DRAFT("s", "stored", FIRST), "/problems/event-id-reused"},
        {DRAFT("s", "e", FIRST ",\"session_epoch\":9"), "/problems/fenced"},
        {DRAFT("s", "e", FIRST ",\"task_id\":\"t\",\"task_epoch\":9"), "/problems/fenced"},
        {DRAFT("s", "e", "\"from\":1,\"parts\":[1]"), "\"parts\":0"},
        {DRAFT("s", "e", FIRST ",\"task_id\":\"t\""), "\"/drafts/1/task_epoch\""},
        {DRAFT("s", "e", FIRST ",\"task_epoch\":9"), "\"/drafts/1/task_id\""},
        {DRAFT("s", "e", FIRST ",\"epoch\":9"), "\"/drafts/1/epoch\""},
        {DRAFT("s", "e", "\"from\":4294967296,\"parts\":[1]"), "\"/drafts/1/from\""},
        {DRAFT("s", "e", "\"from\":0,\"parts\":\"[\""), "\"/drafts/1/parts\""},
        {DRAFT("s", "a b", FIRST), "\"/drafts/1/id\""},
        {"{}", "\"/drafts/1/session_id\""},
        {"[1]", "\"/drafts/1\""},
    };
    struct api_fixture *f = *state;

    (void)api_expect(f, "POST", NS "/sessions/s/events", "",
                     "{\"create\":{},\"events\":[{\"id\":\"stored\",\"type\":\"t\",\"data\":1}]}",
                     201, NULL);
    (void)api_expect(f, "PUT", NS "/sessions/closed", "", "{\"status\":\"closed\"}", 201, NULL);
    (void)api_expect(f, "PUT", NS "/sessions/owned", "", "{\"write_policy\":\"owner\"}", 201, NULL);
    (void)api_expect(f, "PUT", NS "/sessions/deleted", "", "{}", 201, NULL);
    (void)api_expect(f, "DELETE", NS "/sessions/deleted", "", NULL, 204, NULL);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        expect_result(f, cases[i][0], cases[i][1]);
    }
    (void)api_expect(f, "POST", NS "/sessions/s/drafts/z", "", "{\"from\":2,\"parts\":[3]}", 200,
                     "{\"parts\":3}");
}

static void a_draft_in_a_batch_has_the_usual_size_limit(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", NS "/sessions/s", "", "{}", 201, NULL);
    for (int excess = 0; excess <= 1; excess++) {
        struct buffer draft = BUFFER_EMPTY;

        buffer_append_format(&draft, DRAFT("s", "e", "\"from\":0,\"parts\":[\"%*s\"]"),
                             (int)LIMIT_DRAFT_BYTES - 3 + excess, "");
        buffer_append_byte(&draft, '\0');
        expect_result(f, (const char *)draft.data, excess ? "/problems/too-large" : "\"parts\":1}");
        buffer_close(&draft);
    }
}

static void a_batch_has_a_limited_number_of_drafts(void **state)
{
    static const unsigned cases[][2] = {
        {0, 400}, {LIMIT_BATCH_DRAFTS, 200}, {LIMIT_BATCH_DRAFTS + 1, 400}};
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", NS "/sessions/s", "", "{}", 201, NULL);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct buffer body = BUFFER_EMPTY;

        buffer_append_string(&body, "{\"drafts\":[");
        for (unsigned n = 0; n < cases[i][0]; n++) {
            buffer_append_format(&body, "%s" DRAFT("s", "e%u", FIRST), n == 0 ? "" : ",", n);
        }
        buffer_append(&body, "]}", sizeof "]}");
        (void)api_expect(f, "POST", NS "/drafts", "", (const char *)body.data, cases[i][1],
                         cases[i][1] == 200 ? ADDED "]}" : "1 to 256 drafts");
        buffer_close(&body);
    }
}

static void no_condition_of_the_request_is_ignored(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", NS "/sessions/s", "", "{}", 201, NULL);
    (void)api_expect(f, "POST", NS "/drafts", "Task-Epoch: t=9\r\n", ONE, 200, "/problems/fenced");
    api_refuses(f, "POST", NS "/drafts", "Session-Epoch: 9\r\n", ONE, "invalid-field",
                "Session-Epoch");
    api_refuses(f, "POST", NS "/drafts", "If-Match: \"9\"\r\n", ONE, "invalid-field", "If-Match");
    api_refuses(f, "POST", NS "/drafts?consistency=stale", "", ONE, "invalid-field", "consistency");
}

static void overload_is_reported_for_each_draft(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", NS "/sessions/s", "", "{}", 201, NULL);
    f->node->draft_status = STATUS_BUSY;
    (void)api_expect(f, "POST", NS "/drafts", "", ONE, 200, "/problems/overloaded");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_refused_draft_does_not_affect_the_others),
        TEST(a_draft_in_a_batch_has_the_usual_size_limit),
        TEST(a_batch_has_a_limited_number_of_drafts),
        TEST(no_condition_of_the_request_is_ignored),
        TEST(overload_is_reported_for_each_draft),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
