/* The commands that change who is a member, leads or is drained. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/api/cli_fixture.h"
#include "tests/lib/tools/stopped_clock.h"

#define DONE  "{\"name\":\"n4\",\"id\":\"1\",\"done\":true,\"detail\":null}"
#define WAITS "{\"name\":\"n4\",\"id\":\"1\",\"done\":false,\"detail\":\"in progress\"}"

static void a_member_is_added_with_what_was_said(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 201, JSON, DONE}, STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);

    assert_int_equal(cli_call(f, "member", "add", "n4", NULL), CLI_USAGE);
    assert_int_equal(stub_server_count(server), 0);
    assert_int_equal(cli_call(f, "member", "add", "n4", "--peer-address", "h:1", "--api-address",
                              "h:2", "--zone", "z", "--role", "standby", NULL),
                     CLI_OK);
    cli_assert_request(server, 0, "POST /v1/cluster/members HTTP/1.1\r\n",
                       "{\"name\":\"n4\",\"peer_address\":\"h:1\",\"api_address\":\"h:2\","
                       "\"zone\":\"z\",\"role\":\"standby\"}");
}

static void the_addresses_of_a_member_are_changed(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 200, JSON, DONE}, STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);

    assert_int_equal(cli_call(f, "member", "update", "n4", NULL), CLI_USAGE);
    assert_int_equal(stub_server_count(server), 0);
    assert_int_equal(cli_call(f, "member", "update", "n4", "--peer-address", "h:1", NULL), CLI_OK);
    cli_assert_request(server, 0, "PATCH /v1/cluster/members/n4 HTTP/1.1\r\n",
                       "{\"peer_address\":\"h:1\"}");
    assert_string_equal(cli_output(f), "n4 has the new addresses\n");
}

static void what_takes_longer_is_asked_for_until_it_is_done(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 202, JSON, WAITS},
                                              {STUB_ANSWER, 202, JSON, WAITS},
                                              {STUB_ANSWER, 204, NULL, NULL},
                                              STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);

    assert_int_equal(cli_call(f, "member", "remove", "a b", "--force", NULL), CLI_OK);
    assert_int_equal(stub_server_count(server), 3);
    cli_assert_request(server, 2, "DELETE /v1/cluster/members/a%20b?force=true HTTP/1.1\r\n", "");
    assert_string_equal(cli_output(f), "a b is no longer a member\n");
}

static void a_removal_that_was_asked_for_before_is_done_when_it_is_so(void **state)
{
    static const struct stub_step gone[] = {{STUB_ANSWER, 404, JSON, "{\"title\":\"Not found\"}"},
                                            STUB_LAST};
    static const struct stub_step first[] = {{STUB_CLOSE, 0, NULL, NULL}, STUB_LAST};
    struct cli_fixture *f = *state;

    (void)cli_serve(f, first);
    (void)cli_serve(f, gone);
    assert_int_equal(cli_call(f, "member", "remove", "n1", NULL), CLI_OK);
    assert_string_equal(cli_output(f), "n1 is no longer a member\n");
}

static void a_member_that_never_was_is_not_removed(void **state)
{
    static const struct stub_step gone[] = {{STUB_ANSWER, 404, JSON, "{\"title\":\"Not found\"}"},
                                            STUB_LAST};
    struct cli_fixture *f = *state;

    (void)cli_serve(f, gone);
    assert_int_equal(cli_call(f, "member", "remove", "n9", NULL), CLI_NOT_FOUND);
}

static void what_is_not_done_in_time_is_told_as_committed(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 202, JSON, WAITS}, STUB_LAST};
    struct cli_fixture *f = *state;

    (void)cli_serve(f, script);
    stopped_clock_begin(0);
    assert_int_equal(cli_call(f, "member", "promote", "n4", "-t", "700ms", NULL), CLI_UNAVAILABLE);
    stopped_clock_end();
    assert_non_null(strstr(f->cli.error.text, "the change is committed and will complete"));
    assert_non_null(strstr(f->cli.error.text, "in progress"));
}

static void a_refused_change_is_a_conflict_with_its_reason(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 409, JSON,
         "{\"title\":\"Refused\",\"detail\":\"this is the last voter\",\"reason\":\"last-voter\"}"},
        STUB_LAST};
    struct cli_fixture *f = *state;

    (void)cli_serve(f, script);
    assert_int_equal(cli_call(f, "member", "demote", "n1", NULL), CLI_CONFLICT);
    assert_non_null(strstr(f->cli.error.text, "this is the last voter"));
    assert_int_equal(cli_call(f, "member", "demote", "n1", "--role", "voter", NULL), CLI_USAGE);
}

/* One that is well is removed last, one that is not first. */
static void a_replacement_takes_the_safe_order(void **state)
{
    static const char members[] =
        "{\"members\":[{\"name\":\"n1\",\"healthy\":true},{\"name\":\"n2\",\"healthy\":false},"
        "{\"name\":\"n4\",\"healthy\":true}]}";
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, JSON, members}, {STUB_ANSWER, 200, JSON, DONE},
        {STUB_ANSWER, 204, NULL, NULL},    {STUB_ANSWER, 200, JSON, members},
        {STUB_ANSWER, 204, NULL, NULL},    {STUB_ANSWER, 200, JSON, DONE},
        {STUB_ANSWER, 200, JSON, members}, STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);

    assert_int_equal(cli_call(f, "member", "replace", "n1", "n4", NULL), CLI_OK);
    cli_assert_request(server, 1, "PATCH /v1/cluster/members/n4 ",
                       "{\"role\":\"voter\",\"force\":false}");
    cli_assert_request(server, 2, "DELETE /v1/cluster/members/n1 ", "");
    assert_int_equal(cli_call(f, "member", "replace", "n2", "n4", NULL), CLI_OK);
    cli_assert_request(server, 4, "DELETE /v1/cluster/members/n2 ", "");
    cli_assert_request(server, 5, "PATCH /v1/cluster/members/n4 ", "voter");
    assert_int_equal(cli_call(f, "member", "replace", "n1", "n9", NULL), CLI_NOT_FOUND);
    assert_int_equal(stub_server_count(server), 7);
}

/* A cluster with the dead voter n3 and the standby n4. */
#define WITH_N4(fields)                                                                            \
    "{\"members\":[{\"name\":\"n1\",\"healthy\":true},{\"name\":\"n3\",\"healthy\":false},"        \
    "{\"name\":\"n4\"," fields "}]}"
#define N4_READY        WITH_N4("\"healthy\":true")
#define N4_UNHEARD      WITH_N4("\"healthy\":false,\"last_contact_ms\":null")
#define REFUSED(reason) "{\"title\":\"Refused\",\"detail\":\"not now\",\"reason\":\"" reason "\"}"

static void nothing_is_removed_before_the_new_member_can_vote(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, JSON, N4_UNHEARD},
        {STUB_ANSWER, 200, JSON, WITH_N4("\"healthy\":true,\"needs_state\":true")},
        {STUB_ANSWER, 200, JSON, WITH_N4("\"healthy\":false,\"last_contact_ms\":1000")},
        {STUB_ANSWER, 200, JSON, WITH_N4("\"healthy\":false,\"last_contact_ms\":999")},
        {STUB_ANSWER, 204, NULL, NULL},
        {STUB_ANSWER, 200, JSON, DONE},
        STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);

    assert_int_equal(cli_call(f, "member", "replace", "n3", "n4", NULL), CLI_OK);

    cli_assert_request(server, 3, "GET /v1/cluster ", "");
    cli_assert_request(server, 4, "DELETE /v1/cluster/members/n3 ", "");
    cli_assert_request(server, 5, "PATCH /v1/cluster/members/n4 ", "voter");
}

static void a_forced_replacement_does_not_wait_for_the_new_member(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 200, JSON, N4_UNHEARD},
                                              {STUB_ANSWER, 204, NULL, NULL},
                                              {STUB_ANSWER, 200, JSON, DONE},
                                              STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);

    assert_int_equal(cli_call(f, "member", "replace", "n3", "n4", "--force", NULL), CLI_OK);

    cli_assert_request(server, 1, "DELETE /v1/cluster/members/n3", "");
    cli_assert_request(server, 2, "PATCH /v1/cluster/members/n4", "voter");
}

static void a_new_member_that_stays_silent_replaces_nobody(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 200, JSON, N4_UNHEARD}, STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);

    stopped_clock_begin(0);
    assert_int_equal(cli_call(f, "member", "replace", "n3", "n4", "-t", "2s", NULL), CLI_CONFLICT);
    stopped_clock_end();

    assert_non_null(strstr(f->cli.error.text, "nothing was changed"));
    for (size_t i = 0; i < stub_server_count(server); i++) {
        cli_assert_request(server, i, "GET /v1/cluster ", "");
    }
}

static void a_replacement_retries_temporary_refusals(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 200, JSON, N4_READY},
                                              {STUB_ANSWER, 204, NULL, NULL},
                                              {STUB_ANSWER, 409, JSON, REFUSED("unhealthy")},
                                              {STUB_ANSWER, 409, JSON, REFUSED("incomplete")},
                                              {STUB_ANSWER, 409, JSON, REFUSED("busy")},
                                              {STUB_ANSWER, 409, JSON, REFUSED("quorum")},
                                              {STUB_ANSWER, 200, JSON, DONE},
                                              STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);

    assert_int_equal(cli_call(f, "member", "replace", "n3", "n4", NULL), CLI_OK);

    assert_int_equal(stub_server_count(server), 7);
    assert_string_equal(cli_output(f), "n3 is no longer a member\nn4 is now a voter\n");
}

static void a_replacement_without_a_quorum_is_refused_at_once(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, JSON, N4_READY}, {STUB_ANSWER, 409, JSON, REFUSED("quorum")}, STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);

    assert_int_equal(cli_call(f, "member", "replace", "n3", "n4", NULL), CLI_CONFLICT);

    assert_int_equal(stub_server_count(server), 2);
}

static void a_replacement_that_stops_halfway_names_the_command_that_finishes_it(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 200, JSON, N4_READY},
                                              {STUB_ANSWER, 204, NULL, NULL},
                                              {STUB_ANSWER, 409, JSON, REFUSED("role")},
                                              {STUB_ANSWER, 200, JSON, N4_READY},
                                              {STUB_ANSWER, 200, JSON, DONE},
                                              {STUB_ANSWER, 409, JSON, REFUSED("role")},
                                              {STUB_ANSWER, 200, JSON, N4_READY},
                                              STUB_LAST};
    struct cli_fixture *f = *state;

    (void)cli_serve(f, script);
    assert_int_equal(cli_call(f, "member", "replace", "n3", "n4", NULL), CLI_CONFLICT);
    assert_non_null(strstr(f->cli.error.text, "n3 was removed, but n4 is not a voter yet; finish "
                                              "with \"holdfast member promote n4\""));
    assert_non_null(strstr(f->cli.error.text, "not now"));
    assert_int_equal(cli_call(f, "member", "replace", "n1", "n4", "--force", NULL), CLI_CONFLICT);
    assert_non_null(strstr(f->cli.error.text, "\"holdfast member remove n1 --force\""));
    assert_int_equal(cli_call(f, "member", "replace", "n2", "n4", NULL), CLI_NOT_FOUND);
    assert_non_null(strstr(f->cli.error.text, "holdfast member promote n4"));
}

static void a_member_does_not_replace_itself(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 200, JSON, N4_READY}, STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);

    assert_int_equal(cli_call(f, "member", "replace", "n4", "n4", NULL), CLI_USAGE);

    assert_int_equal(stub_server_count(server), 0);
}

static void transfer_says_who_leads_then(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, JSON, DONE}, {STUB_ANSWER, 200, JSON, "{\"leader\":\"n2\"}"}, STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);

    assert_int_equal(cli_call(f, "transfer", "--to", "n2", NULL), CLI_OK);
    cli_assert_request(server, 0, "POST /v1/cluster/transfer ", "{\"to\":\"n2\"}");
    assert_string_equal(cli_output(f), "n2 is the leader\n");
}

static void drain_can_be_undone(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 200, JSON, DONE}, STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);

    assert_int_equal(cli_call(f, "drain", "n2", NULL), CLI_OK);
    cli_assert_request(server, 0, "PATCH /v1/cluster/members/n2 ",
                       "{\"drained\":true,\"for_restart\":false}");
    assert_int_equal(cli_call(f, "drain", "n2", "--undo", NULL), CLI_OK);
    cli_assert_request(server, 1, "PATCH /v1/cluster/members/n2 ",
                       "{\"drained\":false,\"for_restart\":false}");
    assert_int_equal(cli_call(f, "drain", "n2", "--undo", "--for-restart", NULL), CLI_USAGE);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, cli_setup, cli_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_member_is_added_with_what_was_said),
        TEST(the_addresses_of_a_member_are_changed),
        TEST(what_takes_longer_is_asked_for_until_it_is_done),
        TEST(a_removal_that_was_asked_for_before_is_done_when_it_is_so),
        TEST(a_member_that_never_was_is_not_removed),
        TEST(what_is_not_done_in_time_is_told_as_committed),
        TEST(a_refused_change_is_a_conflict_with_its_reason),
        TEST(a_replacement_takes_the_safe_order),
        TEST(nothing_is_removed_before_the_new_member_can_vote),
        TEST(a_forced_replacement_does_not_wait_for_the_new_member),
        TEST(a_new_member_that_stays_silent_replaces_nobody),
        TEST(a_replacement_retries_temporary_refusals),
        TEST(a_replacement_without_a_quorum_is_refused_at_once),
        TEST(a_replacement_that_stops_halfway_names_the_command_that_finishes_it),
        TEST(a_member_does_not_replace_itself),
        TEST(transfer_says_who_leads_then),
        TEST(drain_can_be_undone),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
