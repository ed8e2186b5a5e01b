/* The command that prints the completion script for bash. */
#ifndef HOLDFAST_TOOLS_CLI_COMPLETION_H
#define HOLDFAST_TOOLS_CLI_COMPLETION_H

#include "tools/cli/cli_command.h"

extern const struct cli_command cli_completion_commands[];

#endif
