/* Sessions that an instance owns, and writes that name the epoch of a session or of a task. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "tests/lib/api/api_fixture.h"

#define SESSION NS "/sessions/s"
#define CLAIM   SESSION "/claim"
#define HOST    NS "/agents/gw/instances/"

/* The instances "a" and "b" have the epochs 3 and 4. */
static int setup(void **state)
{
    int rv = api_setup(state);
    struct api_fixture *f = *state;

    (void)api_expect(f, "PUT", SESSION, "", "{\"metadata\":{\"m\":\"1\"}}", 201, "\"owner\":null");
    (void)api_expect(f, "PUT", HOST "a", "", "{\"address\":\"ws://a:1\"}", 201, "\"epoch\":3,");
    (void)api_expect(f, "PUT", HOST "b", "", NULL, 201, "\"epoch\":4,");
    return rv;
}

static void a_session_has_one_owner(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "POST", CLAIM, "", "{\"holder\":\"gw/a\",\"holder_epoch\":3}", 200,
                     "{\"epoch\":5}");
    (void)api_expect(f, "POST", CLAIM, "", "{\"holder\":\"gw/a\",\"holder_epoch\":3}", 200,
                     "{\"epoch\":5}");
    (void)api_expect(f, "GET", SESSION, "If-None-Match: \"1\"\r\n", NULL, 200,
                     "\"epoch\":5,\"owner\":{\"holder\":\"gw/a\",\"address\":\"ws://a:1\"}");
    assert_string_equal(reply_header(f->last, "ETag"), "\"2\"");
    (void)api_expect(f, "GET", NS "/sessions", "", NULL, 200, "\"owner\":{\"holder\":\"gw/a\",");
    (void)api_expect(f, "PATCH", SESSION, "", "{\"state\":{\"x\":1}}", 200,
                     "\"owner\":{\"holder\":\"gw/a\",");
    (void)api_expect(f, "POST", CLAIM, "", "{\"holder\":\"gw/b\",\"holder_epoch\":4}", 409,
                     "\"holder\":\"gw/a\",\"address\":\"ws://a:1\",\"epoch\":5");
    (void)api_expect(f, "POST", SESSION "/release", "", "{\"epoch\":4}", 409, "\"epoch\":5");
    (void)api_expect(f, "POST", SESSION "/release", "", "{\"epoch\":5}", 204, NULL);
    (void)api_expect(f, "POST", SESSION "/release", "", "{\"epoch\":5}", 204, NULL);
    (void)api_expect(f, "GET", SESSION, "", NULL, 200, "\"epoch\":5,\"owner\":null");
    (void)api_expect(f, "POST", CLAIM, "", "{\"holder\":\"gw/b\",\"holder_epoch\":4}", 200,
                     "{\"epoch\":8}");
    (void)api_expect(f, "GET", SESSION, "", NULL, 200,
                     "\"owner\":{\"holder\":\"gw/b\",\"address\":null}");
}

static void an_owner_that_is_gone_is_followed_at_once(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "POST", CLAIM, "", "{\"holder\":\"gw/a\",\"holder_epoch\":3}", 200, NULL);
    (void)api_expect(f, "DELETE", HOST "a?epoch=3", "", NULL, 204, NULL);
    (void)api_expect(f, "GET", SESSION, "", NULL, 200, "\"epoch\":5,\"owner\":null");
    (void)api_expect(f, "GET", NS "/sessions", "", NULL, 200, "\"owner\":null");
    (void)api_expect(f, "PATCH", SESSION, "Session-Epoch: 5\r\n", "{\"state\":{\"x\":1}}", 200,
                     "\"owner\":null");
    api_refuses(f, "POST", CLAIM, "", "{\"holder\":\"gw/a\",\"holder_epoch\":3}", "lease-lost",
                NULL);
    (void)api_expect(f, "POST", CLAIM, "", "{\"holder\":\"gw/b\",\"holder_epoch\":4}", 200,
                     "{\"epoch\":8}");
    (void)api_expect(f, "PATCH", SESSION, "Session-Epoch: 5\r\n", "{\"state\":{\"x\":2}}", 409,
                     "\"epoch\":8");
}

static void an_owner_that_does_not_answer_is_replaced(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "POST", CLAIM, "", "{\"holder\":\"gw/a\",\"holder_epoch\":3}", 200, NULL);
    api_refuses(f, "POST", CLAIM, "", "{\"holder\":\"gw/b\",\"holder_epoch\":4,\"takeover\":4}",
                "owned", NULL);
    (void)api_expect(f, "POST", CLAIM, "",
                     "{\"holder\":\"gw/b\",\"holder_epoch\":4,\"takeover\":5}", 200,
                     "{\"epoch\":6}");
    api_refuses(f, "POST", SESSION "/events", "Session-Epoch: 5\r\n",
                "{\"events\":[{\"type\":\"t\",\"data\":1}]}", "fenced", NULL);
}

static void only_the_owner_writes_if_the_session_says_so(void **state)
{
    static const char events[] = "{\"events\":[{\"type\":\"t\",\"data\":1}]}";
    struct api_fixture *f = *state;

    (void)api_expect(f, "PATCH", SESSION, "", "{\"write_policy\":\"owner\"}", 200,
                     "\"write_policy\":\"owner\"");
    api_refuses(f, "POST", SESSION "/events", "", events, "precondition-required", NULL);
    api_refuses(f, "PUT", SESSION, "", "{}", "precondition-required", NULL);
    api_refuses(f, "DELETE", SESSION, "", NULL, "precondition-required", NULL);
    (void)api_expect(f, "POST", SESSION "/events", "Session-Epoch: 0\r\n", events, 201, NULL);
    (void)api_expect(f, "POST", CLAIM, "", "{\"holder\":\"gw/a\",\"holder_epoch\":3}", 200,
                     "{\"epoch\":7}");
    api_refuses(f, "POST", SESSION "/events", "Session-Epoch: 0\r\n", events, "fenced", NULL);
    (void)api_expect(f, "POST", SESSION "/events", "Session-Epoch: 7\r\n", events, 201, NULL);
    (void)api_expect(f, "GET", SESSION, "", NULL, 200, "\"last_seq\":2");
}

static void a_closed_session_has_no_new_owner(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PATCH", SESSION, "", "{\"status\":\"closed\"}", 200, NULL);
    api_refuses(f, "POST", CLAIM, "", "{\"holder\":\"gw/a\",\"holder_epoch\":3}", "session-closed",
                NULL);
    api_refuses(f, "POST", NS "/sessions/none/claim", "",
                "{\"holder\":\"gw/a\",\"holder_epoch\":3}", "not-found", NULL);
}

static void a_worker_that_was_replaced_writes_nothing(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "POST", NS "/tasks", "", "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"gw\"}]}",
                     201, NULL);
    (void)api_expect(f, "POST", HOST "a/poll", "", "{\"epoch\":3,\"take\":1}", 200, "\"epoch\":6,");
    (void)api_expect(f, "PUT", NS "/items/k", "Task-Epoch: t=6\r\n", "1", 201, NULL);
    (void)api_expect(f, "POST", NS "/tasks", "Task-Epoch: t=5\r\n",
                     "{\"tasks\":[{\"id\":\"u\",\"agent_id\":\"gw\"}]}", 409, "\"epoch\":6");
    api_refuses(f, "PUT", NS "/items/k", "Task-Epoch: none=6\r\n", "2", "fenced", NULL);
    (void)api_expect(f, "POST", NS "/transactions", "",
                     "{\"ops\":[{\"method\":\"PUT\",\"path\":\"items/l\",\"body\":1},"
                     "{\"method\":\"PUT\",\"path\":\"items/m\",\"body\":1,"
                     "\"headers\":{\"Task-Epoch\":\"t=5\"}}]}",
                     409, "\"op\":1");
    (void)api_expect(f, "GET", NS "/items/l", "", NULL, 404, NULL);
    (void)api_expect(f, "POST", NS "/tasks/t/complete", "Task-Epoch: t=6\r\n", "{\"epoch\":6}", 200,
                     NULL);
    api_refuses(f, "PUT", NS "/items/k", "Task-Epoch: t=6\r\n", "2", "fenced", NULL);
    (void)api_expect(f, "GET", NS "/items/k", "", NULL, 200, "1");
}

static void what_is_no_claim_is_refused(void **state)
{
    static const struct {
        const char *body;
        const char *field;
    } bad[] = {
        {"{\"holder_epoch\":3}", "/holder"},
        {"{\"holder\":\"gw\",\"holder_epoch\":3}", "/holder"},
        {"{\"holder\":\"gw/a/b\",\"holder_epoch\":3}", "/holder"},
        {"{\"holder\":\"gw/a\"}", "/holder_epoch"},
        {"{\"holder\":\"gw/a\",\"holder_epoch\":3,\"takeover\":\"1\"}", "/takeover"},
        {"{\"holder\":\"gw/a\",\"holder_epoch\":3,\"epoch\":1}", "/epoch"},
    };
    static const char *const headers[] = {"Task-Epoch: t\r\n", "Task-Epoch: =1\r\n",
                                          "Task-Epoch: t=\r\n", "Task-Epoch: t=x\r\n"};
    struct api_fixture *f = *state;

    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        api_refuses(f, "POST", CLAIM, "", bad[i].body, "invalid-field", bad[i].field);
    }
    api_refuses(f, "POST", SESSION "/release", "", "{}", "invalid-field", "/epoch");
    for (size_t i = 0; i < sizeof headers / sizeof *headers; i++) {
        api_refuses(f, "PUT", NS "/items/k", headers[i], "1", "invalid-field", "Task-Epoch");
    }
    api_refuses(f, "POST", NS "/transactions", "Task-Epoch: t=1\r\n", "{\"ops\":[]}",
                "invalid-field", "Task-Epoch");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_session_has_one_owner, setup, api_teardown),
        cmocka_unit_test_setup_teardown(an_owner_that_is_gone_is_followed_at_once, setup,
                                        api_teardown),
        cmocka_unit_test_setup_teardown(an_owner_that_does_not_answer_is_replaced, setup,
                                        api_teardown),
        cmocka_unit_test_setup_teardown(only_the_owner_writes_if_the_session_says_so, setup,
                                        api_teardown),
        cmocka_unit_test_setup_teardown(a_closed_session_has_no_new_owner, setup, api_teardown),
        cmocka_unit_test_setup_teardown(a_worker_that_was_replaced_writes_nothing, setup,
                                        api_teardown),
        cmocka_unit_test_setup_teardown(what_is_no_claim_is_refused, setup, api_teardown),
    };

    return cmocka_run_group_tests_name("owners_api", tests, NULL, NULL);
}
