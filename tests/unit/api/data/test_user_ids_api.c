/* What a write may do to a record of another user or agent, and which user the record keeps. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/api/api_fixture.h"

#define CHAT    NS "/sessions/chat"
#define CART    NS "/items/cart"
#define NOTES   NS "/items/@session/chat/notes"
#define TX      NS "/transactions"
#define DIFFERS "/problems/owner-differs"

#define OF_ADA    "\"user_id\":\"ada\""
#define OF_BOB    "\"user_id\":\"bob\""
#define OF_NOBODY "\"user_id\":null"

#define QUESTION(user) "{\"events\":[{\"type\":\"q\",\"data\":1}],\"create\":{" user "}}"
#define ORDER(members) "{\"id\":\"order\"," members "}"
#define MAILER         "\"agent_id\":\"mailer\""
#define SHIPPING       "\"agent_id\":\"shipping\""

static void expect(struct api_fixture *f, const char *method, const char *target, const char *body,
                   unsigned status, const char *text)
{
    (void)api_expect(f, method, target, "", body, status, text);
}

static void create_tasks(struct api_fixture *f, const char *tasks, unsigned status,
                         const char *text)
{
    char body[512];

    (void)snprintf(body, sizeof body, "{\"tasks\":[%s]}", tasks);
    expect(f, "POST", NS "/tasks", body, status, text);
}

static void erase_ada(struct api_fixture *f)
{
    expect(f, "DELETE", NS "/users/ada", NULL, 202, NULL);
    fake_node_pass(f->node, 1);
}

/* --- Another user's session --- */

static void another_users_session_is_refused(void **state)
{
    struct api_fixture *f = *state;

    expect(f, "POST", CHAT "/events", QUESTION(OF_ADA), 201, NULL);

    expect(f, "POST", CHAT "/events", QUESTION(OF_BOB), 409, DIFFERS);
    assert_null(strstr(reply_body(f->last), "ada"));
    expect(f, "PUT", CHAT, "{" OF_BOB "}", 409, DIFFERS);
    assert_null(strstr(reply_body(f->last), "ada"));

    expect(f, "GET", CHAT, NULL, 200, OF_ADA);
    expect(f, "GET", CHAT, NULL, 200, "\"event_count\":1,");
}

static void the_same_user_or_none_may_write(void **state)
{
    struct api_fixture *f = *state;

    expect(f, "PUT", CHAT, "{" OF_ADA "}", 201, NULL);

    expect(f, "PUT", CHAT, "{" OF_ADA "}", 200, NULL);
    expect(f, "POST", CHAT "/events", QUESTION(OF_ADA), 201, NULL);
    expect(f, "POST", CHAT "/events", QUESTION(""), 201, NULL);
    expect(f, "POST", CHAT "/events", QUESTION(OF_NOBODY), 201, NULL);

    expect(f, "GET", CHAT, NULL, 200, OF_ADA);
}

static void the_refusal_fails_the_whole_transaction(void **state)
{
    struct api_fixture *f = *state;

    expect(f, "PUT", CHAT, "{" OF_ADA "}", 201, NULL);

    expect(f, "POST", TX,
           "{\"ops\":[{\"method\":\"PUT\",\"path\":\"items/cart\",\"body\":1},"
           "{\"method\":\"POST\",\"path\":\"sessions/chat/events\",\"else\":\"skip\","
           "\"body\":" QUESTION(OF_BOB) "}]}",
           409, DIFFERS);

    assert_non_null(strstr(reply_body(f->last), "\"op\":1"));
    expect(f, "GET", CART, NULL, 404, NULL);
}

static void a_creation_that_may_be_skipped_still_checks_the_user(void **state)
{
    struct api_fixture *f = *state;

    expect(f, "PUT", CHAT, "{" OF_ADA "}", 201, NULL);

    expect(f, "POST", TX,
           "{\"ops\":[{\"method\":\"PUT\",\"path\":\"sessions/chat\",\"else\":\"skip\","
           "\"headers\":{\"If-None-Match\":\"*\"},\"body\":{" OF_BOB "}},"
           "{\"method\":\"POST\",\"path\":\"sessions/chat/events\",\"body\":" QUESTION("") "}]}",
           409, DIFFERS);
}

static void another_users_events_are_not_reported_as_duplicates(void **state)
{
#define EVENT "{\"events\":[{\"id\":\"e\",\"type\":\"q\",\"data\":1}],\"create\":{"
    struct api_fixture *f = *state;

    expect(f, "POST", CHAT "/events", EVENT OF_ADA "}}", 201, NULL);

    expect(f, "POST", CHAT "/events", EVENT OF_BOB "}}", 409, DIFFERS);
}

static void an_expired_session_has_no_user(void **state)
{
    struct api_fixture *f = *state;

    expect(f, "PUT", CHAT, "{\"ttl_ms\":1000," OF_ADA "}", 201, NULL);
    expect(f, "PUT", CHAT "2", "{\"ttl_ms\":1000," OF_ADA "}", 201, NULL);
    expect(f, "PUT", CART "?user_id=ada&ttl_ms=1000", "1", 201, NULL);
    f->node->state->now_ms += 5000; /* Without maintenance, so the records are still stored. */

    expect(f, "POST", CHAT "/events", QUESTION(OF_BOB), 201, "\"session_created\":true");
    expect(f, "PUT", CHAT "2", "{}", 201, OF_NOBODY);
    expect(f, "PUT", CART, "2", 201, OF_NOBODY);
}

static void a_session_without_a_user_is_shared(void **state)
{
    struct api_fixture *f = *state;

    expect(f, "PUT", CHAT, "{}", 201, NULL);

    expect(f, "POST", CHAT "/events", QUESTION(OF_ADA), 201, NULL);
    expect(f, "POST", CHAT "/events", QUESTION(OF_BOB), 201, NULL);

    expect(f, "GET", CHAT, NULL, 200, OF_NOBODY);
}

static void a_patch_transfers_a_session(void **state)
{
    struct api_fixture *f = *state;

    expect(f, "PUT", CHAT, "{" OF_ADA "}", 201, NULL);

    expect(f, "PATCH", CHAT, "{" OF_BOB "}", 200, OF_BOB);
    expect(f, "POST", CHAT "/events", QUESTION(OF_BOB), 201, NULL);
    expect(f, "PATCH", CHAT, "{" OF_NOBODY "}", 200, OF_NOBODY);
    expect(f, "POST", CHAT "/events", QUESTION(OF_ADA), 201, NULL);
}

/* --- A PUT without user_id --- */

static void an_erasure_finds_updated_records(void **state)
{
    struct api_fixture *f = *state;

    expect(f, "PUT", CART "?user_id=ada", "3", 201, NULL);
    expect(f, "PUT", CART, "4", 200, OF_ADA);
    expect(f, "POST", CHAT "/events", QUESTION(OF_ADA), 201, NULL);
    expect(f, "PUT", CHAT, "{\"metadata\":{\"title\":\"Health\"}}", 200, OF_ADA);
    expect(f, "GET", NS "/sessions?user_id=ada", NULL, 200, "Health");

    erase_ada(f);

    expect(f, "GET", NS "/items", NULL, 200, "\"items\":[]");
    expect(f, "GET", NS "/sessions", NULL, 200, "\"items\":[]");
}

static void a_put_transfers_an_item_only_with_if_match(void **state)
{
    struct api_fixture *f = *state;

    expect(f, "PUT", CART "?user_id=ada", "3", 201, NULL);

    expect(f, "PUT", CART "?user_id=bob", "4", 409, "the item belongs to another user");
    assert_null(strstr(reply_body(f->last), "ada"));
    expect(f, "POST", CART "?add=1&user_id=bob", NULL, 409, DIFFERS);
    expect(f, "PATCH", CART "?user_id=bob", "{\"a\":1}", 409, DIFFERS);
    (void)api_expect(f, "PUT", CART "?user_id=bob", "If-Match: *\r\n", "4", 200, OF_BOB);
}

static void a_user_can_be_removed_on_purpose(void **state)
{
    struct api_fixture *f = *state;

    expect(f, "PUT", CART "?user_id=ada", "3", 201, NULL);
    expect(f, "PUT", CHAT, "{" OF_ADA "}", 201, NULL);

    expect(f, "PUT", CHAT, "{" OF_NOBODY "}", 200, OF_NOBODY);
    expect(f, "POST", TX,
           "{\"ops\":[{\"method\":\"DELETE\",\"path\":\"items/cart\"},"
           "{\"method\":\"PUT\",\"path\":\"items/cart\",\"body\":4}]}",
           200, OF_NOBODY);
    erase_ada(f);

    expect(f, "GET", CART, NULL, 200, "4");
    expect(f, "GET", CHAT, NULL, 200, NULL);
}

/* --- The id of another agent's or user's task --- */

static void a_task_id_of_another_agent_or_user_is_refused(void **state)
{
    struct api_fixture *f = *state;

    create_tasks(f, ORDER(MAILER "," OF_ADA), 201, NULL);

    create_tasks(f, ORDER(SHIPPING "," OF_ADA), 409, DIFFERS);
    create_tasks(f, ORDER(MAILER "," OF_BOB), 409, DIFFERS);

    assert_non_null(strstr(reply_body(f->last), "\"task_id\":\"order\""));
    assert_null(strstr(reply_body(f->last), "ada"));
}

static void a_repeated_task_is_a_duplicate(void **state)
{
    struct api_fixture *f = *state;

    create_tasks(f, ORDER(MAILER "," OF_ADA) ",{\"id\":\"shared\"," MAILER "}", 201, NULL);

    create_tasks(f, ORDER(MAILER "," OF_ADA ",\"payload\":2"), 200, "\"duplicate\":true");
    create_tasks(f, ORDER(MAILER), 200, "\"duplicate\":true");
    create_tasks(f, "{\"id\":\"shared\"," MAILER "," OF_BOB "}", 200, "\"duplicate\":true");
}

static void a_refused_id_creates_none_of_the_tasks(void **state)
{
    struct api_fixture *f = *state;

    create_tasks(f, ORDER(MAILER) "," ORDER(SHIPPING), 409, DIFFERS);

    expect(f, "GET", NS "/tasks", NULL, 200, "\"items\":[]");
}

static void a_child_cannot_take_another_agents_id(void **state)
{
    struct api_fixture *f = *state;

    create_tasks(f, ORDER(MAILER) ",{\"id\":\"parent\"," SHIPPING "}", 201, NULL);

    create_tasks(f, ORDER(SHIPPING ",\"parent\":\"parent\""), 409, DIFFERS);
}

static void an_id_past_its_retention_is_free_for_another_agent(void **state)
{
    struct api_fixture *f = *state;

    /* A task with a session stays for its followers after its retention has ended. */
    create_tasks(f, ORDER(MAILER ",\"session_id\":\"chat\",\"retention_ms\":0"), 201, NULL);
    expect(f, "POST", NS "/tasks/order/cancel", "{}", 200, NULL);
    expect(f, "GET", NS "/tasks/order", NULL, 200, MAILER);

    create_tasks(f, ORDER(SHIPPING), 201, SHIPPING);
}

/* --- The tasks and items of a session --- */

static void a_task_in_another_users_session_is_refused(void **state)
{
    struct api_fixture *f = *state;

    expect(f, "PUT", CHAT, "{" OF_ADA "}", 201, NULL);

    create_tasks(f, ORDER(MAILER ",\"session_id\":\"chat\"," OF_BOB), 409, DIFFERS);

    assert_non_null(strstr(reply_body(f->last), "\"session_id\":\"chat\""));
    assert_null(strstr(reply_body(f->last), "task_id"));
    assert_null(strstr(reply_body(f->last), "ada"));
}

static void a_guests_task_ends_with_its_effects_after_a_sign_in(void **state)
{
#define OF_GUEST "\"session_id\":\"chat\",\"user_id\":\"guest\""
    struct api_fixture *f = *state;

    expect(f, "PUT", CHAT, "{\"user_id\":\"guest\"}", 201, NULL);
    expect(f, "PUT", NOTES "?user_id=guest", "1", 201, NULL);
    create_tasks(f, ORDER(MAILER "," OF_GUEST), 201, NULL);
    expect(f, "PATCH", CHAT, "{" OF_ADA "}", 200, NULL);
    fake_node_pass(f->node, 1);
    expect(f, "GET", NS "/items", NULL, 200, OF_ADA);

    expect(f, "POST", TX,
           "{\"ops\":[{\"method\":\"POST\",\"path\":\"tasks/order/cancel\",\"body\":{}},"
           "{\"method\":\"PUT\",\"path\":\"items/@session/chat/notes?user_id=guest\",\"body\":2},"
           "{\"method\":\"POST\",\"path\":\"tasks\",\"body\":{\"tasks\":[{" MAILER "," OF_GUEST
           "}]}}]}",
           200, NULL);
}

static void an_item_without_its_session_is_refused(void **state)
{
    struct api_fixture *f = *state;

    expect(f, "PUT", NOTES, "1", 404, "part of the session \\\"chat\\\", which does not exist");
    expect(f, "POST", TX,
           "{\"ops\":[{\"method\":\"PUT\",\"path\":\"items/@session/chat/notes\",\"body\":1}]}",
           404, "\"session_id\":\"chat\"");
}

static void an_erasure_takes_what_a_session_has_without_a_user(void **state)
{
    struct api_fixture *f = *state;

    expect(f, "PUT", CHAT, "{" OF_ADA "}", 201, NULL);
    expect(f, "PUT", NOTES, "1", 201, OF_NOBODY);
    create_tasks(f, ORDER(MAILER ",\"session_id\":\"chat\""), 201, OF_NOBODY);

    erase_ada(f);

    expect(f, "GET", NS "/items", NULL, 200, "\"items\":[]");
    expect(f, "GET", NS "/tasks", NULL, 200, "\"items\":[]");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(another_users_session_is_refused),
        TEST(the_same_user_or_none_may_write),
        TEST(the_refusal_fails_the_whole_transaction),
        TEST(a_creation_that_may_be_skipped_still_checks_the_user),
        TEST(another_users_events_are_not_reported_as_duplicates),
        TEST(an_expired_session_has_no_user),
        TEST(a_session_without_a_user_is_shared),
        TEST(a_patch_transfers_a_session),
        TEST(an_erasure_finds_updated_records),
        TEST(a_put_transfers_an_item_only_with_if_match),
        TEST(a_user_can_be_removed_on_purpose),
        TEST(a_task_id_of_another_agent_or_user_is_refused),
        TEST(a_repeated_task_is_a_duplicate),
        TEST(a_refused_id_creates_none_of_the_tasks),
        TEST(a_child_cannot_take_another_agents_id),
        TEST(an_id_past_its_retention_is_free_for_another_agent),
        TEST(a_task_in_another_users_session_is_refused),
        TEST(a_guests_task_ends_with_its_effects_after_a_sign_in),
        TEST(an_item_without_its_session_is_refused),
        TEST(an_erasure_takes_what_a_session_has_without_a_user),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
