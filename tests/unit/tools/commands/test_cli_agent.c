/* The commands on agents and tasks, against a server that answers as it was told. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/api/cli_fixture.h"
#include "tools/commands/cli_catalog.h"

#define AGENT "/v1/namespaces/default/agents/a"
#define HTTP  " HTTP/1.1\r\n"
#define ANSWER(body)                                                                               \
    {                                                                                              \
        STUB_ANSWER, 200, JSON, body                                                               \
    }
#define NOT_FOUND                                                                                  \
    {                                                                                              \
        STUB_ANSWER, 404, NULL, "{\"type\":\"/problems/not-found\",\"title\":\"T\"}"               \
    }
#define ROW "{\"id\":\"a\",\"queued\":3}"

static void expect_output(const struct cli_fixture *f, const char *text)
{
    if (strstr(cli_output(f), text) == NULL) {
        fail_msg("\"%s\" is not in: %s", text, cli_output(f));
    }
}

static void set_sends_only_what_is_named(void **state)
{
    static const struct stub_step script[] = {ANSWER(ROW), ANSWER(ROW), STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);

    assert_int_equal(cli_call(f, "agent", "set", "a", "--pause", "15m", "--max-running", "none",
                              "--manual", NULL),
                     CLI_OK);
    cli_assert_request(server, 0, "PATCH " AGENT HTTP,
                       "{\"pause_ms\":900000,\"max_running\":null,\"manual\":true}");
    assert_int_equal(cli_call(f, "agent", "set", "a", "--resume", "--max-starts-per-minute", "60",
                              "--manual=false", NULL),
                     CLI_OK);
    cli_assert_request(server, 1, "PATCH " AGENT HTTP,
                       "{\"pause_ms\":null,\"max_starts_per_minute\":60,\"manual\":false}");
}

static void wrong_flags_are_refused(void **state)
{
    static const char *const cases[][7] = {
        {"agent", "set", "a"},
        {"agent", "set", "a", "--pause", "1m", "--resume"},
        {"agent", "set", "a", "--max-starts-per-minute", "0"},
        {"agent", "set", "a", "--manual=perhaps"},
        {"agent", "purge", "a"},
        {"agent", "purge", "a", "--status", "queued"},
        {"agent", "cancel", "a", "--max-revision", "9223372036854775808"},
        {"agent", "list", "--sort", "wait"},
        {"agent", "list", "--all-namespaces", "--sort", "bytes"},
        {"agent", "list", "--all-namespaces", "--all"},
    };
    struct cli_fixture *f = *state;

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char *argv[8] = {strdup("holdfast")};
        enum cli_action action;
        struct error error;
        int argc = 1;

        for (; cases[i][argc - 1] != NULL; argc++) {
            argv[argc] = strdup(cases[i][argc - 1]);
        }
        assert_int_equal(cli_options_parse(cli_catalog, argc, argv, &f->options, &action, &error),
                         STATUS_INVALID);
        assert_non_null(strstr(error.text, "--"));
        while (argc > 0) {
            free(argv[--argc]);
        }
    }
}

static void a_purge_follows_the_cursor_with_one_revision(void **state)
{
    static const struct stub_step script[] = {
        ANSWER("{\"revision\":41}"),
        ANSWER("{\"purged\":1000,\"more\":true,\"next_cursor\":\"c\"}"),
        ANSWER("{\"purged\":2,\"more\":false,\"next_cursor\":null}"), STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);

    assert_int_equal(cli_call(f, "agent", "purge", "a", "--status", "failed", "--error", "e", NULL),
                     CLI_OK);
    cli_assert_request(
        server, 2, "POST " AGENT "/purge" HTTP,
        "{\"max_revision\":41,\"status\":\"failed\",\"error_type\":\"e\",\"cursor\":\"c\"}");
    assert_string_equal(cli_output(f), "1002 tasks were deleted\n");
}

static void a_cancel_takes_the_revision_that_is_given(void **state)
{
    static const struct stub_step script[] = {
        ANSWER("{\"cancelled\":2,\"more\":false,\"next_cursor\":null}"), STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);

    assert_int_equal(cli_call(f, "agent", "cancel", "a", "--type", "t", "--max-revision", "7", "-o",
                              "json", NULL),
                     CLI_OK);
    cli_assert_request(server, 0, "POST " AGENT "/cancel" HTTP,
                       "{\"max_revision\":7,\"type\":\"t\"}");
    assert_string_equal(cli_output(f), "{\"cancelled\":2}\n");
}

static void get_shows_the_summary_as_text(void **state)
{
    static const struct stub_step script[] = {
        ANSWER(ROW),
        ANSWER("{\"waiting\":{\"items\":[{\"reason\":\"rate\",\"count\":10000,\"oldest\":"
               "{\"id\":\"t7\"}}],\"complete\":false},\"failures\":{\"items\":[{\"type\":null,"
               "\"count\":2,\"newest\":{\"id\":\"t8\",\"message\":\"\\u001b[2J\"}}],"
               "\"complete\":true}}"),
        STUB_LAST};
    struct cli_fixture *f = *state;

    (void)cli_serve(f, script);
    assert_int_equal(cli_call(f, "agent", "get", "a", NULL), CLI_OK);
    expect_output(f, "Queued tasks (not all were counted");
    expect_output(f, "t7");
    expect_output(f, "Failed tasks:");
    expect_output(f, "(no type)");
    assert_null(strchr(cli_output(f), '\x1b'));
}

static void lists_ask_for_what_the_flags_say(void **state)
{
    static const struct stub_step script[] = {
        ANSWER("{\"items\":[{\"namespace\":\"blue\",\"id\":\"a\",\"oldest_wait_ms\":3725000}]}"),
        ANSWER("{\"items\":[{\"id\":\"i\",\"running\":4}],\"next_cursor\":null}"),
        ANSWER(
            "{\"items\":[{\"id\":\"t\",\"waiting\":{\"reason\":\"lane\"}}],\"next_cursor\":null}"),
        STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);

    assert_int_equal(cli_call(f, "agent", "list", "--all-namespaces", NULL), CLI_OK);
    cli_assert_request(server, 0, "GET /v1/agents?sort=wait" HTTP, "");
    expect_output(f, "1:02:05");
    assert_int_equal(cli_call(f, "agent", "instances", "a", NULL), CLI_OK);
    cli_assert_request(server, 1, "GET " AGENT "/instances" HTTP, "");
    expect_output(f, "RUNNING");
    assert_int_equal(cli_call(f, "task", "list", "--session", "s", "--blocks", "b", NULL), CLI_OK);
    cli_assert_request(server, 2, "GET /v1/namespaces/default/tasks?session_id=s&blocks=b" HTTP,
                       "");
    expect_output(f, "lane");
}

static void a_task_says_why_it_waits_and_can_be_made_due(void **state)
{
    static const char task[] =
        "{\"id\":\"t\",\"status\":\"queued\",\"waiting\":{\"reason\":\"backoff\"},\"attempts\":[{"
        "\"attempt\":1,\"holder\":\"a/i\",\"error\":{\"type\":\"e\",\"message\":\"it broke\"}}]}";
    static const struct stub_step script[] = {ANSWER(task), ANSWER(task), ANSWER(task), STUB_LAST};
    struct cli_fixture *f = *state;
    struct stub_server *server = cli_serve(f, script);

    assert_int_equal(cli_call(f, "task", "get", "t", NULL), CLI_OK);
    expect_output(f, "The task is waiting because an attempt failed");
    expect_output(f, "it broke");
    assert_int_equal(cli_call(f, "task", "retry", "t", "--now", NULL), CLI_OK);
    cli_assert_request(server, 2, "POST /v1/namespaces/default/tasks/t/retry" HTTP,
                       "{\"now\":true}");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, cli_setup, cli_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(set_sends_only_what_is_named),
        TEST(wrong_flags_are_refused),
        TEST(a_purge_follows_the_cursor_with_one_revision),
        TEST(a_cancel_takes_the_revision_that_is_given),
        TEST(get_shows_the_summary_as_text),
        TEST(lists_ask_for_what_the_flags_say),
        TEST(a_task_says_why_it_waits_and_can_be_made_due),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
