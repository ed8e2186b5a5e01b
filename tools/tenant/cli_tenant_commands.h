/* The commands that export, import and restore one namespace. */
#ifndef HOLDFAST_TOOLS_CLI_TENANT_COMMANDS_H
#define HOLDFAST_TOOLS_CLI_TENANT_COMMANDS_H

#include "tools/cli/cli_command.h"

extern const struct cli_command cli_export_commands[];
extern const struct cli_command cli_import_commands[];
extern const struct cli_command cli_restore_commands[];

#endif
