/* CLI command tables for agents, their bulk actions, and task steps. */
#ifndef HOLDFAST_TOOLS_CLI_AGENT_COMMANDS_H
#define HOLDFAST_TOOLS_CLI_AGENT_COMMANDS_H

#include "tools/cli/cli_command.h"

extern const struct cli_command cli_agent_commands[];
extern const struct cli_command cli_agent_bulk_commands[];
extern const struct cli_command cli_step_commands[];

#endif
