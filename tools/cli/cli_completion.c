/* holdfast completion: a script for bash, made from the tables of commands and flags. */
#include <string.h>

#include "tools/cli/cli_completion.h"
#include "tools/cli/cli_run.h"

/* In front of the lists: find the words of the command, past the flags and their values. bash
 * itself would cut URLs at their colons. */
static const char beginning[] =
    "# Completes holdfast's commands and flags. Made by: holdfast completion bash\n"
    "_holdfast() {\n"
    "    local word=${COMP_WORDS[COMP_CWORD]} words first='' second='' skip=false choices='' i\n"
    "    read -ra words <<<\"${COMP_LINE:0:COMP_POINT}.\"\n"
    "    for ((i = 1; i < ${#words[@]} - 1; i++)); do\n"
    "        if $skip; then\n"
    "            skip=false\n"
    "            continue\n"
    "        fi\n"
    "        case ${words[i]} in\n";

static const char middle[] = "        -*) ;;\n"
                             "        *)\n"
                             "            if [ -z \"$first\" ]; then\n"
                             "                first=${words[i]}\n"
                             "            elif [ -z \"$second\" ]; then\n"
                             "                second=${words[i]}\n"
                             "            fi\n"
                             "            ;;\n"
                             "        esac\n"
                             "    done\n"
                             "    # A flag's value: a file name, most likely.\n"
                             "    if $skip; then return; fi\n";

static const char end[] = "    mapfile -t COMPREPLY < <(compgen -W \"$choices\" -- \"$word\")\n"
                          "}\n"
                          "complete -o default -F _holdfast holdfast\n";

static bool is_first_of_group(const struct cli_command *const *catalog,
                              const struct cli_command *command)
{
    const struct cli_command *earlier;

    for (size_t i = 0; (earlier = cli_command_at(catalog, i)) != command; i++) {
        if (command->group != NULL && earlier->group != NULL &&
            strcmp(earlier->group, command->group) == 0) {
            return false;
        }
    }
    return true;
}

/* "        -e | --endpoint | ...) skip=true ;;" */
static void append_flags_with_values(struct buffer *out)
{
    const char *between = "        ";

    for (int flag = 0; flag < N_CLI_FLAGS; flag++) {
        if (cli_flags[flag].value == VALUE_REQUIRED) {
            buffer_append_format(out, "%s--%s", between, cli_flags[flag].name);
            between = " | ";
            if (cli_flags[flag].letter != 0) {
                buffer_append_format(out, " | -%c", cli_flags[flag].letter);
            }
        }
    }
    buffer_append_string(out, ") skip=true ;;\n");
}

/* The first words of all commands, or the second ones of @group. */
static void append_words(struct buffer *out, const struct cli_command *const *catalog,
                         const char *group)
{
    const struct cli_command *command;
    const char *between = "";

    for (size_t i = 0; (command = cli_command_at(catalog, i)) != NULL; i++) {
        bool is_wanted = group == NULL
                             ? is_first_of_group(catalog, command)
                             : command->group != NULL && strcmp(command->group, group) == 0;

        if (is_wanted) {
            buffer_append_format(out, "%s%s", between,
                                 group == NULL && command->group != NULL ? command->group
                                                                         : command->name);
            between = " ";
        }
    }
}

static void append_command_flags(struct buffer *out, const struct cli_command *command)
{
    if (command->group != NULL) {
        buffer_append_format(out, "        '%s %s') choices='", command->group, command->name);
    } else {
        buffer_append_format(out, "        '%s '*) choices='", command->name);
    }
    for (int flag = 0; flag < N_CLI_FLAGS; flag++) {
        if (cli_flag_fits((enum cli_flag)flag, command)) {
            buffer_append_format(out, "--%s ", cli_flags[flag].name);
        }
    }
    buffer_append_string(out, "' ;;\n");
}

static enum cli_exit run_completion(struct cli *cli)
{
    const struct cli_command *command;
    const struct cli_command *const *catalog = cli->options->catalog;
    struct buffer *out = &cli->out;

    if (strcmp(cli->options->operands[0], "bash") != 0) {
        return cli_fail(cli, CLI_USAGE, "there is only completion for bash, not for \"%s\"",
                        cli->options->operands[0]);
    }
    buffer_append_string(out, beginning);
    append_flags_with_values(out);
    buffer_append_string(out, middle);
    buffer_append_string(out, "    if [[ $word == -* ]]; then\n"
                              "        case \"$first $second\" in\n");
    for (size_t i = 0; (command = cli_command_at(catalog, i)) != NULL; i++) {
        append_command_flags(out, command);
    }
    buffer_append_string(out, "        esac\n"
                              "    elif [ -z \"$first\" ]; then\n"
                              "        choices='");
    append_words(out, catalog, NULL);
    buffer_append_string(out, "'\n"
                              "    elif [ -z \"$second\" ]; then\n"
                              "        case $first in\n");
    for (size_t i = 0; (command = cli_command_at(catalog, i)) != NULL; i++) {
        if (command->group != NULL && is_first_of_group(catalog, command)) {
            buffer_append_format(out, "        %s) choices='", command->group);
            append_words(out, catalog, command->group);
            buffer_append_string(out, "' ;;\n");
        }
    }
    buffer_append_string(out, "        esac\n"
                              "    fi\n");
    buffer_append_string(out, end);
    return CLI_OK;
}

/* --- The commands --- */

const struct cli_command cli_completion_commands[] = {
    {
        .name = "completion",
        .operands = "bash",
        .least_operands = 1,
        .most_operands = 1,
        .summary = "print a script for completion with the Tab key",
        .text = "Examples:\n"
                "  source <(holdfast completion bash)                  # in ~/.bashrc\n"
                "  holdfast completion bash >/usr/share/bash-completion/completions/holdfast\n",
        .target = CLI_TARGET_FILES,
        .run = run_completion,
    },
    {.name = NULL},
};
