/* holdfast check, a smoke test. */
#ifndef HOLDFAST_TOOLS_CLI_CHECK_H
#define HOLDFAST_TOOLS_CLI_CHECK_H

#include "tools/cli/cli_command.h"

extern const struct cli_command cli_check_commands[];

#endif
