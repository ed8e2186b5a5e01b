/* The endpoints that change the members: what is read from a request, and what an outcome is
 * answered with. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/os/clock.h"
#include "base/net/invitation.h"
#include "tests/lib/api/api_fixture.h"
#include "tests/lib/base/test_authority.h"

#define MEMBERS  "/v1/cluster/members"
#define TRANSFER "/v1/cluster/transfer"
#define N4       "{\"name\":\"n4\",\"peer_address\":\"h:7081\",\"api_address\":\"h:7080\"}"

static void a_new_member_is_asked_for_as_it_was_said(void **state)
{
    struct api_fixture *f = *state;

    f->node->outcome_of_change.id = 0x2a;
    (void)api_expect(f, "POST", MEMBERS, "", N4, 201,
                     "{\"name\":\"n4\",\"id\":\"000000000000002a\",\"done\":true,\"detail\":null}");
    assert_int_equal(f->node->asked.kind, MEMBER_CHANGE_ADD);
    assert_string_equal(f->node->asked.name, "n4");
    assert_string_equal(f->node->asked.peer_address, "h:7081");
    assert_string_equal(f->node->asked.api_address, "h:7080");
    assert_string_equal(f->node->asked.zone, "");
    assert_int_equal(f->node->asked.wanted, MEMBER_AUTO);

    (void)api_expect(f, "POST", MEMBERS, "",
                     "{\"name\":\"n4\",\"peer_address\":\"h:1\",\"api_address\":\"h:2\","
                     "\"temporary\":true}",
                     201, "\"done\":true");
    assert_int_equal(f->node->asked.wanted, MEMBER_TEMPORARY);
    (void)api_expect(f, "POST", MEMBERS, "",
                     "{\"name\":\"n4\",\"peer_address\":\"h:1\",\"api_address\":\"h:2\","
                     "\"temporary\":true,\"role\":\"voter\"}",
                     400, "always a standby");

    (void)api_expect(f, "POST", MEMBERS, "",
                     "{\"name\":\"n4\",\"peer_address\":\"h:1\",\"api_address\":\"h:2\","
                     "\"zone\":\"z\",\"role\":\"standby\"}",
                     201, NULL);
    assert_string_equal(f->node->asked.zone, "z");
    assert_int_equal(f->node->asked.wanted, MEMBER_STANDBY);
}

static void a_new_member_needs_a_name_and_addresses(void **state)
{
    struct api_fixture *f = *state;

    api_refuses(f, "POST", MEMBERS, "", "{}", "invalid-field", "/name");
    api_refuses(f, "POST", MEMBERS, "", "{\"name\":\"a/b\"}", "invalid-field", "/name");
    api_refuses(f, "POST", MEMBERS, "", "{\"name\":\"n4\"}", "invalid-field", "/peer_address");
    api_refuses(f, "POST", MEMBERS, "",
                "{\"name\":\"n4\",\"peer_address\":\"h\",\"api_address\":\"h:1\"}", "invalid-field",
                "/peer_address");
    api_refuses(f, "POST", MEMBERS, "",
                "{\"name\":\"n4\",\"peer_address\":\"h:1\",\"api_address\":\"h:0\"}",
                "invalid-field", "/api_address");
    api_refuses(f, "POST", MEMBERS, "",
                "{\"name\":\"n4\",\"peer_address\":\"h:1\",\"api_address\":\"h:2\",\"role\":1}",
                "invalid-field", "/role");
    api_refuses(f, "POST", MEMBERS, "", "{\"nam\":\"n4\"}", "invalid-field", "/nam");
    api_refuses(f, "POST", MEMBERS "?x=1", "", N4, "invalid-field", "x");
    assert_int_equal(f->node->n_changes, 0);
}

/* The body of a request with the proof of @invitation for n4 at h:7081. */
static void write_invited(const struct invitation *invitation, char body[512])
{
    char proof[INVITATION_PROOF_BYTES];

    invitation_prove(invitation, "h:7081", proof);
    (void)snprintf(body, 512,
                   "{\"name\":\"n4\",\"peer_address\":\"h:7081\",\"api_address\":\"h:7080\","
                   "\"invitation\":\"%s\"}",
                   proof);
}

static void who_is_invited_shows_it(void **state)
{
    struct api_fixture *f = *state;
    uint64_t now_s = clock_wall_ms() / 1000;
    char identity[TLS_IDENTITY_BYTES + 1];
    struct buffer ca = BUFFER_EMPTY;
    struct authority_file *file = test_authority_open(&ca);
    struct authority *authority = authority_file_get(file);
    struct authority *other = authority_new();
    struct invitation invitation;
    char body[512];

    invitation_make(authority, "n4", now_s + 60, &invitation);
    write_invited(&invitation, body);
    api_refuses(f, "POST", MEMBERS, "", body, "invalid-field", "/invitation"); /* Not encrypted. */

    f->node->authority = file;
    (void)api_expect(f, "POST", MEMBERS, "", body, 201, NULL);
    invitation_identify(&invitation, identity);
    assert_string_equal(f->node->asked.invitation, identity);
    (void)api_expect(f, "POST", MEMBERS, "", N4, 201, NULL);
    assert_string_equal(f->node->asked.invitation, "");

    /* An invitation stands for a token. */
    (void)api_expect(f, "PUT", "/v1/tokens/anonymous", "", "{\"rights\":[]}", 201, NULL);
    (void)api_expect(f, "POST", MEMBERS, "", body, 201, NULL);
    api_refuses(f, "POST", MEMBERS, "", N4, "unauthenticated", NULL);

    invitation_make(authority, "n4", now_s - 1, &invitation); /* It has ended. */
    write_invited(&invitation, body);
    api_refuses(f, "POST", MEMBERS, "", body, "invalid-field", "/invitation");
    invitation_make(authority, "n5", now_s + 60, &invitation);
    write_invited(&invitation, body);
    api_refuses(f, "POST", MEMBERS, "", body, "invalid-field", "/invitation");
    invitation_make(other, "n4", now_s + 60, &invitation);
    write_invited(&invitation, body);
    api_refuses(f, "POST", MEMBERS, "", body, "invalid-field", "/invitation");

    f->node->authority = NULL;
    authority_file_close(file);
    buffer_close(&ca);
    authority_release(authority);
    authority_release(other);
}

/* A node that has just started does not know what the others know. */
static void an_invitation_counts_before_all_members_are_heard(void **state)
{
    const struct operation close = {
        .kind = OPERATION_TOKEN_PUT,
        .token = {.name = slice_of_string("anonymous"), .rights = {.kind = FIELD_SET}}};
    struct api_fixture *f = *state;
    struct buffer ca = BUFFER_EMPTY;
    struct authority_file *file = test_authority_open(&ca);
    struct authority *authority = authority_file_get(file);
    struct invitation invitation;
    char body[512];

    f->node->authority = file;
    f->node->status.feature_level = 1;
    fake_node_operate(f->node, &close);
    invitation_make(authority, "n4", clock_wall_ms() / 1000 + 60, &invitation);
    write_invited(&invitation, body);
    (void)api_expect(f, "POST", MEMBERS, "", body, 201, NULL);
    api_refuses(f, "POST", MEMBERS, "", N4, "unauthenticated", NULL);
    f->node->authority = NULL;
    authority_release(authority);
    authority_file_close(file);
    buffer_close(&ca);
}

static void a_new_node_may_ask_for_the_place_of_a_lost_one(void **state)
{
    static const char body[] = "{\"name\":\"n4\",\"peer_address\":\"h:1\",\"api_address\":\"h:2\","
                               "\"replace_lost\":true}";
    struct api_fixture *f = *state;

    (void)api_expect(f, "POST", MEMBERS, "", body, 201, "\"done\":true");
    assert_int_equal(f->node->asked.kind, MEMBER_CHANGE_REPLACE);
    assert_string_equal(f->node->asked.invitation, "");
}

static void one_thing_of_a_member_is_changed_at_a_time(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "PATCH", MEMBERS "/n2", "", "{\"role\":\"voter\"}", 200, "\"done\":true");
    assert_int_equal(f->node->asked.kind, MEMBER_CHANGE_ROLE);
    assert_int_equal(f->node->asked.wanted, MEMBER_VOTER);
    assert_false(f->node->asked.is_forced);
    (void)api_expect(f, "PATCH", MEMBERS "/n2", "", "{\"role\":\"spare\",\"force\":true}", 200,
                     NULL);
    assert_int_equal(f->node->asked.wanted, MEMBER_SPARE);
    assert_true(f->node->asked.is_forced);
    (void)api_expect(f, "PATCH", MEMBERS "/n2", "", "{\"drained\":true}", 200, NULL);
    assert_int_equal(f->node->asked.kind, MEMBER_CHANGE_DRAIN);
    (void)api_expect(f, "PATCH", MEMBERS "/n2", "", "{\"drained\":false}", 200, NULL);
    assert_int_equal(f->node->asked.kind, MEMBER_CHANGE_UNDRAIN);
    (void)api_expect(f, "PATCH", MEMBERS "/n2", "", "{\"drained\":true,\"for_restart\":true}", 200,
                     NULL);
    assert_int_equal(f->node->asked.kind, MEMBER_CHANGE_RESTART);

    api_refuses(f, "PATCH", MEMBERS "/n2", "", "{\"drained\":false,\"for_restart\":true}",
                "invalid-field", "/for_restart");
    api_refuses(f, "PATCH", MEMBERS "/n2", "", "{}", "invalid-field", "");
    api_refuses(f, "PATCH", MEMBERS "/n2", "", "{\"role\":\"voter\",\"drained\":true}",
                "invalid-field", "");
    api_refuses(f, "PATCH", MEMBERS "/n2", "", "{\"drained\":1}", "invalid-field", "/drained");
    api_refuses(f, "PATCH", MEMBERS "/n2", "", "{\"role\":\"king\"}", "invalid-field", "/role");
    api_refuses(f, "PATCH", MEMBERS "/a%2Fb", "", "{\"role\":\"voter\"}", "not-found", NULL);
}

static void a_removal_may_be_forced(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "DELETE", MEMBERS "/n2", "", NULL, 204, NULL);
    assert_int_equal(f->node->asked.kind, MEMBER_CHANGE_REMOVE);
    assert_string_equal(f->node->asked.name, "n2");
    assert_false(f->node->asked.is_forced);
    (void)api_expect(f, "DELETE", MEMBERS "/n2?force=true", "", NULL, 204, NULL);
    assert_true(f->node->asked.is_forced);
    api_refuses(f, "DELETE", MEMBERS "/n2?force=yes", "", NULL, "invalid-field", "force");
}

static void leadership_goes_to_somebody_or_to_anybody(void **state)
{
    struct api_fixture *f = *state;

    (void)api_expect(f, "POST", TRANSFER, "", "{\"to\":\"n2\"}", 200, NULL);
    assert_int_equal(f->node->asked.kind, MEMBER_CHANGE_TRANSFER);
    assert_string_equal(f->node->asked.name, "n2");
    (void)api_expect(f, "POST", TRANSFER, "", NULL, 200, NULL);
    assert_string_equal(f->node->asked.name, "");
    (void)api_expect(f, "POST", TRANSFER, "", "{\"to\":null}", 200, NULL);
    assert_string_equal(f->node->asked.name, "");
    api_refuses(f, "POST", TRANSFER, "", "{\"to\":\"\"}", "invalid-field", "/to");
}

static void each_outcome_has_its_answer(void **state)
{
    struct api_fixture *f = *state;
    struct member_change *outcome = &f->node->outcome_of_change;

    (void)snprintf(outcome->text, sizeof outcome->text, "because of n3");
    outcome->base.status = STATUS_TIMEOUT;
    (void)api_expect(f, "DELETE", MEMBERS "/n2", "", NULL, 202,
                     "\"done\":false,\"detail\":\"because of n3\"");
    outcome->base.status = STATUS_PERMISSION;
    outcome->reason = MEMBER_REASON_LAST_VOTER;
    (void)api_expect(f, "DELETE", MEMBERS "/n2", "", NULL, 409, "\"reason\":\"last-voter\"");
    (void)api_expect(f, "DELETE", MEMBERS "/n2", "", NULL, 409, "\"detail\":\"because of n3\"");
    outcome->reason = MEMBER_REASON_UNKNOWN;
    api_refuses(f, "DELETE", MEMBERS "/n2", "", NULL, "not-found", NULL);
    outcome->base.status = STATUS_NO_LEADER;
    api_refuses(f, "DELETE", MEMBERS "/n2", "", NULL, "no-leader", NULL);
    outcome->base.status = STATUS_UNCERTAIN;
    api_refuses(f, "DELETE", MEMBERS "/n2", "", NULL, "outcome-unknown", NULL);
    outcome->base.status = STATUS_CLOSED;
    api_refuses(f, "DELETE", MEMBERS "/n2", "", NULL, "not-ready", NULL);
    f->node->change_status = STATUS_BUSY;
    api_refuses(f, "DELETE", MEMBERS "/n2", "", NULL, "overloaded", NULL);
}

/* Each has a name, or an operator's script would find none. */
static void every_reason_has_a_name(void **state)
{
    struct api_fixture *f = *state;

    f->node->outcome_of_change.base.status = STATUS_PERMISSION;
    for (int reason = MEMBER_REASON_NONE + 2; reason < MEMBER_REASONS; reason++) {
        f->node->outcome_of_change.reason = (enum member_reason)reason;
        (void)api_expect(f, "DELETE", MEMBERS "/n2", "", NULL, 409, "\"reason\":\"");
        assert_null(strstr(reply_body(f->last), "\"reason\":\"\""));
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, api_setup, api_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_new_member_is_asked_for_as_it_was_said),
        TEST(a_new_member_needs_a_name_and_addresses),
        TEST(who_is_invited_shows_it),
        TEST(an_invitation_counts_before_all_members_are_heard),
        TEST(a_new_node_may_ask_for_the_place_of_a_lost_one),
        TEST(one_thing_of_a_member_is_changed_at_a_time),
        TEST(a_removal_may_be_forced),
        TEST(leadership_goes_to_somebody_or_to_anybody),
        TEST(each_outcome_has_its_answer),
        TEST(every_reason_has_a_name),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
