/* What bash proposes for words of holdfast, asked of bash itself. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/base/scratch.h"
#include "tools/cli/cli_run.h"
#include "tools/commands/cli_catalog.h"

static char directory[SCRATCH_BYTES];

/* Write the script to a file in the directory. */
static int setup(void **state)
{
    static char *argv[] = {(char *)"holdfast", (char *)"completion", (char *)"bash", NULL};
    static struct cli_options options;
    struct cli cli = {.options = &options};
    enum cli_action action;
    char path[SCRATCH_BYTES + 16];
    FILE *file;

    (void)state;
    scratch_directory(directory, "completion");
    assert_int_equal(cli_options_parse(cli_catalog, 3, argv, &options, &action, &cli.error),
                     STATUS_OK);
    assert_int_equal(options.command->run(&cli), CLI_OK);
    (void)snprintf(path, sizeof path, "%s/script", directory);
    file = fopen(path, "w");
    assert_non_null(file);
    assert_int_equal(fwrite(cli.out.data, 1, cli.out.size, file), cli.out.size);
    assert_int_equal(fclose(file), 0);
    buffer_close(&cli.out);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    scratch_remove(directory);
    return 0;
}

/* What is proposed behind @line, one after the other with a blank behind each. */
static void assert_proposed(const char *line, const char *expected)
{
    char command[1024];
    char found[4096] = "";
    FILE *bash;

    (void)snprintf(
        command, sizeof command,
        "bash -c 'source %s/script; COMP_LINE=\"%s\"; COMP_POINT=${#COMP_LINE}; "
        "COMP_WORDS=(${COMP_LINE//:/ : }); [[ $COMP_LINE != *\" \" ]] || COMP_WORDS+=(\"\"); "
        "COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); _holdfast; echo ${COMPREPLY[@]}'",
        directory, line);
    // NOLINTNEXTLINE(bugprone-command-processor): the test needs a shell.
    bash = popen(command, "r");
    assert_non_null(bash);
    assert_non_null(fgets(found, sizeof found, bash));
    assert_int_equal(pclose(bash), 0);
    found[strcspn(found, "\n")] = '\0';
    assert_string_equal(found, expected);
}

static void words_are_completed_by_what_was_typed(void **state)
{
    (void)state;
    assert_proposed("holdfast sta", "status");
    assert_proposed("holdfast sess", "session");
    assert_proposed("holdfast session ap", "append");
    assert_proposed("holdfast snapshot ", "save verify inspect");
    assert_proposed("holdfast session append s1 --exp", "--expected-seq");
    assert_proposed("holdfast get some/key --st", "--stale");
}

static void values_of_flags_are_no_commands(void **state)
{
    (void)state;
    assert_proposed("holdfast -e http://h:1 snap", "snapshot");
    assert_proposed("holdfast --timeout 5s member rem", "remove");
    assert_proposed("holdfast --endpoint ", "");
}

static void all_have_the_flags_of_all(void **state)
{
    const struct cli_command *command;

    (void)state;
    for (size_t i = 0; (command = cli_command_at(cli_catalog, i)) != NULL; i++) {
        char line[128];

        (void)snprintf(line, sizeof line, "holdfast %s %s x --endp",
                       command->group == NULL ? "" : command->group, command->name);
        assert_proposed(line, "--endpoint");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(words_are_completed_by_what_was_typed),
        cmocka_unit_test(values_of_flags_are_no_commands),
        cmocka_unit_test(all_have_the_flags_of_all),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
