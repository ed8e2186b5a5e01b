/* What newcomers do first: run three nodes, kill one, start it again as they are told. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/lib/base/command_line.h"
#include "tests/lib/base/patience.h"
#include "tests/lib/cluster/cluster.h"

#define LINE_BYTES 1024

struct fixture {
    struct cluster cluster; /* Only for its directory. */
    struct process script;
    struct process again; /* The node that is started in "another terminal". */
    struct command_line cli;
    char log[CLUSTER_MAX_PATH + 16];
    bool passed;
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    *state = f;
    assert_true(cluster_open(&f->cluster));
    f->cli.directory = f->cluster.directory;
    (void)snprintf(f->log, sizeof f->log, "%s/run.log", f->cluster.directory);
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    process_kill(&f->again);
    if (process_signal(&f->script, SIGTERM)) {
        (void)process_await(&f->script); /* It is killed below, else. */
    }
    process_kill(&f->script);
    command_line_close(&f->cli);
    cluster_close(&f->cluster, f->passed);
    free(f);
    return 0;
}

/* Copy the line after the one that has @words, or that one itself; false: there is none. */
static bool find_line(const struct fixture *f, const char *words, bool is_next,
                      char line[LINE_BYTES])
{
    FILE *log = fopen(f->log, "r");
    bool found = false;

    while (log != NULL && !found && fgets(line, LINE_BYTES, log) != NULL) {
        found = strstr(line, words) != NULL;
    }
    found = found && (!is_next || fgets(line, LINE_BYTES, log) != NULL);
    if (log != NULL) {
        (void)fclose(log); /* Only read. */
    }
    return found && strchr(line, '\n') != NULL;
}

struct awaited {
    const struct fixture *f;
    const char *words;
    char line[LINE_BYTES];
};

static bool has_printed(void *data)
{
    struct awaited *awaited = data;

    return find_line(awaited->f, awaited->words, false, awaited->line);
}

static void await(struct fixture *f, const char *words)
{
    struct awaited awaited = {.f = f, .words = words};

    if (!await_condition(has_printed, &awaited)) {
        fail_msg("%s does not say \"%s\"", f->log, words);
    }
}

/* @flag: NULL, or --secure. */
static void start_script(struct fixture *f, const char *flag)
{
    static const char script[] = HOLDFAST_SOURCE "/tools/run-nodes";
    const char *given = getenv("HOLDFASTD");
    const char *daemon = given == NULL ? "./holdfastd" : given;
    const char *end = strrchr(daemon, '/');
    char build[512];
    char data[CLUSTER_MAX_PATH + 16];
    const char *const arguments[] = {"/bin/bash", script, build, data, flag, NULL};

    assert_non_null(end);
    (void)snprintf(build, sizeof build, "%.*s", (int)(end - daemon), daemon);
    (void)snprintf(data, sizeof data, "%s/the data", f->cluster.directory);
    assert_true(process_start(&f->script, arguments, NULL, f->log));
}

/* As the user is told to; @words end the line with its command. */
static void kill_node(const struct fixture *f, const char *words)
{
    char command[LINE_BYTES];
    long pid;

    assert_true(find_line(f, words, false, command));
    // NOLINTNEXTLINE(bugprone-unchecked-string-to-number-conversion): a process id fits.
    assert_int_equal(sscanf(command, " kill -9 %ld", &pid), 1);
    assert_int_equal(kill((pid_t)pid, SIGKILL), 0);
}

static void one_may_be_killed_and_started_again(void **state)
{
    struct fixture *f = *state;
    char command[LINE_BYTES];
    const char *const arguments[] = {"/bin/sh", "-c", command, NULL};
    char url[LINE_BYTES];

    start_script(f, NULL);
    await(f, "Ctrl-C stops the nodes");
    assert_true(find_line(f, "  n1  http://", false, url));
    url[strcspn(url, "\n")] = '\0';
    kill_node(f, "# n1");

    await(f, "--data-dir"); /* In the command that starts it again. */
    assert_false(find_line(f, "Killed", false, command));
    assert_true(find_line(f, " is the leader", false, command));
    assert_null(strstr(command, "n1 is the leader"));
    assert_true(find_line(f, "To start n1 again", true, command));
    assert_true(process_start(&f->again, arguments, NULL, f->log));
    assert_true(command_line_run(&f->cli, "ping --ready --wait -e %s", url + 6));

    assert_true(process_signal(&f->script, SIGINT));
    assert_true(process_await(&f->script));
    assert_true(process_exited_with(&f->script, 0));
    assert_true(find_line(f, "n1 was started in another terminal", false, command));
    assert_true(process_is_alive(&f->again));
    assert_true(find_line(f, "  n2  http://", false, url));
    url[strcspn(url, "\n")] = '\0';
    assert_false(command_line_run(&f->cli, "ping -t 1s -e %s", url + 6));
    f->passed = true;
}

static void nobody_leads_when_two_are_killed(void **state)
{
    struct fixture *f = *state;
    char line[LINE_BYTES];

    start_script(f, NULL);
    await(f, "Ctrl-C stops the nodes");
    assert_true(process_signal(&f->script, SIGSTOP)); /* It must not look between the two. */
    kill_node(f, "# n1");
    kill_node(f, "# n2");
    assert_true(process_signal(&f->script, SIGCONT));
    await(f, "To start n1 again");
    await(f, "To start n2 again");
    assert_true(find_line(f, "There is no leader", false, line));
    assert_false(find_line(f, " is the leader", false, line));
    f->passed = true;
}

static bool runs(const char *command, const char *expected)
{
    char line[LINE_BYTES] = "";
    // NOLINTNEXTLINE(bugprone-command-processor,*.GenericTaint): the test runs the printed command.
    FILE *output = popen(command, "r");

    assert_non_null(output);
    while (strstr(line, expected) == NULL && fgets(line, sizeof line, output) != NULL) {
    }
    (void)pclose(output); /* It may not have been read to its end. */
    return strstr(line, expected) != NULL;
}

/* Each line is pasted as it is, where other certificates are trusted. */
static void what_is_printed_for_encrypted_nodes_works(void **state)
{
    struct fixture *f = *state;
    char line[LINE_BYTES];

    start_script(f, "--secure");
    await(f, "Ctrl-C stops the nodes");
    assert_true(find_line(f, "/v1/cluster", false, line));
    assert_non_null(strstr(line, "https://"));
    assert_true(runs(line, "\"leader\""));
    assert_true(find_line(f, "-X PUT", false, line));
    assert_true(runs(line, "\"revision\""));
    assert_true(find_line(f, " status\n", false, line));
    assert_non_null(strstr(line, "https://"));
    assert_true(runs(line, "healthy"));

    /* The next run has the same data, and so the same key. */
    assert_true(process_signal(&f->script, SIGINT));
    assert_true(process_await(&f->script));
    assert_int_equal(truncate(f->log, 0), 0);
    start_script(f, NULL);
    await(f, "Ctrl-C stops the nodes");
    assert_true(find_line(f, "  n1  https://", false, line));
    f->passed = true;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(one_may_be_killed_and_started_again, setup, teardown),
        cmocka_unit_test_setup_teardown(nobody_leads_when_two_are_killed, setup, teardown),
        cmocka_unit_test_setup_teardown(what_is_printed_for_encrypted_nodes_works, setup, teardown),
    };

    process_limit_test(PROCESS_LIMIT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
