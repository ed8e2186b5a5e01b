/* The arguments of holdfast, and what error answers and failed attempts come to. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tools/cli/cli_options.h"
#include "tools/client/cli_problem.h"
#include "tools/client/cli_retry.h"
#include "tools/commands/cli_catalog.h"

struct fixture {
    struct cli_options options;
    enum cli_action action;
    struct error error;
    char *argv[32];
};

static enum status parse(struct fixture *f, ...)
{
    int argc = 1;
    va_list args;
    char *arg;

    f->argv[0] = (char *)(uintptr_t) "holdfast";
    va_start(args, f);
    while ((arg = va_arg(args, char *)) != NULL) {
        assert_true(argc < 31);
        f->argv[argc++] = arg;
    }
    va_end(args);
    f->argv[argc] = NULL;
    return cli_options_parse(cli_catalog, argc, f->argv, &f->options, &f->action, &f->error);
}

static int setup(void **state)
{
    *state = calloc(1, sizeof(struct fixture));
    return *state == NULL ? -1 : 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    unsetenv("HOLDFAST_ENDPOINTS");
    unsetenv("HOLDFAST_ENDPOINT");
    free(f);
    return 0;
}

static void flags_may_stand_anywhere(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(parse(f, "-o", "json", "put", "--ttl", "90s", "k", "-e", "n1,n2", "1",
                           "--if-none-match", "--endpoint=n3", NULL),
                     STATUS_OK);

    assert_int_equal(f->action, CLI_RUN);
    assert_null(f->options.command->group);
    assert_string_equal(f->options.command->name, "put");
    assert_true(f->options.as_json);
    assert_int_equal(f->options.ttl_ms, 90000);
    assert_int_equal(f->options.endpoints.count, 3);
    assert_int_equal(f->options.n_operands, 2);
    assert_string_equal(f->options.operands[0], "k");
    assert_string_equal(f->options.operands[1], "1");
    assert_true(cli_given(&f->options, CLI_IF_NONE_MATCH));
    assert_false(cli_given(&f->options, CLI_IF_MATCH));
}

/* The image names its data directory in the environment. */
static void commands_for_files_need_no_node(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(setenv("HOLDFAST_ENDPOINTS", "/nowhere/holdfast", 1), 0);
    assert_int_equal(parse(f, "restore", "backup.image", "--data-dir", "d", NULL), STATUS_OK);
    assert_int_equal(parse(f, "recover", "--data-dir", "d", NULL), STATUS_OK);
    assert_int_equal(parse(f, "snapshot", "verify", "backup.image", NULL), STATUS_OK);
    assert_int_equal(parse(f, "archive", "list", "file:///mnt/backup", NULL), STATUS_OK);
    assert_int_equal(parse(f, "tls", "new", "-", NULL), STATUS_OK);

    assert_int_equal(parse(f, "archive", "list", NULL), STATUS_INVALID);
    assert_non_null(strstr(f->error.text, "/nowhere/holdfast/api.sock"));
}

static void two_words_name_a_session_command(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(parse(f, "session", "--type", "t", "append", "s1", "--", "-1", "2", NULL),
                     STATUS_OK);

    assert_string_equal(f->options.command->group, "session");
    assert_string_equal(f->options.command->name, "append");
    assert_int_equal(f->options.n_operands, 3);
    assert_string_equal(f->options.operands[1], "-1");
}

static void endpoints_come_from_the_flag_then_the_variable_then_the_default(void **state)
{
    struct fixture *f = *state;
    char url[ADDRESS_URL_BYTES];

    assert_int_equal(parse(f, "status", NULL), STATUS_OK);
    assert_string_equal(address_format_url(&f->options.endpoints.list[0], url), ENDPOINT_DEFAULT);
    assert_true(f->options.endpoints.is_default);
    assert_int_equal(setenv("HOLDFAST_ENDPOINT", "n1", 1), 0);
    assert_int_equal(parse(f, "status", NULL), STATUS_OK);
    assert_string_equal(address_format_url(&f->options.endpoints.list[0], url), "http://n1:7080");
    assert_false(f->options.endpoints.is_default);
    assert_int_equal(setenv("HOLDFAST_ENDPOINTS", "\"n1,n2\"\r", 1), 0);
    assert_int_equal(parse(f, "status", NULL), STATUS_OK);
    assert_int_equal(f->options.endpoints.count, 2);
    assert_int_equal(parse(f, "status", "-e", "n3", NULL), STATUS_OK);
    assert_int_equal(f->options.endpoints.count, 1);
    assert_string_equal(address_format_url(&f->options.endpoints.list[0], url), "http://n3:7080");
}

static void assert_url(const struct fixture *f, size_t i, const char *expected)
{
    char url[ADDRESS_URL_BYTES];

    assert_string_equal(address_format_url(&f->options.endpoints.list[i], url), expected);
}

static void who_gives_a_certificate_wants_encryption(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(parse(f, "status", "--ca", "ca.pem", NULL), STATUS_OK);
    assert_url(f, 0, "https://127.0.0.1:7080");
    assert_string_equal(f->options.endpoints.ca_file, "ca.pem");
    assert_int_equal(parse(f, "status", "-e", "n1,https://n2", "--ca", "ca.pem", NULL), STATUS_OK);
    assert_url(f, 0, "https://n1:7080");
    assert_url(f, 1, "https://n2:7080");
    assert_int_equal(parse(f, "status", "-e", "http://n1", "--ca", "ca.pem", NULL), STATUS_INVALID);
    assert_non_null(strstr(f->error.text, "http://n1:7080 would not be encrypted"));

    assert_int_equal(setenv("HOLDFAST_CA", "all.pem", 1), 0);
    assert_int_equal(parse(f, "status", "-e", "n1,http://n2", NULL), STATUS_OK);
    assert_url(f, 0, "https://n1:7080");
    assert_url(f, 1, "http://n2:7080"); /* As it was written. */
    assert_string_equal(f->options.endpoints.ca_file, "all.pem");
    assert_int_equal(unsetenv("HOLDFAST_CA"), 0);
    assert_int_equal(parse(f, "status", "-e", "n1", NULL), STATUS_OK);
    assert_url(f, 0, "http://n1:7080");
}

#define TOKEN TOKEN_PREFIX "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static void set_variables(const char *before, bool has_value, const char *after)
{
    static const char *const usual[][2] = {
        {"HOLDFAST_CA", "my ca.pem"},
        {"HOLDFAST_ENDPOINTS", "n1"},
        {"HOLDFAST_MEMORY_LIMIT", "0"},
        {"HOLDFAST_NAMESPACE", "shop"},
        {"HOLDFAST_TOKEN", TOKEN},
    };
    char value[128];

    for (size_t i = 0; i < sizeof usual / sizeof usual[0]; i++) {
        (void)snprintf(value, sizeof value, "%s%s%s", before, has_value ? usual[i][1] : "", after);
        assert_int_equal(setenv(usual[i][0], value, 1), 0);
    }
}

static void variables_lose_the_quotes_and_white_space_of_an_env_file(void **state)
{
    static const char *const forms[][2] = {
        {"\"", "\""}, {"'", "'"}, {"", "\r"}, {" ", " "}, {"\t\"", "\" \r\n"}, {"", ""}};
    struct fixture *f = *state;

    for (size_t i = 0; i < sizeof forms / sizeof forms[0]; i++) {
        set_variables(forms[i][0], true, forms[i][1]);
        assert_int_equal(parse(f, "get", "key", NULL), STATUS_OK);
        assert_url(f, 0, "https://n1:7080");
        assert_string_equal(f->options.endpoints.ca_file, "my ca.pem");
        assert_string_equal(f->options.ns, "shop");
        assert_string_equal(f->options.endpoints.authorization, "Bearer " TOKEN);

        set_variables(forms[i][0], false, forms[i][1]);
        assert_int_equal(parse(f, "get", "key", NULL), STATUS_OK);
        assert_true(f->options.endpoints.is_default);
        assert_null(f->options.endpoints.ca_file);
        assert_string_equal(f->options.ns, "default");
        assert_null(f->options.endpoints.authorization);
    }
    assert_int_equal(setenv("HOLDFAST_ENDPOINTS", "\"/nowhere/holdfast\"\r", 1), 0);
    assert_int_equal(parse(f, "status", NULL), STATUS_INVALID);
    assert_non_null(strstr(f->error.text, "/nowhere/holdfast/api.sock"));
}

static void a_task_without_a_payload_may_have_an_id(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(parse(f, "task", "create", "greeter", "--id", "hello", NULL), STATUS_OK);
    assert_int_equal(f->options.event_ids.count, 1);
}

static void mistakes_are_told(void **state)
{
    static const struct {
        const char *args[6];
        const char *text;
    } cases[] = {
        {{NULL}, "missing command (try --help)"},
        {{"frob"}, "unknown command \"frob\" (try --help)"},
        {{"session"},
         "\"session\" requires a subcommand: create, get, list, patch, touch, append, events, "
         "delete"},
        {{"session", "frob"}, "unknown command \"session frob\" (try --help)"},
        {{"statsu"}, "unknown command \"statsu\": did you mean status?"},
        {{"session", "evnts", "s"}, "unknown command \"session evnts\": did you mean events?"},
        {{"get"}, "\"get\" requires KEY (try --help)"},
        {{"get", "a", "b"}, "unexpected argument \"b\" (try --help)"},
        {{"get", "a", "--ttl", "1s"}, "--ttl is not a valid flag for \"get\" (try --help)"},
        {{"get", "a", "--stale", "--min-revision", "1"},
         "--stale and --min-revision cannot be used together"},
        {{"put", "a", "1", "--ttl", "1y"},
         "--ttl: \"1y\" is not a time like 500ms, 30s, 5m, 2h or 7d"},
        {{"put", "a", "1", "--if-match", "x"}, "--if-match: \"x\" is neither a revision nor *"},
        {{"list", "--limit", "501"}, "--limit: 501 is out of range (1 to 500)"},
        {{"list", "--limit", "1e2"}, "--limit: \"1e2\" is not a number"},
        {{"list", "--order", "up"}, "--order: \"up\" is not one of asc, desc"},
        {{"task", "list", "--status", "waiting"},
         "--status: \"waiting\" is not one of queued, running, succeeded, failed, cancelled"},
        {{"session", "list", "--status", "failed"},
         "--status: \"failed\" is not one of active, paused, closed"},
        {{"list", "--limit"}, "--limit: missing value"},
        {{"list", "--namespace", "--limit", "5"}, "--namespace: missing value before --limit"},
        {{"ls"}, "unknown command \"ls\": did you mean list?"},
        {{"session", "rm", "s"}, "unknown command \"session rm\": did you mean delete?"},
        {{"-endpoint", "http://n1:7080", "status"},
         "unknown flag \"-endpoint\": did you mean --endpoint?"},
        {{"status", "-timeout=5s"}, "unknown flag \"-timeout\": did you mean --timeout?"},
        {{"list", "--quux"}, "unknown flag \"--quux\" (try --help; -- ends the flags)"},
        {{"list", "--limt", "5"}, "unknown flag \"--limt\": did you mean --limit?"},
        {{"list", "-limit", "5"}, "unknown flag \"-limit\": did you mean --limit?"},
        {{"put", "counter", "-5"}, "unknown flag \"-5\" (try --help; -- ends the flags)"},
        {{"status", "-e", "21400"},
         "endpoint: \"21400\" is not http://HOST:PORT: the host is missing before the port, as in "
         "127.0.0.1:7080"},
        {{"status", "-t", "0"}, "--timeout: \"0\" is not a time like 500ms, 30s, 5m, 2h or 7d"},
        {{"status", "-e", "a_b$"},
         "endpoint: \"a_b$\" is not http://HOST:PORT: a host name may contain only letters, "
         "digits, \"-\", \".\" and \"_\""},
        {{"session", "append", "s", "1", "2", "--id=x"},
         "specify --id once for each event, or not at all"},
        {{"task", "create", "a", "--id=x", "--id=y"}, "--id can be given only once for a task"},
        {{"task", "create", "a", "--session=x", "--session=y"},
         "--session can be given only once for a task"},
        {{"namespace", "patch", "n", "--max-bytes", "0"},
         "--max-bytes: \"0\" is neither a size like 512K, 64M or 10G nor \"none\""},
        {{"namespace", "patch", "n", "--max-tasks", "1.5"},
         "--max-tasks: \"1.5\" is neither a positive integer nor \"none\""},
        {{"snapshot"}, "\"snapshot\" requires a subcommand: save, verify, inspect"},
        {{"snapshot", "save"}, "\"snapshot save\" requires FILE (try --help)"},
        {{"snapshot", "verify", "f", "--stale"},
         "--stale is not a valid flag for \"snapshot verify\" (try --help)"},
        {{"restore", "f"}, "--data-dir is missing (try --help)"},
        {{"restore", "f", "--delay", "1h"},
         "--delay requires --prepare; --to-time selects an earlier point"},
        {{"restore", "f", "--data-dir", "d", "--inspect"},
         "--inspect is not a valid flag for \"restore\" (try --help)"},
        {{"recover"}, "--data-dir is missing (try --help)"},
        {{"recover", "d1"},
         "to compare data directories, add --inspect; to recover one, specify it with --data-dir"},
        {{"recover", "d1", "--data-dir", "d2"},
         "to compare data directories, add --inspect; to recover one, specify it with --data-dir"},
        {{"recover", "--inspect", "--yes", "d"}, "--inspect and --yes cannot be used together"},
    };
    struct fixture *f = *state;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *const *args = cases[i].args;

        assert_int_equal(parse(f, args[0], args[1], args[2], args[3], args[4], args[5], NULL),
                         STATUS_INVALID);
        assert_string_equal(f->error.text, cases[i].text);
    }
}

static void help_is_found_from_everywhere(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(parse(f, "--help", NULL), STATUS_OK);
    assert_int_equal(f->action, CLI_SHOW_HELP);
    assert_int_equal(parse(f, "help", "session", "append", NULL), STATUS_OK);
    assert_int_equal(f->action, CLI_SHOW_COMMAND_HELP);
    assert_string_equal(f->options.command->group, "session");
    assert_string_equal(f->options.command->name, "append");
    assert_int_equal(parse(f, "put", "-h", NULL), STATUS_OK);
    assert_int_equal(f->action, CLI_SHOW_COMMAND_HELP);
    assert_int_equal(parse(f, "session", "--help", NULL), STATUS_OK);
    assert_int_equal(f->action, CLI_SHOW_HELP);
    assert_int_equal(parse(f, "task", "list", "--se", "s", NULL), STATUS_OK);
    assert_int_equal(parse(f, "--v", NULL), STATUS_OK);
    assert_int_equal(parse(f, "--version", NULL), STATUS_OK);
    assert_int_equal(f->action, CLI_SHOW_VERSION);
}

static void help_tells_each_flag_of_a_command(void **state)
{
    const struct cli_command *command;

    (void)state;
    for (size_t i = 0; (command = cli_command_at(cli_catalog, i)) != NULL; i++) {
        struct buffer help = BUFFER_EMPTY;

        cli_append_command_help(&help, command);
        buffer_append_byte(&help, '\0');
        assert_non_null(strstr((char *)help.data, "Examples:\n"));
        for (int flag = 0; flag < N_CLI_FLAGS; flag++) {
            char name[40];
            bool fits = cli_flag_fits((enum cli_flag)flag, command);

            (void)snprintf(name, sizeof name, "  --%s ", cli_flags[flag].name);
            if (cli_flags[flag].letter != 0) {
                (void)snprintf(name, sizeof name, "-%c, --%s ", cli_flags[flag].letter,
                               cli_flags[flag].name);
            }
            assert_int_equal(strstr((char *)help.data, name) != NULL, fits);
        }
        buffer_close(&help);
    }
}

static void assert_fits(struct buffer *help)
{
    char *rest = NULL;

    buffer_append_byte(help, '\0');
    for (char *line = strtok_r((char *)help->data, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        if (strlen(line) > 80) {
            fail_msg("more than 80 columns: %s", line);
        }
    }
    buffer_close(help);
}

static void help_has_80_columns(void **state)
{
    const struct cli_command *command;
    struct buffer help = BUFFER_EMPTY;

    (void)state;
    cli_append_help(&help, cli_catalog);
    assert_fits(&help);
    for (size_t i = 0; (command = cli_command_at(cli_catalog, i)) != NULL; i++) {
        cli_append_command_help(&help, command);
        assert_fits(&help);
    }
}

static void help_of_a_group_shows_its_commands(void **state)
{
    struct buffer help = BUFFER_EMPTY;

    (void)state;
    assert_false(cli_append_group_help(&help, cli_catalog, "frob"));
    assert_false(cli_append_group_help(&help, cli_catalog, ""));
    assert_int_equal(help.size, 0);
    assert_true(cli_append_group_help(&help, cli_catalog, "member"));
    buffer_append_byte(&help, '\0');
    assert_non_null(strstr((char *)help.data, "  member update NAME "));
    assert_null(strstr((char *)help.data, "snapshot"));
    buffer_close(&help);
}

static void times_take_units(void **state)
{
    static const struct {
        const char *text;
        uint64_t ms; /* 0: refused. */
    } cases[] = {
        {"500ms", 500},   {"30s", 30000},    {"1.5s", 1500},     {"2", 2000},  {"5m", 300000},
        {"2h", 7200000},  {"7d", 604800000}, {"0s", 0},          {"-1s", 0},   {"", 0},
        {"s", 0},         {"1 s", 1000},     {"1h30m", 5400000}, {"1y", 0},    {"1.2.3s", 0},
        {"99999999d", 0}, {"0.1ms", 0},      {"inf", 0},         {"1S", 1000},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint64_t ms = 0;
        enum status status = cli_parse_time(cases[i].text, &ms);

        assert_int_equal(status, cases[i].ms == 0 ? STATUS_INVALID : STATUS_OK);
        assert_int_equal(ms, cases[i].ms);
    }
}

/* --- Problems
 * --------------------------------------------------------------------------------------- */

static void assert_problem(unsigned status, const char *body, const char *expected)
{
    struct buffer out = BUFFER_EMPTY;

    problem_append(&out, status, slice_of_string(body), NULL);
    buffer_append_byte(&out, '\0');
    assert_string_equal((char *)out.data, expected);
    buffer_close(&out);
}

static void a_problem_becomes_one_sentence(void **state)
{
    (void)state;
    assert_problem(412,
                   "{\"type\":\"/problems/precondition-failed\",\"title\":\"A precondition does "
                   "not hold\",\"status\":412,\"detail\":\"the item was written\",\"revision\":8}",
                   "A precondition does not hold: the item was written (revision 8)");
    assert_problem(400, "{\"title\":\"T\",\"detail\":\"T\",\"field\":\"/a\",\"last_seq\":3}",
                   "T (field /a; last_seq 3)");
    assert_problem(503, "{\"title\":\"T\",\"causes\":[\"no leader\",\"behind\",3]}",
                   "T; no leader; behind");
    assert_problem(400, "{\"detail\":\"\\u001b[2J\\nx\"}", "\\u001b[2J\\nx");
}

static void assert_named_problem(const struct problem_subject *subject, const char *body,
                                 const char *expected)
{
    struct buffer out = BUFFER_EMPTY;

    problem_append(&out, 404, slice_of_string(body), subject);
    buffer_append_byte(&out, '\0');
    assert_string_equal((char *)out.data, expected);
    buffer_close(&out);
}

static void a_problem_calls_the_thing_by_its_name(void **state)
{
    static const char missing[] =
        "{\"type\":\"/problems/not-found\",\"title\":\"Not found\",\"detail\":\"D\"}";
    static const char unmet[] =
        "{\"type\":\"/problems/precondition-failed\",\"title\":\"T\",\"revision\":8}";
    static const char unmet_missing[] =
        "{\"type\":\"/problems/precondition-failed\",\"title\":\"T\",\"revision\":null}";
    struct problem_subject subject = {.kind = "item", .name = "a\n", .ns = "default"};

    (void)state;
    assert_named_problem(&subject, missing, "item \"a\\n\" does not exist");
    assert_named_problem(&subject, unmet, "item \"a\\n\" was modified: it is at revision 8");
    assert_named_problem(&subject, unmet_missing, "item \"a\\n\" does not exist");
    subject.must_be_new = true;
    assert_named_problem(&subject, unmet, "item \"a\\n\" already exists at revision 8");
    subject = (struct problem_subject){.kind = "session", .name = "s", .ns = "blue"};
    assert_named_problem(&subject, missing, "session \"s\" does not exist in namespace \"blue\"");
    assert_named_problem(
        &subject, "{\"type\":\"/problems/namespace-not-found\",\"title\":\"T\"}",
        "namespace \"blue\" does not exist: create it with holdfast namespace create");
    assert_named_problem(&(struct problem_subject){.kind = NULL}, missing, "Not found: D");
}

static void what_is_no_problem_document_is_told_by_its_status(void **state)
{
    (void)state;
    assert_problem(502, "<html>bad gateway</html>", "the server returned HTTP status 502");
    assert_problem(500, "", "the server returned HTTP status 500");
    assert_problem(500, "[1]", "the server returned HTTP status 500");
    assert_problem(500, "{\"title\":3}", "the server returned HTTP status 500");
}

static void statuses_have_their_exit_status(void **state)
{
    (void)state;
    assert_int_equal(problem_exit(201), CLI_OK);
    assert_int_equal(problem_exit(400), CLI_FAILURE);
    assert_int_equal(problem_exit(404), CLI_NOT_FOUND);
    assert_int_equal(problem_exit(410), CLI_NOT_FOUND);
    assert_int_equal(problem_exit(409), CLI_CONFLICT);
    assert_int_equal(problem_exit(412), CLI_CONFLICT);
    assert_int_equal(problem_exit(503), CLI_UNAVAILABLE);
    assert_int_equal(problem_exit(504), CLI_UNAVAILABLE);
    assert_int_equal(problem_exit(507), CLI_FAILURE);
}

/* --- Retries
 * ---------------------------------------------------------------------------------------- */

static void a_dead_node_is_passed_over_at_once_in_the_first_round(void **state)
{
    struct retry retry;
    uint64_t wait = 99;

    (void)state;
    retry_init(&retry, 3, 10000);
    assert_true(retry_next(&retry, ATTEMPT_NOT_CONNECTED, 0, 0, 0, 7, &wait));
    assert_int_equal(wait, 0);
    assert_true(retry_next(&retry, ATTEMPT_LOST, 0, 0, 0, 7, &wait));
    assert_int_equal(wait, 0);
    assert_true(retry_next(&retry, ATTEMPT_NOT_CONNECTED, 0, 0, 0, 7, &wait));
    assert_in_range(wait, 25, 50);
}

static void pauses_grow_up_to_a_bound(void **state)
{
    struct retry retry;
    uint64_t wait = 0;
    uint64_t longest = 0;

    (void)state;
    retry_init(&retry, 1, UINT64_MAX);
    for (unsigned i = 0; i < 100; i++) {
        assert_true(retry_next(&retry, ATTEMPT_NOT_CONNECTED, 0, 0, 0, UINT64_MAX - i, &wait));
        longest = wait > longest ? wait : longest;
        assert_true(i < 10 || wait >= 1000);
    }
    assert_in_range(longest, 1000, 2000);
}

static void what_the_server_asks_for_is_waited(void **state)
{
    struct retry retry;
    uint64_t wait = 0;

    (void)state;
    retry_init(&retry, 3, 10000);
    assert_true(retry_next(&retry, ATTEMPT_ANSWERED, 503, 700, 0, 0, &wait));
    assert_int_equal(wait, 700);
    assert_false(retry_next(&retry, ATTEMPT_ANSWERED, 429, 9500, 1000, 0, &wait));
}

static void only_what_may_pass_is_tried_again(void **state)
{
    static const unsigned passing[] = {408, 429, 502, 503, 504};
    static const unsigned final[] = {200, 204, 400, 404, 409, 412, 413, 422, 500, 507};
    struct retry retry;
    uint64_t wait;

    (void)state;
    for (size_t i = 0; i < sizeof passing / sizeof passing[0]; i++) {
        retry_init(&retry, 1, 10000);
        assert_true(retry_next(&retry, ATTEMPT_ANSWERED, passing[i], 0, 0, 0, &wait));
    }
    for (size_t i = 0; i < sizeof final / sizeof final[0]; i++) {
        retry_init(&retry, 1, 10000);
        assert_false(retry_next(&retry, ATTEMPT_ANSWERED, final[i], 0, 0, 0, &wait));
    }
}

static void a_doubt_stays_until_an_answer_settles_it(void **state)
{
    struct retry retry;
    uint64_t wait;

    (void)state;
    retry_init(&retry, 3, 10000);
    (void)retry_next(&retry, ATTEMPT_NOT_CONNECTED, 0, 0, 0, 0, &wait);
    (void)retry_next(&retry, ATTEMPT_ANSWERED, 503, 0, 0, 0, &wait);
    assert_false(retry_may_have_acted(&retry));
    (void)retry_next(&retry, ATTEMPT_ANSWERED, 504, 0, 0, 0, &wait);
    assert_true(retry_may_have_acted(&retry));
    (void)retry_next(&retry, ATTEMPT_ANSWERED, 503, 0, 0, 0, &wait);
    assert_true(retry_may_have_acted(&retry));
    (void)retry_next(&retry, ATTEMPT_ANSWERED, 412, 0, 0, 0, &wait);
    assert_false(retry_may_have_acted(&retry));
}

static void what_takes_a_day_is_asked_for_seldom(void **state)
{
    uint64_t now_ms = 0;
    unsigned n = 0;

    (void)state;
    for (; now_ms < 24 * 3600 * 1000; n++) {
        now_ms += retry_poll_ms(now_ms);
    }
    assert_in_range(n, 100, 5000);
    assert_int_equal(retry_poll_ms(1000), 200);
}

static void the_deadline_ends_it(void **state)
{
    struct retry retry;
    uint64_t wait = 0;

    (void)state;
    retry_init(&retry, 2, 1000);
    assert_true(retry_next(&retry, ATTEMPT_LOST, 0, 0, 999, 0, &wait)); /* No wait: just in time. */
    assert_false(retry_next(&retry, ATTEMPT_LOST, 0, 0, 990, 0, &wait));
    assert_false(retry_next(&retry, ATTEMPT_LOST, 0, 0, 2000, 0, &wait));
    assert_true(retry_may_have_acted(&retry));
}

static void nodes_share_the_time(void **state)
{
    (void)state;
    assert_int_equal(retry_share_ms(1000, 16000, 3), 5000);
    assert_int_equal(retry_share_ms(6000, 16000, 2),
                     5000); /* The first one took all of its share. */
    assert_int_equal(retry_share_ms(1010, 16000, 1), 14990);
    assert_int_equal(retry_share_ms(15999, 16000, 1), 200);
    assert_int_equal(retry_share_ms(20000, 16000, 3), 200);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static void a_second_source_of_keys_is_not_dropped_silently(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(parse(f, "issuer", "set", "u", "--keys", "a", "--keys", "a", NULL), STATUS_OK);
    assert_int_equal(parse(f, "issuer", "set", "u", "--keys", "a", "--keys", "b", NULL),
                     STATUS_INVALID);
    assert_non_null(strstr(f->error.text, "--keys is given twice"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(flags_may_stand_anywhere),
        TEST(commands_for_files_need_no_node),
        TEST(two_words_name_a_session_command),
        TEST(endpoints_come_from_the_flag_then_the_variable_then_the_default),
        TEST(who_gives_a_certificate_wants_encryption),
        TEST(variables_lose_the_quotes_and_white_space_of_an_env_file),
        TEST(a_task_without_a_payload_may_have_an_id),
        TEST(mistakes_are_told),
        TEST(help_is_found_from_everywhere),
        TEST(help_tells_each_flag_of_a_command),
        TEST(help_has_80_columns),
        TEST(help_of_a_group_shows_its_commands),
        cmocka_unit_test(times_take_units),
        cmocka_unit_test(a_problem_becomes_one_sentence),
        cmocka_unit_test(a_problem_calls_the_thing_by_its_name),
        cmocka_unit_test(what_is_no_problem_document_is_told_by_its_status),
        cmocka_unit_test(statuses_have_their_exit_status),
        cmocka_unit_test(a_dead_node_is_passed_over_at_once_in_the_first_round),
        cmocka_unit_test(pauses_grow_up_to_a_bound),
        cmocka_unit_test(what_the_server_asks_for_is_waited),
        cmocka_unit_test(only_what_may_pass_is_tried_again),
        cmocka_unit_test(a_doubt_stays_until_an_answer_settles_it),
        cmocka_unit_test(what_takes_a_day_is_asked_for_seldom),
        cmocka_unit_test(the_deadline_ends_it),
        cmocka_unit_test(nodes_share_the_time),
        cmocka_unit_test_setup_teardown(a_second_source_of_keys_is_not_dropped_silently, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
