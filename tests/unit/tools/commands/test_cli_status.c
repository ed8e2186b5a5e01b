/* What "holdfast status" and "ping" say of a cluster. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/api/cli_fixture.h"
#include "tests/lib/tools/stopped_clock.h"

#define OK                                                                                         \
    {                                                                                              \
        STUB_ANSWER, 200, JSON "ETag: \"41\"\r\n", "{}"                                            \
    }

static const char cluster[] =
    "{\"cluster_id\":\"c\",\"name\":\"n1\",\"leader\":\"n1\",\"term\":7,\"revision\":9,"
    "\"ready\":true,\"feature_level\":1,\"archive\":\"local\",\"members\":"
    "["
    "{\"name\":\"n1\",\"role\":\"voter\",\"api_address\":\"h:1\",\"peer_address\":\"h:2\",\"zone\":"
    "null,"
    "\"version\":\"1\",\"lag\":0,\"last_contact_ms\":0,\"healthy\":true},"
    "{\"name\":\"n2\",\"role\":\"voter\",\"lag\":5000,\"last_contact_ms\":40,\"healthy\":true},"
    "{\"name\":\"n\\u001b\",\"role\":\"voter\",\"lag\":1,\"last_contact_ms\":null,"
    "\"healthy\":false}]}";

static void status_shows_members_and_warns(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 200, JSON, cluster}, STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);

    assert_int_equal(cli_call(f, "status", NULL), CLI_OK);

    assert_memory_equal(stub_server_request(server, 0), "GET /v1/cluster HTTP/1.1\r\n", 26);
    assert_string_equal(
        cli_output(f),
        "cluster   c\n"
        "leader    n1\n"
        "term      7\n"
        "revision  9\n"
        "features  1\n"
        "archive   local: only on each node's own disk (see --archive)\n"
        "version   1\n"
        "asked     n1\n"
        "\n"
        "NAME     ROLE    STATE        LAG   LAST SEEN  API ADDRESS  PEER ADDRESS\n"
        "n1       leader  healthy      0     0 ms ago   h:1          h:2\n"
        "n2       voter   healthy      5000  40 ms ago  -            -\n"
        "n\\u001b  voter   NOT HEALTHY  1     never      -            -\n"
        "warning: n\\u001b is not healthy: no heartbeat has been received from it yet\n"
        "warning: 2 of 3 voters are healthy: if one more fails, writes stop\n");
}

static void assert_no_line_is_longer(const char *text, size_t most)
{
    while (*text != '\0') {
        size_t size = strcspn(text, "\n");

        if (size > most) {
            fail_msg("%zu columns: %.*s", size, (int)size, text);
        }
        text += size + (text[size] == '\n' ? 1 : 0);
    }
}

/* Where the output is no terminal: a file, a mail, a ticket. */
static void tables_have_eighty_columns(void **state)
{
#define NODE(letter)                                                                               \
    "{\"name\":\"holdfast-" letter ".eu-north-1.example.net\",\"role\":\"voter\",\"wanted\":"      \
    "\"removed\",\"api_address\":\"holdfast-" letter ".eu-north-1.example.net:17080\","            \
    "\"peer_address\":\"holdfast-" letter ".eu-north-1.example.net:17081\",\"zone\":\"eu-north-1"  \
    "\",\"version\":\"" letter "\",\"lag\":1234567,\"last_contact_ms\":99000,\"healthy\":false}"
#define TIME "\"2026-01-01T12:00:00.100Z\""
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, JSON,
         "{\"leader\":\"holdfast-a.eu-north-1.example.net\",\"members\":[" NODE("a") "," NODE(
             "b") "]}"},
        {STUB_ANSWER, 200, JSON,
         "{\"items\":[{\"key\":\"locks/nightly\",\"revision\":1844674407370955,\"size_bytes\":5,"
         "\"content_type\":\"application/octet-stream\",\"expires_at\":" TIME
         ",\"user_id\":\"u7\",\"updated_at\":" TIME "}]}"},
        {STUB_ANSWER, 200, JSON,
         "{\"items\":[{\"id\":\"0199f1f6-3c1c-7d54-b1a1-0123456789ab\",\"status\":\"active\","
         "\"agent_id\":\"planner\",\"user_id\":\"u7\",\"event_count\":12,\"revision\":"
         "1844674407370955,\"expires_at\":" TIME ",\"updated_at\":" TIME "}]}"},
        STUB_LAST};
#undef TIME
#undef NODE
    struct cli_fixture *f = *state;

    f->cli.width = 0;
    (void)cli_serve(f, script);
    assert_int_equal(cli_call(f, "status", NULL), CLI_OK);
    assert_no_line_is_longer(cli_output(f), 80);
    assert_non_null(strstr(cli_output(f), "holdfast-b.eu-north-1.example.net:17081"));
    assert_int_equal(cli_call(f, "list", NULL), CLI_OK);
    assert_no_line_is_longer(cli_output(f), 80);
    assert_int_equal(cli_call(f, "session", "list", NULL), CLI_OK);
    assert_no_line_is_longer(cli_output(f), 80);
}

/* Each node speaks for itself; those that are no endpoints are asked, too. */
static void status_of_all_asks_endpoints_and_members(void **state)
{
    struct stub_step first[] = {
        {STUB_ANSWER, 200, JSON, NULL}, {STUB_ANSWER, 200, JSON, "{}"}, STUB_LAST};
    static const struct stub_step second[] = {
        {STUB_ANSWER, 200, JSON,
         "{\"name\":\"n2\",\"leader\":null,\"term\":8,\"revision\":40,\"applied_index\":50}"},
        {STUB_ANSWER, 503, NULL,
         "{\"type\":\"/problems/not-ready\",\"title\":\"The node is not ready\",\"causes\":"
         "[\"no-leader\"]}"},
        STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *other = stub_server_open(second);
    char body[512];

    (void)snprintf(
        body, sizeof body,
        "{\"name\":\"n1\",\"leader\":\"n1\",\"term\":7,\"revision\":41,\"applied_index\":51,"
        "\"members\":[{\"name\":\"n2\",\"api_address\":\"%s\"}]}",
        stub_server_url(other) + strlen("http://"));
    first[0].body = body;
    (void)cli_serve(f, first);
    f->servers[f->n_servers++] = other;
    assert_int_equal(cli_call(f, "status", "--all", NULL), CLI_UNAVAILABLE);
    assert_string_equal(f->cli.error.text, "1 node is not ready");
    assert_non_null(strstr(cli_output(f), "  n1    n1      7     41        51        ready\n"));
    assert_non_null(strstr(cli_output(f), "  n2    -       8     40        50        not ready\n"));
    assert_non_null(strstr(cli_output(f), ": the node is not ready: no-leader\n"));
}

static void ping_asks_each_endpoint_once(void **state)
{
    static const struct stub_step good[] = {{STUB_ANSWER, 200, JSON, "{}"}, STUB_LAST};
    static const struct stub_step bad[] = {
        {STUB_ANSWER, 503, NULL, "{\"title\":\"The node is not ready\"}"}, OK, STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *first = cli_serve(f, good);
    struct stub_server *second = cli_serve(f, bad);

    assert_int_equal(cli_call(f, "ping", "--ready", NULL), CLI_UNAVAILABLE);
    assert_int_equal(stub_server_count(first), 1);
    assert_int_equal(stub_server_count(second), 1);
    assert_non_null(strstr(stub_server_request(first, 0), "GET /readyz HTTP/1.1"));
    assert_non_null(strstr(cli_output(f), " is ready ("));
    assert_non_null(strstr(cli_output(f), ": The node is not ready\n"));
    assert_string_equal(f->cli.error.text, "1 of 2 endpoints is not ready");
    assert_int_equal(cli_call(f, "ping", "--wait", NULL), CLI_OK);
    assert_non_null(strstr(stub_server_request(first, 1), "GET /livez HTTP/1.1"));
}

static void status_waits_until_all_is_well(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, JSON, "{\"leader\":null,\"members\":[]}"},
        {STUB_ANSWER, 200, JSON,
         "{\"leader\":\"n1\",\"ready\":true,\"members\":[{\"healthy\":false}]}"},
        {STUB_ANSWER, 200, JSON, "{\"leader\":\"n1\",\"ready\":false,\"members\":[]}"},
        {STUB_ANSWER, 200, JSON,
         "{\"leader\":\"n1\",\"ready\":true,\"members\":[{\"healthy\":true}]}"},
        STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);

    assert_int_equal(cli_call(f, "status", "--wait", NULL), CLI_OK);
    assert_int_equal(stub_server_count(server), 4);
}

/* The node reports a dead member once, and then fails until @timeout has passed. */
static void wait_for_failing_node(struct cli_fixture *f, const char *timeout)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, JSON,
         "{\"leader\":\"n1\",\"members\":[{\"name\":\"n7\",\"healthy\":false}]}"},
        {STUB_CLOSE, 0, NULL, NULL},
        STUB_LAST};

    (void)cli_serve(f, script);
    stopped_clock_begin(0);
    assert_int_equal(cli_call(f, "status", "--wait", "-t", timeout, NULL), CLI_UNAVAILABLE);
    stopped_clock_end();
}

static void status_keeps_the_table_if_the_last_request_is_cut_short(void **state)
{
    struct cli_fixture *f = *state;

    wait_for_failing_node(f, "2199ms");
    assert_non_null(strstr(cli_output(f), "n7"));
    assert_null(strstr(f->cli.error.text, "does not respond"));
}

static void status_blames_a_node_that_had_two_seconds_to_respond(void **state)
{
    struct cli_fixture *f = *state;

    wait_for_failing_node(f, "10s");
    assert_non_null(strstr(f->cli.error.text, "does not respond"));
}

static void status_says_why_a_member_is_not_healthy(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, JSON,
         "{\"leader\":\"n1\",\"members\":["
         "{\"name\":\"n1\",\"role\":\"voter\",\"last_contact_ms\":999,\"healthy\":false},"
         "{\"name\":\"n2\",\"role\":\"voter\",\"last_contact_ms\":5999,\"healthy\":false}]}"},
        STUB_LAST};
    struct cli_fixture *f = *state;

    (void)cli_serve(f, script);
    assert_int_equal(cli_call(f, "status", NULL), CLI_OK);
    assert_non_null(
        strstr(cli_output(f), "warning: n1 is not healthy: it is currently unreachable\n"));
    assert_non_null(
        strstr(cli_output(f), "warning: n2 is not healthy: its last heartbeat was 5 s ago\n"));
}

static void status_shows_the_warnings_of_the_node_once(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, JSON,
         "{\"leader\":\"n1\",\"warnings\":[\"n2 has 100 MiB free, less than 256 "
         "MiB\"],\"members\":["
         "{\"name\":\"n1\",\"role\":\"voter\",\"last_contact_ms\":0,\"healthy\":true},"
         "{\"name\":\"n2\",\"role\":\"voter\",\"last_contact_ms\":9,\"healthy\":false},"
         "{\"name\":\"n3\",\"role\":\"voter\",\"last_contact_ms\":9,\"healthy\":false}]}"},
        STUB_LAST};
    struct cli_fixture *f = *state;

    (void)cli_serve(f, script);
    assert_int_equal(cli_call(f, "status", NULL), CLI_OK);
    assert_non_null(strstr(cli_output(f), "\nwarning: n2 has 100 MiB free, less than 256 MiB\n"
                                          "warning: n3 is not healthy: it is currently "
                                          "unreachable\n"));
    assert_null(strstr(cli_output(f), "n2 is not healthy"));
}

/* It stays for as long as the cluster is meant to be so. */
static void a_warning_about_the_api_hides_none_about_voters(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, JSON,
         "{\"leader\":\"\",\"warnings\":[\"whoever reaches this node's API\"],\"members\":["
         "{\"name\":\"n1\",\"role\":\"voter\",\"last_contact_ms\":0,\"healthy\":true},"
         "{\"name\":\"n2\",\"role\":\"voter\",\"last_contact_ms\":9,\"healthy\":false}]}"},
        STUB_LAST};
    struct cli_fixture *f = *state;

    (void)cli_serve(f, script);
    assert_int_equal(cli_call(f, "status", NULL), CLI_UNAVAILABLE);
    assert_non_null(strstr(cli_output(f), "\nwarning: whoever reaches this node's API\n"));
    assert_non_null(strstr(cli_output(f), "\nwarning: there is no leader"));
    assert_non_null(strstr(cli_output(f), "\nwarning: only 1 of 2 voters are healthy"));
}

static void status_tells_how_far_archive_and_mirror_are_behind(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, JSON,
         "{\"leader\":\"n1\",\"archive_lag_ms\":61999,\"mirror_lag_ms\":70000,\"members\":[]}"},
        {STUB_ANSWER, 200, JSON,
         "{\"leader\":\"n1\",\"archive_lag_ms\":60000,\"mirror_lag_ms\":60000,\"members\":[]}"},
        STUB_LAST};
    struct cli_fixture *f = *state;

    (void)cli_serve(f, script);
    assert_int_equal(cli_call(f, "status", NULL), CLI_OK);
    assert_non_null(strstr(cli_output(f), "warning: the archive is 61 s behind this node"));
    assert_non_null(strstr(cli_output(f), "warning: the mirror is 70 s behind this node"));
    assert_int_equal(cli_call(f, "status", NULL), CLI_OK);
    assert_null(strstr(cli_output(f), "behind"));
}

static void status_names_the_node_that_archives(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, JSON,
         "{\"leader\":\"n1\",\"archive\":\"shared\",\"archived_by\":\"n2\",\"members\":[]}"},
        STUB_LAST};
    struct cli_fixture *f = *state;

    (void)cli_serve(f, script);
    assert_int_equal(cli_call(f, "status", NULL), CLI_OK);
    assert_non_null(strstr(cli_output(f), "archive   shared: written by node n2\n"));
}

static void a_backup_that_does_not_end_says_why(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 202, JSON,
         "{\"node\":\"n1\",\"repositories\":[{\"number\":0,\"request\":3}]}"},
        {STUB_ANSWER, 200, JSON,
         "{\"node\":\"n1\",\"repositories\":[{\"number\":0,\"completed\":2,"
         "\"error\":\"bucket \\\"b\\\" does not exist\"}]}"},
        STUB_LAST};
    struct cli_fixture *f = *state;

    (void)cli_serve(f, script);
    stopped_clock_begin(0);
    assert_int_equal(cli_call(f, "archive", "now", "-t", "2s", NULL), CLI_UNAVAILABLE);
    stopped_clock_end();
    assert_non_null(strstr(f->cli.error.text, "n1 is retrying: bucket \"b\" does not exist"));
}

#define CLOCKS(second_ms)                                                                          \
    "{\"leader\":\"n1\",\"members\":[{\"name\":\"n1\",\"healthy\":true,\"clock_offset_ms\":0},"    \
    "{\"name\":\"n2\",\"healthy\":true,\"clock_offset_ms\":" second_ms "}]}"

static void status_has_a_column_of_clocks_only_if_one_differs(void **state)
{
    static const struct stub_step script[] = {{STUB_ANSWER, 200, JSON, CLOCKS("-999")},
                                              {STUB_ANSWER, 200, JSON, CLOCKS("-1000")},
                                              STUB_LAST};
    struct cli_fixture *f = *state;

    (void)cli_serve(f, script);
    assert_int_equal(cli_call(f, "status", NULL), CLI_OK);
    assert_non_null(strstr(cli_output(f), "\nclocks    in sync\n"));
    assert_null(strstr(cli_output(f), "CLOCK"));

    assert_int_equal(cli_call(f, "status", NULL), CLI_OK);
    assert_null(strstr(cli_output(f), "\nclocks"));
    assert_non_null(strstr(cli_output(f), "CLOCK\n"));
    assert_non_null(strstr(cli_output(f), "  in sync\n"));
    assert_non_null(strstr(cli_output(f), "  -1 s\n"));
}

#define LATE_MEMBER(peer_address)                                                                  \
    "{\"leader\":\"n1\",\"members\":[{\"name\":\"n1\",\"healthy\":false,\"lag\":0,"                \
    "\"last_contact_ms\":40,\"clock_offset_ms\":-3600000,\"api_address\":\"127.0.0.10:7080\","     \
    "\"peer_address\":\"" peer_address "\",\"round_trip_ms\":0}]}"

static void status_omits_repeated_hosts_to_fit_the_clocks(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, JSON, LATE_MEMBER("127.0.0.10:7081")},
        {STUB_ANSWER, 200, JSON, LATE_MEMBER("127.0.0.1:7081")},
        STUB_LAST};
    struct cli_fixture *f = *state;

    f->cli.width = 80;
    (void)cli_serve(f, script);
    assert_int_equal(cli_call(f, "status", NULL), CLI_OK);
    assert_non_null(strstr(
        cli_output(f),
        "NAME  ROLE    STATE        LAG  RTT   LAST SEEN  API ADDRESS      PEER   CLOCK\n"
        "n1    leader  NOT HEALTHY  0    0 ms  40 ms ago  127.0.0.10:7080  :7081  -3600 s\n"));

    assert_int_equal(cli_call(f, "status", NULL), CLI_OK);
    assert_non_null(strstr(cli_output(f), "PEER ADDRESS"));
    assert_non_null(strstr(cli_output(f), "127.0.0.1:7081"));
}

static void status_tells_how_far_a_state_transfer_is(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, JSON,
         "{\"leader\":\"n1\",\"members\":[{\"name\":\"n1\",\"role\":\"voter\",\"healthy\":true},"
         "{\"name\":\"n2\",\"role\":\"standby\",\"healthy\":true,\"needs_state\":true,"
         "\"receiving\":{\"from\":\"n1\",\"bytes\":10485760,\"total_bytes\":104857600,"
         "\"bytes_per_second\":5242880}}]}"},
        {STUB_ANSWER, 200, JSON,
         "{\"leader\":\"n1\",\"members\":[{\"name\":\"n2\",\"healthy\":true,\"needs_state\":true,"
         "\"receiving\":{\"from\":\"n1\",\"bytes\":10485760,\"total_bytes\":0,"
         "\"bytes_per_second\":5242880,\"missing_steps\":7000}}]}"},
        STUB_LAST};
    struct cli_fixture *f = *state;

    (void)cli_serve(f, script);
    assert_int_equal(cli_call(f, "status", NULL), CLI_OK);
    assert_non_null(strstr(cli_output(f),
                           "warning: n2 is receiving the state from n1: 10.0 MiB of 100.0 "
                           "MiB, 5.0 MiB/s, 18 s left\n"));
    assert_int_equal(cli_call(f, "status", NULL), CLI_OK);
    assert_non_null(strstr(cli_output(f), "warning: n2 is catching up from the journal of n1: 7000 "
                                          "log entries missing, received 10.0 MiB, 5.0 MiB/s\n"));
}

static void status_tells_who_holds_the_feature_level(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, JSON,
         "{\"leader\":\"n1\",\"feature_level\":1,\"members\":["
         "{\"name\":\"n1\",\"role\":\"voter\",\"healthy\":true,\"feature_level\":2},"
         "{\"name\":\"n2\",\"role\":\"voter\",\"healthy\":true,\"feature_level\":1},"
         "{\"name\":\"n3\",\"role\":\"voter\",\"healthy\":true,\"feature_level\":null}]}"},
        STUB_LAST};
    struct cli_fixture *f = *state;

    (void)cli_serve(f, script);
    assert_int_equal(cli_call(f, "status", NULL), CLI_OK);
    assert_non_null(strstr(cli_output(f),
                           "warning: n2 only supports feature level 1: the cluster stays at "
                           "feature level 1 until this member is upgraded or removed\n"));
    assert_non_null(strstr(cli_output(f),
                           "warning: n3 has not sent a heartbeat: the cluster stays at "
                           "feature level 1"));
    assert_null(strstr(cli_output(f), "warning: n1"));
}

static void status_tells_what_is_agreed_upon_and_not_so_yet(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, JSON,
         "{\"name\":\"n1\",\"leader\":\"n1\",\"members\":["
         "{\"name\":\"n1\",\"role\":\"voter\",\"healthy\":true,\"drained\":true},"
         "{\"name\":\"n2\",\"role\":\"voter\",\"healthy\":true,\"wanted\":\"removed\"},"
         "{\"name\":\"n3\",\"role\":\"standby\",\"healthy\":true,\"wanted\":\"voter\","
         "\"needs_state\":true}]}"},
        STUB_LAST};
    struct cli_fixture *f = *state;

    (void)cli_serve(f, script);
    assert_int_equal(cli_call(f, "member", "list", NULL), CLI_OK);
    assert_non_null(strstr(cli_output(f), "healthy, drained"));
    assert_non_null(strstr(cli_output(f), "healthy, being removed"));
    assert_non_null(strstr(cli_output(f), "healthy, needs state transfer"));
    assert_non_null(strstr(cli_output(f), "warning: n2 will be removed"));
    assert_non_null(strstr(cli_output(f), "warning: n3 will become a voter"));
    assert_non_null(strstr(cli_output(f), "warning: 2 voters tolerate no more failures than 1"));
}

static void status_shows_lag_as_a_time_and_round_trips(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, JSON,
         "{\"leader\":\"n1\",\"ready\":true,\"applied_time\":\"2026-01-01T12:00:00.100Z\","
         "\"members\":["
         "{\"name\":\"n4\",\"lag\":1200,\"lag_ms\":210,\"round_trip_ms\":200,\"healthy\":true},"
         "{\"name\":\"n5\",\"lag\":91,\"lag_ms\":2300,\"round_trip_ms\":null,\"healthy\":true}]}"},
        STUB_LAST};
    struct cli_fixture *f = *state;

    (void)cli_serve(f, script);
    assert_int_equal(cli_call(f, "status", NULL), CLI_OK);

    assert_non_null(strstr(cli_output(f), "1200 (210 ms)  200 ms"));
    assert_non_null(strstr(cli_output(f), "91 (2.3 s)             never"));
    assert_null(strstr(cli_output(f), "warning"));
    assert_null(strstr(cli_output(f), "newest"));
}

static void status_without_a_leader_shows_what_may_be_lost(void **state)
{
#define STANDBY(contact)                                                                           \
    "{\"name\":\"n4\",\"leader\":null,\"applied_time\":\"2026-01-01T12:00:00.100Z\","              \
    "\"leader_contact_ms\":" contact ",\"members\":[{\"name\":\"n1\",\"lag\":0},"                  \
    "{\"name\":\"n4\",\"lag\":91}]}"
    static const struct stub_step script[] = {{STUB_ANSWER, 200, JSON, STANDBY("42500")},
                                              {STUB_ANSWER, 200, JSON, STANDBY("null")},
                                              STUB_LAST};
#undef STANDBY
    struct cli_fixture *f = *state;

    (void)cli_serve(f, script);
    assert_int_equal(cli_call(f, "status", NULL), CLI_UNAVAILABLE);
    assert_non_null(strstr(cli_output(f),
                           "newest    entry of 2026-01-01T12:00:00.100Z\n"
                           "missing   91 committed entries that this node knows of\n"
                           "contact   with a leader 42.5 s ago; writes after that are unknown\n"));
    assert_int_equal(cli_call(f, "status", NULL), CLI_UNAVAILABLE);
    assert_non_null(strstr(cli_output(f), "contact   no leader since this node started"));
}

static void status_without_a_leader_is_unavailable(void **state)
{
    static const struct stub_step script[] = {
        {STUB_ANSWER, 200, JSON,
         "{\"name\":\"n1\",\"leader\":null,\"members\":[{\"name\":\"n1\",\"role\":\"voter\","
         "\"healthy\":"
         "true},{\"name\":\"n2\",\"role\":\"voter\",\"healthy\":false}]}"},
        STUB_LAST};
    struct cli_fixture *f = *state;

    (void)cli_serve(f, script);
    assert_int_equal(cli_call(f, "status", NULL), CLI_UNAVAILABLE);
    assert_non_null(strstr(cli_output(f), "leader    none\n"));
    assert_non_null(strstr(cli_output(f), "warning: there is no leader"));
    assert_non_null(
        strstr(cli_output(f), "only 1 of 2 voters are healthy, which is not a majority"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, cli_setup, cli_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(status_shows_members_and_warns),
        TEST(tables_have_eighty_columns),
        TEST(status_of_all_asks_endpoints_and_members),
        TEST(ping_asks_each_endpoint_once),
        TEST(status_waits_until_all_is_well),
        TEST(status_keeps_the_table_if_the_last_request_is_cut_short),
        TEST(status_blames_a_node_that_had_two_seconds_to_respond),
        TEST(status_says_why_a_member_is_not_healthy),
        TEST(status_shows_the_warnings_of_the_node_once),
        TEST(a_warning_about_the_api_hides_none_about_voters),
        TEST(status_names_the_node_that_archives),
        TEST(a_backup_that_does_not_end_says_why),
        TEST(status_tells_how_far_archive_and_mirror_are_behind),
        TEST(status_has_a_column_of_clocks_only_if_one_differs),
        TEST(status_omits_repeated_hosts_to_fit_the_clocks),
        TEST(status_tells_how_far_a_state_transfer_is),
        TEST(status_tells_who_holds_the_feature_level),
        TEST(status_tells_what_is_agreed_upon_and_not_so_yet),
        TEST(status_shows_lag_as_a_time_and_round_trips),
        TEST(status_without_a_leader_shows_what_may_be_lost),
        TEST(status_without_a_leader_is_unavailable),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
